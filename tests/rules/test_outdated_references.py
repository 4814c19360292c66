"""An ``fw://`` reference to a copy of a value that the team has replaced gives the team's value."""

import pytest

from factorywager.project.ownership.owners import Ownership
from factorywager.project.team import referenced_copies
from harness.colleagues import LIVE
from harness.command_line import CommandLine

from .local_team import IN_TEAM, NEW, OTHER, PRODUCTION, load_team

pytestmark = [pytest.mark.external, pytest.mark.posix("printenv")]

_REFERENCE = "fw://local.shop%2Fproduction/api-key"


@pytest.mark.parametrize("options", [["--env-file", "alias.vars"], []], ids=["file", "environment"])
def test_run_gives_the_team_s_value_for_a_reference_to_an_outdated_copy(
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
    done = alice.fw(*start)
    assert (done.text, done.err) == (f"{OTHER}\n", "")

    team.alice.fw(f"set API_KEY {PRODUCTION}", stdin=NEW)
    assert alice.fw(*start).text == f"{NEW}\n"


def test_inject_gives_the_team_s_value_unless_the_reference_names_a_version(
    tmp_path_factory: pytest.TempPathFactory,
) -> None:
    team = load_team(tmp_path_factory)
    (team.directory / "template").write_text(f"{{{{ {_REFERENCE} }}}} {{{{ {_REFERENCE}?version=1 }}}}")
    team.carol.fw(f"set API_KEY {IN_TEAM}", stdin=OTHER)
    assert team.alice.fw("project inject template").text.split() == [OTHER, LIVE]


def test_another_repository_s_team_file_does_not_replace_a_referenced_value(
    tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    team = load_team(tmp_path_factory)
    (team.directory / "template").write_text(f"{{{{ {_REFERENCE} }}}}")
    team.carol.fw(f"set API_KEY {IN_TEAM}", stdin=OTHER)
    monkeypatch.setattr(referenced_copies, "find_ownership", lambda *_: Ownership("foreign"))
    assert team.alice.fw("project inject template").text.split() == [LIVE]
