"""The warnings about a profile's settings appear where the app misses them, and nowhere else."""

import json
from pathlib import Path
from unittest.mock import Mock

import pytest

from factorywager.project.dotenv.compose import is_passed_by_compose, may_use_env_file, replaces_dotenv
from factorywager.project.dotenv.layout import DotenvLayout
from factorywager.project.manifest.compiled import DotenvTable
from harness.command_line import CommandLine

from .workshop import DJANGO, OTHER, SECRET, commit, import_files, write

FILES = {".env": f"API_TOKEN={SECRET}\nDEBUG=1\n", ".env.production": f"API_TOKEN={OTHER}\nDEBUG=0\n"}
COMPOSE = {"compose.yaml": "services:\n  app:\n    image: app\n    env_file: .env\n"}
PRODUCTION = ("--profile", "production")
SCRIPTS = {"dev": "npm run build && PORT=1 node a.js", "build": "vite build", "up": "docker compose up", "a": "./up.sh"}
SCRIPTS |= {"b": "node a.js", "preb": "make", "c": "nodemon --exec make"}


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("python manage.py runserver", False),
        (".venv/bin/python3.12 a.py", False),
        ("uv run env A=1 pytest", False),
        ("npm run dev", False),
        ("npm run up", True),
        ("npm run a", True),
        ("npm run b", True),
        ("npm run c", True),
        ("npm run unknown", True),
        ("python -m podman_compose up", True),
        ("make up", True),
        ("./start.sh", True),
        ("", True),
    ],
)
def test_may_use_env_file_detects_commands_that_may_start_compose(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, line: str, expected: bool
) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "package.json").write_text(json.dumps({"scripts": SCRIPTS}))
    for other, may_use in (("dotenv", expected), ("compose", True)):
        table = DotenvTable(str(tmp_path), loaders=[other, "compose-env-file"])
        assert may_use_env_file(DotenvLayout(table, str(tmp_path)), line.split()) == may_use


@pytest.mark.external
def test_fw_run_warns_of_compose_env_file_only_if_the_command_may_start_compose(command: CommandLine) -> None:
    import_files(command, {**FILES, **COMPOSE, **DJANGO}, *FILES)
    done = command.fw("run", *PRODUCTION, "--", "printenv", "DEBUG")
    assert (done.out, done.err) == (b"0\n", "")
    assert (
        "takes DEBUG from .env" in command.fw("run", *PRODUCTION, "--", "sh", "-c", ": /usr/bin/docker compose up").err
    )


@pytest.mark.external
def test_fw_run_warns_of_a_missed_profile_setting_until_compose_uses_the_profiles_file(command):
    overlay = {"compose.production.yaml": "services:\n  app:\n    environment: [DEBUG]\n"}
    import_files(command, {**FILES, **COMPOSE, **DJANGO, **overlay}, *FILES)
    start = ("run", *PRODUCTION, "--", "echo", "/usr/bin/docker", "compose")
    assert "env_file takes DEBUG from .env" in command.fw(*start, "up").err
    assert command.fw(*start, "-f", "compose.yaml", "-f", *overlay).err == ""


@pytest.mark.parametrize(("options", "is_passed"), [("-f compose.prod.yaml", True), ("", False)])
def test_is_passed_by_compose_reads_each_file_given_with_the_f_option(
    tmp_path: Path, options: str, is_passed: bool
) -> None:
    (tmp_path / ".env").write_text("DEBUG=1\n")
    (tmp_path / "compose.yaml").write_text(COMPOSE["compose.yaml"])
    for name in ("compose.override.yaml", "compose.prod.yaml"):
        (tmp_path / name).write_text("services:\n  app:\n    environment: [DEBUG]\n")
    layout = DotenvLayout(DotenvTable(str(tmp_path), files=[".env"]), str(tmp_path))
    layout.profiles = ["production"]
    assert is_passed_by_compose(layout, "DEBUG", f"docker compose -f compose.yaml {options} up".split()) == is_passed


def test_check_does_not_suggest_fw_export_if_the_app_misses_a_profiles_setting(command: CommandLine) -> None:
    files = {**FILES, ".env.production": f"API_TOKEN={OTHER}\nDEBUG=\n"}
    import_files(command, {**files, "app.py": "from dotenv import dotenv_values\ndotenv_values('.env')\n"}, *FILES)
    warnings = command.fw("check", *PRODUCTION, status=12).err
    assert "dotenv_values in app.py takes DEBUG from .env, not from production" in warnings
    assert "fw export" not in warnings


@pytest.mark.external
@pytest.mark.parametrize("app", [{}, DJANGO], ids=["no loader", "Django"])
def test_run_and_check_warn_of_a_missing_profile_file_until_it_exists(
    command: CommandLine, app: dict[str, str]
) -> None:
    import_files(command, {**FILES, **app}, *FILES)
    (command.directory / ".env.production").unlink()
    warning = ".env.production not found, so the command gets the settings of .env;"
    assert warning in command.fw("run", *PRODUCTION, "--", "true").err
    assert warning in command.fw("check", *PRODUCTION).err
    assert warning in command.fw("run", *PRODUCTION, "--", "true").err
    assert "warning" not in command.fw("check").err
    write(command, {".env.production": ""})
    assert "warning" not in command.fw("check", *PRODUCTION).err


@pytest.mark.external
def test_export_warns_if_git_does_not_ignore_the_output_file(command: CommandLine) -> None:
    import_files(command, {**FILES, ".gitignore": ".env*\n", "tracked": ""}, *FILES)

    def export(*words: str) -> str:
        return command.fw("export --format dotenv --force", *words).err

    assert "git" not in export("--secrets", "-o", "before")
    commit(command, ".gitignore", "tracked")
    assert "git does not ignore prod.env" in export("--secrets", "-o", "prod.env")
    assert "git does not ignore tracked" in export("--secrets", "-o", "tracked")
    assert "git" not in export("--secrets", "-o", ".env.out") + export("-o", "settings")


@pytest.mark.parametrize(
    ("environment", "is_passed"),
    [
        ("\n      - DEBUG", True),
        ("\n      DEBUG: ${DEBUG}", True),
        (" [PORT, DEBUG]", True),
        ("\n      - DEBUG=1", True),
        ("\n      - APP_DEBUG", False),
        (" []\n  db:\n    environment: [DEBUG]", False),
        (" [DEBUG]\n  worker:\n    env_file: [{path: ./.env}]", False),
        (" [DEBUG]\n  worker:\n    env_file: worker/.env", True),
        (" [DEBUG", False),
        ("\n      # [DEBUG]", False),
    ],
)
def test_is_passed_by_compose_recognizes_each_form_of_environment(environment: str, is_passed: bool) -> None:
    text = f"services:\n  app:\n    env_file: .env\n    environment:{environment}\n"
    layout = Mock(nearby=Mock(read_yaml_files=lambda: {"compose.yaml": text}), imported=[Mock(path=".env", mode=None)])
    assert is_passed_by_compose(layout, "DEBUG") == is_passed


@pytest.mark.parametrize(
    ("line", "environment", "is_replaced"),
    [
        ("docker compose --env-file a down", {}, True),
        ("/usr/bin/docker-compose -f b.yaml --env-file=a down", {}, True),
        ("podman compose --dry-run --env-file a up", {}, True),
        ("uv run podman-compose --env-file a up", {}, True),
        ("docker --context b compose up", {"COMPOSE_ENV_FILES": "a"}, True),
        ("docker compose up", {"COMPOSE_DISABLE_ENV_FILE": "true"}, True),
        ("docker compose -p b run app node --env-file a", {}, False),
        ("composer install", {"COMPOSE_ENV_FILES": "a"}, False),
    ],
)
def test_replaces_dotenv_detects_compose_commands_with_another_env_file(
    line: str, environment: dict[str, str], is_replaced: bool
) -> None:
    assert replaces_dotenv(line.split(), environment) == is_replaced
