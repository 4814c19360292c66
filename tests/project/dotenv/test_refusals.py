"""`fw run` stops only a typed program that would take a wrong value, and is silent about a start that is right."""

from __future__ import annotations

import json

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
    "Makefile": """\
migrate: DB = own
migrate: check ## Update the schema
\t@migrate -path db/migrations -database $(URL) up
check:
\t@echo checking
all: migrate up
each: $(NAMES:%=%)
\t@echo done
up:
\tcd . && $(TOOL) up
deploy:
\tbin/deploy""",
    "later.env": "DEBUG=own",
    "compose.live.yaml": "services:\n  app: {environment: [DEBUG]}",
    "compose.tools.yaml": "services:\n  app: {image: a, env_file: .env, profiles: [tools]}",
    "compose.chosen.yaml": "services:\n  app:\n    env_file: ${FILE:-.env}",
    "package.json": """{"scripts": {
"up": "docker compose up", "start": "npm run up", "loop": "npm run loop", "lint": "eslint . && prettier -c .",
"prepared": "docker compose up", "preprepared": "./render", "steps": "docker compose up $SERVICES",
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
        ("docker compose up", REFUSED),
        ("docker-compose -p x up -d --pull always", REFUSED),
        ("docker compose up proxy", REFUSED),
        ("docker compose run --rm app sh -e DEBUG", REFUSED),
        ("docker compose -f compose.tools.yaml --profile tools up", REFUSED),
        ("docker compose -f compose.tools.yaml up", SILENT),
        ("docker compose up db listing later", SILENT),
        ("docker compose up --no-deps proxy", SILENT),
        ("docker compose run -e DEBUG app", SILENT),
        ("docker compose -f compose.yaml --file=compose.live.yaml up", SILENT),
        ("docker compose down", SILENT),
        ("docker compose logs -f app", SILENT),
        ("DEBUG=mine docker compose up", SILENT),
        ("git commit -m compose", SILENT),
        ("npm run lint", SILENT),
        ("uv run python -m ruff check", SILENT),
        ("docker compose -f compose.chosen.yaml up", WARNED),
        ("docker compose --dry-run up", WARNED),
        ("COMPOSE_FILE=compose.yaml docker compose up", WARNED),
        ("npm run up", REFUSED),
        ("npm start", REFUSED),
        ("yarn -s up", REFUSED),
        ("npm run up -- db", SILENT),
        ("npm run up -w api", WARNED),
        ("npm run prepared", WARNED),
        ("npm run steps", WARNED),
        ("npm run own", WARNED),
        ("npm run loop", WARNED),
        ("sh up.sh", WARNED),
        ("make", SILENT),
        ("make -s migrate URL=x", SILENT),
        ("make all", WARNED),
        ("make each NAMES=up", WARNED),
        ("make deploy", WARNED),
        ("make -C other migrate", WARNED),
    ],
)
def test_compose_is_refused_only_if_it_starts_a_container_with_the_wrong_value(
    shop: Checkout, command: str, expected: str
) -> None:
    shop.add(_FILES | _COMPOSE, "compose-env-file", toml=PRODUCTION)
    assert _judge(shop, command) == expected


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
    assert _judge(shop, "docker compose up app") == expected


@pytest.mark.parametrize(
    ("name", "use", "expected"),
    [
        ("TAG", "image: app:${TAG:-latest}", WARNED),
        ("TAG", "image: app:${TAGS}", REFUSED),
        ("PORT", "ports: ['${PORT}:3000']", WARNED),
        ("PORT", "ports: ['${PORT}:${PORT}']", REFUSED),
        ("COMPOSE_PROJECT_NAME", "image: app", WARNED),
    ],
)
def test_compose_is_not_refused_for_a_setting_that_is_meant_for_itself(
    shop: Checkout, name: str, use: str, expected: str
) -> None:
    compose = f"services:\n  app:\n    env_file: .env\n    {use}"
    files = {".env": f"{name}=3000", ".env.production": f"{name}=80", "compose.yaml": compose}
    shop.add(files, "compose-env-file", toml=PRODUCTION)
    assert _judge(shop, "docker compose up") == expected


@pytest.mark.parametrize(("others", "hint"), [("python-dotenv", "NAME=${NAME:-VALUE}"), ("dotenv", "`environment`")])
def test_a_default_is_suggested_only_if_every_loader_expands_it(shop: Checkout, others: str, hint: str) -> None:
    shop.add(_FILES | _COMPOSE, f"compose-env-file {others}", toml=PRODUCTION)
    with pytest.raises(ConflictError, match="app container would get DEBUG from") as caught:
        shop.deliver("docker compose up", profiles="production")
    assert hint in str(caught.value.hint)


@pytest.mark.parametrize(
    ("loaders", "command", "code", "expected"),
    [
        ("python-dotenv-override", "python app.py", _OVERRIDE, REFUSED),
        ("python-dotenv-override next", "uv run uvicorn app:app", _OVERRIDE, REFUSED),
        ("dotenv-values", "python -m app", "config = dotenv_values('.env')", REFUSED),
        ("dotenv-override", "node app.js", "require('dotenv').config({ override: true })", REFUSED),
        ("python-dotenv-override python-dotenv", "python app.py", _OVERRIDE, WARNED),
        ("python-dotenv-override", "python other.py", _OVERRIDE, WARNED),
        ("python-dotenv-override", "python app.py", "if DEVELOPMENT:\n    load_dotenv(override=True)", WARNED),
        ("python-dotenv-override", "python app.py", "load_dotenv(FILE, override=True)", WARNED),
        ("python-dotenv-override", "make run", _OVERRIDE, WARNED),
        ("dotenv-values", "python app.py", "config = dotenv_values()\nconfig |= os.environ", WARNED),
        ("python-dotenv-override", "mypy app.py", _OVERRIDE, SILENT),
        ("python-dotenv-override dotenv", "node app.js", _OVERRIDE, SILENT),
    ],
)
def test_a_runtime_is_refused_only_if_its_program_lets_the_file_win(
    shop: Checkout, loaders: str, command: str, code: str, expected: str
) -> None:
    sources = {"app.py": "from shop.config import x", "app.js": "require('./config')", "other.py": "import os"}
    shop.add({**_FILES, **sources, "shop/config.py": code, "config.js": code}, loaders, toml=PRODUCTION)
    assert _judge(shop, command) == expected


def test_a_hook_is_never_refused(shop: Checkout) -> None:
    shop.add({**_FILES, "app.py": _OVERRIDE}, "python-dotenv-override", toml=PRODUCTION)
    assert _judge(shop, "python app.py", is_for_run=False) == WARNED


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("npm start", SILENT),
        ("node a.js", SILENT),
        ("npm run migrate", WARNED),
        ("npm start -w api", WARNED),
        ("make", WARNED),
    ],
)
def test_only_a_command_that_may_start_env_cmd_is_warned_of(shop: Checkout, command: str, expected: str) -> None:
    scripts = {"start": "npm run build && nest start", "build": "tsc", "migrate": "env-cmd typeorm migration:run"}
    shop.add({**_FILES, "package.json": json.dumps({"scripts": scripts})}, "dotenv env-cmd", toml=PRODUCTION)
    assert _judge(shop, command) == expected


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
