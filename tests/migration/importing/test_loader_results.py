"""Code that uses what its loader returns, and not the environment."""

import sys

import pytest

from harness.command_line import CommandLine
from harness.imported import Project
from harness.parts import require_package

from .in_process import ImportProject
from .workshop import SECRET, read_manifest, write

DOTENV = f"API_KEY={SECRET}\n"
LOAD = "from dotenv import load_dotenv\n"
EXPAND = "const dotenv = require('dotenv'), { expand } = require('dotenv-expand')\n"
DOTENVX = "const dotenvx = require('@dotenvx/dotenvx')\n"
ALLOWS_EXTRA = """
from pydantic_settings import BaseSettings, SettingsConfigDict
class Settings(BaseSettings):
    model_config = SettingsConfigDict(env_file=".env", extra="allow")
print(Settings().model_extra["api_key"])
"""


@pytest.mark.external
@pytest.mark.parametrize(
    "code",
    [
        f"import os, sys\n{LOAD}if not load_dotenv():\n    sys.exit('no .env')\nprint(os.environ['API_KEY'])",
        "from dotenv import get_key\nprint(get_key('.env', 'API_KEY'))",
    ],
    ids=["load_dotenv", "get_key"],
)
def test_load_dotenv_and_get_key_return_the_same_results_before_and_after_import(
    command: CommandLine, code: str
) -> None:
    require_package("dotenv")
    project = Project(command, {"app.py": code, ".env": DOTENV}, ["API_KEY"])
    before = project.start([sys.executable, "app.py"], {}, through_fw=False)
    project.run_import(moved={"API_KEY": SECRET})
    assert project.start([sys.executable, "app.py"], {}, through_fw=True) == before


@pytest.mark.parametrize(
    ("extra", "loaders"),
    [('"allow"', ["pydantic-settings", "dotenv-values"]), ('"ignore"', ["pydantic-settings"])],
)
@pytest.mark.external
def test_pydantic_needs_the_lines_only_if_it_allows_extra_variables(shop: ImportProject, extra, loaders) -> None:
    shop.import_files({"app.py": ALLOWS_EXTRA.replace('"allow"', extra), ".env": DOTENV})
    assert read_manifest(shop)["dotenv"]["loaders"] == loaders


@pytest.mark.long
@pytest.mark.external
def test_pydantic_gets_a_secret_without_a_field_if_it_allows_extra_variables(command: CommandLine) -> None:
    require_package("pydantic_settings")
    project = Project(command, {"app.py": ALLOWS_EXTRA, ".env": DOTENV}, ["API_KEY"])
    before = project.start([sys.executable, "app.py"], {}, through_fw=False)
    project.run_import(moved={"API_KEY": SECRET})
    assert project.start([sys.executable, "app.py"], {}, through_fw=True) == before


@pytest.mark.parametrize(
    "code",
    [
        f"{LOAD}assert load_dotenv()",
        f"{LOAD}is_loaded = load_dotenv()",
        f"{LOAD}load_dotenv('.env') or exit(1)",
        "import dotenv\nif dotenv.load_dotenv() is False: exit(1)",
        "from dotenv import load_dotenv as load\nif not load(): exit(1)",
        "from dotenv import (\n    load_dotenv,\n    get_key,\n)\nget_key('.env', 'API_KEY')",
        "from dotenv import get_key as read\nread('.env', 'API_KEY')",
        "from dotenv import *\nget_key('.env', 'API_KEY')",
        "import dotenv as de\nde.get_key('.env', 'API_KEY')",
        "from dotenv import dotenv_values as read\nread('.env')",
    ],
)
@pytest.mark.external
def test_import_records_the_dotenv_values_loader_if_python_uses_a_loaders_return_value(
    shop: ImportProject, code: str
) -> None:
    shop.import_files({"app.py": code, ".env": DOTENV})
    assert "dotenv-values" in read_manifest(shop)["dotenv"]["loaders"]


@pytest.mark.parametrize(
    ("code", "dotenv"),
    [
        (f"{LOAD}load_dotenv()", DOTENV),
        (f"{LOAD}_ = load_dotenv()", DOTENV),
        (f"{LOAD}if DEBUG: load_dotenv()", DOTENV),
        (f"{LOAD}assert load_dotenv()", f"{DOTENV}PORT=3000\n"),
        (f"{LOAD}assert load_dotenv(interpolate=False)", DOTENV),
        (f"{LOAD}load_dotenv()\nbucket.get_key('logo')\nget_key('logo')", DOTENV),
    ],
)
@pytest.mark.external
def test_import_writes_a_placeholder_comment_if_that_cannot_change_what_load_dotenv_returns(
    shop: ImportProject, code: str, dotenv: str
) -> None:
    shop.import_files({"app.py": code, ".env": dotenv})
    assert "# API_KEY=fw://" in shop.read_files()[".env"]


@pytest.mark.parametrize(
    ("name", "code"),
    [
        ("app.js", f"{EXPAND}expand(dotenv.config()).parsed.API_KEY"),
        ("app.js", f"{EXPAND}const {{ parsed: values }} = expand(dotenv.config())"),
        ("app.js", f"{DOTENVX}dotenvx.config().parsed.API_KEY"),
        ("app.js", f"{DOTENVX}dotenvx.config({{ processEnv: values }})"),
        ("app.js", f"{DOTENVX}dotenvx.parse(readFileSync('.env'))"),
        ("app.js", "require('dotenv-flow').config().parsed.API_KEY"),
        ("app.rb", "require 'dotenv'\nvalues = Dotenv.load"),
        ("app.php", "<?php $values = Dotenv\\Dotenv::createArrayBacked(__DIR__)->load();"),
        ("main.rs", "for item in dotenvy::dotenv_iter()? {}"),
    ],
)
@pytest.mark.external
def test_import_warns_if_javascript_reads_values_from_the_dotenv_loaders_return_value(
    shop: ImportProject, name: str, code: str
) -> None:
    write(shop, {name: code, ".env": DOTENV})
    output = shop.fw("import").unwrapped
    assert f"warning: {name} takes values from its loader's result" in output
    assert "the same values" not in output


@pytest.mark.parametrize(
    "code",
    [
        f"{EXPAND}expand(dotenv.config())",
        f"{EXPAND}const result = dotenv.config()\nexpand({{ parsed: result.parsed, processEnv: process.env }})",
    ],
)
@pytest.mark.external
def test_import_does_not_warn_if_the_dotenv_loaders_return_value_only_fills_process_env(
    shop: ImportProject, code: str
) -> None:
    write(shop, {"app.js": code, ".env": DOTENV})
    assert "the same values" in shop.fw("import").unwrapped
