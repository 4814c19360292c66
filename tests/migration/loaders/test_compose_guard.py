"""Without `fw run`, Compose stops instead of using its file's default for a secret."""

import json
import re
import sys
from fnmatch import fnmatchcase
from pathlib import Path

import pytest

from formats.compose import INSTALL, PROGRAM
from harness.imported import make_secret
from rules.user import User

pytestmark = pytest.mark.long

KEY, TOKEN, OTHER = map(make_secret, ("SESSION_SECRET", "API_TOKEN", "OTHER"))
DOTENV = f"SESSION_SECRET={KEY} # signs cookies\nAPI_TOKEN={TOKEN}\nPORT=3000\n"
SERVICE = "services:\n  app:\n    image: app\n    environment:\n      TOKEN: ${API_TOKEN}\n"
COMPOSE = SERVICE + "      KEY: ${SESSION_SECRET:-changeme}\n      PORT: ${PORT:-80}\n"
ENV_FILE = "    env_file: .env\n"
CONFIG = f"{PROGRAM} config --format json"
NODE_APP = '{"dependencies": {"dotenv": "16"}}'
MESSAGE = "start with fw run"
EFFECT = "every Compose command now needs `fw run`"


@pytest.fixture
def user(tmp_path: Path) -> User:
    if not PROGRAM.exists():
        pytest.skip(f"needs docker compose: run `{INSTALL}`")
    user = User(tmp_path / "ada")
    user.directory = user.home / "shop"
    user.directory.mkdir()
    user.shell("git init -q; echo '.env*' > .gitignore")
    write(user, ".env", DOTENV)
    write(user, "compose.yaml", COMPOSE)
    return user


def write(user: User, name: str, text: str) -> None:
    (user.directory / name).write_text(text)


def read_dotenv(user: User) -> str:
    return (user.directory / ".env").read_text()


def list_guarded(user: User) -> list[str]:
    return re.findall(rf"(?m)^(\w+)=.*{MESSAGE}", read_dotenv(user))


def read_service(user: User, prefix: str = "run") -> dict[str, str]:
    return user.fw(f"{prefix} -- {CONFIG}").json()["services"]["app"]["environment"]


def is_stopped(user: User) -> bool:
    done = user.start(*CONFIG.split())
    return done.status != 0 and MESSAGE in done.err


@pytest.mark.parametrize(
    "compose", [COMPOSE, COMPOSE + ENV_FILE, COMPOSE.replace(":-", "-")], ids=["colon", "env_file", "no colon"]
)
def test_compose_fails_without_fw_run_instead_of_using_its_default_for_an_imported_secret(
    user: User, compose: str
) -> None:
    write(user, "compose.yaml", compose)
    before = json.loads(user.shell(CONFIG))["services"]["app"]["environment"]
    output = user.fw("import").output
    assert EFFECT in output
    assert "silently" not in output
    assert list_guarded(user) == ["SESSION_SECRET"]
    assert is_stopped(user)
    assert read_service(user) == before
    assert "warning" not in user.fw("check").output
    imported = read_dotenv(user)
    user.fw("import")
    assert read_dotenv(user) == imported
    user.fw("import --undo")
    assert read_dotenv(user) == DOTENV


@pytest.mark.parametrize(
    ("prefix", "key"),
    [
        ("run --except SESSION_SECRET", "changeme"),
        ("run --only API_TOKEN", "changeme"),
        ("run --scope api", "changeme"),
        ("run --no-inherit", KEY),
        ("run --profile staging", OTHER),
        ("run -- fw run", KEY),
        ("agent run", "fw_withheld_*"),
        ("agent run --give SESSION_SECRET", KEY),
    ],
)
def test_compose_starts_under_fw_run_even_if_options_withhold_the_secret(user: User, prefix: str, key: str) -> None:
    user.fw("import")
    user.shell("""printf '[profiles.staging]\n[scopes]\napi = ["API_TOKEN"]\n' >> factorywager.toml""")
    for name in ("SESSION_SECRET", "API_TOKEN"):
        user.fw(f"set {name} --profile staging", stdin=OTHER)
    assert fnmatchcase(read_service(user, prefix)["KEY"], key)


@pytest.mark.parametrize(("line", "key"), [("SESSION_SECRET=mine", "mine"), ("SESSION_SECRET=", "changeme")])
def test_compose_uses_a_value_appended_to_dotenv_over_the_imported_secret(user: User, line: str, key: str) -> None:
    user.fw("import")
    write(user, ".env", f"{read_dotenv(user)}{line}\n")
    assert read_service(user)["KEY"] == key


def test_dotenv_values_under_fw_run_reads_the_secret_from_a_line_with_compose_only_syntax(user: User) -> None:
    """podman-compose and docker-compose 1 read the file with this call."""
    user.fw("import")
    code = "import dotenv; print(dotenv.dotenv_values('.env')['SESSION_SECRET'])"
    assert user.fw("run --", sys.executable, "-c", code).text == f"{KEY}\n"


def test_compose_starts_without_fw_run_after_fw_export_or_under_the_shell_hook(user: User) -> None:
    user.fw("import")
    assert KEY in user.shell(f'eval "$(fw export --secrets)"; {CONFIG}')
    assert "FW_RUN" not in user.shell('eval "$(fw export --secrets)"; eval "$(fw export --unset)"; env')
    user.fw("allow --shell")
    hooked = f'eval "$(fw hook bash)"; eval "$PROMPT_COMMAND"; {CONFIG}'
    assert KEY in user.shell(hooked)
    user.prepare_protection()
    user.fw("protect SESSION_SECRET")
    assert MESSAGE in user.start("bash", "-c", hooked).err
    assert read_service(user)["KEY"] == KEY


def test_fw_run_ignores_a_shell_variable_that_holds_the_unexpanded_dotenv_reference(user: User) -> None:
    user.fw("import")
    [text] = re.findall(r"SESSION_SECRET=(.*) #", read_dotenv(user))
    assert KEY in user.fw(f"run -- {CONFIG}", env={"SESSION_SECRET": text}).text


def test_import_writes_no_compose_only_syntax_if_a_node_app_also_loads_dotenv(user: User) -> None:
    write(user, "package.json", NODE_APP)
    assert "always start Compose with `fw run`" in user.fw("import").output
    assert "an empty or default value" in user.fw("import --dry-run").output
    assert list_guarded(user) == []
    assert "default" not in user.fw("check").output


def test_reimport_removes_compose_only_syntax_once_a_node_app_also_loads_dotenv(user: User) -> None:
    user.fw("import")
    guarded = read_dotenv(user)
    write(user, "package.json", NODE_APP)
    assert "SESSION_SECRET in a form that is only for Compose" in user.fw("check").output
    user.fw("import")
    assert "# SESSION_SECRET=fw://" in read_dotenv(user)
    assert "Compose" not in user.fw("check").output
    assert read_service(user)["KEY"] == KEY
    write(user, ".env", guarded)  # a teammate's file, after pulling the manifest
    assert "only for Compose" in user.fw("run -- true").output


@pytest.mark.parametrize("env_file", ["", ENV_FILE], ids=["comment", "reference"])
def test_check_warns_of_a_new_compose_default_for_a_secret_until_import_is_rerun(user: User, env_file: str) -> None:
    write(user, "compose.yaml", SERVICE + env_file)
    user.fw("import")
    unguarded = read_dotenv(user)
    write(user, "compose.yaml", COMPOSE + env_file)
    assert "Compose will not get SESSION_SECRET" in user.fw("check").output
    assert (read_service(user)["KEY"], read_dotenv(user)) == (KEY, unguarded)
    assert EFFECT in user.fw("import").output
    assert is_stopped(user) is True
    assert read_service(user)["KEY"] == KEY
    assert "warning" not in user.fw("check").output
    write(user, "compose.yaml", SERVICE + env_file)
    user.fw("import")
    assert not is_stopped(user)
    user.fw("import --undo --all")
    assert read_dotenv(user) == DOTENV


def test_set_and_setup_write_a_dotenv_line_that_makes_compose_require_fw_run(user: User) -> None:
    write(user, ".env", f"API_TOKEN={TOKEN}\n")
    user.fw("import")
    assert EFFECT in user.fw("set SESSION_SECRET", stdin=KEY).output
    assert (list_guarded(user), read_service(user)["KEY"]) == (["SESSION_SECRET"], KEY)
    (user.directory / ".env").unlink()
    assert EFFECT in user.fw("setup").output
    assert is_stopped(user) is True
    assert read_service(user)["KEY"] == KEY


def test_rename_keeps_the_dotenv_syntax_that_makes_compose_require_fw_run(user: User) -> None:
    user.fw("import")
    user.fw("secret rename SESSION_SECRET COOKIE_SECRET")
    write(user, "compose.yaml", COMPOSE.replace("SESSION", "COOKIE"))
    assert (list_guarded(user), read_service(user)["KEY"]) == (["COOKIE_SECRET"], KEY)


def test_load_scan_and_undo_accept_the_dotenv_syntax_that_makes_compose_require_fw_run(user: User) -> None:
    user.fw("import")
    code = "import os, factorywager; factorywager.load(); print(os.environ['SESSION_SECRET'])"
    assert user.start(sys.executable, "-c", code).text == f"{KEY}\n"
    user.fw("scan .env")
    user.fw("import --undo --all")
    assert read_dotenv(user) == DOTENV
