"""A script that loads `.env` does not silently mix development's settings with a profile's secrets."""

from __future__ import annotations

import os
import re
import subprocess

import pytest

from factorywager.errors import ConflictError

from .checkout import PRODUCTION, PYTHON, Checkout

REFUSED, WARNED, SILENT = "refused", "warned", "silent"

_FILES = {".env": "DB_HOST=localhost", ".env.production": "DB_HOST=db.example.com"}
_EXPORT = "export $(grep -v '^#' .env | xargs)"


def _judge(shop: Checkout, command: str) -> str:
    try:
        return WARNED if shop.deliver(command, profiles="production").messages else SILENT
    except ConflictError:
        return REFUSED


@pytest.mark.parametrize(
    ("script", "expected"),
    [
        (f"{_EXPORT}\nexec node app.js", REFUSED),
        (f'cd "$(dirname "$0")"\nif [ -f .env ]; then\n  {_EXPORT}\nfi\npsql -h "$DB_HOST"', REFUSED),
        ("[ -f .env ] && export `cat .env`\nnpm start", REFUSED),
        ("set -a; . ./.env; set +a\npython app.py", REFUSED),
        ("export $(grep ^DB_ .env)\nnode app.js", REFUSED),
        (f"{_EXPORT}\n./upload", WARNED),
        ("exec sh -c '. ./.env; node app.js'", WARNED),
        ("[ -f .env ] && . ./.env\nsource venv/bin/activate\npython app.py", REFUSED),
        ("if test -f .env; then . ./.env; fi\npython app.py", REFUSED),
        ('ROOT=$(dirname "$0")\necho "starting"; true\n. "$ROOT/.env"\nnode app.js', REFUSED),
        (f'if [ -z "$CI" ]; then\n{_EXPORT}\nfi\nnode app.js', WARNED),
        ('[ -z "$CI" ] && . ./.env\nnode app.js', WARNED),
        (f'[ -z "$STAGE" ] && {_EXPORT}\nnode app.js', SILENT),
        (f'[ -n "$STAGE" ] && {_EXPORT}\nnode app.js', WARNED),
        ('[ -n "${STAGE:-}" ] || { set -a; . ./.env; }\nnode app.js', SILENT),
        ('[ -n "$STAGE" ] || { echo; }\n. ./.env\nnode app.js', WARNED),
        ('if [ -f .env ] && [ "$STAGE" != live ]; then set -a; . ./.env; fi\nnode app.js', SILENT),
        ('if [ -f .dev ] || [ "$STAGE" != live ]; then . ./.env; fi\nnode app.js', SILENT),
        ("if [[ $STAGE == live ]]; then\n  true\nelif [ -f .env ]; then\n  . ./.env\nfi\nnode app.js", SILENT),
        ('if [ "$STAGE" = dev ]; then true; else\n. ./.env; fi\nnode app.js', WARNED),
        ('if [ "$STAGE" = dev ]; then true; fi\n. ./.env\nnode app.js', WARNED),
        ('if [ "${MODE:-dev}" = dev ]; then . ./.env; fi\nnode app.js', WARNED),
        ('STAGE=$1\n[ "$STAGE" = dev ] && . ./.env\nnode app.js', SILENT),
        ('. "$(dirname "$0")/lib.sh"\n[ -z "$MODE" ] && . ./.env\nnode app.js', SILENT),
        ('. "$(dirname "$0")/lib.sh"\n[ -z "$STAGE" ] && . ./.env\nnode app.js', SILENT),
        ("if [ $STAGE = dev ]; then ps | awk '/x/ { print }'; fi\n. ./.env\nnode app.js", WARNED),
        ('KEY=$(. ./.env; echo "$KEY")\nnode app.js', SILENT),
        ("$DEVELOP && . ./.env\nnode app.js", SILENT),
        ("if [ -f .dev ]; then\n. ./.env\nfi\nnode app.js", SILENT),
        ("env $(cat .env) true\nnode app.js", WARNED),
        ('. "$OTHER/.env"\nnode app.js', WARNED),
        ('cd "$(dirname "$0")/.."\n. ./.env\nnode app.js', WARNED),
        ('. ./.env\ncase "$1" in db) psql "$DB_HOST";; esac', WARNED),
        (". ./.env\n. ./live.conf\nnode app.js", WARNED),
        (". ./.env\npython -m ruff check", WARNED),
        ('test -z "$DB_HOST" && . ./.env\nnode app.js', SILENT),
        ('KEPT=$DB_HOST\n. ./.env\nnode app.js "$KEPT"', SILENT),
        ('echo "source .env to get a shell"\nnode app.js', SILENT),
        ('. "$HOME/.env"\nnode app.js', SILENT),
        ('. "$ROOT/db/.env"\nnode app.js', SILENT),
        (f"{_EXPORT}\nDB_HOST=other node app.js", WARNED),
        ("env $(cat .env | xargs) node app.js", WARNED),
        (f"# {_EXPORT}\nnode app.js", SILENT),
        ("export $(grep API_KEY .env)\nnode app.js", SILENT),
        ("export $(grep -v DB_HOST .env)\nnode app.js", SILENT),
        ("export $(sed 's/=.*//' .env)\nnode app.js", SILENT),
        ("export $(cat db/.env)\nnode app.js", SILENT),
        ("export $(cat .env .env.production)\nnode app.js", SILENT),
        (f'{_EXPORT}\n. "./.env.$STAGE"\nnode app.js', SILENT),
    ],
)
def test_a_typed_script_is_refused_only_if_it_certainly_uses_the_wrong_value(shop: Checkout, script, expected) -> None:
    files = {**_FILES, ".env.production": "DB_HOST=db.example.com\nSTAGE=live", "start.sh": script}
    shop.add(files, toml=PRODUCTION)
    assert _judge(shop, "./start.sh") == expected
    assert _judge(shop, "bash start.sh") == expected
    assert shop.deliver("./start.sh").messages == []


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("npm start", REFUSED),
        *((command, WARNED) for command in ("npm run inline", "make serve", "bin/deploy")),
        *((command, SILENT) for command in ("npm run other", "make other", "node app.js", "cat start.sh")),
    ],
)
def test_a_command_that_may_start_such_a_script_is_warned(shop: Checkout, command, expected) -> None:
    files = {
        "start.sh": f"{_EXPORT}\nnode app.js",
        "bin/deploy": "#!/usr/bin/env bash\n./start.sh",
        "package.json": '{"scripts": {"start": "./start.sh", "inline": "export $(cat .env) && vite", "other": "vite"}}',
        "Makefile": "serve:\n\texport $$(xargs < .env); ./app\nother:\n\t./app",
    }
    shop.add({**_FILES, **files}, toml=PRODUCTION)
    assert _judge(shop, command) == expected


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
def test_a_conditional_load_is_warned_of_only_if_bash_runs_it(shop: Checkout, script, arguments) -> None:
    files = {".env.production": "DB_HOST=db.example.com\nSTAGE=live", "start.sh": f"{script}\nprintenv DB_HOST"}
    shop.add(_FILES | files | {"helper.sh": ". ./.env"}, toml=PRODUCTION)
    command = ["bash", "start.sh", *arguments.split()]

    delivered = shop.deliver(" ".join(command), profiles="production")
    seen = subprocess.check_output(command, env={"PATH": os.defpath, **delivered.environment})
    assert bool(delivered.messages) == (seen == b"localhost\n")


@pytest.mark.parametrize(("folder", "expected"), [("/..", REFUSED), ("", WARNED)])
def test_a_script_in_a_subfolder_is_refused_only_if_it_goes_to_the_files(shop: Checkout, folder, expected) -> None:
    shop.add({**_FILES, "bin/start.sh": f'cd "$(dirname "$0"){folder}"\n. ./.env\nnode app.js'}, toml=PRODUCTION)
    assert _judge(shop, "bin/start.sh") == expected


@pytest.mark.parametrize(("first", "expected"), [("export MODE ?= dev", WARNED), ("", SILENT)])
def test_a_makefiles_variable_may_decide_whether_a_recipe_loads_dotenv(shop: Checkout, first, expected) -> None:
    makefile = f'{first}\nserve:\n\tif [ "$$MODE" = dev ]; then . ./.env; fi; node app.js\n'
    shop.add({**_FILES, "Makefile": makefile}, toml=PRODUCTION)
    assert _judge(shop, "make serve") == expected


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
    ("loader", "script", "expected"),
    [
        ("shell", "set -a; . ./.env.prod.db; set +a", SILENT),
        ("shell", 'source "$ROOT/.env.prod.db"', SILENT),
        ("shell", ". ./.env.prod.db\n. ./.env", WARNED),
        ("shell", '. ./.env.prod.db\n. "$ENV_FILE"', WARNED),
        ("shell", "true", WARNED),
        ("docker-env-file", "docker run --env-file .env.prod.db postgres", SILENT),
        ("docker-env-file", "docker run --env-file=.env app", WARNED),
    ],
)
def test_a_loader_of_another_file_is_not_blamed_for_dotenv(shop: Checkout, loader, script, expected) -> None:
    shop.add({**_FILES, "db.sh": script}, f"{PYTHON} {loader}", toml=PRODUCTION)
    assert _judge(shop, "./db.sh") == expected
