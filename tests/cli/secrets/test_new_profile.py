"""Creating a profile with `--profile NEW`, listing the profiles, and what `check` says that one inherits."""

import sys

import pytest

from harness.command_line import CommandLine
from harness.terminal import Terminal, at_terminal

pytestmark = pytest.mark.external

MANIFEST = '# Ours.\n[project]\nname = "p"\n\n[profiles]\nstaging = {}  # on fly\n\n[secrets]\nTOKEN = {}\nOTHER = {}\n'
PYPROJECT = '[project]\nname = "x"\n\n[tool.factorywager.project]\nname = "p"\n\n[tool.factorywager.secrets.TOKEN]\n'
USAGE_ERROR = 2


@pytest.fixture
def manifest(command: CommandLine):
    file = command.directory / "factorywager.toml"
    file.write_text(MANIFEST)
    return file


def create_profile(command: CommandLine, name: str = "qa") -> None:
    terminal = at_terminal(command, "set", "TOKEN", "--profile", name)
    terminal.expect(f"Create {name}? [y/N]: ")
    terminal.type("y\n")
    terminal.expect("Value for TOKEN: ")
    terminal.type("for-qa\n")
    assert terminal.end() == 0, terminal.screen


@pytest.mark.long
@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("factorywager.toml", MANIFEST),
        ("factorywager.toml", '[project]\r\nname = "p"\r\n[profiles.staging]\r\n[secrets.TOKEN]\r\n'),
        ("pyproject.toml", f"{PYPROJECT}\n# Style.\n[tool.ruff]\nline-length = 99\n"),
    ],
)
def test_set_with_a_new_profile_creates_it_and_keeps_all_existing_manifest_lines(
    command: CommandLine, name: str, text: str
) -> None:
    file = command.directory / name
    file.write_bytes(text.encode())
    command.fw("set TOKEN", stdin="for-development")
    command.fw("allow")
    create_profile(command)
    assert command.fw("get TOKEN --profile qa").out == b"for-qa\n"
    assert command.fw("get TOKEN").out == b"for-development\n"
    lines = iter(file.read_bytes().decode().splitlines(keepends=True))
    assert all(line in lines for line in text.splitlines(keepends=True))
    assert "already allowed" in command.fw("allow").err


def test_new_profile_in_a_monorepo_app_leaves_the_root_manifest_unchanged(command: CommandLine, manifest) -> None:
    command.git("init -q")
    command.directory /= "web"
    command.directory.mkdir()
    (command.directory / "factorywager.toml").write_text('[project]\nname = "web"\n')
    create_profile(command)
    assert manifest.read_text() == MANIFEST
    assert command.fw("get TOKEN --profile qa").out == b"for-qa\n"


def _add_apps(command: CommandLine, manifest, api: str = "") -> None:
    command.git("init -q")
    manifest.write_text(MANIFEST.replace('name = "p"', 'name = "p"\nmembers = ["api", "web"]'))
    for app, tables in (("api", api), ("web", "")):
        (command.directory / app).mkdir()
        (command.directory / app / "factorywager.toml").write_text(f'[project]\nname = "{app}"\n{tables}')


def test_new_profile_in_a_workspace_s_app_is_declared_at_the_root(command: CommandLine, manifest) -> None:
    _add_apps(command, manifest)
    command.fw("allow")
    command.directory /= "web"
    create_profile(command)
    assert "already allowed" in command.fw("allow").err
    command.directory = manifest.parent / "api"
    assert "already allowed" in command.fw("allow").err
    command.directory = manifest.parent
    assert command.fw("get TOKEN --profile qa").out == b"for-qa\n"


def test_new_profile_stays_in_its_app_if_another_app_s_does_not_inherit(command: CommandLine, manifest) -> None:
    _add_apps(command, manifest, api="[profiles.qa]\n")
    command.directory /= "web"
    create_profile(command)
    assert "qa" not in manifest.read_text()


@pytest.mark.parametrize("answer", ["\n", pytest.param("\x04", marks=pytest.mark.long)])
def test_set_with_a_mistyped_profile_suggests_the_right_one_and_creates_none_by_default(
    command: CommandLine, manifest, answer: str
) -> None:
    terminal = at_terminal(command, "set", "TOKEN", "--profile", "stagin")
    terminal.expect("only default, staging. Did you mean staging? Create stagin? [y/N]: ")
    terminal.type(answer)
    assert terminal.end() == USAGE_ERROR
    assert manifest.read_text() == MANIFEST


@pytest.mark.long
@pytest.mark.parametrize(
    ("line", "variables"),
    [
        ("set TOKEN", {"FACTORYWAGER_PROFILE": "qa"}),
        ("set TOKEN --profile qa --yes", {}),
        ("set TOKEN --profile qa --dry-run", {}),
        ("set TOKEN --profile qa --no-input", {}),
        ("set TOKEN --profile qa,qb", {}),
        ("set TOKEN --profile Staging", {}),
        ("set TOKEN --profile a/b", {}),
        ("delete TOKEN --profile qa", {}),
        ("import --undo --profile qa", {}),
    ],
)
def test_unknown_profile_is_a_usage_error_in_modes_that_do_not_offer_to_create_it(
    command: CommandLine, manifest, line, variables
) -> None:
    terminal = at_terminal(command, *line.split(), **variables)
    assert terminal.end() == USAGE_ERROR
    assert "unknown profile" in terminal.screen
    assert manifest.read_text() == MANIFEST


def test_unknown_profile_error_lists_the_profiles_and_how_to_add_one(command: CommandLine, manifest) -> None:
    done = command.fw("set TOKEN --profile stagin", stdin="made-up", status=USAGE_ERROR)
    assert "did you mean staging? choose from: default, staging; to create a profile, run" in done.err


@pytest.mark.long
def test_import_from_stdin_asks_on_the_terminal_before_creating_a_profile(command: CommandLine, manifest) -> None:
    script = f"echo TOKEN=Zq81mmTTa0291kkP | {sys.executable} -m factorywager import - --profile qa"
    terminal = Terminal(["/bin/sh", "-c", script], env=command.env, directory=command.directory)
    terminal.expect("Create qa? [y/N]: ")
    terminal.type("y\n")
    assert terminal.end() == 0, terminal.screen
    assert command.fw("get TOKEN --profile qa").out == b"Zq81mmTTa0291kkP\n"
    command.fw("get TOKEN", status=3)


def test_a_piped_set_asks_on_the_terminal_before_creating_a_profile(command: CommandLine, manifest) -> None:
    script = f"printf for-qa | {sys.executable} -m factorywager set TOKEN --profile qa"
    terminal = Terminal(["/bin/sh", "-c", script], env=command.env, directory=command.directory)
    terminal.expect("Create qa? [y/N]: ")
    terminal.type("y\n")
    assert terminal.end() == 0, terminal.screen
    assert command.fw("get TOKEN --profile qa").out == b"for-qa\n"


def test_status_lists_the_profiles(command: CommandLine, manifest) -> None:
    assert "Profiles: default (selected), staging.\n" in command.fw("status").err
    assert command.fw("status --json --profile staging").json()["profiles"] == [
        {"name": "default", "selected": False, "restricted": False},
        {"name": "staging", "selected": True, "restricted": False},
    ]


def test_check_lists_the_secrets_that_a_profile_inherits_from_the_default_profile(
    command: CommandLine, manifest
) -> None:
    manifest.write_text(MANIFEST.replace("staging = {}", 'staging = { inherits = ["default"] }'))
    for line in ("set TOKEN", "set OTHER", "set TOKEN --profile staging"):
        command.fw(line, stdin="made-up")
    done = command.fw("check --profile staging --json")
    assert done.err == "Inherited from the profile default: OTHER.\np: 2 variables, no problems found.\n"
    assert done.json()["inherited"] == ["OTHER"]


def test_check_at_the_root_lists_what_the_apps_inherit(command: CommandLine, manifest) -> None:
    _add_apps(command, manifest, api="[secrets]\nDB = {}\nMAIL = {}\n")
    manifest.write_text(manifest.read_text().replace("staging = {}", 'staging = { inherits = ["default"] }'))
    command.directory /= "api"
    for line in ("set TOKEN", "set OTHER --profile staging", "set DB", "set MAIL --profile staging"):
        command.fw(line, stdin="made-up")
    command.directory = manifest.parent
    done = command.fw("check --profile staging --json")
    assert "default: TOKEN.\nInherited from the profile default in api: DB.\n" in done.err
    assert done.json()["inherited"] == ["TOKEN", "DB"]
    assert [app["inherited"] for app in done.json()["apps"]] == [["DB"], []]
