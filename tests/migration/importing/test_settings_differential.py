"""A setting has the value that it had in plaintext, or a warning names it."""

import json
import subprocess
import sys

import pytest

from harness.command_line import CommandLine
from harness.loaders import PROBES

from .workshop import SECRET, import_files, write

pytestmark = pytest.mark.external

NEXT = {"package.json": '{"dependencies": {"next": "15"}}'}
NODE = {"package.json": '{"dependencies": {"dotenv": "17"}}', "app.js": "require('dotenv').config()\n"}
SHARED = {".env": f"API_TOKEN={SECRET}\nDB_HOST=shared\nDB_URL=db://${{DB_HOST}}\nPORT=3000\n"}
LOCAL = {".env.local": 'DB_HOST=localhost\nPORT="3000"\n'}


def run_program(command: CommandLine, *argv: str) -> str:
    return subprocess.check_output(argv, cwd=command.directory, env=command.env, text=True)


def test_commands_name_a_setting_that_an_unimported_file_overrides(command: CommandLine) -> None:
    write(command, NEXT | SHARED | LOCAL)
    plaintext = PROBES["next"].read(command.directory, ["DB_HOST", "DB_URL", "PORT"])
    import_files(command, {})

    for name, value in plaintext.items():
        done = command.fw("get -n", name)
        assert (".env.local" in done.err) == (done.text != value), name
    for line in ("export --format json", "export --format dotenv", "run --only DB_HOST -- printenv DB_HOST"):
        done = command.fw(line)
        assert done.err.count("using DB_HOST from .env,") == 1, line
        assert b"shared" in done.out
    assert command.fw("run -- true").err == ""


def test_get_ignores_a_local_file_that_the_app_does_not_load(command: CommandLine) -> None:
    write(command, NODE | SHARED | LOCAL)
    plaintext = PROBES["dotenv"].read(command.directory, ["DB_HOST"])
    import_files(command, {})
    done = command.fw("get -n DB_HOST")
    assert (done.text, done.err) == (plaintext["DB_HOST"], "")


def test_load_accepts_the_json_that_import_accepts(command: CommandLine) -> None:
    write(command, NEXT | {".env": f'API_TOKEN={SECRET}\nFLAGS="{{"id":1}}"\nPORT=3000\n'})
    plaintext = PROBES["next"].read(command.directory, ["API_TOKEN", "FLAGS", "PORT"])
    import_files(command, {})
    code = "import factorywager, json, os; factorywager.load(); print(json.dumps(dict(os.environ)))"
    loaded = json.loads(run_program(command, sys.executable, "-W", "error", "-c", code))
    assert {name: loaded[name] for name in plaintext} == plaintext


def test_fw_run_does_not_re_expand_a_setting_that_the_shell_already_expanded(command: CommandLine) -> None:
    files = {
        ".env": f"API_TOKEN={SECRET}\nDB_NAME=shop\nSOURCE_URL=postgres://localhost/${{DB_NAME}}\n",
        "copy.sh": 'set -a\n. ./.env\nDB_NAME=scratch "$@" printenv SOURCE_URL DB_NAME API_TOKEN\n',
    }
    write(command, NEXT | files)
    plaintext = run_program(command, "sh", "copy.sh")
    import_files(command, {})
    assert run_program(command, "sh", "copy.sh", sys.executable, "-m", "factorywager", "run", "--") == plaintext
