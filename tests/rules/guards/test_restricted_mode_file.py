"""A restricted profile's committed dotenv file does not stop the rest of the team."""

from __future__ import annotations

import pytest

from harness.colleagues import DEVELOPMENT, LIVE
from rules.local_team import PRODUCTION, load_team

from .test_personal_values import import_next_project, read_key

pytestmark = pytest.mark.external


def test_only_production_fails_for_a_non_member(tmp_path_factory):
    team = load_team(tmp_path_factory, import_next_project)
    (team.directory / ".env.production").write_text(f"API_KEY={LIVE}\n")
    team.alice.do("import .env.production --yes")
    team.alice.do("team restrict production")
    for _ in range(2):
        value, messages = read_key(team.carol)
        assert value == DEVELOPMENT
        assert "loads .env.production lacks its secrets" in messages
    team.carol.do("check")
    export = "export --secrets --format sh"
    assert DEVELOPMENT in team.carol.do(export)
    assert team.carol.fw(f"{export} {PRODUCTION}").status == 4
    assert team.carol.fw(export, NODE_ENV="production").status == 4
