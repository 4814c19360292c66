"""What a command evidently starts decides which value it gets, and whether that needs a warning."""

import pytest

from factorywager.project.dotenv.syntax.lines import index_lines

from ..checkout import COMMENT, DJANGO, NEXT, NODE, TEST_DEFAULT, TEST_FILE, Checkout

_WITHHELD = "warning: KEY is set in *, so the stored value is not passed"
_ROOT = '[project]\nname = "shop"\nservice = "shop"\nmembers = {}\n[secrets]\nKEY = {{}}'
_LOADS_TEST_FILE = {**TEST_FILE, "settings.py": "env.read_env('.env.test')"}


@pytest.mark.parametrize(
    ("files", "command", "message"),
    [
        (TEST_DEFAULT, "pytest -x", None),
        (TEST_DEFAULT, "uv run python -m pytest", None),
        (TEST_DEFAULT | {"package.json": '{"scripts": {"test": "pytest"}}'}, "npm test", None),
        (TEST_DEFAULT | {"Taskfile.yml": "version: '3'\ntasks:\n  test: pytest"}, "task test", None),
        (_LOADS_TEST_FILE, "pytest", None),
        (_LOADS_TEST_FILE, "APP_ENV=test ./app", None),
        (TEST_FILE, "pytest", _WITHHELD),  # nothing may load it
        (TEST_DEFAULT, "jest", _WITHHELD),
        (TEST_DEFAULT, "make test", _WITHHELD),
        (TEST_DEFAULT, "sh -c ./migrate && pytest", _WITHHELD),
        (
            TEST_DEFAULT | {"package.json": '{"scripts": {"pretest": "./seed", "test": "pytest"}}'},
            "npm test",
            _WITHHELD,
        ),
        ({"unit/conftest.py": TEST_DEFAULT["conftest.py"], "live/a.py": ""}, "pytest live", _WITHHELD),
        (TEST_DEFAULT | {"ci.sh": "set -e\npython -m pytest"}, "sh ci.sh", _WITHHELD),
        (TEST_FILE | {"ci.sh": "set -e\npython -m pytest"}, "sh ci.sh", _WITHHELD),
        (TEST_FILE | {"Makefile": "check: lint\n\tpytest\nlint:\n\truff check"}, "make check", _WITHHELD),
        (TEST_FILE | {"Makefile": "check: $(SOURCES:.c=.o)\n\tpytest"}, "make check", _WITHHELD),
    ],
)
def test_a_withheld_secret_needs_no_warning_if_every_step_has_the_tests_value(
    shop: Checkout, files: dict[str, str], command: str, message: str | None
) -> None:
    shop.add(COMMENT | files, DJANGO)
    delivered = shop.deliver(command)
    assert "KEY" not in delivered.variables
    delivered.assert_messages(message)


@pytest.mark.parametrize("script", ["case $1 in\nt)\npytest;;\n*) python app.py;;\nesac", ". ./.env\npytest"])
def test_a_script_that_may_not_run_tests_with_their_own_value_gets_the_secret(shop: Checkout, script: str) -> None:
    shop.add(COMMENT | TEST_DEFAULT | {"run.sh": script}, DJANGO)
    delivered = shop.deliver("sh run.sh")
    assert delivered.variables["KEY"] == "dev"
    delivered.assert_messages("note: KEY is also set in conftest.py")


@pytest.mark.parametrize(
    "makefile", ["all:\n\tpytest\n\t./deploy", "all: other\n\tpytest", "-include .env\nall:\n\tpytest"]
)
def test_a_target_that_may_need_the_secret_beside_its_tests_gets_it(shop: Checkout, makefile: str) -> None:
    shop.add(COMMENT | TEST_FILE | {"Makefile": makefile}, DJANGO)
    assert shop.deliver("make all").variables["KEY"] == "dev"


def _write_apps(shop: Checkout) -> None:
    shop.write(
        {
            "package.json": '{"scripts": {"test:web": "cd apps/web && jest", "test:all": "npm run test:web && jest"}}',
            "apps/web/package.json": '{"name": "web", "scripts": {"test": "jest"}}',
            "apps/api/package.json": '{"name": "api", "scripts": {"test": "jest"}}',
        }
    )


@pytest.mark.parametrize("setup", ["member", "no manifest", "listed"])
@pytest.mark.parametrize(
    ("command", "is_passed"),
    [
        ("sh -c cd apps/web && npm test", True),
        ("npm run test:web", True),
        ("pnpm --filter=!api test", True),
        ("npx turbo run test --filter=!api", True),
        ("npx nx test web", True),
        ("nx run web:test", True),
        ("nx run-many -t test -p web", True),
        ("make -C apps/web test", True),
        ("jest apps/web", True),
        ("npm start", True),
        ("sh -c cd apps/api && npm test", False),
        ("sh -c (cd apps/web && npm test) && jest", False),
        ("sh -c cd apps/web && npx turbo run test", False),
        ("npm run test:all", False),
        ("pnpm --filter=!web test", False),
        ("npx nx test api", False),
        ("nx run-many -t test -p web,api", False),
        ("nx affected test", False),
        ("npm test --workspaces", False),
        ("make test", False),
        ("pytest --ignore apps/web", False),
    ],
)
def test_an_app_s_test_file_keeps_the_root_s_secret_only_from_commands_that_may_start_its_tests(
    shop: Checkout, setup: str, command: str, is_passed: bool
) -> None:
    _write_apps(shop)
    shop.write({"apps/api/.env.test": "KEY=test"})
    if setup == "member":
        shop.write({"factorywager.toml": _ROOT.format('["apps/api"]')})
        shop.store("shop/key", "dev")
        shop.add({".env": "PORT=1"}, NODE, folder="apps/api")
    else:
        shop.add(COMMENT, DJANGO, toml='others = ["apps/api/.env.test"]' if setup == "listed" else "")
    delivered = shop.deliver(command)
    assert ("KEY" in delivered.variables) is is_passed
    assert not (is_passed and any(message.startswith("warning") for message in delivered.messages))


def test_the_tests_of_an_app_without_a_manifest_get_the_root_s_secret_on_request(shop: Checkout) -> None:
    _write_apps(shop)
    shop.add({**COMMENT, "apps/api/.env.test": "KEY=test"}, DJANGO)
    shop.deliver("npm test --workspaces").assert_messages(_WITHHELD)
    shop.deliver("npm test -w api").assert_messages()
    assert shop.deliver("npm test -w api", only=["KEY"]).variables["KEY"] == "dev"


@pytest.mark.parametrize(
    ("command", "dependencies", "value"),
    [
        ("pnpm --filter web dev", "{}", "for-web"),
        ("npm run dev -w api", "{}", "for-api"),
        ("npx turbo run dev --filter=web", '{"api": "*"}', None),
        ("pnpm --filter web --filter api dev", "{}", None),
        ("npm run dev", "{}", None),
    ],
)
def test_apps_with_different_values_conflict_only_if_both_may_start(
    shop: Checkout, command: str, dependencies: str, value: str | None
) -> None:
    shop.add({}, members=["web", "api"])
    for app, needs in (("web", dependencies), ("api", "{}")):
        package = f'{{"name": "{app}", "dependencies": {needs}}}'
        shop.add({".env": f"KEY=for-{app} # comment", "package.json": package}, DJANGO, folder=app)
    delivered = shop.deliver(command)
    assert delivered.variables.get("KEY") == value
    delivered.assert_messages(None if value else "warning: the apps have different values for KEY")
    assert not value or delivered.delivery.services["KEY"] == f"shop.{value[4:]}"


@pytest.mark.external
@pytest.mark.parametrize("loaders", [f"{NEXT} turbo", "dotenv-parse"])
def test_run_turns_a_comment_into_a_reference_for_a_reader_that_needs_one(shop: Checkout, loaders: str) -> None:
    shop.add(COMMENT, loaders)
    delivered = shop.deliver("npm run dev", may_edit=True)
    line = index_lines((shop.root / ".env").read_text())["KEY"]
    assert line.text.startswith("TURBO_FW_KEY_" if "turbo" in loaders else "FW_KEY_")
    assert delivered.variables[line.text] == "dev"
    delivered.assert_messages()
