"""What each language's reader sees of a program, and what it does not: comments, strings, writes, other names."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from factorywager.project.survey.env_reads import compose
from factorywager.project.survey.env_reads.env_read import is_ambient_variable
from factorywager.project.survey.env_reads.languages import find_reader
from harness.command_line import CommandLine
from harness.parts import require, require_package

PYTHON = '''\
"""os.environ["IN_A_DOCSTRING"]"""
import os
from os import environ as e, getenv
from pydantic import Field, SecretStr, AliasChoices
from pydantic_settings import BaseSettings, SettingsConfigDict
import environ
from decouple import config

# os.environ["IN_A_COMMENT"]
NAME = "BY_CONSTANT"
A = os.environ["INDEXED"]
B = e.get("GOTTEN")
C = getenv("WITH_DEFAULT", "x")
D = os.environ[NAME]
if "TESTED" in os.environ: pass
os.environ["WRITTEN"] = "x"
del os.environ["DELETED"]
text = "os.environ['IN_A_STRING']"
env = environ.Env()
F = env.bool("DJANGO_DEBUG", default=False)
G = env("DJANGO_KEY")
H = config("DECOUPLED", cast=int)
other = {}
other.get("NOT_ENV")

class Base(BaseSettings):
    model_config = SettingsConfigDict(env_prefix="app_")
    port: int = 80
    key: SecretStr
    maybe: str | None = None
    named: str = Field(validation_alias=AliasChoices("ONE", "TWO"))

class Derived(Base):
    further: bool

import click, factorywager
from dataclasses import dataclass, field
from factorywager.contrib.django import secret
own = os.environ
I = own["BY_ANOTHER_NAME"]
@click.option("--token", envvar=["OF_AN_OPTION", "OR_THIS"])
def command(token): return factorywager.resolve("RESOLVED")
J = secret("OF_DJANGO"), secret("NO_VARIABLE", service="com.example")

@dataclass
class Ours(factorywager.Settings):
    a_field: int
    b: str = field(metadata={"variable": "NAMED_BY_A_FIELD"}, default="x")

name = "app"
def needed(name): return os.environ[name]
K = needed("ASKED_FOR"), needed("WITH_MORE", "x"), needed("no variable"), own.needed("OF_ANOTHER")
for name in ("LOOPED", "AGAIN"): os.environ[name]
NAMES = ["LISTED"]
missing = [each for each in NAMES if each not in os.environ]
def without(*, name): return os.environ[name]
class Reader:
    def read(self, name): return os.environ[name]
    def again(self): return self.read("OF_A_METHOD")
def read(name): return name
L = read("OF_ANOTHER_FUNCTION"), other.read("OF_ANOTHER_OBJECT"), lambda name: os.environ[name]
'''
PYTHON_USES = {
    "INDEXED": (11, False, None),
    "GOTTEN": (12, True, None),
    "WITH_DEFAULT": (13, True, None),
    "BY_CONSTANT": (14, False, None),
    "TESTED": (15, True, None),
    "DJANGO_DEBUG": (20, True, "bool"),
    "DJANGO_KEY": (21, False, None),
    "DECOUPLED": (22, False, "int"),
    "APP_PORT": (28, True, "int"),
    "APP_KEY": (29, False, None),
    "APP_MAYBE": (30, True, None),
    "ONE": (31, True, None),
    "TWO": (31, True, None),
    "APP_FURTHER": (34, False, "bool"),
    "BY_ANOTHER_NAME": (40, False, None),
    "OF_AN_OPTION": (41, True, None),
    "OR_THIS": (41, True, None),
    "RESOLVED": (42, False, None),
    "OF_DJANGO": (43, False, None),
    "A_FIELD": (47, False, "int"),
    "NAMED_BY_A_FIELD": (48, True, None),
    "ASKED_FOR": (52, False, None),
    "WITH_MORE": (52, True, None),
    "LOOPED": (53, False, None),
    "AGAIN": (53, False, None),
    "LISTED": (54, True, None),
    "OF_A_METHOD": (59, False, None),
}

JAVASCRIPT = """\
// process.env.IN_A_COMMENT
/* process.env.IN_A_COMMENT */
const a = process.env.PLAIN, q = /['"`]/;
const b = process.env["INDEXED"] ?? "x";
const c = `x ${process.env.IN_A_TEMPLATE} ${"}"} process.env.IN_A_STRING`;
const d = "process.env.IN_A_STRING";
const { TAKEN, RENAMED: r, DEFAULTED = "x" } = process.env;
process.env.WRITTEN = "x";
delete process.env.DELETED;
const f = other.process.env.NOT_ENV;
const g = process.env?.CHAINED || "x";
if (process.env.COMPARED === "x") {}
const all = process.env; const { env: every } = process;
all.THROUGH_A_NAME; every.THROUGH_ANOTHER || 1; other.all?.NOT_THIS;
const h = process["env"].BY_INDEX;
const NAME = "BY_CONSTANT"; all[NAME]; every["IN_BRACKETS"];
function needed(name) { const found = process.env[name]; return found || name; }
const loose = (name) => process.env[name] ?? "x";
needed("ASKED_FOR"); needed("WITH_MORE", "x"); loose("LOOSE");
for (const name of ["LOOPED", "AGAIN"]) { if (!process.env[name]) needed.x = 1; }
const names = ["LISTED"]; names.filter((name) => !process.env[name]);
function elsewhere(name) { return name.length; }
elsewhere("NOT_A_VARIABLE"); [].map((name) => process.env[name]);
{ const key = "NOT_THIS"; } for (const key of []) process.env[key];
const over = "NOT_THIS"; { const over = ["PLAIN"][0]; process.env[over]; }
"""
JAVASCRIPT_USES = {
    "PLAIN": (3, False),
    "INDEXED": (4, True),
    "IN_A_TEMPLATE": (5, False),
    "TAKEN": (7, False),
    "RENAMED": (7, False),
    "DEFAULTED": (7, True),
    "CHAINED": (11, True),
    "COMPARED": (12, True),
    "THROUGH_A_NAME": (14, False),
    "THROUGH_ANOTHER": (14, True),
    "BY_INDEX": (15, False),
    "BY_CONSTANT": (16, False),
    "IN_BRACKETS": (16, False),
    "ASKED_FOR": (19, False),
    "WITH_MORE": (19, True),
    "LOOSE": (19, True),
    "LOOPED": (20, False),
    "AGAIN": (20, False),
    "LISTED": (21, False),
}

OTHERS = {
    "x.php": (
        "<p>It isn't code</p>\n<?php // getenv('COMMENTED')\n# env('COMMENTED')\n"
        "$a = getenv('PLAIN'); $b = $_ENV[\"INDEXED\"];\n"
        "$c = env('LARAVEL', 'x') . $x->env('METHOD'); $d = \"getenv('IN_A_STRING')\"; $e = $_ENV['ELSE'] ?? 'x';",
        {"PLAIN": (4, False), "INDEXED": (4, False), "LARAVEL": (5, True), "ELSE": (5, True)},
    ),
    "X.java": (
        '/* System.getenv("COMMENTED") */ char c = \'"\';\nSystem.getenv("PLAIN"); System.getenv().get("GOTTEN");\n'
        'System.getenv().getOrDefault("DEFAULT", "x"); System.getenv("COMPARED") != null; x("System.getenv(\'X\')");',
        {"PLAIN": (2, False), "GOTTEN": (2, False), "DEFAULT": (3, True), "COMPARED": (3, True)},
    ),
    "x.kt": (
        'val a = System.getenv("PLAIN")\nval b = System.getenv()["INDEXED"] ?: "x"',
        {"PLAIN": (1, False), "INDEXED": (2, True)},
    ),
    "x.cs": (
        'a = Environment.GetEnvironmentVariable("PLAIN");\nb = Environment.GetEnvironmentVariable("ELSE") ?? "x";',
        {"PLAIN": (1, False), "ELSE": (2, True)},
    ),
    "x.rs": (
        'fn f<\'a>(x: &\'a str) { std::env::var("PLAIN").unwrap(); env!("BUILT"); }\n'
        'env::var("ELSE").unwrap_or_default(); option_env!("MAYBE"); env::var_os("OS"); // env::var("COMMENTED")',
        {"PLAIN": (1, False), "BUILT": (1, False), "ELSE": (2, True), "MAYBE": (2, True), "OS": (2, True)},
    ),
    "clap.rs": (
        '#[arg(long, env = "OF_AN_OPTION")]\ntoken: String, // let env = "prod"\nlet env = "NOT_READ";',
        {"OF_AN_OPTION": (1, True)},
    ),
    "schema.prisma": (
        'datasource db {\n  provider = "postgresql"\n  // env("COMMENTED")\n  url = env("DATABASE_URL")\n}\n',
        {"DATABASE_URL": (4, False)},
    ),
    "application-prod.yml": (
        "# ${COMMENTED}\nspring:\n  name: ${spring.application.name}\n"
        "  password: ${DB_PASSWORD}\n  user: ${DB_USER:app}\n",
        {"DB_PASSWORD": (4, False), "DB_USER": (5, True)},
    ),
    "application.properties": (
        "# ${COMMENTED}\nspring.datasource.url=jdbc:postgresql://${DB_HOST:db}/${DB_NAME}\n",
        {"DB_HOST": (2, True), "DB_NAME": (2, False)},
    ),
    "services.yaml": (
        "# %env(COMMENTED)%\nurl: %env(resolve:DATABASE_URL)%\ndsn: %env(default:none:SENTRY_DSN)%\nx: ${NOT_READ}\n",
        {"DATABASE_URL": (2, False), "SENTRY_DSN": (3, True)},
    ),
    "x.exs": (
        'config :a, url: System.fetch_env!("PLAIN"), key: System.get_env("MAYBE")',
        {"PLAIN": (1, False), "MAYBE": (1, True)},
    ),
    "words.rb": ("ENV.values_at(*%w[ONE TWO])", {"ONE": (1, True), "TWO": (1, True)}),
    "submodule.py": (
        "import os.path\nimport os.path as paths\nos.environ['ONE'], os.getenv('TWO'), paths.expandvars('$THREE')\n",
        {"ONE": (3, False), "TWO": (3, True), "THREE": (3, True)},
    ),
    "types.py": (
        "import os, environ\nenv = environ.Env(DEBUG=(bool, False), PORT=int)\nenv('DEBUG'), env('PORT')\n"
        "os.path.expandvars('$ONE/${TWO}')\n",
        {"DEBUG": (3, True), "PORT": (3, False), "ONE": (4, True), "TWO": (4, True)},
    ),
    "x.ts": (
        "const a = import.meta.env.VITE_URL as string\nimport.meta.env.DEV\nBun.env.BUN_KEY!\nDeno.env.get('DENO_KEY')",
        {"VITE_URL": (1, False), "BUN_KEY": (3, False), "DENO_KEY": (4, False)},
    ),
    "casts.ts": (
        "process.env!.NOT_NULL; (process.env as any).CAST\n"
        '(process.env as Record<string, string>)["CAST_INDEX"]!\n'
        "const env: NodeJS.ProcessEnv = process.env;\nenv.THROUGH\n",
        {
            "NOT_NULL": (1, False),
            "CAST": (1, False),
            "CAST_INDEX": (2, False),
            "THROUGH": (4, False),
        },
    ),
    "checked.ts": (
        "const a = z.object({ ONE: z.string(), TWO: z.enum(['a', 'b']).optional() }).parse(process.env);\n"
        "const b = cleanEnv(process.env, {\n  THREE: str(),\n  FOUR: port({ default: 80 }),\n});\n",
        {"ONE": (1, False), "TWO": (1, True), "THREE": (3, False), "FOUR": (4, True)},
    ),
    "x.svelte": (
        "<script>\nimport { PRIVATE, OTHER as o } from '$env/static/private';\n"
        "import { env as e } from '$env/dynamic/public';\nimport { env } from './mine';\n"
        "e.PUBLIC_URL; e.MAYBE ?? 1; env.NOT_THIS; x.e.NOR_THIS\n</script>",
        {"PRIVATE": (2, False), "OTHER": (2, False), "PUBLIC_URL": (5, False), "MAYBE": (5, True)},
    ),
    "x.go": (
        'package m\n// os.Getenv("COMMENTED")\nconst key = "BY_CONSTANT"\nvar s = `os.Getenv("IN_A_STRING")`\n'
        'func f() { os.Getenv("PLAIN"); os.LookupEnv(`LOOKED`); os.Getenv(key); other.os.Getenv("NOT") }\n'
        'type C struct {\n P int `env:"TAGGED,required"`\n Q int `env:"LOOSE" envDefault:"1"`\n'
        ' R string `envconfig:"KELSEY" required:"true"`\n}\n'
        'var t = os.ExpandEnv("$IN_A_TEXT/${BRACED}")\nvar f = cli.Flag{EnvVars: []string{"OF_A_FLAG", "OR"}}\n',
        {
            "PLAIN": (5, False),
            "LOOKED": (5, True),
            "BY_CONSTANT": (5, False),
            "TAGGED": (7, False),
            "LOOSE": (8, True),
            "KELSEY": (9, False),
            "IN_A_TEXT": (11, False),
            "BRACED": (11, False),
            "OF_A_FLAG": (12, True),
            "OR": (12, True),
        },
    ),
    "x.rb": (
        "# ENV['COMMENTED']\na = ENV['PLAIN']\nb = ENV.fetch('FETCHED')\nc = ENV.fetch(\"DEFAULTED\", 1)\n"
        "d = ENV.fetch('BLOCK') { 1 }\nENV['WRITTEN'] = 'x'\ne = \"x #{ENV['INNER']} ENV['IN_A_STRING']\"\n"
        "f = ENV['ELSE'] || 'x'\nMY_ENV['NOT']\ng, h = ENV.values_at('FIRST', \"SECOND\")\n",
        {
            "PLAIN": (2, False),
            "FETCHED": (3, False),
            "DEFAULTED": (4, True),
            "BLOCK": (5, True),
            "INNER": (7, False),
            "ELSE": (8, True),
            "FIRST": (10, True),
            "SECOND": (10, True),
        },
    ),
    "database.yml": (
        "production:\n  # <%# ENV['COMMENTED'] %>\n  password: <%= ENV['RAILS_DB'] %>\n  x: ENV['NOT_RUBY']\n",
        {"RAILS_DB": (3, False)},
    ),
    "x.sh": (
        "#!/bin/sh\n# $COMMENTED\necho \"$PLAIN ${DEFAULTED:-x}\" '$QUOTED' \\$ESCAPED\nOWN=1\necho $OWN\n"
        ": \"${ASKED:?}\"\nSELF=${SELF:-x}\nfor EACH in a; do echo $EACH; done\ncat <<'E'\n$LITERAL\nE\n"
        "echo ${#LENGTH} $lower $1 # $AFTER\n",
        {
            "PLAIN": (3, False),
            "DEFAULTED": (3, True),
            "ASKED": (6, False),
            "SELF": (7, True),
            "LENGTH": (12, False),
        },
    ),
    "compose.yaml": (
        "# ${COMMENTED}\nservices:\n  web:\n    image: x:${TAG:-latest}\n    environment:\n"
        "      - BARE\n      - SET=1\n      - IN=${INNER:?missing}\n    command: echo $$NOT $SHORT\n"
        "secrets:\n  key:\n    environment: SECRET_FROM\n",
        {
            "TAG": (4, True),
            "BARE": (6, False),
            "INNER": (8, False),
            "SHORT": (9, False),
            "SECRET_FROM": (12, False),
        },
    ),
    "run": ("#!/usr/bin/env python3\nimport os\nos.environ['SCRIPT']\n", {"SCRIPT": (3, False)}),
}


def _uses(file: str, text: str) -> dict[str, tuple[int, bool]]:
    read = compose.find_reads if file == "compose.yaml" else find_reader(file, text[:100])
    assert read is not None
    return {use.name: (use.line, use.optional) for use in read(text)}


def test_the_python_reader_finds_each_variable_with_its_line_and_type() -> None:
    read = find_reader("x.py", "")
    assert read is not None
    assert {use.name: (use.line, use.optional, use.type) for use in read(PYTHON)} == PYTHON_USES


def test_the_javascript_reader_finds_each_variable_that_is_read() -> None:
    assert _uses("x.js", JAVASCRIPT) == JAVASCRIPT_USES


@pytest.mark.external
def test_the_javascript_reader_finds_the_variables_that_real_node_reads(tmp_path: Path) -> None:
    node = require("node")
    spy = (
        "const seen = new Set();\n"
        "const own = new Proxy({}, {get: (_, name) => { seen.add(name); return undefined }});\n"
        "const other = {process: {env: {}}};\n"
        f"new Function('process', 'other', {json.dumps(JAVASCRIPT)})({{env: own}}, other);\n"
        "console.log(JSON.stringify([...seen]));\n"
    )
    (tmp_path / "spy.js").write_text(spy)
    done = subprocess.run([*node, str(tmp_path / "spy.js")], capture_output=True, text=True, timeout=60, check=True)
    assert set(json.loads(done.stdout)) == set(JAVASCRIPT_USES)


@pytest.mark.parametrize("file", OTHERS)
def test_the_readers_of_other_languages_find_each_variable_that_is_read(file: str) -> None:
    text, expected = OTHERS[file]
    assert _uses(file, text) == expected


def test_variable_read_in_a_notebook_cell_is_reported_with_its_line_in_the_ipynb_file() -> None:
    cells = [
        {"cell_type": "markdown", "source": ["os.environ['PROSE']"]},
        {"cell_type": "code", "source": ["%pip install x\n", "import os\n", "os.environ['CELL']"]},
    ]
    text = json.dumps({"cells": cells, "nbformat": 4}, indent=1)
    line = next(number for number, each in enumerate(text.splitlines(), 1) if "CELL" in each)
    assert _uses("x.ipynb", text) == {"CELL": (line, False)}


@pytest.mark.parametrize("file", ["x.py", "x.js", "x.go", "x.rb", "x.sh", "x.ipynb", "x.erb", "x.prisma", "x.yml"])
@pytest.mark.parametrize(
    "text", ["", '"', "'", "`${", "/*", "<%= ", "\\", "{" * 3000, "(" * 3000, "`${" * 2000, "<<'E'\n" * 100_000, "\0"]
)
def test_malformed_source_code_yields_no_variables(file: str, text: str) -> None:
    assert _uses(file, text) == {}


def test_find_reader_returns_none_for_a_file_that_is_not_code() -> None:
    assert find_reader("README.md", "os.environ['X']") is None
    assert find_reader("data", "plain") is None


def test_is_ambient_variable_matches_system_variables_but_not_secrets() -> None:
    assert is_ambient_variable("HOME")
    assert is_ambient_variable("GITHUB_SHA")
    assert is_ambient_variable("BASH_SOURCE")
    assert not is_ambient_variable("GITHUB_TOKEN")
    assert not is_ambient_variable("DATABASE_URL")


_NESTED = """
from pydantic import BaseModel, Field
from pydantic_settings import BaseSettings, SettingsConfigDict

class Pool(BaseModel):
    size: int = 5

class Db(BaseModel):
    host: str
    pool: Pool = Pool()

class Base(BaseSettings):
    model_config = SettingsConfigDict(env_prefix="APP_")

class Config(Base, env_nested_delimiter="__"):
    db: Db
    replica: Db | None = None
    other: Db = Field(validation_alias="OTHER_DB", default=None)
    level: str = "info"

class Exact(BaseSettings, case_sensitive=True):
    model_config = SettingsConfigDict(env_prefix="exact_")
    Name: str
"""
_GIVEN = {
    "APP_DB__HOST": "one", "APP_DB__POOL__SIZE": "1", "APP_REPLICA__HOST": "two", "APP_REPLICA__POOL__SIZE": "2",
    "OTHER_DB__HOST": "three", "OTHER_DB__POOL__SIZE": "3", "APP_LEVEL": "four", "exact_Name": "five",
}  # fmt: skip


@pytest.mark.external
def test_prefixed_and_nested_names_of_pydantic_settings_are_found(tmp_path: Path) -> None:
    require_package("pydantic_settings")
    uses = _uses("x.py", _NESTED)
    assert uses.keys() == _GIVEN.keys()
    assert [name for name, (_, optional) in uses.items() if not optional] == ["APP_DB__HOST", "exact_Name"]
    read = subprocess.run(  # pydantic itself gets every one of them
        [sys.executable, "-c", f"{_NESTED}\nprint(repr(Config()), repr(Exact()))"],
        env=_GIVEN, capture_output=True, text=True, timeout=60, check=True,
    ).stdout  # fmt: skip
    assert all(repr(value) in read or f"={value}" in read for value in _GIVEN.values()), read


_COMPOSED = """
import environ, dj_database_url
from environs import Env
from starlette.config import Config
from .models import Imported
env = environ.Env()
env.prefix = "DJANGO_"
DATABASES = {"default": env.db(), "b": env.db("OTHER_URL")}
CACHES = {"default": env.cache(default="x")}
other = Env()
with other.prefixed("SHOP_"):
    HOST = other.str("HOST")
    with other.prefixed("DB_"):
        PORT = other.int("PORT", 5432)
OUTSIDE = other("OUTSIDE")
config = Config(env_prefix="STAR_")
DEBUG = config("DEBUG")
"""


def test_prefixed_names_of_other_settings_libraries_are_found() -> None:
    assert _uses("x.py", _COMPOSED) == {
        "DJANGO_DATABASE_URL": (8, False),
        "DJANGO_OTHER_URL": (8, False),
        "DJANGO_CACHE_URL": (9, True),
        "SHOP_HOST": (12, False),
        "SHOP_DB_PORT": (14, True),
        "OUTSIDE": (15, False),
        "STAR_DEBUG": (17, False),
    }


def test_a_project_with_nested_settings_starts_after_init(command: CommandLine) -> None:
    (command.directory / "settings.py").write_text(_NESTED)
    (command.directory / ".env").write_text("APP_DB__HOST=localhost\nexact_Name=x\n")
    command.fw("init")
    assert command.fw("run -- printenv APP_DB__HOST").out == b"localhost\n"
