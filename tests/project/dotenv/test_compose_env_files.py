"""A Compose stack with another env file or folder keeps its own values and its own project name."""

import pytest

from .checkout import COMMENT, Checkout

_OTHER = {"conf/vars": "KEY=other\nPORT=2"}


@pytest.mark.parametrize(
    ("command", "is_passed"),
    [
        ("docker compose --env-file conf/vars up", False),
        ("docker --context live compose -f a.yaml --dry-run --env-file=conf/vars up", False),
        ("COMPOSE_ENV_FILES=.env,conf/vars docker-compose up", False),
        ("docker compose --env-file .env --env-file conf/vars up", False),
        ("npm run live", False),
        ("docker compose up", True),
        ("docker compose --env-file .env up", True),
        ("docker compose --env-file conf/vars --env-file .env up", True),
        ("COMPOSE_ENV_FILES=conf/vars docker compose --env-file .env up", True),
        ("docker compose --env-file conf/forwarding up", True),
        ("docker compose --env-file missing up", True),
        ("docker compose exec app node --env-file conf/vars", True),
        ("pipenv run docker compose --env-file conf/vars up", True),
    ],
)
def test_a_secret_does_not_override_the_line_of_composes_env_file(shop: Checkout, command, is_passed) -> None:
    package = '{"scripts": {"live": "docker compose --env-file conf/vars up"}}'
    shop.add({**COMMENT, **_OTHER, "conf/forwarding": "KEY=${KEY}", "package.json": package}, "compose")
    delivered = shop.deliver(command)
    assert ("KEY" in delivered.variables) == is_passed
    assert delivered.messages == []


_UP = "docker compose --env-file conf/vars up"


@pytest.mark.parametrize(
    ("command", "text", "is_passed"),
    [
        ("make live", f"live: pull\n\t@echo Starting\n\t{_UP}\npull:\n\t{_UP} --no-start", False),
        ("make live", f"dev:\n\tdocker compose --env-file .env up\nlive:\n\t{_UP}", False),
        ("make live", "live:\n\tcd conf && docker compose --env-file vars up", False),
        ("make dev", f"dev:\n\tdocker compose up\nlive:\n\t{_UP}", True),
        ("make live", f"live:\n\t{_UP}\n\tdocker compose up", True),
        ("make live", f"live:\n\t{_UP}\n\tnode migrate.js", True),
        ("make live", f"live: migrate\n\t{_UP}", True),
        ("make live", f"live: $(NAMES:%=up-%)\n\t{_UP}\nup-db:\n\tdocker compose up", True),
        ("make live", "live:\n\tCOMPOSE_ENV_FILES=conf/vars docker compose up", False),
        ("COMPOSE_ENV_FILES=conf/vars make live", "live:\n\tCOMPOSE_ENV_FILES=.env docker compose up", True),
        ("COMPOSE_ENV_FILES=conf/vars make live", "COMPOSE_ENV_FILES = .env\nlive:\n\tdocker compose up", True),
        ("COMPOSE_ENV_FILES=conf/vars make live COMPOSE_ENV_FILES=.env", "live:\n\tdocker compose up", True),
        ("COMPOSE_ENV_FILES=conf/vars make live", "live:\n\tdocker compose up", False),
        ("make live", f"include .env\nexport\nlive:\n\t{_UP}", True),
        ("make live", f"live:\n\t{_UP} $(KEY)", True),
        ("make live", f"live:\n\tpipenv run {_UP}", True),
        ("sh live.sh", "set -eu\n# Start it.\ndocker compose \\\n  --env-file conf/vars up", False),
        ("./live.sh --env-file conf/vars up", '#!/bin/sh\nexec docker compose "$@"', False),
        ("npm run live", _UP, False),
        ("./live.sh", f"#!/usr/bin/env python\n{_UP}", True),
        ("sh live.sh", f"set -a\n. ./.env\n{_UP}", True),
        ("sh live.sh", f'cd "$(dirname "$0")"\n{_UP}', True),
        ("sh live.sh", f"echo PORT=3 > conf/vars\n{_UP}", True),
    ],
)
def test_composes_env_file_wins_in_a_recipe_or_script_that_runs_only_compose(shop: Checkout, command, text, is_passed):
    files = {"Makefile" if "make" in command else "live.sh": text}
    shop.add({**COMMENT, **_OTHER, **files, "package.json": '{"scripts": {"live": "sh live.sh"}}'}, "compose")
    assert ("KEY" in shop.deliver(command).variables) == is_passed


def test_a_setting_does_not_override_the_env_file_of_a_package_script(shop: Checkout) -> None:
    package = '{"scripts": {"live": "docker compose --env-file conf/vars up"}}'
    shop.add({".env": "PORT=1", **_OTHER, "package.json": package}, "compose")
    assert "PORT" not in shop.deliver("npm run live").variables


@pytest.mark.parametrize(
    ("command", "is_passed"), [("make live", False), ("npm run live", False), ("make dev", True), ("make all", True)]
)
def test_a_stack_with_another_env_file_gets_no_setting_that_it_lacks(shop: Checkout, command, is_passed) -> None:
    files = {
        ".env": "DEBUG=true",
        "package.json": f'{{"scripts": {{"live": "{_UP}"}}}}',
        "Makefile": f"all: live dev\nlive:\n\t{_UP}\ndev:\n\tdocker compose up",
    }
    shop.add({**files, **_OTHER}, "compose")
    assert ("DEBUG" in shop.deliver(command).variables) == is_passed


def test_a_secret_overrides_composes_env_file_if_a_shell_exports_dotenv(shop: Checkout) -> None:
    shop.add({**COMMENT, **_OTHER}, "compose shell")
    assert shop.deliver("docker compose --env-file conf/vars up").variables["KEY"] == "dev"


@pytest.mark.parametrize("command", ["docker compose -f other/compose.yaml down -v", "make clean"])
@pytest.mark.parametrize(("loaders", "is_passed"), [("compose", False), ("compose-env-file", True), ("", True)])
def test_the_project_name_is_left_to_compose_if_it_reads_dotenv(shop: Checkout, command, loaders, is_passed) -> None:
    shop.add({".env": "COMPOSE_PROJECT_NAME=dev\nPORT=1"}, loaders)
    variables = shop.deliver(command).variables
    assert ("COMPOSE_PROJECT_NAME" in variables) == is_passed
    assert variables["PORT"] == "1"


@pytest.mark.parametrize(
    ("command", "is_passed"),
    [
        ("printenv COMPOSE_PROJECT_NAME", True),
        ("sh backup.sh", True),
        ("python backup.py", True),
        ("npm run backup", True),
        ("make backup", True),
        ("make clean", False),
    ],
)
def test_a_command_that_reads_the_project_name_gets_it(shop: Checkout, command, is_passed) -> None:
    files = {
        ".env": "COMPOSE_PROJECT_NAME=dev",
        "backup.sh": "docker volume inspect ${COMPOSE_PROJECT_NAME}_data",
        "backup.py": "print(os.environ['COMPOSE_PROJECT_NAME'])",
        "package.json": '{"scripts": {"backup": "sh backup.sh"}}',
        "Makefile": "backup:\n\techo $(COMPOSE_PROJECT_NAME)\nclean:\n\tdocker compose -f other/compose.yaml down -v",
    }
    shop.add(files, "compose")
    delivered = shop.deliver(command)
    assert ("COMPOSE_PROJECT_NAME" in delivered.variables) == is_passed
    assert delivered.messages == []
