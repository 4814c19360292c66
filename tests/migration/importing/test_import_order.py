"""The same files end in the same state, whether they are imported together or one by one."""

import re

import pytest

from .in_process import ImportProject
from .workshop import DJANGO, NEXT, OTHER, SECRET, read, read_lines, read_manifest, write

pytestmark = pytest.mark.external

VITE = {"package.json": '{"devDependencies": {"vite": "8"}}', "vite.config.js": "export default {}\n"}
FILES = {
    ".env": f"STRIPE_KEY={SECRET}\nDEV_TOKEN={SECRET}d\n",
    ".env.production": f"STRIPE_KEY={OTHER}\nLIVE_TOKEN={OTHER}l\n",
}
DECLARED = {"STRIPE_KEY": {}, "DEV_TOKEN": {"required": ["default"]}, "LIVE_TOKEN": {"required": ["production"]}}


def _find_hint(output: str) -> str:
    return re.findall(r"Import more files: +fw (.*)", output)[0]


def _assert_only_comments(shop: ImportProject, *files: str) -> None:
    lines = [line for file in files for line in read_lines(shop, file).splitlines()]
    assert all(re.match(r"# \w+=fw://", line) for line in lines), lines


def test_hint_of_a_first_import_moves_the_secrets_of_both_files(shop: ImportProject) -> None:
    write(shop, DJANGO | VITE | FILES)
    first = shop.fw("import", status=20)
    assert "import the files together" in first.unwrapped
    assert "--only" not in first.unwrapped

    shop.fw(_find_hint(first.text))
    _assert_only_comments(shop, *FILES)
    assert read_manifest(shop)["secrets"] == DECLARED


@pytest.mark.parametrize("order", [".env .env.production", ".env.production, .env"])
def test_references_become_comments_when_a_later_file_brings_a_loader_that_cannot_expand_them(
    shop: ImportProject, order: str
) -> None:
    write(shop, DJANGO | VITE | FILES)
    for files in order.split(", "):
        shop.fw(f"import {files}")
    _assert_only_comments(shop, *FILES)
    assert read_manifest(shop)["secrets"] == DECLARED
    assert shop.read_store()["production/stripe-key"] == OTHER


def test_undoing_the_later_import_restores_the_references(shop: ImportProject) -> None:
    shop.import_files(DJANGO | VITE | FILES, "import .env.production")
    before = shop.read_files()
    shop.fw("import .env")
    shop.fw("import --undo --yes")
    assert shop.read_files() == before


def test_a_later_import_that_meets_a_third_file_offers_it_too(shop: ImportProject) -> None:
    shop.import_files(DJANGO | VITE | FILES | {".env.staging": f"STRIPE_KEY={OTHER}s\n"}, "import .env.production")
    shop.fw(_find_hint(shop.fw("import .env", status=20).text))
    _assert_only_comments(shop, *FILES, ".env.staging")


def test_only_is_advised_if_importing_the_other_file_would_not_help(shop: ImportProject) -> None:
    write(shop, DJANGO | VITE | FILES | {".env.production": "STRIPE_KEY=changeme\n"})
    assert "use `--only NAME`" in shop.fw("import", status=20).unwrapped


def test_references_that_every_loader_expands_stay(shop: ImportProject) -> None:
    shop.import_files(NEXT | FILES, "import .env.production")
    before = read(shop, ".env.production")
    shop.fw("import .env")
    assert read(shop, ".env.production") == before
    assert read_manifest(shop)["secrets"] == DECLARED


def test_a_second_deployment_requires_its_secret_too(shop: ImportProject) -> None:
    shop.import_files({".env.production": f"STRIPE_KEY={OTHER}\n"}, "import .env.production")
    shop.import_files({".env.staging": f"STRIPE_KEY={SECRET}\n"}, "import .env.staging")
    assert read_manifest(shop)["secrets"] == {"STRIPE_KEY": {"required": ["production", "staging"]}}


def test_a_list_that_the_user_has_changed_stays(shop: ImportProject) -> None:
    shop.import_files(FILES, "import .env.production")
    write(shop, {"factorywager.toml": read(shop, "factorywager.toml").replace('["production"]', "false")})
    shop.fw("import .env")
    assert read_manifest(shop)["secrets"]["STRIPE_KEY"] == {"required": False}
