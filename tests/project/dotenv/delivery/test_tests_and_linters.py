"""Production's secrets stay away from the commands that evidently start no build, and reach those that may."""

import json

import pytest

from ..checkout import NEXT, Checkout

_SCRIPTS = {
    "test": "jest",
    "lint": "eslint . && tsc --noEmit",
    "check": "npm run lint && npm test",
    "e2e": "playwright test",
    "built": "jest",
    "prebuilt": "next build",
    "ci": "vitest run && next build",
}
_FILES = {
    ".env": "KEY=dev # reference",
    ".env.production": "KEY=live # reference\nOWN=live # reference",
    "package.json": json.dumps({"scripts": _SCRIPTS}),
}


@pytest.mark.parametrize(
    ("command", "files", "is_passed"),
    [
        ("npm test", {}, False),
        ("npm run lint", {}, False),
        ("npm run check", {"scripts/copy.js": "load('.env.production')"}, False),
        ("npx vitest run", {"setup.js": "load(`.env.${process.env.NODE_ENV}`)"}, False),
        ("npm run lint", {"app.js": "load(`.env.${process.env.STAGE}`)"}, False),
        ("python -m pytest", {}, False),
        ("python -m ruff check", {}, False),
        ("make check", {"Makefile": "check:\n\teslint .\n\tjest\n"}, False),
        ("make check", {"Makefile": "check: all\n\tjest\nall:\n\tnext build\n"}, True),
        ("npm run e2e", {}, True),
        ("npm run built", {}, True),
        ("npm run ci", {}, True),
        ("npm test --workspaces", {}, True),
        ("git push", {}, True),
        ("sh test.sh", {}, True),
        ("NODE_ENV=production jest", {}, True),
        ("vitest --mode production", {}, True),
        ("dotenv -e .env.production -- jest", {}, True),
        ("jest", {"tests/setup.js": "load(`.env.${process.env.STAGE}`)"}, True),
        ("pytest", {"tests/conftest.py": "load_dotenv('.env.production')"}, True),
    ],
)
def test_tests_and_linters_get_production_s_secrets_only_if_they_may_load_their_file(
    shop: Checkout, command: str, files: dict[str, str], is_passed: bool
) -> None:
    shop.add(_FILES | files, NEXT)
    delivered = shop.deliver(command)
    assert delivered.variables[".env:KEY"] == "dev"
    assert ("live" in delivered.environment.values()) == is_passed
    if not is_passed:
        delivered.assert_messages()


@pytest.mark.parametrize(
    ("command", "is_passed"),
    [
        ("/usr/bin/node /shop/node_modules/.bin/eslint .", False),
        ("/usr/bin/node --experimental-vm-modules /shop/node_modules/jest/bin/jest.js", False),
        ("/usr/bin/node /shop/node_modules/.bin/next dev", False),
        ("/shop/.venv/bin/python3 /shop/.venv/bin/mypy", False),
        ("/usr/bin/node /shop/node_modules/.bin/next build", True),
        ("/usr/bin/node /shop/node_modules/.bin/playwright test", True),
        ("/usr/bin/node /shop/scripts/jest.js", True),
    ],
)
def test_a_start_hook_s_program_is_told_by_its_installed_script(shop: Checkout, command: str, is_passed: bool) -> None:
    shop.add(_FILES, NEXT)
    assert ("live" in shop.deliver(command, is_for_run=False).environment.values()) == is_passed


@pytest.mark.parametrize(("command", "is_passed"), [("python manage.py runserver", False), ("vite build", True)])
def test_a_file_that_the_stored_value_hides_gives_no_secret_to_development(
    shop: Checkout, command: str, is_passed: bool
) -> None:
    files = {".env": "KEY=dev # comment", ".env.production": "KEY=live # reference"}
    shop.add(files, "vite django-environ", toml='hides = [".env.production"]')
    assert ("live" in shop.deliver(command).environment.values()) == is_passed


@pytest.mark.parametrize(
    ("command", "profiles", "value"),
    [
        ("vite build", "", "live"),
        ("node /shop/node_modules/.bin/vite build", "", "live"),
        ("vite build", "test", "dev"),
        ("vite", "", "dev"),
        ("make build", "", "dev"),
    ],
)
def test_only_a_build_gets_the_secrets_behind_production_s_comments(
    shop: Checkout, command: str, profiles: str, value: str
) -> None:
    files = {".env": "KEY=dev # comment", ".env.production": "KEY=live # comment", ".env.test": "OWN=own # comment"}
    shop.add(files, "vite django-environ")
    assert shop.deliver(command, profiles=profiles).variables["KEY"] == value
