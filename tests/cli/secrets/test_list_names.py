"""`list --names` and `--count` have only the store's own entries, which a script can copy and delete."""

from pathlib import Path

import pytest

from harness.in_process import fw

pytestmark = pytest.mark.external

MANIFEST = """\
[project]
name = "shop"

[sources.local]
kind = "file"
path = "local.env"

[secrets]
API_TOKEN = {}
TEAM_TOKEN = {}
JOB_TOKEN = {}
FILE_TOKEN = { chain = ["local"] }
"""


def test_names_and_count_omit_the_team_file_and_other_sources(
    own_environment: None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("JOB_TOKEN", "example-job")
    Path("factorywager.toml").write_text(MANIFEST)
    Path("local.env").write_text("FILE_TOKEN=example-file\n")
    fw("team init ada")
    fw("set API_TOKEN", stdin="example-own")
    fw("set TEAM_TOKEN --store team", stdin="example-team")

    assert len(fw("list --json").json()) == 4
    assert fw("list --names").text == "api-token\n"
    assert fw("list --count").text == "1\n"
    assert fw("list --names --store team").text == "team-token\n"
