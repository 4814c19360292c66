"""After `import`, a program that `run` starts has the variables that it had before, whatever its files look like."""

import sys

import pytest
from dotenv import dotenv_values

from harness.command_line import CommandLine

_KEY = "API_KEY=kjhsdf87sdfkjh234\n"
_FILES = {
    "empty and placeholders": f"{_KEY}SMTP_PASSWORD=\nSENTRY_DSN=\nLEVEL=\nSTRIPE_KEY=sk_test_xxx\nFLAG\n",
    "of other tools": f"{_KEY}TOKEN=op://vault/item/field\nDOTENV_KEY=kjhsdf87sdfkjh235\nDB-PASSWORD=kjhsdf87sdfkjh236\n",
    "dangerous": f"{_KEY}NODE_OPTIONS=--max-old-space-size=4096\nGIT_PAGER=cat\nFACTORYWAGER_X=1\n",
    "made of others": "DB_PASS=kjhsdf87sdfkjh234\nDB_USER=app\nDATABASE_URL=postgres://${DB_USER}:${DB_PASS}@db/x\n",
    "all kinds": f"{_KEY}debug=yes\nRETRIES=0x3\nPORT=eighty\nWAIT=30s\nIPS=1.2.3.4,5.6.7.8\nKEY_FILE=/k\n",
}
_PROGRAM = """\
import dotenv, json, os, sys
dotenv.load_dotenv(".env")
print(json.dumps({name: os.environ.get(name) for name in sys.argv[1:]}))
"""


@pytest.mark.parametrize("text", _FILES.values(), ids=_FILES)
def test_program_under_fw_run_gets_the_same_variables_as_before_the_import(text: str, command: CommandLine) -> None:
    env = command.directory / ".env"
    env.write_text(text)
    before = dict(dotenv_values(env))
    command.fw("import", status=(0, 20))  # 20: what looks like a secret has to stay
    assert "API_KEY" not in dotenv_values(env)
    done = command.fw("run --", sys.executable, "-c", _PROGRAM, *before)
    assert done.json() == before, done.err
    command.fw("import --undo")
    assert env.read_text() == text


def test_a_variable_only_in_code_or_another_profile_is_not_required(command: CommandLine) -> None:
    files = {
        ".env": f"{_KEY}PORT=3000\n",
        ".env.local": "LOCAL_TOKEN=made-up-9988776655\nPORT=3001\n",
        ".env.production": "API_KEY=made-up-production-1\nSENTRY_TOKEN=made-up-1122334455\n",
        ".env.example": "API_KEY=\nVENDOR_TOKEN=\n",
        "server.js": "if (process.env.DEBUG_SQL) console.log(process.env.SENTRY_TOKEN)",
    }
    for name, text in files.items():
        (command.directory / name).write_text(text)
    done = command.fw("migrate --declare")
    assert "To move the secrets in .env.production, run" in done.err
    shown = command.fw("run -- sh -c", "echo $API_KEY ${PORT-none}")
    assert shown.out == b"kjhsdf87sdfkjh234 none\n", shown.err  # .env.local decides on PORT in programs that read it
    missing = command.fw("run --profile production -- true", status=3)
    assert "SENTRY_TOKEN is missing" in missing.err


@pytest.mark.parametrize("files", [(".env", ".env.production"), (".env.production", ".env")], ids=" ".join)
def test_import_stores_env_production_in_the_production_profile_in_either_order(
    files: tuple[str, ...], command: CommandLine
) -> None:
    (command.directory / ".env").write_text(_KEY)
    production = command.directory / ".env.production"
    production.write_text("API_KEY=made-up-production-1\n")
    refused = command.fw("migrate --declare", *files, status=2)
    assert "run `fw import .env.production`" in refused.err
    for file in files:
        command.fw("import", file)
    assert command.fw("run -- printenv API_KEY").out == b"kjhsdf87sdfkjh234\n"
    assert command.fw("run --profile production -- printenv API_KEY").out == b"made-up-production-1\n"
    for _ in files:
        command.fw("import --undo")
    assert not (command.directory / "factorywager.toml").exists()


def test_migrate_rejects_the_file_of_an_undeclared_profile(command: CommandLine) -> None:
    (command.directory / ".env.production").write_text("API_KEY=made-up-production-1\n")
    (command.directory / "factorywager.toml").write_text('[project]\nname = "shop"\n')
    refused = command.fw("migrate --declare .env.production", status=2)
    assert "[profiles.NEW]" in refused.err


def test_migrate_keeps_a_deployments_file_out_of_the_default_profile(command: CommandLine) -> None:
    (command.directory / ".env.api.secrets").write_text(_KEY)
    for name in (".env.prod.db", ".env.production"):
        (command.directory / name).write_text("DB_PASSWORD=made-up-production-1\n")
    for files in (".env.prod.db", ".env.api.secrets .env.production"):
        assert f"run `fw import {files.split()[-1]}`" in command.fw(f"migrate --declare {files}", status=2).err

    command.fw("migrate --declare .env.api.secrets")
    command.fw("migrate .env.prod.db", status=2)
    command.fw("import .env.prod.db")
    command.fw("get DB_PASSWORD", status=3)
    assert command.fw("get DB_PASSWORD --profile production").text == "made-up-production-1\n"


def test_init_requires_a_deployments_secret_only_in_its_profile(command: CommandLine) -> None:
    (command.directory / ".env").write_text(_KEY)
    (command.directory / ".env.prod.db").write_text("DB_PASSWORD=made-up-production-1\n")
    command.fw("project init")
    manifest = (command.directory / "factorywager.toml").read_text()
    assert "[profiles.prod]" in manifest
    assert 'required = ["prod"]' in manifest


def test_run_warns_of_a_file_that_has_another_value(command: CommandLine) -> None:
    env = command.directory / ".env"
    env.write_text(f"{_KEY}PORT=3000\n")
    command.fw("init")
    command.fw("migrate --replace")
    assert command.fw("run -- true").err == ""
    assert command.fw("run -- true", env={"PORT": "5000"}).err == ""  # the user has chosen it
    with env.open("a") as file:
        file.write("API_KEY=made-up-and-later\nOTHER=1\n")
    done = command.fw("run -- printenv API_KEY")
    assert done.out == b"kjhsdf87sdfkjh234\n"
    assert ".env has different values for API_KEY, which the command will not get; run `fw import" in done.err
    assert "made-up" not in done.err
    assert command.fw("run -- true").err == ""  # a script is told once
    refused = command.fw("migrate --replace", status=12)
    assert "--force" in refused.err
    assert "--service" not in refused.err
    command.fw("migrate --replace --force")
    assert command.fw("run -- printenv API_KEY").out == b"made-up-and-later\n"


def test_fw_run_passes_the_values_that_migrate_left_in_the_dotenv_file(command: CommandLine) -> None:
    """Because the user did not choose it, or because a variable from elsewhere is in it."""
    (command.directory / ".env").write_text(
        f"{_KEY}B_TOKEN=made-up-b\nC_URL=redis://:${{C_PASSWORD:-made-up-c}}@localhost\n"
    )
    done = command.fw("migrate --declare --except B_TOKEN", status=20)
    assert "Skipped C_URL: " in done.err
    assert "Teammates will be asked" not in done.err  # they have to type every secret
    line = 'echo "$API_KEY $B_TOKEN $C_URL"'
    assert command.fw("run -- sh -c", line).out == b"kjhsdf87sdfkjh234 made-up-b redis://:made-up-c@localhost\n"
    command.fw("migrate --declare --only B_TOKEN")
    assert command.fw("run -- printenv B_TOKEN").out == b"made-up-b\n"
