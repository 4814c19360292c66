"""`agent rule remove` removes one rule or host, and leaves the rest of the manifest as it is."""

import pytest

from harness.command_line import CommandLine

pytestmark = pytest.mark.external

_MANIFEST = """\
[project]
name = "p"

[agents]
hosts = ["pypi.org", "Example.org"]  # for builds

[secrets.ONE]
requests = ["api.example.com"]

[secrets.TWO]
requests = [
  # reading
  "get a.example.com",
  "POST b.example.com/v1",
]

[secrets.NONE]
"""


@pytest.fixture
def project(command: CommandLine) -> CommandLine:
    (command.directory / "factorywager.toml").write_text(_MANIFEST)
    return command


def _read_manifest(project: CommandLine) -> str:
    return (project.directory / "factorywager.toml").read_text()


@pytest.mark.parametrize(
    ("arguments", "removed"),
    [
        (("ONE",), '"api.example.com"'),
        (("TWO", "GET a.example.com"), '  "get a.example.com",\n'),
        (("--host", "example.org"), ', "Example.org"'),
    ],
)
def test_rule_remove_deletes_the_rule_and_keeps_the_rest_of_the_manifest_unchanged(
    project: CommandLine, arguments: tuple[str, ...], removed: str
) -> None:
    project.fw("allow")
    planned = project.fw("agent rule remove", *arguments, "--dry-run", "--json").json()
    assert planned["removed"] is False
    assert _read_manifest(project) == _MANIFEST
    done = project.fw("agent rule remove", *arguments, "--json").json()
    assert done["removed"] is True
    assert done["allowed"] is True
    assert _read_manifest(project) == _MANIFEST.replace(removed, "")
    assert not project.fw("allow --json").json()["changed"]
    project.fw("agent rule remove", *arguments, status=3)


def test_rule_remove_does_not_trust_an_untrusted_project(project: CommandLine) -> None:
    assert "Removed the rule api.example.com for ONE" in project.fw("agent rule remove ONE").err
    assert project.fw("allow --json").json()["changed"]


def test_rule_remove_leaves_an_empty_list_in_the_local_manifest_so_shared_rules_stay_overridden(
    project: CommandLine,
) -> None:
    local = project.directory / "factorywager.local.toml"
    local.write_text('[secrets.ONE]\nrequests = ["local.example.com"]\n')
    project.fw("agent rule remove ONE")
    assert (local.read_text(), _read_manifest(project)) == ("[secrets.ONE]\nrequests = []\n", _MANIFEST)


@pytest.mark.parametrize(
    ("arguments", "status", "message"),
    [
        ((), 2, "missing argument NAME"),
        (("ONE", "--host", "pypi.org"), 2, "cannot be used with NAME"),
        (("TWO",), 2, "`POST b.example.com/v1`"),
        (("ONE", "other.example.com"), 3, "has no rule other.example.com"),
        (("NONE",), 3, "has no rules"),
    ],
)
def test_rule_remove_with_invalid_or_ambiguous_arguments_changes_nothing(
    project: CommandLine, arguments: tuple[str, ...], status: int, message: str
) -> None:
    done = project.fw("agent rule remove", *arguments, status=status)
    assert _read_manifest(project) == _MANIFEST
    assert message in done.err


def test_an_agent_cannot_remove_a_rule(project: CommandLine) -> None:
    done = project.shell("FACTORYWAGER_BROKER_ENV= fw agent rule remove ONE", status=4)
    assert _read_manifest(project) == _MANIFEST
    assert "is disabled" in done.err
