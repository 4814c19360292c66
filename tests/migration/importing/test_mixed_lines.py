"""A password that stays in plaintext beside a variable is named, and a value without one is not."""

import pytest

from .dotenv_readers import package
from .in_process import ImportProject
from .workshop import OTHER, SECRET, write

pytestmark = pytest.mark.external

PLAIN_DOTENV = {"app.js": "require('dotenv').config()"}
LINES = f"HOST=db\nAPI_TOKEN={SECRET}\n"
CIPHERTEXT = "YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0IFgyNTUxOSBrM0pkOHNMcTBaeDdWYjJObTVUZw"


@pytest.mark.parametrize(
    ("files", "value"),
    [
        (PLAIN_DOTENV, f"postgres://app:{OTHER}@${{HOST}}/shop"),
        (PLAIN_DOTENV, f"postgres://app:{OTHER}@${{SET_BY_THE_SHELL}}/shop"),
        (PLAIN_DOTENV, f"${{SET_BY_THE_SHELL:-postgres://app:{OTHER}@db/shop}}"),
        ({"app.ts": "ConfigModule.forRoot(options)"}, f"postgres://app:{OTHER}@${{HOST}}/shop"),
        ({"package.json": package("prisma")}, f"postgres://app:{OTHER}@$HOST/shop"),
    ],
)
def test_import_and_check_name_a_password_in_a_line_that_no_known_loader_expands(shop: ImportProject, files, value):
    write(shop, {**files, ".env": f"{LINES}DATABASE_URL={value}\n"})
    output = shop.fw("import", status=20).unwrapped
    assert "DATABASE_URL stays in .env: it mixes a secret with other variables" in output
    assert "by hand" not in output
    assert "checked" not in output
    assert ".env has DATABASE_URL in plaintext" in shop.fw("check").unwrapped


@pytest.mark.parametrize(
    "value",
    ["postgres://app:${API_TOKEN}@${HOST}/shop", "postgres://${NAME}:${PASSWORD}@db/shop", "${URL:-http://localhost}"],
)
def test_a_built_line_without_a_password_is_a_setting(shop: ImportProject, value):
    write(shop, {**PLAIN_DOTENV, ".env": f"{LINES}DATABASE_URL={value}\n"})
    assert "the same values" in shop.fw("import").unwrapped
    assert "no problems" in shop.fw("check").unwrapped


@pytest.mark.parametrize(("default", "status"), [("app", 0), ("shop-events", 0), ("hunter2", 20), (OTHER, 20)])
def test_a_default_that_is_a_plain_word_is_a_setting_whatever_its_name_is(shop: ImportProject, default, status):
    write(shop, {**PLAIN_DOTENV, ".env": f"{LINES}LOG_KEY=${{LOG:-{default}}}\n"})
    shop.fw("import", status=status)
    assert ("LOG_KEY" in shop.fw("check").unwrapped) == bool(status)


@pytest.mark.parametrize(
    ("file", "text", "is_named"),
    [
        (".envrc", 'export AUTH="Bearer $API_KEY"', False),
        (".envrc", 'export DB_PASSWORD="$(pass show db)"', False),
        (".envrc", f'export AUTH="Bearer {OTHER}"', True),
        (".envrc", f'export DATABASE_URL="postgres://app:{OTHER}@$HOST/shop"', True),
        ("mise.local.toml", f'[env]\nDB_PASSWORD = {{ age = "{CIPHERTEXT}" }}', False),
        ("mise.local.toml", '[tools]\n1password = "latest"\n"npm:get-token" = "v2.1-beta"', False),
        ("mise.local.toml", f'[env]\nDB_PASSWORD = "{OTHER}"', True),
        ("mise.local.toml", f'[env]\nDB_PASSWORD = {{ value = "{OTHER}", redact = true }}', True),
        ("mise.local.toml", f'[[env]]\nDB_PASSWORD = "{OTHER}"', True),
        ("mise.local.toml", f'[tasks.deploy]\nenv = {{ DB_PASSWORD = "{OTHER}" }}', True),
    ],
)
def test_check_names_only_the_written_secrets_of_direnv_and_mise(shop: ImportProject, file, text, is_named):
    shop.import_files({".env": LINES})
    write(shop, {file: f"{text}\n"})
    assert (f"{file} has" in shop.fw("check").unwrapped) == is_named
