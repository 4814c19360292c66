"""`team init` connects the team's file to the project, and `check` and `setup` name it before they ask for a value."""

from __future__ import annotations

import re
import subprocess
import tomllib
from collections.abc import Mapping
from pathlib import Path

import pytest

from factorywager.project.manifest.team_source import add_team_source
from factorywager.project.manifest.writing import UneditableManifestError
from harness.command_line import CommandLine
from harness.printenv import PRINTENV
from harness.runner import Result

pytestmark = pytest.mark.everyday

TOKEN = "made-up-token-1234567890ab"
PROJECT = (
    '[project]\nname = "com.example.shop"\n\n# of the service\n[secrets.API_TOKEN]\n[secrets.LEVEL]\nrequired = false\n'
)
LINES = """# Secrets shared with the team are in factorywager.team.
[sources.team]
kind = "team"

[sync.team]
store = "team"

[defaults]
chain = ["store", "env", "team"]

"""


class Person:
    """A person with a clone, and a home of their own."""

    def __init__(self, command: CommandLine, name: str) -> None:
        self.directory = command.directory / name
        self._command = CommandLine(self.directory)
        home = str(command.directory / f"home ({name})")
        self._own = {"FACTORYWAGER_HOME": home, "XDG_STATE_HOME": home, "XDG_CONFIG_HOME": home, "XDG_CACHE_HOME": home}

    def __call__(self, *arguments: str, stdin: bytes = b"", env: Mapping[str, str] | None = None) -> Result:
        return self._command(*arguments, stdin=stdin, env={**self._own, **(env or {})})


def _git(directory: Path, *arguments: str) -> None:
    name = ("-c", "user.name=a", "-c", "user.email=a@example.com")
    subprocess.run(["git", *name, *arguments], cwd=directory, check=True, capture_output=True, timeout=60)


@pytest.fixture
def alice(command: CommandLine) -> Person:
    """A member whose project has a value in the team's file."""
    person = Person(command, "alice")
    person.directory.mkdir()
    (person.directory / "factorywager.toml").write_text(PROJECT)
    said = person("team", "init", "alice").err
    assert "Commit factorywager.team, factorywager.toml and" in said
    set_ = ("set", "--store", "team", "--service", "com.example.shop", "api-token")
    assert person(*set_, stdin=TOKEN.encode()).status == 0
    return person


@pytest.mark.external
def test_fw_run_gets_team_secrets_once_a_new_member_is_added_and_pulls(command: CommandLine, alice: Person) -> None:
    _git(alice.directory, "init", "-q", "-b", "main")
    _git(alice.directory, "add", ".")
    _git(alice.directory, "commit", "-qm", "begin")
    nina = Person(command, "nina")
    _git(command.directory, "clone", "-q", str(alice.directory), str(nina.directory))
    run = ("run", "printenv", "API_TOKEN")
    for arguments in (("check",), ("setup",), run):
        done = nina(*arguments)
        said = done.out.decode() + done.err
        assert "you do not have a team key yet" in said
        assert "run `fw team key` to create one, then ask a member to add you with `fw team add`" in said
    # a job that is no member has the value in its environment; an optional one may be missing
    assert nina(*run, env={"API_TOKEN": "of the job"}).out == b"of the job\n"
    assert alice("team", "add", "nina", nina("team", "key").out.decode().strip()).status == 0
    _git(alice.directory, "commit", "-qam", "add nina")
    _git(nina.directory, "pull", "-q")
    assert nina(*run).out.decode() == f"{TOKEN}\n"


def test_team_init_adds_only_the_team_source_to_the_manifest(alice: Person) -> None:
    text = (alice.directory / "factorywager.toml").read_text()
    assert text == PROJECT.replace("# of the service\n", f"{LINES}# of the service\n")


def test_check_and_setup_explain_how_to_add_the_team_source(command: CommandLine, alice: Person) -> None:
    (alice.directory / "factorywager.toml").write_text(PROJECT)
    how = 'factorywager.team contains API_TOKEN; to use it, add [sources.team] with `kind = "team"`'
    assert how in alice("check", "--store", "vault").err
    said = alice("setup").err
    assert said.index(how) < said.index("API_TOKEN (1 of 1)")
    other = Person(command, "alice")
    other._own = {**other._own, "FACTORYWAGER_HOME": str(command.directory / "another home")}
    assert "factorywager.team contains API_TOKEN, but you cannot read it yet: " in other("check").err


def test_team_init_does_not_invalidate_an_earlier_fw_allow_of_the_manifest(command: CommandLine) -> None:
    (command.directory / "factorywager.toml").write_text(PROJECT)
    command.fw("allow")
    command.fw("team init alice")
    assert "already allowed" in command.fw("allow", status=None).err


def test_fw_init_after_team_init_adds_the_team_file_as_a_source_in_the_manifest(command: CommandLine) -> None:
    assert "Next: fw project init" in command.fw("team init alice", status=None).err
    command.fw("init")
    assert LINES.strip() in (command.directory / "factorywager.toml").read_text()
    command.fw("check")


def test_team_init_dry_run_leaves_the_manifest_unchanged(command: CommandLine) -> None:
    file = command.directory / "factorywager.toml"
    file.write_text(PROJECT)
    assert (
        "Would write factorywager.team, factorywager.toml" in command.fw("team init alice --dry-run", status=None).err
    )
    assert file.read_text() == PROJECT


def test_team_init_succeeds_with_a_warning_if_the_manifest_is_uneditable(command: CommandLine) -> None:
    (command.directory / "factorywager.toml").write_text('project = { name = "p" }\ndefaults = { secret = true }\n')
    done = command.fw("team init alice")
    assert "could not add the team file to the manifest: factorywager.toml: cannot edit the file" in done.err
    assert "add [sources.team]" in done.err


@pytest.mark.parametrize(
    "text",
    [
        "",
        '[secrets.A]\nabout = "x" # y\n',
        '[project]\r\nname = "p"\r\n\r\n[defaults]\r\nsecret = false # y\r\n# of A\r\n[secrets.A]\r\n',
        '[defaults]\nchain = [\n  "store",\n  { source = "env", on_failure = "next" }, # x\n]\n[sync.a]\nstore = "b"\n',
        '[sources]\na = { kind = "env" }\n[secrets]\nA = {}\n',
    ],
)
def test_add_team_source_preserves_the_rest_of_the_manifest(text: str) -> None:
    made = add_team_source(text)
    rest = iter(made)
    assert all(character in rest for character in text.rstrip("\r\n"))  # in the same order
    read = tomllib.loads(made)
    assert read["sources"]["team"] == {"kind": "team"}
    assert read["defaults"]["chain"][-1] == "team"
    assert ("\r\n" in made) == ("\r\n" in text)
    assert "\r" not in made.replace("\r\n", "")


@pytest.mark.parametrize(
    "text", ["defaults = { secret = true }\n", "[defaults]\nchain = []\n", '[sources.team]\nkind = "openbao"\n']
)
def test_add_team_source_rejects_an_uneditable_manifest(text: str) -> None:
    with pytest.raises(UneditableManifestError):
        add_team_source(text)


def test_team_init_suggests_importing_an_existing_dotenv_file_into_the_team_file(command: CommandLine) -> None:
    (command.directory / ".env").write_text(f"API_TOKEN={TOKEN}\n")
    assert "Next: fw import --store team" in command.fw("team init alice", status=None).err
    command.fw("import --store team")
    assert command.fw("run --", *PRINTENV, "API_TOKEN").text == f"{TOKEN}\n"


def test_fw_status_flags_secrets_that_a_removed_member_could_read_until_they_are_rotated(
    command: CommandLine, alice: Person
) -> None:
    (command.directory / "bob.pub").write_bytes(Person(alice._command, ".")("team", "key").out)
    assert alice("team", "add", "bob", str(command.directory / "bob.pub")).status == 0
    assert "no problems found" in alice("status").err
    assert alice("team", "remove", "bob").status == 0
    for store in ((), ("--store", "team")):
        done = alice("status", *store)
        assert "1 needs attention" in done.err
        assert b"had access" in done.out
    (line,) = re.findall(r"`fw ([^`]+)`", done.out.decode())
    done = alice(*line.split(), "API_TOKEN", "--driver", "generated", "--dry-run")
    assert done.status == 0, done.err
    assert "1 needs attention" in alice("status", "--store", "team").err
    assert alice(*line.split(), "API_TOKEN", "--driver", "generated", "--yes").status == 0
    assert "no problems found" in alice("status", "--store", "team").err
    assert "no problems found" in alice("status").err
    alice.directory.joinpath("factorywager.team").rename(command.directory / "elsewhere")
    assert b"leaks/team" not in alice("doctor").out  # its key is in the team's file
