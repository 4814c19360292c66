"""An import of a value that the team has replaced, after which the app follows the team."""

import pytest

from harness.colleagues import DEVELOPMENT, import_project

from .workshop import OTHER

pytestmark = [pytest.mark.long, pytest.mark.external]

SWITCH = "your app will get the team's value of API_KEY, not the older one that was imported"


@pytest.mark.parametrize(
    ("own_copy", "expected"),
    [
        pytest.param("equal", OTHER, marks=pytest.mark.smoke),
        ("missing", OTHER),
        ("current", OTHER),
        ("chosen", DEVELOPMENT),
    ],
)
def test_import_warns_exactly_if_the_app_switches_to_the_teams_value(tmp_path, own_copy: str, expected: str) -> None:
    alice = import_project(tmp_path)
    alice.fw("team init alice")
    alice.fw("team push API_KEY")
    alice.share()
    alice.fw("set API_KEY --store team --yes", stdin=OTHER)
    alice.share()
    if own_copy == "missing":
        alice.fw("delete API_KEY --yes")
    if own_copy in ("current", "chosen"):
        alice.fw("team pull API_KEY --yes")
    if own_copy == "chosen":
        alice.fw("set API_KEY --yes", stdin=DEVELOPMENT)
    (alice.directory / ".env").write_text(f"API_KEY={DEVELOPMENT}\n")

    done = alice.fw("import --force")
    assert alice.fw("run -- printenv API_KEY").text.strip() == expected
    assert (SWITCH in done.err) == (expected == OTHER)
