"""`fw run` warns if an ``fw://`` reference leads to a copy of a value that the team has replaced."""

from __future__ import annotations

import pytest

from harness.colleagues import LIVE
from harness.command_line import CommandLine

from .local_team import IN_TEAM, OTHER, PRODUCTION, load_team

pytestmark = [pytest.mark.external, pytest.mark.posix("printenv")]

_REFERENCE = "fw://local.shop%2Fproduction/api-key"


@pytest.mark.parametrize("options", [["--env-file", "alias.vars"], []], ids=["file", "environment"])
def test_run_warns_of_a_reference_to_an_outdated_copy_until_it_is_pulled(
    tmp_path_factory: pytest.TempPathFactory, options: list[str]
) -> None:
    team = load_team(tmp_path_factory)
    (team.directory / "alias.vars").write_text(f"ALIAS={_REFERENCE}\n")
    alice = CommandLine(team.directory)
    alice.env |= team.alice.env | ({} if options else {"ALIAS": _REFERENCE})
    start = ("run", *options, "--", "printenv", "ALIAS")
    done = alice.fw(*start)
    assert (done.out, done.err) == (f"{LIVE}\n".encode(), "")

    team.carol.fw(f"set API_KEY {IN_TEAM}", stdin=OTHER)
    outdated = alice.fw(*start)
    assert outdated.text == f"{LIVE}\n"
    assert "ALIAS gets your outdated copy" in outdated.err
    assert f"`fw team pull API_KEY {PRODUCTION}`" in outdated.err

    team.alice.fw(f"team pull API_KEY {PRODUCTION}")
    done = alice.fw(*start)
    assert (done.out, done.err) == (f"{OTHER}\n".encode(), "")
