"""`fw run` stops only a typed program that would take a wrong value, and is silent about a start that is right."""

import json
import os

import pytest

from factorywager.errors import ConflictError

from .checkout import PRODUCTION, Checkout

REFUSED, WARNED, SILENT = "refused", "warned", "silent"

_FILES = {".env": "DEBUG=true", ".env.production": "DEBUG=false"}
_COMPOSE = {
    "compose.yaml": """\
services:
  app: {image: a, env_file: .env}
  db: {image: a}
  proxy: {image: a, depends_on: {app: {condition: service_started}}}
  listing: {image: a, env_file: .env, environment: [DEBUG]}
  later: {image: a, env_file: [.env, later.env]}""",
    "Makefile": "up:\n\t/usr/bin/docker compose up",
    "sudo.sh": "sudo -E docker compose up",
    "later.env": "DEBUG=own",
    "compose.including.yaml": "include: [compose.yaml]",
    "package.json": """{"scripts": {
"up": "docker compose up", "start": "npm run up", "lint": "eslint . && prettier -c .",
"prepared": "docker compose up", "preprepared": "./render", "chosen": "docker compose -f compose.yaml up",
"own": "COMPOSE_FILE=other.yaml docker compose up db"}}""",
}
_OVERRIDE = "from dotenv import load_dotenv\nload_dotenv(override=True)"


def _judge(shop: Checkout, command: str, **options: object) -> str:
    try:
        delivered = shop.deliver(command, **{"profiles": "production", **options})
    except ConflictError as error:
        assert "--except DEBUG" not in str(error.hint)  # noqa: PT017 - the error is one of three results
        return REFUSED
    return WARNED if delivered.messages else SILENT


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("docker compose up", SILENT),
        ("docker compose down", SILENT),
        ("npm start", REFUSED),
        ("git commit -m compose", SILENT),
        ("npm run lint", SILENT),
        ("uv run python -m ruff check", SILENT),
        ("DEBUG=mine sh sudo.sh", SILENT),
        ("docker compose -f compose.including.yaml up", WARNED),
        ("sh sudo.sh", WARNED),
        ("npm run prepared", WARNED),
    ],
)
def test_compose_is_doubted_only_where_it_cannot_be_given_the_profile(
    shop: Checkout, command: str, expected: str
) -> None:
    shop.add(_FILES | _COMPOSE, "compose-env-file dotenv", toml=PRODUCTION)
    assert _judge(shop, command) == expected


def test_a_package_script_that_cannot_be_served_is_told_the_command_that_works(shop: Checkout) -> None:
    shop.add(_FILES | _COMPOSE, "compose-env-file dotenv", toml=PRODUCTION)
    with pytest.raises(ConflictError, match="a container would get DEBUG from") as caught:
        shop.deliver("npm run chosen", profiles="production")
    assert _judge(shop, str(caught.value.hint).split("`")[-2]) == SILENT


@pytest.mark.posix("the shim")
@pytest.mark.parametrize(
    ("script", "expected"),
    [
        ('export PATH="$HOME/.docker/bin:$PATH"\ndocker compose up', WARNED),
        ("DOCKER=/usr/bin/docker\n${DOCKER} compose up", WARNED),
        ('export PATH="$PATH:/opt/bin"\ndocker compose up', SILENT),
        ('export PATH="./bin:$PATH"\ndocker compose up', SILENT),
        ("sudo apt-get install docker-compose-plugin\ndocker compose up", SILENT),
        ("ssh server sudo docker compose up", SILENT),
    ],
)
def test_a_script_is_doubted_if_it_may_go_around_the_shim(shop: Checkout, script: str, expected: str) -> None:
    files = {"compose.yaml": _COMPOSE["compose.yaml"], "up.sh": script}
    shop.add(_FILES | files, "compose-env-file dotenv", toml=PRODUCTION)
    assert _judge(shop, "./up.sh") == expected


def test_no_command_is_doubted_for_compose_if_no_script_starts_it(shop: Checkout) -> None:
    files = {"compose.yaml": _COMPOSE["compose.yaml"], "Makefile": "migrate:\n\t./migrate"}
    shop.add(_FILES | files, "compose-env-file dotenv", toml=PRODUCTION)
    assert _judge(shop, "make migrate") == SILENT


@pytest.mark.parametrize(
    ("base", "own", "expected"),
    [
        ("DEBUG=${DEBUG:-true}", "false", SILENT),
        ('DEBUG="${DEBUG}"', "", SILENT),
        ("DEBUG=false", '"false"', SILENT),
        ("DEBUG=${DEBUG:-true}", "", WARNED),
        ("DEBUG=${OTHER:-true}", "false", WARNED),
        ("OTHER=1", "false", WARNED),
    ],
)
def test_a_line_that_passes_its_own_variable_on_is_no_conflict(
    shop: Checkout, base: str, own: str, expected: str
) -> None:
    shop.add({**_COMPOSE, ".env": base, ".env.production": f"DEBUG={own}"}, "compose-env-file", toml=PRODUCTION)
    assert _judge(shop, "make up") == expected


@pytest.mark.parametrize(("others", "hint"), [("python-dotenv", "NAME:-VALUE"), ("dotenv", "the inherited PATH")])
def test_a_default_is_suggested_only_if_every_loader_expands_it(shop: Checkout, others: str, hint: str) -> None:
    shop.add(_FILES | _COMPOSE, f"compose-env-file {others}", toml=PRODUCTION)
    delivered = shop.deliver("make up", profiles="production")
    delivered.assert_messages(f"warning: *started by Makefile, * takes DEBUG from .env*{hint}")


@pytest.mark.parametrize(
    ("loaders", "command", "code", "expected"),
    [
        ("python-dotenv-override", "python app.py", _OVERRIDE, REFUSED),
        ("python-dotenv-override next", "uv run uvicorn app:app", _OVERRIDE, REFUSED),
        ("dotenv-values", "python -m app", "config = dotenv_values('.env')", REFUSED),
        ("dotenv-override", "node app.js", "require('dotenv').config({ override: true })", SILENT),
        ("python-dotenv-override python-dotenv", "python app.py", _OVERRIDE, WARNED),
        ("python-dotenv-override", "python app.py", "load_dotenv()", WARNED),
        ("python-dotenv-override", "make run", _OVERRIDE, WARNED),
        ("dotenv-values", "python app.py", "config = dotenv_values()\nconfig |= os.environ", WARNED),
        ("python-dotenv-override", "mypy app.py", _OVERRIDE, SILENT),
        ("python-dotenv-override dotenv", "node app.js", _OVERRIDE, SILENT),
    ],
)
def test_a_runtime_is_refused_only_if_all_its_loaders_prefer_the_file(
    shop: Checkout, loaders: str, command: str, code: str, expected: str
) -> None:
    sources = {"app.py": "from shop.config import x", "app.js": "require('./config')", "other.py": "import os"}
    shop.add({**_FILES, **sources, "shop/config.py": code, "config.js": code}, loaders, toml=PRODUCTION)
    assert _judge(shop, command) == expected


def test_a_hook_is_never_refused(shop: Checkout) -> None:
    shop.add({**_FILES, "app.py": _OVERRIDE}, "python-dotenv-override", toml=PRODUCTION)
    assert _judge(shop, "python app.py", is_for_run=False) == WARNED


@pytest.mark.parametrize(
    ("command", "expected"), [("npm start", SILENT), ("node a.js", SILENT), ("npm run migrate", WARNED)]
)
def test_only_a_command_that_may_start_env_cmd_is_warned_of(shop: Checkout, command: str, expected: str) -> None:
    scripts = {"start": "npm run build && nest start", "build": "tsc", "migrate": "env-cmd typeorm migration:run"}
    files = {**_FILES, ".env": 'DEBUG="two\nlines"', "package.json": json.dumps({"scripts": scripts})}
    shop.add(files, "dotenv env-cmd", toml=PRODUCTION)
    assert _judge(shop, command) == expected


@pytest.mark.parametrize(
    ("loader", "path", "code", "command", "expected"),
    [
        ("dotenv-values", "tests/test_keys.py", "dotenv_values('.env')", "python app.py", SILENT),
        ("dotenv-values", "tests/test_keys.py", "dotenv_values('.env')", "pytest", WARNED),
        ("viper", "config.go", 'viper.SetConfigFile(".env")\nviper.AutomaticEnv()', "./server", SILENT),
        ("viper", "config.go", 'viper.SetConfigFile(".env")', "./server", WARNED),
    ],
)
def test_a_loader_that_leaves_the_app_its_variable_is_not_blamed(shop: Checkout, loader, path, code, command, expected):
    shop.add({**_FILES, path: code}, f"{loader} python-dotenv", toml=PRODUCTION)
    assert _judge(shop, command) == expected


@pytest.mark.parametrize(
    ("command", "expected"), [("honcho start", REFUSED), ("honcho -e .env,.env.production start", "note")]
)
def test_honcho_is_refused_until_it_is_given_the_profile_s_file(shop: Checkout, command: str, expected: str) -> None:
    shop.add(_FILES, "honcho", toml=PRODUCTION)
    if expected == REFUSED:
        assert _judge(shop, command) == REFUSED
    else:
        shop.deliver(command, profiles="production").assert_messages("note: *only if it loads that file")


@pytest.mark.parametrize(
    ("loaders", "files", "fails"),
    [
        ("dotenv", {"start.sh": '[ -n "$A" ] && export $(cat .env)'}, True),
        ("dotenv compose-env-file", _COMPOSE, True),
        ("dotenv compose-env-file", {"compose.yaml": _COMPOSE["compose.yaml"]}, False),
        (
            "dotenv compose-env-file",
            {"compose.yaml": _COMPOSE["compose.yaml"], "up.sh": "docker compose up"},
            os.name == "nt",
        ),
        ("dotenv compose-env-file", {"compose.yaml": f"include: [a.yaml]\n{_COMPOSE['compose.yaml']}"}, True),
        ("dotenv shell", {".envrc": "dotenv"}, False),
        ("make", {"Makefile": "include .env\nDEBUG = own"}, False),
    ],
)
def test_a_check_fails_while_a_reader_takes_a_line(shop: Checkout, loaders: str, files, fails: bool) -> None:
    shop.add(_FILES | files, loaders, toml=PRODUCTION)
    assert (_judge(shop, "", is_dry_run=True, fails_on_left_lines=True) == REFUSED) == fails


@pytest.mark.parametrize(
    ("command", "value", "expected"),
    [
        ("npx dotenv -- node a.js", "Zk39$xQp7", REFUSED),
        ("pnpm dotenv -e .env node a.js", "Zk39$xQp7", REFUSED),
        ("npx dotenv --no-expand -- node a.js", "Zk39$xQp7", SILENT),
        ("npx dotenv -- node a.js", "Zk39$1Qp7", WARNED),
        ("npx dotenv -- node a.js", "Zk39xQp7$", SILENT),
        ("npm run migrate", "Zk39$xQp7", WARNED),
        ("npx dotenv -- eslint .", "Zk39$xQp7", WARNED),
        ("sh start.sh", "Zk39$xQp7", WARNED),
        ("npm start", "Zk39$xQp7", SILENT),
        ("git commit", "Zk39$xQp7", SILENT),
    ],
)
def test_dotenv_cli_is_refused_for_a_value_that_it_would_cut(
    shop: Checkout, command: str, value: str, expected: str
) -> None:
    scripts = {"start": "node a.js", "migrate": "dotenv -- knex migrate:latest"}
    package = json.dumps({"scripts": scripts, "devDependencies": {"dotenv-cli": "11"}})
    shop.add({".env": f"KEY={value} # comment", "package.json": package}, "dotenv-cli")
    assert _judge(shop, command, profiles="") == expected
