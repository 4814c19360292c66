"""A script that loads `.env` does not silently mix development's settings with a profile's secrets."""

import os
import re
import subprocess

import pytest

from factorywager.errors import ConflictError

from .checkout import PRODUCTION, PYTHON, Checkout, set_committed

REFUSED, WARNED, SILENT = "refused", "warned", "silent"

_FILES = {".env": "DB_HOST=localhost", ".env.production": "DB_HOST=db.example.com"}
_EXPORT = "export $(grep -v '^#' .env | xargs)"


def _judge(shop: Checkout, command: str) -> str:
    try:
        return WARNED if shop.deliver(command, profiles="production").messages else SILENT
    except ConflictError:
        return REFUSED


@pytest.mark.external
@pytest.mark.posix("a shell")
@pytest.mark.parametrize("arguments", ["", "dev", "live"])
@pytest.mark.parametrize(
    "script",
    [
        'case "$STAGE" in dev|test) . ./.env ;; esac',
        'case "$STAGE" in\n  li*)\n    true ;;\n  *)\n    . ./.env ;;\nesac',
        'case "${1:-dev}" in\n  live) true ;;\n  *) . ./.env ;;\nesac',
        'case "$1" in dev) true ;; esac\n[ "$1" = live ] || . ./.env',
        'if [ -n "$STAGE" ]; then case $1 in (dev) . ./.env;; esac; fi',
        'MODE="${1:-dev}"\nif [ "$MODE" = dev ]; then . ./.env; fi',
        'MODE=${MODE:-dev}\nif [ "$MODE" != live ]; then . ./.env; fi',
        'MODE=dev\nif [ "$STAGE" = live ]; then MODE=live; fi\nif [ $MODE = dev ]; then . ./.env; fi',
        'shift\nif [ "$1" = dev ]; then . ./.env; fi',
        "if [[ -z $STAGE || $1 == d* ]]; then . ./.env; fi",
        'if ! [ "$1" = live ]; then . ./.env; fi',
        'if [ ! -f "$PWD/.env" ]; then true; else . ./.env; fi',
        "if [ ! -f .live ]; then . ./.env; fi",
        "if [ -f start.sh ]; then true; else . ./.env; fi",
        "if grep -q dev .env; then . ./.env; fi",
        'if [ "$(uname)" = Plan9 ]; then . ./.env; fi',
        'set -a && true | cat && [ "$1" != live ] && . ./.env',
        "cd . || . ./.env",
        'load() { . ./.env; }\nif [ "$1" = "" ]; then exec printenv DB_HOST; fi\nload',
        "is_local() { false; }\nis_local && . ./.env",
        'echo "$STAGE" | grep -q dev && . ./.env',
        "load()\n{\n  . ./.env\n}",
        "if [[ $STAGE =~ ^li ]]; then A=1 exec printenv DB_HOST; fi\n. ./.env",
        "trap 'true; exit 1' INT\nlog() { return 0; }\nlog\nif grep -q none .env; then exit 0; fi\n. ./.env",
        'case "$1" in a-env) true;; dev|b.env) . ./.env;; esac',
        'if [ "${SKIP:-0}" -eq 0 ]; then . ./.env; fi',
        'if [ "$STAGE" != live -a -f ./.env ]; then . ./.env; fi',
        'FILE=${1:-.env}\nif [ "$FILE" = .env ]; then . ./.env; fi',
        "echo $(pwd) . -x .env >/dev/null",
        'if [ "$1" = live ]; then\n  exec printenv DB_HOST\nfi\n. ./.env',
        'case "$1" in live) printenv DB_HOST; exit;; esac\n. ./.env',
        "exec 2>&1\n[ -f .env ] || { echo no; exit 1; }\nusage() { exit 0; }\n. ./.env",
        'load() {\n  case "$1" in live) ;; *) . ./.env ;; esac\n}\nload "$STAGE"',
        'load() { . ./.env; }\nif [ "$STAGE" != live ]; then load; fi',
        'function main {\n  [ "$1" = live ] && return\n  . ./.env\n}\nmain "$@"',
        'if [ "$1" != live ]; then . ./helper.sh; fi',
        '[ "$1" = live ] || source ./helper.sh',
        pytest.param(f"case $1 in {'a|' * 1200}live) ;; *) . ./.env;; esac", id="many patterns"),
    ],
)
def test_a_script_gets_the_profile_s_value_whatever_its_conditions_are(
    shop: Checkout, monkeypatch: pytest.MonkeyPatch, script, arguments
) -> None:
    set_committed(monkeypatch, None)
    files = {".env.production": "DB_HOST=db.example.com\nSTAGE=live", "start.sh": f"{script}\nprintenv DB_HOST"}
    shop.add(_FILES | files | {"helper.sh": ". ./.env"}, toml=PRODUCTION)
    command = ["bash", "start.sh", *arguments.split()]

    delivered = shop.deliver(" ".join(command), profiles="production", may_edit=True)
    delivered.assert_messages("warning: .env now lets a profile override DB_HOST")
    assert subprocess.check_output(command, env={"PATH": os.defpath, **delivered.environment}) == b"db.example.com\n"


@pytest.mark.parametrize(
    ("script", "expected"),
    [
        (f"{_EXPORT}\nexec node app.js", REFUSED),
        (f'cd "$(dirname "$0")"\nif [ -f .env ]; then\n  {_EXPORT}\nfi\npsql -h "$DB_HOST"', REFUSED),
        ("[ -f .env ] && export `cat .env`\nnpm start", REFUSED),
        ("set -a; . ./.env; set +a\npython app.py", REFUSED),
        ("set -a && . ./.env && node app.js", REFUSED),
        ("export $(grep ^DB_ .env)\nnode app.js", REFUSED),
        ("[ -f .env ] && . ./.env\nsource venv/bin/activate\npython app.py", REFUSED),
        ("if test -f .env; then . ./.env; fi\npython app.py", REFUSED),
        ('ROOT=$(dirname "$0")\necho "starting"; true\n. "$ROOT/.env"\nnode app.js', REFUSED),
        ('if [ "$STAGE" = dev ]; then exit 1; fi\n. ./.env\nnode app.js', REFUSED),
        ("case $1 in a) true;; (b) true;; esac\nlog() { echo; }\n. ./.env\nnode app.js", REFUSED),
        ("env $(cat .env | xargs) node app.js", REFUSED),
        ("exec sh -c '. ./.env; node app.js'", WARNED),
        (f'if [ "$(uname)" != Plan9 ]; then {_EXPORT}; fi\nnode app.js', WARNED),
        ('[ -z "$CI" ] &&\n  . ./.env\nnode app.js', WARNED),
        ('[ -n "${STAGE:-}" ] || { set -a; . ./.env; }\nnode app.js', WARNED),
        ('if [ -f .env ] && [ "$STAGE" != live ]; then set -a; . ./.env; fi\nnode app.js', WARNED),
        ("if [ -f .env ]; then true; else . ./.env; fi\nnode app.js", WARNED),
        ("if [ -f .dev ]; then\n. ./.env\nfi\nnode app.js", WARNED),
        ("case $1 in dev) . ./.env;; esac\nnode app.js", WARNED),
        ("load() {\n. ./.env\n}\nnode app.js", WARNED),
        ("function load {\n. ./.env\n}\nnode app.js", WARNED),
        ("(. ./.env)\nnode app.js", WARNED),
        ('if [ "$1" = live ]; then exec node app.js; fi\n. ./.env', WARNED),
        ("cd db\n. ./.env\nnode app.js", WARNED),
        (". ./.env\n. ./live.conf\nnode app.js", WARNED),
        (". ./.env\nfw run -- node app.js", WARNED),
        (f"{_EXPORT}\nDB_HOST=other node app.js", WARNED),
        ('. "$ENV_FILE"\nnode app.js', WARNED),
        ('for file in .env .env.local; do . "$file"; done\nnode app.js', WARNED),
        ('while read -r line; do export "$line"; done < .env\nnode app.js', WARNED),
        ("source <(grep = .env)\nnode app.js", WARNED),
        ('echo "source .env to get a shell"\nnode app.js', SILENT),
        ('. "$HOME/.env"\nnode app.js', SILENT),
        ('. "$ROOT/db/.env"\nnode app.js', SILENT),
        ("set -a; . ./.env.prod.db; set +a", SILENT),
        (f"# {_EXPORT}\nnode app.js", SILENT),
        ("export $(grep API_KEY .env)\nnode app.js", SILENT),
        ("export $(grep -v DB_HOST .env)\nnode app.js", SILENT),
        ("export $(sed 's/=.*//' .env)\nnode app.js", SILENT),
        ("export $(cat db/.env)\nnode app.js", SILENT),
    ],
)
def test_for_a_line_that_is_left_a_typed_script_is_refused_only_if_it_always_loads_it(
    shop: Checkout, script, expected
) -> None:
    shop.add({**_FILES, "start.sh": script}, toml=PRODUCTION)
    assert _judge(shop, "./start.sh") == expected
    assert _judge(shop, "bash start.sh") == expected
    assert shop.deliver("./start.sh").messages == []


def test_a_script_that_also_names_the_profile_s_file_gets_only_a_note(shop: Checkout) -> None:
    shop.add({**_FILES, "start.sh": "export $(cat .env .env.production)"}, toml=PRODUCTION)
    shop.deliver("./start.sh", profiles="production").assert_messages("note: *only if it loads that file")


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("npm start", REFUSED),
        *((command, WARNED) for command in ("npm run inline", "make serve", "bin/deploy")),
        *((command, SILENT) for command in ("npm run other", "node app.js", "docker compose up", "ruff check")),
    ],
)
def test_a_command_that_may_start_such_a_script_is_warned(shop: Checkout, command, expected) -> None:
    files = {
        "start.sh": f"{_EXPORT}\nnode app.js",
        "bin/deploy": "#!/usr/bin/env bash\n./start.sh",
        "package.json": '{"scripts": {"start": "./start.sh", "inline": "export $(cat .env) && vite", "other": "vite"}}',
        "Makefile": "serve:\n\texport $$(xargs < .env); ./app",
    }
    shop.add({**_FILES, **files}, toml=PRODUCTION)
    assert _judge(shop, command) == expected


def test_a_doubt_names_every_script_that_has_to_change(shop: Checkout) -> None:
    files = {"Makefile": "serve:\n\t@. ./.env; ./app", "bin/dev": "#!/bin/sh\n. ./.env"}
    shop.add(_FILES | files, "dotenv", toml=PRODUCTION)
    delivered = shop.deliver("make serve", profiles="production")
    delivered.assert_messages(
        "warning: each of Makefile, bin?dev takes DB_HOST from .env, not from production; *double each $"
    )


def test_a_script_beside_another_dotenv_file_is_not_refused(shop: Checkout) -> None:
    shop.add({**_FILES, "db/start.sh": 'cd "$(dirname "$0")"\n. ./.env', "db/.env": "A=1"}, toml=PRODUCTION)
    assert _judge(shop, "db/start.sh") == WARNED


def test_a_script_is_not_warned_of_a_value_that_differs_only_in_its_quotes(shop: Checkout) -> None:
    files = {".env": 'DB_HOST="db"', ".env.production": "DB_HOST=db", "start.sh": ". ./.env\nnode app.js"}
    shop.add(files, toml=PRODUCTION)
    assert _judge(shop, "./start.sh") == SILENT


@pytest.mark.external
@pytest.mark.posix("a shell")
@pytest.mark.parametrize("loaders", ["", "shell"])
def test_the_hint_gives_the_script_the_profiles_value(shop: Checkout, loaders) -> None:
    shop.add({**_FILES, "start.sh": f"{_EXPORT}\necho $DB_HOST"}, loaders, toml=PRODUCTION)
    with pytest.raises(ConflictError) as caught:
        shop.deliver("sh start.sh", profiles="production")
    line = re.findall("`(.*)`", str(caught.value.hint))[0]
    shop.write({"start.sh": f"{line}\necho $DB_HOST"})

    delivered = shop.deliver("sh start.sh", profiles="production")
    assert delivered.messages == []
    assert subprocess.check_output(["/bin/sh", "start.sh"], env=delivered.environment) == b"db.example.com\n"


@pytest.mark.parametrize(
    ("script", "expected"),
    [("docker run --env-file .env.prod.db postgres", SILENT), ("docker run --env-file=.env app", WARNED)],
)
def test_docker_is_blamed_only_for_the_file_that_it_is_given(shop: Checkout, script, expected) -> None:
    shop.add({**_FILES, "db.sh": script}, f"{PYTHON} docker-env-file", toml=PRODUCTION)
    assert _judge(shop, "./db.sh") == expected
