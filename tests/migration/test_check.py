"""`check`, `setup` and `explain`: problems have a position, missing values are asked for, and no value is shown."""

import re
from collections.abc import Callable
from functools import partial
from pathlib import Path

import pytest

from factorywager.errors import LockedError
from factorywager.flow.progress import Progress
from factorywager.project.survey.variable_usage import find_env_reads
from harness.command_line import CommandLine
from harness.in_process import fw
from harness.terminal import Terminal, at_terminal

Start = Callable[..., Terminal]

_FILE = """\
[project]
name = "p"
[profiles]
dev = { inherits = ["default"] }
prod = { inherits = ["default"] }
[secrets.DB_PASSWORD]
about = "of the application's user"
docs = "https://docs.example/db"
min_length = 8
[secrets.PORT]
type = "port"
secret = false
profile.prod = { type = { int = { min = 443, max = 443 } } }
[secrets.MADE]
generate = { kind = "hex", length = 16 }
[secrets.MAYBE]
required = false
[secrets.URL]
compose = "postgresql://app:${DB_PASSWORD|percent}@db/shop"
[scopes]
web = ["PORT"]
[commands]
web = { run = ["true"], scope = "web" }
all = { run = ["true"] }
"""


@pytest.fixture
def project(command: CommandLine) -> CommandLine:
    (command.directory / "factorywager.toml").write_text(_FILE)
    return command


@pytest.fixture
def start(project: CommandLine) -> Start:
    return partial(at_terminal, project)


def _statuses(command: CommandLine, *arguments: str, status: int = 0) -> dict[str, str]:
    done = command.fw("check --json", *arguments, status=status)
    return {each["name"]: each["status"] for each in done.json()["variables"]}


def _store(command: CommandLine, name: str, value: bytes, service: str = "p") -> None:
    command.fw("set", name, "--service", service, stdin=value)


def test_check_reports_missing_values_and_generates_none(project: CommandLine) -> None:
    done = project.fw("check", status=3)
    assert _statuses(project, status=3) == {
        "DB_PASSWORD": "missing_required",
        "PORT": "missing_required",
        "MADE": "would_generate",
        "MAYBE": "missing_optional",
        "URL": "missing_required",
    }
    assert project.fw("list --all --json").out == b"[]\n"
    assert "fw setup DB_PASSWORD PORT MADE" in done.err
    lacking, error, _ = done.err.splitlines()
    assert lacking.startswith("The profile prod lacks DB_PASSWORD, PORT, URL;")
    assert error == "error: p: 5 variables, 4 problems found"
    assert done.text.splitlines()[:2] == ["DB_PASSWORD is missing", "PORT is missing"]
    assert b"MAYBE" not in done.out
    assert re.search(rb"MAYBE +not set \(optional\)", project.fw("check --verbose", status=3).out)


def test_check_reports_an_invalid_value_without_showing_it(project: CommandLine) -> None:
    _store(project, "db-password", b"made-up-1")
    _store(project, "port", b"hunter2")
    _store(project, "made", b"x")
    done = project.fw("check", status=14)
    assert "PORT in the vault (p/port) must be a port number" in done.text
    assert "hunter2" not in done.output
    _store(project, "port", b"8080")
    done = project.fw("check")
    assert "made-up-1" not in done.output
    assert (done.out, done.err) == (b"", "p: 5 variables, no problems found.\n")


@pytest.mark.long
def test_check_validates_the_selected_profile_and_scope(project: CommandLine) -> None:
    for name, value in (("db-password", b"made-up-1"), ("port", b"8080"), ("made", b"x")):
        _store(project, name, value)
    project.fw("check --profile prod", status=14)
    project.fw("check", env={"FACTORYWAGER_PROFILE": "prod"}, status=14)
    project.fw("check", env={"FACTORYWAGER_PROFILE": ""})
    project.fw("check --profile prdo", status=2)
    project.fw("check --scope web --json")
    assert _statuses(project, "--scope", "web") == {"PORT": "resolved"}


def test_the_hint_for_a_missing_value_keeps_the_profile(command: CommandLine) -> None:
    """Without the profile, following the hint would store the production value as the development one."""
    (command.directory / "factorywager.toml").write_text('[project]\nname = "p"\n[profiles.live]\n[secrets.KEY]\n')
    (command.directory / ".env").write_text("KEY=made-up-development-key\n")  # `live` does not inherit from `default`
    (line,) = re.findall(r"`fw ([^`]*)`", command.fw("check --profile live", status=3).err)
    assert line == "setup KEY --profile live"
    command.fw(line, stdin="made-up-live-key")
    command.fw("check --profile live")
    command.fw("check", status=3)


def test_check_reports_an_invalid_dotenv_value_without_suggesting_migrate(command: CommandLine) -> None:
    (command.directory / ".env").write_text("PORT=3000\n")
    command.fw("init")
    (command.directory / ".env").write_text("PORT=http\n")
    done = command.fw("check", status=14)
    assert done.out == b"PORT in .env must be a port number from 1 to 65535\n"
    assert "migrate" not in done.err


def test_check_offline_validates_the_manifest_without_opening_a_store(project: CommandLine) -> None:
    done = project.fw("check --offline --store secret-service")
    assert done.out == b""
    assert project.fw("check --offline --json").json()["variables"] is None
    (project.directory / "factorywager.toml").write_text(_FILE.replace("min_length", "min_lenght"))
    done = project.fw("check --offline", status=2)
    assert "factorywager.toml:9:1: unknown key 'min_lenght'" in done.err


@pytest.mark.long
def test_check_reports_a_locked_vault_as_unreadable_not_as_a_missing_value(project: CommandLine) -> None:
    phrase = project.directory / "phrase"
    phrase.touch(0o600)
    phrase.write_text("made up of words\n")
    opened = {"FACTORYWAGER_VAULT_PASSPHRASE_FILE": str(phrase)}
    project.fw("vault init --mode passphrase", env=opened)
    done = project.fw("check", status=LockedError.exit_status)
    assert "PORT could not be read" in done.text
    project.fw("setup PORT", stdin="80", status=LockedError.exit_status)


# --- code -----------------------------------------------------------------------------------


def test_check_code_fails_if_code_reads_an_undeclared_variable(project: CommandLine) -> None:
    for name, value in (("db-password", b"made-up-1"), ("port", b"8080"), ("made", b"x")):
        _store(project, name, value)
    (project.directory / "app.js").write_text("process.env.PORT\nprocess.env.PROT\nprocess.env.URL")
    done = project.fw("check --code", status=2)
    assert "PROT is used but not declared: app.js:2" in done.text
    document = project.fw("check --code --json", status=2).json()
    assert document["undeclared"] == [{"name": "PROT", "places": ["app.js:2"]}]
    assert [each["name"] for each in document["unused"]] == ["MADE", "MAYBE"]  # DB_PASSWORD is in URL
    (project.directory / "app.js").write_text("process.env.PORT")
    project.fw("check --code")


def test_the_settings_of_an_imported_project_need_no_declaration(command: CommandLine) -> None:
    files = {
        "factorywager.toml": '[project]\nname = "p"\n[dotenv]\nfiles = [".env"]\n[secrets]\nAPI_KEY = {}\n',
        ".env": "# API_KEY=fw://p/api-key\nIN_FILE=\n# DROPPED=fw://p/dropped\n",
        ".env.example": "IN_EXAMPLE=1\nDROPPED=\n",
        ".env.test": "IN_MODE=1\n",
        "app.js": "\n".join(f"process.env.{name}" for name in ("API_KEY", "IN_FILE", "IN_EXAMPLE", "IN_MODE")),
    }
    for name, text in files.items():
        (command.directory / name).write_text(text)
    done = command.fw("check --code --offline")
    assert done.out == b"", done
    (command.directory / "more.js").write_text("process.env.NOWHERE; process.env.DROPPED")
    done = command.fw("check --code --offline --json", status=2)
    assert [each["name"] for each in done.json()["undeclared"]] == ["DROPPED", "NOWHERE"]
    (command.directory / ".env").unlink()  # as in CI
    (command.directory / "more.js").write_text("process.env.NOWHERE; process.env.MAIL_TOKEN")
    done = command.fw("check --code --offline --json", status=2)
    assert [each["name"] for each in done.json()["undeclared"]] == ["MAIL_TOKEN"]


def test_find_env_reads_reports_progress_for_each_file(tmp_path: Path) -> None:
    for name in ("a.py", "b.sh", "c.txt"):
        (tmp_path / name).write_text("import os\nos.environ['TOKEN']\n")
    said: list[Progress] = []
    assert [each.place for each in find_env_reads(str(tmp_path), print, said.append)] == ["a.py:2"]
    assert [one.done for one in said] == [1, 2, 3]


def test_check_code_compares_each_subproject_with_its_own_code(command: CommandLine) -> None:
    root = command.directory
    (root / ".git").mkdir()
    for name in ("api", "web"):
        (root / name).mkdir()
        (root / name / "factorywager.toml").write_text(f"[secrets.{name.upper()}_KEY]\n")
        (root / name / "app.rb").write_text(f"ENV['{name.upper()}_KEY']; ENV['SHARED']\n")
    (root / "factorywager.toml").write_text('[project]\nname = "all"\n[secrets.SHARED]\n')
    command.fw("check --code --offline --json")
    (root / "api/app.rb").write_text("ENV['WEB_KEY']; ENV['API_KEY']")
    command.directory = root / "api"
    (root / "api/lib").mkdir()
    done = command.fw("check --code --offline --json", status=2)
    assert done.json()["undeclared"] == [{"name": "WEB_KEY", "places": ["app.rb:1"]}]
    assert done.json()["unused"] == []  # SHARED is another file's
    command.directory = root / "api/lib"
    done = command.fw("check --code --offline --json", status=2)
    assert done.json()["undeclared"] == [{"name": "WEB_KEY", "places": ["../app.rb:1"]}]


def test_check_escapes_control_characters_in_file_names(project: CommandLine) -> None:
    (project.directory / "a\x1b]0;x\x07\n::error::b.js").write_text("process.env.PROT")
    for env in ({}, {"GITHUB_ACTIONS": "true"}):
        lines = project.fw("check --code --offline", env=env, status=2).text.splitlines()
        assert any(r"declared: a\x1b]0;x\x07\n::error::b.js:1" in line for line in lines)
        assert all(line.isprintable() for line in lines)
        assert not [line for line in lines if line.startswith("::error::b")]


def test_check_prints_error_annotations_in_github_actions(project: CommandLine) -> None:
    github = {"GITHUB_ACTIONS": "true", "GITHUB_WORKSPACE": str(project.directory.parent)}
    (project.directory / "app.js").write_text("process.env.PROT")
    done = project.fw("check --code", env=github, status=3)
    folder = project.directory.name
    lines = done.text.splitlines()
    assert any(
        line.startswith(f"::error file={folder}/factorywager.toml,line=10,col=10::PORT is missing") for line in lines
    )
    assert f"::error file={folder}/app.js,line=1::PROT is used but not declared" in lines
    (project.directory / "factorywager.toml").write_text(_FILE + "[odd]\n[secrets.lower]\ntype = 'nubmer'\n")
    done = project.fw("check", env=github, status=2)
    assert f"::error file={folder}/factorywager.toml,line=25,col=2::unknown key 'odd'" in done.text
    assert done.text.count("::error ") == 2


# --- setup ----------------------------------------------------------------------------------


def test_setup_asks_for_what_is_missing(start: Start, project: CommandLine) -> None:
    terminal = start("setup")
    terminal.expect("DB_PASSWORD (1 of 3): of the application's user\n")
    terminal.expect("Docs: https://docs.example/db\n")
    terminal.expect("Value for DB_PASSWORD: ")
    assert not terminal.echoes
    terminal.type("short\n")
    terminal.expect("Type it again: ")
    terminal.type("short\n")
    terminal.expect("Not stored: DB_PASSWORD must be at least 8 characters long, not 5.\n")
    terminal.expect("Value for DB_PASSWORD: ")
    terminal.type("typed-made-up\n")
    terminal.expect("Type it again: ")
    terminal.type("typed-made-up\n")
    terminal.expect("Value for PORT: ")
    terminal.type("8080\n")
    terminal.expect("Generated a value.")
    assert terminal.end() == 0
    assert "typed" not in terminal.screen
    assert project.fw("get db-password --service p").out == b"typed-made-up\n"
    project.fw("check")
    assert project.fw("setup").err == "No required values are missing.\n"


def test_set_stores_a_declared_value_where_the_project_looks(project: CommandLine) -> None:
    for name in ("PORT", "port"):
        done = project.fw("set", name, stdin="8000")
        assert done.err.splitlines()[-1] == "Stored PORT in the vault."
        assert "warning" not in done.err  # of the service, which the project's file chose
    assert "Stored p/another" in project.fw("set another", stdin="8000").err


def test_setup_suggests_a_working_fw_set_command_for_a_variable_that_is_already_set(project: CommandLine) -> None:
    _store(project, "port", b"8000")
    done = project.fw("setup PORT --profile dev", stdin="9000")
    (line,) = re.findall(r"PORT is already set. To replace it, run `fw (set [^`]*)`", done.err)
    project.fw(line, stdin="9000")
    assert project.fw("run --only PORT -- printenv PORT").out == b"8000\n"
    assert project.fw("run --only PORT --profile dev -- printenv PORT").out == b"9000\n"


def test_setup_skips_a_variable_with_an_empty_answer(start: Start, project: CommandLine) -> None:
    terminal = start("setup", "PORT", "MAYBE")
    terminal.expect("Value for PORT: ")
    terminal.type("\n")
    terminal.expect("Skipped.")
    terminal.expect("Value for MAYBE: ")
    terminal.type("typed\n")
    assert terminal.end() == 3
    assert _statuses(project, status=3)["MAYBE"] == "resolved"
    assert _statuses(project, status=3)["PORT"] == "missing_required"


def test_setup_takes_a_value_from_a_pipe(project: CommandLine) -> None:
    done = project.fw("setup PORT", stdin="80800\n", status=14)
    assert "80800" not in done.err
    assert _statuses(project, status=3)["PORT"] == "missing_required"
    project.fw("setup PORT", stdin="8080\n")
    assert _statuses(project, status=3)["PORT"] == "resolved"
    project.fw("setup", status=8)  # nobody can be asked for the others
    project.fw("setup PROT", status=2)


def test_a_dry_run_of_setup_says_where_values_would_go(project: CommandLine) -> None:
    done = project.fw("setup --dry-run")
    assert "PORT would be stored in the vault." in done.err
    assert project.fw("list --all --json").out == b"[]\n"


def test_setup_replaces_a_stored_value_that_violates_its_declaration(project: CommandLine) -> None:
    _store(project, "port", b"hunter2")
    project.fw("setup PORT", stdin="8080")
    assert project.fw("get port --service p").out == b"8080\n"


def test_a_value_from_setup_in_a_profile_overrides_invalid_inherited_ones(project: CommandLine) -> None:
    inner = project.directory / "inner"
    inner.mkdir()
    (project.directory / ".git").mkdir()
    (inner / "factorywager.toml").write_text('[project]\nname = "part"\n')
    project.directory = inner
    for service in ("p", "part"):
        project.fw("set port --service", service, stdin="of all profiles")
    project.fw("setup PORT --profile prod", stdin="443")
    assert project.fw("run --profile prod --only PORT printenv PORT").out == b"443\n"
    assert project.fw("get port --service part/prod").out == b"443\n"
    assert project.fw("get port --service part").out == b"of all profiles\n"


def test_setup_does_not_store_a_variable_whose_chain_has_no_store(project: CommandLine) -> None:
    (project.directory / "factorywager.toml").write_text('[project]\nname = "p"\n[secrets.FROM_ENV]\nchain = ["env"]\n')
    done = project.fw("setup FROM_ENV", stdin="x", status=3)
    assert "Set it in the environment ($FROM_ENV)" in done.err
    project.fw("setup", env={"FROM_ENV": "made-up"})


# --- explain --------------------------------------------------------------------------------


def test_explain_shows_the_manifest_position_of_each_effective_declaration_key(project: CommandLine) -> None:
    _store(project, "port", b"hunter2")
    (project.directory / "factorywager.local.toml").write_text('[secrets.PORT]\nchain = ["env", "store"]\n')
    done = project.fw("explain PORT --profile prod --json")
    document = done.json()
    keys = {each["key"]: (each["place"], each["overrode"]) for each in document["keys"]}
    assert keys["type"] == ("factorywager.toml:13:18", ["factorywager.toml:11:1"])
    assert keys["chain"] == ("factorywager.local.toml:2:1", [])
    assert keys["required"] == (None, [])
    assert [each["state"] for each in document["links"]] == ["is not set", "has an invalid value"]
    assert (document["status"], document["scopes"], document["commands"]) == ("invalid", ["web"], ["web", "all"])
    text = project.fw("explain PORT").text
    assert "hunter2" not in text + done.text
    assert "2. the vault (p/port) has an invalid value" in text


def test_explain_says_when_a_value_was_changed_and_read(project: CommandLine) -> None:
    (project.directory / "factorywager.toml").write_text('[project]\nname = "p"\n[secrets.A]\n')
    _store(project, "a", b"made-up")
    document = project.fw("explain A --json").json()
    assert document["changed"][:2] == "20"
    assert document["read"] is None  # there is no log
    project.fw("audit on")
    project.fw("run --reason x true")
    text = project.fw("explain A").text
    assert "Last changed on 20" in text
    assert " run true.\n" in text


def test_explain_shows_no_default_of_a_secret_and_asks_nothing_offline(project: CommandLine) -> None:
    (project.directory / "factorywager.toml").write_text('[project]\nname = "p"\n[secrets.A]\ndefault = "hunter2"\n')
    done = project.fw("explain A --offline --store secret-service")
    assert "hunter2" not in done.text
    assert "would be checked" in done.text
    project.fw("explain B", status=2)


def test_check_setup_and_explain_fail_without_a_project(command: CommandLine, tmp_path: Path) -> None:
    for line in (["check"], ["setup"], ["explain", "X"]):
        command.fw(*line, status=3)


def test_get_and_list_look_in_the_project_s_service(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    assert fw("set token made-up --service local.shop --quiet").text == ""
    assert fw("get token", status=3).text == ""
    assert fw("list").text == ""
    (tmp_path / "factorywager.toml").write_text('[project]\nname = "shop"\nservice = "local.shop"\n')
    assert fw("get token").text == "made-up\n"
    assert fw("list --names").text == "token\n"


def test_setup_suggests_plain_fw_set_name_to_replace_a_value_in_the_default_profile(project: CommandLine) -> None:
    _store(project, "port", b"8000")
    assert "To replace it, run `fw set PORT`." in project.fw("setup PORT").err
