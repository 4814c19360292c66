"""The names that an import writes for the rows of `LOADERS`, and what the names of earlier releases still mean."""

import json
import tomllib

import pytest

from factorywager.project.manifest.compiled import DotenvTable
from factorywager.project.survey.recorded_loaders import read_loaders

from .dotenv_readers import find_loaders, package, write_files
from .in_process import ImportProject
from .workshop import OTHER, SECRET, read, write

pytestmark = pytest.mark.external

DOTENV = {".env": f"API_TOKEN={SECRET}\n"}
HONCHO = {"requirements.txt": "honcho\n"}


def _read_manifest(shop: ImportProject) -> dict:
    return tomllib.loads(read(shop, "factorywager.toml"))


def _record_as_1_8_5(shop: ImportProject) -> str:
    text = read(shop, "factorywager.toml").replace('requires = ">=2.0"\n', "").replace('"honcho"', '"foreman"')
    write(shop, {"factorywager.toml": text})
    return text


@pytest.mark.parametrize(
    ("files", "name", "requires"),
    [
        (HONCHO, "honcho", ">=2.0"),
        ({"package.json": package("@adonisjs/core")}, "adonis", ">=2.0"),
        ({"package.json": package("nx")}, "dotenv-expand", None),
        ({"package.json": package("parcel")}, "next", None),
        ({"package.json": package("prisma")}, "dotenv", None),
        ({"Gemfile": 'gem "foreman"\n'}, "foreman", None),
    ],
)
def test_a_manifest_needs_a_new_version_only_for_a_name_that_says_more(shop: ImportProject, files, name, requires):
    shop.import_files({**files, **DOTENV})
    manifest = _read_manifest(shop)
    assert manifest["dotenv"]["loaders"] == [name]
    assert manifest["project"].get("requires") == requires


@pytest.mark.parametrize(("before", "after"), [(">=1.4", ">=2.0"), (">=2.0.0", ">=2.0.0")])
def test_import_only_raises_the_required_version(shop: ImportProject, before, after):
    shop.import_files({**HONCHO, **DOTENV, "factorywager.toml": f'[project]\nname = "shop"\nrequires = "{before}"\n'})
    assert _read_manifest(shop)["project"]["requires"] == after


def test_another_import_keeps_the_name_of_an_earlier_release(shop: ImportProject):
    shop.import_files({**HONCHO, **DOTENV})
    _record_as_1_8_5(shop)
    write(shop, {".env": read(shop, ".env") + f"DB_PASSWORD={OTHER}\n"})
    shop.fw("import")
    manifest = _read_manifest(shop)
    assert manifest["dotenv"]["loaders"] == ["foreman"]
    assert "requires" not in manifest["project"]


def _with_scripts(*scripts, needs="dotenv"):
    return {"package.json": json.dumps({"dependencies": {needs: "*"}, "scripts": dict(enumerate(scripts))})}


@pytest.mark.parametrize(
    ("names", "others", "files", "rows"),
    [
        ("foreman", [], HONCHO, "honcho"),
        ("foreman", [], {"bin/dev": "heroku local"}, "node-foreman"),
        ("foreman", [], {"bin/dev": "overmind start"}, "procfile"),
        ("foreman", [], {"bin/dev": "foreman start"}, "foreman"),
        ("foreman honcho", [], HONCHO, "foreman honcho"),
        ("dotenv-expand vite turbo", ["nx.json"], {}, "nx vite"),
        ("next", [".parcelrc"], {}, "parcel"),
        ("dotenv-expand", [], {"package.json": package("@adonisjs/core")}, "adonis"),
        ("dotenv-cli", [], {"package.json": package("prisma")}, "prisma"),
        ("dotenv-cli", [], {"package.json": package("prisma", "dotenv-cli")}, "dotenv-cli"),
        ("dotenv-expand", [], {"package.json": '{"keywords": ["@adonisjs/core"]}'}, "dotenv-expand"),
        ("dotenv-cli", [], {"package.json": package("prisma-json-types-generator")}, "dotenv-cli"),
        ("dotenv-cli", [], _with_scripts("dotenv node a.js", needs="prisma"), "dotenv-cli"),
        ("dotenv-cli", [], _with_scripts("dotenv run node a.js", needs="prisma"), "dotenv prisma"),
        ("dotenv-cli", [], _with_scripts("dotenv run node a.js", "eslint --override-config x"), "dotenv"),
        ("dotenv-cli", [], _with_scripts("dotenv run node a.js", "rm -f .dotenv-cli"), "dotenv"),
        ("dotenv-cli", [], _with_scripts("dotenv run --override node a.js"), "dotenv-override"),
        ("dotenv-cli", [], _with_scripts("dotenv run a", "dotenv run --override b"), "dotenv dotenv-override"),
    ],
)
def test_an_earlier_name_becomes_the_row_of_the_tool(tmp_path, names, others, files, rows):
    write_files(tmp_path, files)
    table = DotenvTable(str(tmp_path), [".env"], names.split(), others=others)
    assert [row.name for row in read_loaders(table, str(tmp_path))] == rows.split()


@pytest.mark.parametrize("is_earlier", [False, True])
def test_get_and_export_give_what_honcho_gives(shop: ImportProject, is_earlier):
    """Honcho 2.0 gave these values."""
    lines = "GREETING='a\\nb'\nCOLOR=red#1\nTITLE=my shop\nPORT=3000\nURL=${PORT}/api\n"
    expected = {"GREETING": "a\nb", "COLOR": "red", "TITLE": "myshop", "PORT": "3000", "URL": "${PORT}/api"}
    shop.import_files({**HONCHO, ".env": DOTENV[".env"] + lines})
    if is_earlier:
        _record_as_1_8_5(shop)

    assert {name: shop.fw(f"get {name}").text.removesuffix("\n") for name in expected} == expected
    exported = shop.fw("export --secrets --format json")
    assert json.loads(exported.text) == {"API_TOKEN": SECRET, **expected}
    assert not exported.err


@pytest.mark.parametrize(
    ("script", "file", "loaders"),
    [
        ("dotenv run -- node app.js", ".env", "dotenv"),
        ("dotenv run --override node app.js", ".env", "dotenv-override"),
        ("dotenv run -q -f .env.local,.env node app.js", ".env.local", "dotenv"),
        ("dotenv run node app.js -f .env.local --override", ".env", "dotenv"),
        ("dotenv -- node app.js", ".env", "dotenv-cli"),
    ],
)
def test_dotenv_run_is_the_program_of_node_s_dotenv(tmp_path, script, file, loaders):
    assert find_loaders(tmp_path, {"package.json": package(start=script)}, file) == loaders


@pytest.mark.parametrize(("version", "is_node"), [("^18.0.10", True), ("^17.2.0", False)])
def test_dotenv_run_in_a_makefile_is_python_s_unless_node_has_the_program(tmp_path, version, is_node):
    files = {
        "Makefile": "dev:\n\tdotenv run -- ./serve\n",
        "package.json": package("dotenv").replace("^5.0.0", version),
    }
    assert ("python-dotenv-override" not in find_loaders(tmp_path, files)) == is_node
