"""`check`, `status`, `explain` and `setup` in an imported project that has changed since."""

import sys

import pytest

from harness.terminal import Terminal
from migration.importing.workshop import OTHER, SECRET
from rules.user import User, parse_environment

pytestmark = pytest.mark.external

PYTHON = {"requirements.txt": "python-dotenv\n", "app.py": "from dotenv import load_dotenv\nload_dotenv()\n"}
COMPOSE = {"compose.yaml": "services:\n  app:\n    image: shop\n    env_file: .env\n"}
DOTENV = f"API_TOKEN={SECRET}\nPORT=3000\n"
EXAMPLE = {".env.example": "API_TOKEN=\nPORT=3000\n"}
PASTED = "Zt4p7Rw2nXc9Lk4Hs8Dq1Fz"


def write(user, files):
    for name, text in files.items():
        (user.directory / name).parent.mkdir(parents=True, exist_ok=True)
        (user.directory / name).write_bytes(text.encode())


def import_project(home, files):
    user = User(home / "ada")
    user.directory = home / "shop"
    write(user, {".gitignore": ".env\n", **files})
    user.shell("git init -qb main")
    user.fw("import")
    user.shell("git add -A; git commit -qm Import")
    return user


def clone_project(home):
    user = User(home / "nina")
    user.shell("git clone -q ../shop")
    user.directory /= "shop"
    return user


def set_up(user, answers):
    """Run `setup` at a terminal; an empty answer skips the question."""
    argv = [sys.executable, "-m", "factorywager", "setup"]
    terminal = Terminal(argv, env=user.env, directory=user.directory)
    for name, answer in answers.items():
        terminal.expect(f"Value for {name}")
        terminal.type(f"{answer}\n")
    return terminal.end(), terminal.screen


def read_warnings(user):
    """The warnings, which `check` and `status` agree on in text and JSON."""
    warnings = user.fw("check --json").json()["warnings"]
    assert user.fw("status --json").json()["warnings"] == warnings
    for command in ("check", "status"):
        done = user.fw(command)
        said = done.output
        assert said.count("warning: ") == len(warnings), said
        assert ("no problems found" in said) == (not warnings), said
        assert not any(value in said for value in (SECRET, OTHER, PASTED))
    return warnings


def run_env(user):
    done = user.fw("run -- env -0")
    assert done.err == ""
    return parse_environment(done.text)


@pytest.mark.long
@pytest.mark.parametrize("files", [PYTHON, COMPOSE], ids=["comments", "references"])
def test_an_unchanged_project_and_its_clone_in_ci_have_no_warnings(files, tmp_path):
    assert read_warnings(import_project(tmp_path, files | EXAMPLE | {".env": DOTENV})) == []
    done = clone_project(tmp_path).fw("check", env={"API_TOKEN": OTHER})
    assert done.err == "shop: 1 variable, no problems found.\n"


@pytest.mark.long
@pytest.mark.parametrize(
    ("change", "words"),
    [
        (f"echo MAIL_PASSWORD={PASTED} >> .env", ["MAIL_PASSWORD", "fw import"]),
        (f"echo API_TOKEN={SECRET} > .env.bak", [".env.bak", "API_TOKEN"]),
        ("sed -i 's/.*API_TOKEN=.*/API_TOKEN=/' .env", ["API_TOKEN", ".env"]),
        (f"printf '{COMPOSE['compose.yaml']}' > compose.yaml", ["compose.yaml", "API_TOKEN"]),
        ("""echo 'import os; os.environ.setdefault("API_TOKEN", "test")' > conftest.py""", ["conftest.py"]),
    ],
    ids=["pasted", "copy", "blank", "compose", "default"],
)
def test_check_warns_of_problems_introduced_after_the_import(change, words, tmp_path):
    user = import_project(tmp_path, PYTHON | {".env": DOTENV})
    user.shell(change)
    (warning,) = read_warnings(user)
    assert all(word in warning for word in words), warning


@pytest.mark.long
def test_the_root_of_a_monorepo_warns_about_its_apps_also_offline(tmp_path):
    files = {f"apps/{app}/{name}": text for app in ("api", "web") for name, text in (PYTHON | {".env": DOTENV}).items()}
    user = import_project(tmp_path, files)
    user.shell(f"echo MAIL_PASSWORD={PASTED} >> apps/web/.env")
    (warning,) = read_warnings(user)
    assert "apps/web/.env" in warning
    assert "::warning::apps/web/.env" in user.fw("check --offline", env={"GITHUB_ACTIONS": "true"}).text


@pytest.mark.long
def test_a_value_that_is_built_from_a_secret_is_not_missing(tmp_path):
    dotenv = f"DB_PASSWORD={SECRET}\nDATABASE_URL=postgres://app:${{DB_PASSWORD}}@localhost/shop\n"
    user = import_project(tmp_path, PYTHON | {".env": dotenv})
    assert read_warnings(user) == []
    assert user.fw("status --json").json()["missing"] == []


@pytest.mark.long
def test_check_fails_where_run_cannot_deliver_a_value(tmp_path):
    user = import_project(tmp_path, PYTHON | COMPOSE | {"Makefile": "include .env\nexport\n", ".env": DOTENV})
    user.fw("set API_TOKEN", stdin="a$b${c}'\"#")
    user.fw("run -- true", status=12)
    assert "API_TOKEN" in user.fw("check", status=12).output


@pytest.mark.long
def test_check_gives_the_warnings_of_run_except_for_what_run_fixes(tmp_path):
    user = import_project(tmp_path, PYTHON | {".env": DOTENV})
    user.shell("echo API_TOKEN=dummy > .env.test")
    before = (user.directory / ".env").read_text()
    assert read_warnings(user) == []
    assert (user.directory / ".env").read_text() == before
    user.shell("rm .env.test; sed -i 's/^# API_TOKEN/API_TOKEN/' .env")
    assert user.fw("check").err == user.fw("run -- true").err + "shop: 1 variable, 1 warning.\n"


@pytest.mark.long
@pytest.mark.parametrize("files", [PYTHON, COMPOSE], ids=["comments", "references"])
def test_check_unlocks_no_protected_secret(files, tmp_path):
    user = import_project(tmp_path, files | {".env": DOTENV + "URL=https://${API_TOKEN}@localhost\n"})
    user.prepare_protection()
    user.fw("protect API_TOKEN")
    user.shell("rm ../ada/bin/pinentry")
    done = user.fw("check")
    assert "no problems found (" in done.err, done.err


@pytest.mark.parametrize("line", ["API_TOKEN=", "API_TOKEN=dummy", "# # API_TOKEN=fw://shop/api-token"])
def test_explain_shows_the_dotenv_file_and_line_number_that_supply_the_value(line, tmp_path):
    user = import_project(tmp_path, PYTHON | {".env": DOTENV})
    write(user, {".env": f"PORT=3000\n\n{line}\n"})
    said = user.fw("explain API_TOKEN").text
    assert ".env:3" in said.splitlines()[0], said
    assert "not used here" in said
    assert "PORT comes from .env:1." in user.fw("explain PORT").text


@pytest.mark.long
@pytest.mark.parametrize("files", [PYTHON, COMPOSE], ids=["comments", "references"])
@pytest.mark.parametrize("example", [None, "PORT=3000", "API_TOKEN=\r\nMAIL_KEY=\r\n"], ids=["none", "other", "both"])
@pytest.mark.parametrize("answer", ["", OTHER], ids=["skips both", "skips one"])
def test_the_app_runs_after_a_colleague_skips_a_secret_in_setup(files, example, answer, tmp_path):
    files = files | ({} if example is None else {".env.example": example})
    import_project(tmp_path, files | {".env": f"API_TOKEN={SECRET}\nMAIL_KEY={PASTED}\n"})
    nina = clone_project(tmp_path)
    status, screen = set_up(nina, {"API_TOKEN": answer, "MAIL_KEY": ""})
    assert (status, screen.count("warning:")) == (0, 1), screen  # that there is no keyring
    assert (OTHER in run_env(nina).values()) == bool(answer)
    assert ("fw run" in (nina.directory / ".env").read_text()) == bool(answer)
    assert read_warnings(nina) == []
    nina.fw("setup MAIL_KEY", stdin=PASTED)
    assert PASTED in run_env(nina).values()


def test_setup_reports_a_variable_newly_added_to_env_example(tmp_path):
    user = import_project(tmp_path, PYTHON | EXAMPLE | {".env": DOTENV})
    assert ".env.example" not in user.fw("setup").err
    user.shell("echo MAIL_KEY= >> .env.example")
    said = user.fw("setup").err
    assert ".env.example has MAIL_KEY" in said
    assert user.fw("setup --json").json()["example_only"] == ["MAIL_KEY"]


@pytest.mark.parametrize("edit", ["s/.*API_TOKEN=.*/API_TOKEN=/", "/API_TOKEN=/s/^/# /"], ids=["blank", "comment"])
def test_setup_restores_a_blanked_or_commented_out_placeholder_only_if_given_its_name(edit, tmp_path):
    user = import_project(tmp_path, PYTHON | {".env": f"{DOTENV}MAIL_KEY={OTHER}\n"})
    before = (user.directory / ".env").read_text()
    user.shell(f"sed -i '{edit}' .env")
    assert "API_TOKEN" in user.fw("setup").err
    assert SECRET not in user.fw("run -- env").text
    user.fw("setup API_TOKEN")
    assert (user.directory / ".env").read_text() == before
    assert run_env(user)["API_TOKEN"] == SECRET


def test_setup_restores_the_placeholders_after_env_example_is_copied_over_dotenv(tmp_path):
    user = import_project(tmp_path, PYTHON | EXAMPLE | {".env": DOTENV})
    user.shell("cp .env.example .env")
    user.fw("setup")
    assert "API_TOKEN=fw://" in (user.directory / ".env").read_text()
    assert run_env(user)["API_TOKEN"] == SECRET


def test_setup_keeps_a_comment_that_is_not_utf_8(tmp_path):
    user = import_project(tmp_path, PYTHON | {".env": DOTENV})
    (user.directory / ".env").write_bytes(b"# cl\xe9\r\nAPI_TOKEN=\r\n")
    user.fw("setup API_TOKEN")
    assert b"# cl\xe9\r\n# API_TOKEN=fw://" in (user.directory / ".env").read_bytes()


def test_setup_does_not_edit_a_file_in_utf_16(tmp_path):
    user = import_project(tmp_path, PYTHON | {".env": DOTENV})
    (user.directory / ".env").write_bytes(raw := "API_TOKEN=\r\n".encode("utf-16"))
    assert "save it as UTF-8" in user.fw("setup API_TOKEN", status=2).err
    assert (user.directory / ".env").read_bytes() == raw
