"""`team init` connects the team's file to the project, and `check` and `setup` name it before they ask for a value."""

import re
import tomllib
from pathlib import Path

import pytest

from factorywager.formats.structured.toml_editing import UneditableTomlError
from factorywager.project.manifest.team_source import add_team_source
from harness.command_line import CommandLine
from harness.printenv import PRINTENV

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


class Person(CommandLine):
    """A person with a clone, and a home of their own."""

    def __init__(self, parent: Path, name: str) -> None:
        super().__init__(parent / name)
        homes = ("FACTORYWAGER_HOME", "XDG_STATE_HOME", "XDG_CONFIG_HOME", "XDG_CACHE_HOME")
        self.env |= dict.fromkeys(homes, str(parent / f"home ({name})"))


@pytest.fixture
def alice(command: CommandLine) -> Person:
    """A member whose project has a value in the team's file."""
    person = Person(command.directory, "alice")
    person.directory.mkdir()
    (person.directory / "factorywager.toml").write_text(PROJECT)
    said = person.fw("team init alice").err
    assert "Commit factorywager.team, factorywager.toml and" in said
    person.fw("set --store team --service com.example.shop api-token", stdin=TOKEN)
    return person


@pytest.mark.external
def test_fw_run_gets_team_secrets_once_a_new_member_is_added_and_pulls(command: CommandLine, alice: Person) -> None:
    alice.git("init -q -b main")
    alice.git("add .")
    alice.git("commit -qm begin")
    nina = Person(command.directory, "nina")
    command.git("clone -q", alice.directory, nina.directory)
    run = "run printenv API_TOKEN"
    for line in ("check", "setup", run):
        said = nina.fw(line, status=3).output
        assert "you do not have a team key yet" in said
        assert "run `fw team key` to create one, then ask a member to add you with `fw team add`" in said
    # a job that is no member has the value in its environment; an optional one may be missing
    assert nina.fw(run, env={"API_TOKEN": "of the job"}).out == b"of the job\n"
    alice.fw("team add nina", nina.fw("team key").text.strip())
    alice.git("commit -qam", "add nina")
    nina.git("pull -q")
    assert nina.fw(run).text == f"{TOKEN}\n"


def test_team_init_adds_only_the_team_source_to_the_manifest(alice: Person) -> None:
    text = (alice.directory / "factorywager.toml").read_text()
    assert text == PROJECT.replace("# of the service\n", f"{LINES}# of the service\n")


def test_check_and_setup_explain_how_to_add_the_team_source(command: CommandLine, alice: Person) -> None:
    (alice.directory / "factorywager.toml").write_text(PROJECT)
    how = 'factorywager.team contains API_TOKEN; to use it, add [sources.team] with `kind = "team"`'
    assert how in alice.fw("check --store vault", status=3).err
    said = alice.fw("setup", status=8).err
    assert said.index(how) < said.index("API_TOKEN (1 of 1)")
    other = Person(command.directory, "alice")
    other.env["FACTORYWAGER_HOME"] = str(command.directory / "another home")
    assert "factorywager.team contains API_TOKEN, but you cannot read it yet: " in other.fw("check", status=3).err


def test_team_init_does_not_invalidate_an_earlier_fw_allow_of_the_manifest(command: CommandLine) -> None:
    (command.directory / "factorywager.toml").write_text(PROJECT)
    command.fw("allow")
    command.fw("team init alice")
    assert "already allowed" in command.fw("allow").err


def test_fw_init_after_team_init_adds_the_team_file_as_a_source_in_the_manifest(command: CommandLine) -> None:
    assert "Next: fw project init" in command.fw("team init alice").err
    command.fw("init")
    assert LINES.strip() in (command.directory / "factorywager.toml").read_text()
    command.fw("check")


def test_team_init_dry_run_leaves_the_manifest_unchanged(command: CommandLine) -> None:
    file = command.directory / "factorywager.toml"
    file.write_text(PROJECT)
    assert "Would write factorywager.team, factorywager.toml" in command.fw("team init alice --dry-run").err
    assert file.read_text() == PROJECT


def test_team_init_succeeds_with_a_warning_if_the_manifest_is_uneditable(command: CommandLine) -> None:
    (command.directory / "factorywager.toml").write_text('project = { name = "p" }\nsources = {}\n')
    done = command.fw("team init alice")
    assert "could not add the team file to the manifest: factorywager.toml: cannot edit the file" in done.err
    assert "add [sources.team]" in done.err


@pytest.mark.parametrize(
    "text",
    [
        "",
        '[secrets.A]\nabout = "x" # y\n',
        "defaults = { secret = true }\n",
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
    "text", ["sources = {}\n", '[[defaults.chain]]\nsource = "env"\n', '[sources.team]\nkind = "openbao"\n']
)
def test_add_team_source_rejects_an_uneditable_manifest(text: str) -> None:
    with pytest.raises(UneditableTomlError):
        add_team_source(text)


def test_team_init_suggests_importing_an_existing_dotenv_file_into_the_team_file(command: CommandLine) -> None:
    (command.directory / ".env").write_text(f"API_TOKEN={TOKEN}\n")
    assert "Next: fw import --store team" in command.fw("team init alice").err
    command.fw("import --store team")
    assert command.fw("run --", *PRINTENV, "API_TOKEN").text == f"{TOKEN}\n"


def test_fw_status_flags_secrets_that_a_removed_member_could_read_until_they_are_rotated(
    command: CommandLine, alice: Person
) -> None:
    (command.directory / "bob.pub").write_bytes(Person(alice.directory, ".").fw("team key").out)
    alice.fw("team add bob", str(command.directory / "bob.pub"))
    assert "no problems found" in alice.fw("status").err
    alice.fw("team remove bob")
    for store in ((), ("--store", "team")):
        done = alice.fw("status", *store)
        assert "1 needs attention" in done.err
        assert b"had access" in done.out
    (line,) = re.findall(r"`fw ([^`]+)`", done.text)
    alice.fw(f"{line} API_TOKEN --driver generated --dry-run")
    assert "1 needs attention" in alice.fw("status --store team").err
    alice.fw(f"{line} API_TOKEN --driver generated --yes")
    assert "no problems found" in alice.fw("status --store team").err
    assert "no problems found" in alice.fw("status").err
    alice.directory.joinpath("factorywager.team").rename(command.directory / "elsewhere")
    assert b"leaks/team" not in alice.fw("doctor").out  # its key is in the team's file
