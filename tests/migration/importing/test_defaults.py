"""A default in code or configuration applies only while its variable is not set, so `run` must not set that."""

import sys

import pytest

from factorywager.project.survey.defaults import find_defaults
from harness.command_line import CommandLine
from migration.importing.workshop import DJANGO, SECRET, find_reference, import_files, read_manifest, run_env, write

PYTHON = {"requirements.txt": "python-dotenv\npytest\n", "app.py": "import dotenv\ndotenv.load_dotenv()\n"}
URL = f"postgresql://app:{SECRET}@localhost/dev"
DOTENV = {".env": f"DATABASE_URL={URL}\n"}
DEFAULT = 'import os\nos.environ.setdefault("DATABASE_URL", "sqlite://")\n'
TESTING = {"APP_ENV": "test"}


@pytest.mark.parametrize(
    ("path", "text", "expected"),
    [
        ("conftest.py", 'if "DB" not in os.environ:\n    os.environ["DB"] = "x"', True),
        ("conftest.py", 'for key, value in {"DB": "x"}.items():\n    os.environ.setdefault(key, value)', True),
        ("tests/db.py", 'URL = os.getenv("DB", "sqlite://")', True),
        ("pytest.ini", "[pytest]\nenv =\n    D:DB=x", True),
        ("tox.ini", "setenv = DB={env:DB:x}", True),
        ("jest.setup.js", 'process.env.DB = process.env.DB || "x";', True),
        ("src/setupTests.ts", "process.env['DB'] ??= 'x'", True),
        ("package.json", '{"scripts": {"test": "DB=${DB:-x} jest"}}', True),
        ("spec/spec_helper.rb", 'ENV["DB"] ||= "x"', True),
        ("phpunit.xml.dist", '<env name="DB" value="x"/>', True),
        ("db/main_test.go", 'if os.Getenv("DB") == "" {\n\tos.Setenv("DB", "x")\n}', True),
        ("Makefile", "export DB ?= x", True),
        ("bin/test.sh", ': "${DB:=x}"', True),
        ("conftest.py", 'os.environ["DB"] = "x"', False),
        ("conftest.py", '# os.environ.setdefault("DB", "x")', False),
        ("conftest.py", 'os.environ.setdefault("DB_NAME", "x")', False),
        ("app.py", 'URL = os.getenv("DB", "sqlite://")', False),
        ("phpunit.xml", '<!-- <env name="DB" value="x"/> -->', False),
        ("bin/test.sh", 'echo "${DB:-}"', False),
    ],
)
def test_find_defaults_recognizes_defaults_in_code_and_configuration(path: str, text: str, expected: bool) -> None:
    assert ("DB" in find_defaults(f"/shop/{path}", "/shop", text)) is expected


def test_one_file_gives_defaults_to_several_variables() -> None:
    code = 'if (!process.env.A && !process.env.B) { process.env.A = "a"; process.env.B = "b"; process.env.C = "c" }'
    assert find_defaults("/shop/app.js", "/shop", code) == {"A", "B"}
    script = '[ -z "$A" ] && [ -z "$C" ] && A=a; echo ${B:-${D:-d}}; E=e'
    assert find_defaults("/shop/test.sh", "/shop", script) == {"A", "B", "D"}


@pytest.mark.parametrize(("path", "is_listed"), [("conftest.py", False), ("backend/tests/unit/conftest.py", True)])
def test_import_writes_a_reference_variable_for_a_secret_that_has_a_default_in_conftest(
    command: CommandLine, path: str, is_listed: bool
) -> None:
    assert "also sets" not in import_files(command, {**PYTHON, **DOTENV, path: DEFAULT})
    assert read_manifest(command)["dotenv"].get("others", []) == [path] * is_listed
    assert run_env(command) == {find_reference(command, ".env", "DATABASE_URL"): URL}


def test_fw_run_does_not_set_a_non_secret_setting_that_has_a_default_in_code(command: CommandLine) -> None:
    files = {".env": f"API_KEY={SECRET}\nLEVEL=debug\nPORT=1\n", "manage.py": 'os.environ.setdefault("LEVEL", "info")'}
    import_files(command, {**PYTHON, **files})
    assert run_env(command) == {"API_KEY": SECRET, "PORT": "1"}


def test_fw_run_withholds_a_secret_from_tests_if_conftest_gets_a_default_after_import(command: CommandLine) -> None:
    import_files(command, {**PYTHON, **DOTENV})
    write(command, {"conftest.py": DEFAULT})
    assert run_env(command, env=TESTING) == TESTING
    assert "run `fw import`" in command.fw("run -- true").err
    import_files(command, {})
    assert command.fw("run -- true").err == ""
    assert run_env(command) == {find_reference(command, ".env", "DATABASE_URL"): URL}


def test_without_references_import_warns_of_a_default_that_wins_in_tests(command: CommandLine) -> None:
    said = import_files(command, {**DJANGO, **DOTENV, "conftest.py": DEFAULT})
    assert "conftest.py also sets DATABASE_URL" in said
    assert run_env(command) == {"DATABASE_URL": URL}
    assert run_env(command, env=TESTING) == TESTING


@pytest.mark.long
@pytest.mark.parametrize("is_late", [False, True])
def test_pytest_under_fw_run_uses_the_default_database_url_from_conftest(command: CommandLine, is_late: bool) -> None:
    test = "import os, app\ndef test_url():\n    assert os.environ['DATABASE_URL'] == 'sqlite://'\n"
    import_files(command, {**PYTHON, **DOTENV, "test_app.py": test, "conftest.py": "" if is_late else DEFAULT})
    write(command, {"conftest.py": DEFAULT})
    command.fw("run --", sys.executable, "-m", "pytest", env={"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"})
    done = command.fw("run --", sys.executable, "-c", "import os, app; print(os.environ['DATABASE_URL'])")
    assert done.text == f"{URL}\n"


@pytest.mark.long
def test_a_notebook_with_override_true_still_overrides_the_shell(command: CommandLine) -> None:
    code = "from dotenv import load_dotenv; load_dotenv('.env', override=True)"
    notebook = f'{{"cells": [{{"cell_type": "code", "source": ["{code}"]}}]}}'
    import_files(command, {"requirements.txt": "python-dotenv\n", "lab.ipynb": notebook, **DOTENV})
    words = (sys.executable, "-c", f"{code}; import os; print(os.environ['DATABASE_URL'])")
    assert command.fw("run --", *words, env={"DATABASE_URL": "old"}).text == f"{URL}\n"
