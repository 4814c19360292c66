"""`run` starts nothing, and `export` prints nothing, if a value would arrive changed or in the wrong place."""

import pytest

from factorywager.model.settings import BROKER_ENV
from harness.command_line import CommandLine
from harness.runner import Result

pytestmark = pytest.mark.external

_REFERENCE = "fw://local.shop/key"


def _declare(command: CommandLine, text: str) -> None:
    (command.directory / "factorywager.toml").write_text(f'[project]\nname = "shop"\nservice = "local.shop"\n{text}\n')


def _store(command: CommandLine, name: str, value: str) -> None:
    command.fw("set", name, stdin=value)


def _assert_rejected(done: Result, message: str) -> None:
    assert done.out == b""
    assert message in done.err
    assert "made-up" not in done.err


@pytest.mark.parametrize(
    ("form", "value", "message"),
    [
        ("dotenv", "made-up\r\nkey", "a carriage return"),
        ("dotenv-expand", "made-up\r\nkey", "a carriage return"),
        ("dotenv-expand", "made-up #'`\"", "this combination of quotes"),
        ("option-file", "mysql://ada:made-up%0Akey@db.example/shop", "a newline"),
    ],
)
def test_export_rejects_a_value_that_the_format_cannot_hold(
    command: CommandLine, form: str, value: str, message: str
) -> None:
    _declare(command, "[secrets.KEY]")
    _store(command, "KEY", value)
    _assert_rejected(command.fw("export --secrets --format", form, status=2), message)


def test_export_fails_if_systemd_creds_cannot_encrypt_a_value(command: CommandLine) -> None:
    _declare(command, "[secrets.KEY]")
    _store(command, "KEY", "made-up")
    program = command.directory / "systemd-creds"
    program.write_text("#!/bin/sh\nexit 1\n")
    program.chmod(0o755)
    done = command.fw("export --secrets --format systemd-creds", env={"PATH": str(command.directory)}, status=17)
    _assert_rejected(done, "cannot encrypt KEY")


def test_run_rejects_two_secrets_with_the_same_file_name(command: CommandLine) -> None:
    _declare(command, '[secrets]\nONE = { as = { file = "key" } }\nTWO = { as = { file = "key" } }')
    _store(command, "ONE", "made-up-1")
    _store(command, "TWO", "made-up-2")
    _assert_rejected(command.fw("run --files folder -- echo started", status=12), "would both be written")


def test_run_rejects_a_multiline_npm_token(command: CommandLine) -> None:
    _store(command, _REFERENCE, "made-up\nkey")
    done = command.fw("run -- echo started", env={"npm_config_//npm.example/:_authToken": _REFERENCE}, status=14)
    _assert_rejected(done, "multiple lines")


def test_run_rejects_a_secret_argument_under_an_agent(command: CommandLine) -> None:
    _store(command, _REFERENCE, "made-up")
    done = command.fw("run --no-project --resolve-args -- echo", _REFERENCE, env={BROKER_ENV: ""}, status=4)
    _assert_rejected(done, "takes a secret as an argument")


def test_run_requests_no_lease_for_a_project_that_is_not_allowed(command: CommandLine) -> None:
    _declare(
        command, '[sources.lender]\nkind = "lease"\ncommand = ["touch", "asked"]\n[secrets.KEY]\nchain = ["lender"]'
    )
    _assert_rejected(command.fw("run -- echo started", status=4), "not allowed to request leases")
    assert not (command.directory / "asked").exists()
