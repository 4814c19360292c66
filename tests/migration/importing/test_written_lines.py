"""The lines that `fw import` writes or keeps for a loader. tests/migration/loaders runs the real ones."""

import re

import pytest

from harness.imported import LEFT_IN_FILE
from harness.loader_apps import APPS, write_package

from .workshop import OTHER, SECRET, read, write

pytestmark = pytest.mark.external


def test_import_writes_a_reference_that_turborepo_passes_to_its_tasks(shop):
    files = {"package.json": write_package("turbo run dev", "turbo", "next"), "turbo.json": '{"tasks": {"dev": {}}}'}
    shop.import_files({**files, ".env": f"API_TOKEN={SECRET}\n"})
    assert re.search(r"(?m)^API_TOKEN=\$\{TURBO_FW_", read(shop, ".env"))


def test_import_stores_both_values_of_a_secret_that_env_local_overrides(shop):
    shop.import_files({**APPS["next"].files, ".env": f"API_TOKEN={SECRET}\n", ".env.local": f"API_TOKEN={OTHER}\n"})
    stored = shop.read_store()
    assert stored.pop("api-token") == OTHER
    assert list(stored.values()) == [SECRET]


def test_import_writes_a_reference_for_a_secret_that_another_line_is_built_from(shop):
    text = f"DB_PASSWORD={SECRET}\nDATABASE_URL=postgres://app:${{DB_PASSWORD}}@localhost/app\n"
    shop.import_files({**APPS["python-dotenv"].files, ".env": text})
    assert re.search(r"(?m)^DB_PASSWORD=\$\{FW_", read(shop, ".env"))


@pytest.mark.parametrize(
    ("loaders", "lines"),
    [
        ("dotenv-cli", "DB_PASSWORD=pa\\$word%s"),
        ("ruby-dotenv", 'DB_PASSWORD="first\\n%s"'),
        ("godotenv", "DB_PASSWORD=%s\nDATABASE_URL=postgres://app:${DB_PASSWORD}@localhost/app"),
        ("next python-dotenv", "DB_PASSWORD=pa\\$word%s"),
    ],
)
def test_import_keeps_a_secret_in_the_file_if_a_loader_would_yield_another_value(shop, loaders, lines):
    for loader in loaders.split():
        write(shop, APPS[loader].files)
    write(shop, {".env": f"API_TOKEN={OTHER}\n{lines % SECRET}\n"})
    assert "DB_PASSWORD" in shop.fw("import", status=LEFT_IN_FILE).output
    assert lines % SECRET in read(shop, ".env")
    assert shop.read_store() == {"api-token": OTHER}


def test_import_moves_a_secret_whose_line_foreman_skips_if_another_loader_reads_it(shop):
    shop.import_files({"Gemfile": 'gem "dotenv-rails"\ngem "foreman"\n', ".env": f"export API_TOKEN={SECRET}\n"})
    assert shop.read_store() == {"api-token": SECRET}
    assert SECRET not in read(shop, ".env")
