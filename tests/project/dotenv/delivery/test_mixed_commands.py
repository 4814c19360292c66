"""Tests and an app that one command starts each get their own value, or the command stops."""

import json

import pytest

from factorywager.errors import ConflictError

from ..checkout import COMMENT, DJANGO, PYTHON, REFERENCE, TEST_DEFAULT, TEST_FILE, Checkout

_GO = {"main_test.go": 'godotenv.Load(".env.test")', **TEST_FILE}
_MAKEFILE = (
    "test:\n\tgo test ./...\nbuild: test\n\tgo build\nrun: build\n\t$(OUT)/app\n"
    "serve:\n\tgo run .\ncheck: test\n\tgo vet"
)


def _add_django(shop, files):
    shop.add({**COMMENT, **TEST_DEFAULT, **files}, DJANGO)


@pytest.mark.parametrize("goals", ["run", "test serve"])
def test_make_stops_if_it_starts_both(shop: Checkout, goals):
    shop.add({**COMMENT, **_GO, "Makefile": _MAKEFILE}, "godotenv")
    with pytest.raises(ConflictError, match=r"take KEY from \.env\.test") as raised:
        shop.deliver(f"make {goals}")
    assert "`go test ./...`" in raised.value.hint
    assert "KEY" not in shop.deliver(f"make {goals}", excluded=["KEY"]).variables


@pytest.mark.parametrize(("goal", "expected"), [("test", None), ("check", None), ("serve", "dev")])
def test_make_goes_on_if_it_starts_one_of_them(shop: Checkout, goal, expected):
    shop.add({**COMMENT, **_GO, "Makefile": _MAKEFILE}, "godotenv")
    assert shop.deliver(f"make {goal}").variables.get("KEY") == expected


@pytest.mark.parametrize(
    ("tests", "stops"),
    [
        ("$(PY) manage.py test", True),
        ("$(PYTEST)", True),
        ("pytest 2>/dev/null | head", True),
        ("KEY=own pytest", False),
    ],
)
@pytest.mark.parametrize("goals", ["all", "test run"])
def test_make_stops_however_it_spells_the_tests_unless_they_set_the_variable(shop: Checkout, tests, stops, goals):
    _add_django(shop, {"Makefile": f"all: test run\nrun:\n\t$(PY) manage.py runserver\ntest:\n\t{tests}"})
    if stops:
        with pytest.raises(ConflictError):
            shop.deliver(f"make {goals}")
    else:
        assert shop.deliver(f"make {goals}").variables["KEY"] == "dev"


@pytest.mark.parametrize(
    ("step", "script", "stops"),
    [
        ("./other.sh", "ruff check", False),
        ("./other.sh", "python manage.py runserver", True),
        ("./other.sh", 'echo "$KEY"', True),
        ("python -m json.tool a.json", "", False),
    ],
)
def test_make_stops_only_for_a_step_that_runs_the_project_s_code(shop: Checkout, step, script, stops):
    _add_django(shop, {"Makefile": f"other:\n\t{step}\ntest:\n\tpytest", "other.sh": script})
    if stops:
        with pytest.raises(ConflictError):
            shop.deliver("make other test")
    else:
        assert "KEY" not in shop.deliver("make other test").variables


@pytest.mark.parametrize("command", ["NODE_ENV=test node app.js", "npm_lifecycle_event=test node app.js", "jest"])
def test_without_a_loader_tests_get_the_values_of_their_file(shop: Checkout, command):
    shop.add({".env": "KEY=dev # reference\nPORT=1\nHOST=h", ".env.test": "KEY=test\nPORT=2"})
    assert shop.deliver(command).variables.items() >= {("KEY", "test"), ("PORT", "2"), ("HOST", "h")}
    assert shop.deliver("node app.js").variables.items() >= {("KEY", "dev"), ("PORT", "1")}


def test_without_a_loader_the_app_does_not_get_the_values_of_the_tests(shop: Checkout):
    scripts = {"test": "node prepare.js && jest", "go": "jest && node app.js", "ready": "node prepare.js && jest"}
    shop.add({".env": "PORT=1", ".env.test": "MOCK_PAYMENTS=1", "package.json": json.dumps({"scripts": scripts})})
    with pytest.raises(ConflictError, match="their own MOCK_PAYMENTS") as raised:
        shop.deliver("npm run go")
    assert "`jest`" in raised.value.hint
    for command in ("npm test", "npm run ready", "NODE_ENV=test npm run go"):
        assert shop.deliver(command).variables["MOCK_PAYMENTS"] == "1"


@pytest.mark.parametrize("name", ["FIRST", "SECOND"])
def test_without_a_loader_a_later_shell_script_gets_no_value_of_the_tests(shop: Checkout, name):
    package = json.dumps({"scripts": {"go": "jest && ./upload.sh"}})
    shop.add(
        {".env": "PORT=1", ".env.test": "FIRST=1\nSECOND=2", "package.json": package, "upload.sh": f"echo ${name}"}
    )
    with pytest.raises(ConflictError, match="their own FIRST"):
        shop.deliver("npm run go")


def test_a_later_shell_script_may_use_a_longer_name_than_the_tests_set(shop: Checkout):
    package = json.dumps({"scripts": {"go": "jest && ./report.sh"}})
    shop.add({".env": "HOST=h", ".env.test": "PORT=2", "package.json": package, "report.sh": "echo $REPORT_DIR"})
    assert shop.deliver("npm run go").variables["PORT"] == "2"


@pytest.mark.parametrize("loader", ["shell", "make", "compose"])
def test_an_app_that_is_started_without_its_script_gets_what_the_tests_also_set(shop: Checkout, loader):
    shop.add({".env": "KEY=dev # reference\nPORT=1", ".env.test": "KEY=test\nPORT=2"}, loader)
    assert shop.deliver("python app.py").variables.items() >= {("KEY", "dev"), ("PORT", "1")}
    for command in ("pytest", "make test", "./start.sh"):
        assert shop.deliver(command).variables.keys().isdisjoint({"KEY", "PORT"})


def test_the_file_of_the_tests_sets_no_excluded_or_dangerous_variable(shop: Checkout):
    shop.add({**COMMENT, ".env.test": "KEY=test\nPORT=2\nLD_PRELOAD=./a.so"})
    assert shop.deliver("jest", excluded=["KEY"]).variables == {"PORT": "2"}


def test_a_reference_serves_both(shop: Checkout):
    shop.add({**REFERENCE, **TEST_DEFAULT, "Makefile": "run:\n\tpytest\n\tpython app.py"}, PYTHON)
    assert shop.deliver("make run").variables == {".env:KEY": "dev"}


def test_a_file_under_hides_is_no_reason_to_stop(shop: Checkout):
    shop.add({**COMMENT, **_GO, "Makefile": _MAKEFILE}, "godotenv", toml='hides = [".env.test"]')
    assert shop.deliver("make run").variables["KEY"] == "dev"


@pytest.mark.parametrize("runner", ["pytest tests", "./check.sh"])
def test_a_recipe_stops_if_the_server_follows_tests(shop: Checkout, runner):
    _add_django(
        shop, {"check.sh": "pytest", "justfile": f"serve: config-test\n  uvicorn app\nconfig-test:\n  {runner}"}
    )
    with pytest.raises(ConflictError):
        shop.deliver("just serve")


def test_a_recipe_that_is_only_named_like_a_test_costs_the_server_nothing(shop: Checkout):
    _add_django(shop, {"justfile": "serve: config-test\n  uvicorn app\nconfig-test:\n  nginx -t"})
    assert shop.deliver("just serve").variables["KEY"] == "dev"


@pytest.mark.parametrize(
    ("name", "script", "stops"),
    [
        ("start", "pytest && python app.py", True),
        ("ci", "python migrate.py && pytest", False),
        ("ci", "pytest && codecov", False),
        ("test", "pytest && python report.py", False),
    ],
)
def test_a_script_stops_only_if_the_app_follows_the_tests(shop: Checkout, name, script, stops):
    _add_django(shop, {"package.json": json.dumps({"scripts": {name: script}})})
    if stops:
        with pytest.raises(ConflictError):
            shop.deliver(f"npm run {name}")
    else:
        assert "KEY" not in shop.deliver(f"npm run {name}").variables


_LOOP = "const values = {KEY: 'x'}\nfor (const key in values) if (!(key in process.env)) process.env[key] = values[key]"


@pytest.mark.parametrize(
    ("files", "loader", "setup", "is_default"),
    [
        (COMMENT, "", _LOOP, True),
        (REFERENCE, "dotenv", "defaults(process.env, Object.fromEntries([['KEY', 'x']]))", True),
        (REFERENCE, "dotenv", "connect(process.env.KEY)", False),
        (COMMENT, "", "const { KEY } = process.env", False),
    ],
)
def test_a_name_in_the_setup_of_tests_counts_as_a_default(shop: Checkout, files, loader, setup, is_default):
    shop.add({**files, "vitest.setup.js": setup}, loader)
    assert ("KEY" not in shop.deliver("vitest").variables) is is_default
