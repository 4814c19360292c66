"""1Password references (``op://``) in dotenv files.

The real ``op`` needs an account, so these tests use a mock.  It follows the documentation of ``op read``, and has the
error messages that users of op 2 have published.
"""

import json
import os
import sys
from pathlib import Path

import pytest

from harness.command_line import CommandLine
from harness.terminal import at_terminal
from migration.importing.workshop import commit

pytestmark = pytest.mark.external

_FIELDS = {
    "op://dev/shop/token": "Xk29 #fjq'8Zm$",
    "op://dev/shop/db/password": "Rk3vQ9xLm2",
    "op://dev/my server/private key?ssh-format=openssh": "-----BEGIN-----\nabc\n",
    "op://dev/shop/empty": "",
}
_MOCK = f"""#!{sys.executable} -I
import os, sys
*words, reference = sys.argv[1:]
with open(sys.argv[0] + ".log", "a") as log:
    print(reference, file=log)
if words[0] != "read":
    sys.exit("[ERROR] unknown command")
if "OP_SESSION_test" not in os.environ:
    sys.exit("[ERROR] You are not currently signed in. Please run `op signin --help` for instructions")
fields = {_FIELDS!r}
if reference not in fields:
    sys.exit(f"[ERROR] could not read secret '{{reference}}': \\"x\\" isn't an item in the \\"dev\\" vault.")
print(fields[reference], end="" if "--no-newline" in words else "\\n")
"""
_DUMP = [sys.executable, "-Ic", "import json, os; print(json.dumps(dict(os.environ)))"]
_SIMPLE = "TOKEN=op://dev/shop/token\nPORT=3000\n"
_MIXED = f"{_SIMPLE}API_KEY=Vx8Rm2Kq9TzLw4Hn\nURL=https://a:${{TOKEN}}@example.com\n"


@pytest.fixture(autouse=True)
def log(command: CommandLine, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The references that the mock on the PATH was asked for."""
    program = tmp_path_factory.mktemp("bin") / "op"
    program.write_text(_MOCK)
    program.chmod(0o755)
    command.env |= {"PATH": f"{program.parent}{os.pathsep}{command.env['PATH']}", "OP_SESSION_test": "1"}
    return program.with_suffix(".log")


def _write(command: CommandLine, text: str) -> Path:
    (command.directory / ".env").write_text(text)
    return command.directory / ".env"


def _run(command: CommandLine) -> dict[str, str]:
    done = command.fw("run --", *_DUMP)
    assert done.err == ""
    return done.json()


@pytest.mark.long
@pytest.mark.parametrize("package", [None, "next", "dotenv"])
def test_import_stores_the_values_and_undo_restores_the_references(
    command: CommandLine, log: Path, package: str | None
) -> None:
    text = (
        "VAULT=dev\nTOKEN=op://dev/shop/token # a comment\nexport SAME='op://dev/shop/token'\n"
        'SSH = "op://dev/my server/private key?ssh-format=openssh"\nBARE=op://$VAULT/${ITEM}/db/password\n'
        'DEFAULT="op://${UNSET:-dev}/shop/db/password"\nURL=postgres://app:op://dev/shop/db/password@db/shop\n'
        'BRACES="Bearer {{ op://dev/shop/db/password }}"\nLINK=desktop://open/a/b\n'
        "GLUED=$BARE-x\nBUILT=https://app:${BARE}@example.com\n"
    )
    file = _write(command, text)
    if package:
        (command.directory / "package.json").write_text(json.dumps({"dependencies": {package: "*"}}))
    done = command.fw("import --resolve-op", env={"ITEM": "shop"})
    assert len(log.read_text().splitlines()) == 3
    token, password, key, _ = _FIELDS.values()
    expected = {"TOKEN": token, "SAME": token, "SSH": key, "BARE": password, "DEFAULT": password}
    expected |= {"URL": f"postgres://app:{password}@db/shop", "BRACES": f"Bearer {password}"}
    expected |= {"GLUED": f"{password}-x"} | ({} if package else {"BUILT": f"https://app:{password}@example.com"})
    assert expected.items() <= _run(command).items()
    assert password not in file.read_text() + done.err + done.text
    command.fw("import --undo", *(["--all"] if package else []))
    assert file.read_text() == text


@pytest.mark.external
def test_undo_does_not_call_committed_references_plaintext(command: CommandLine) -> None:
    _write(command, _SIMPLE)
    command.fw("import --resolve-op")
    commit(command, ".env")
    done = command.fw("import --undo")
    assert "plaintext" not in done.err


def test_import_does_not_call_op_without_consent(command: CommandLine, log: Path) -> None:
    file = _write(command, _MIXED)
    done = command.fw("import --all", status=20)
    assert "--resolve-op" in done.err
    assert "TOKEN=op://dev/shop/token" in file.read_text()
    command.fw("allow")  # it covers the manifest, and a pull can change .env alone
    command.fw("import", status=20)
    command.fw("run -- true")
    assert not log.exists()


@pytest.mark.long
@pytest.mark.smoke
@pytest.mark.parametrize(("answer", "status"), [("y", 0), ("", 20)])
def test_import_lists_1password_references_and_calls_op_only_after_confirmation(
    command: CommandLine, log: Path, answer: str, status: int
) -> None:
    _write(command, "VAULT=dev\nTOKEN=op://$VAULT/shop/token\n")
    terminal = at_terminal(command, "import", "--quiet")
    terminal.expect("TOKEN  op://dev/shop/token")
    terminal.expect("[y/N]")
    assert not log.exists()
    terminal.type(f"{answer}\n")
    if answer:
        terminal.expect("choose]")
        terminal.type("\n")
    assert terminal.end() == status
    assert log.exists() == bool(answer)


@pytest.mark.parametrize(
    ("reference", "message"),
    [
        ("op://dev/shop/code?attribute=otp", "one-time code"),
        ("op://$UNSET/shop/token", "$UNSET, which is not set"),
        ("op://dev/${API_KEY}/token", "looks like a secret"),
        ("op://dev/shop", "invalid"),
        ("op://dev/shop/empty", "empty"),
    ],
)
def test_import_keeps_a_reference_that_it_cannot_resolve_and_says_why(
    command: CommandLine, reference: str, message: str
) -> None:
    file = _write(command, f"TOKEN={reference}\n")
    done = command.fw("import --resolve-op", env={"API_KEY": "Vx8Rm2Kq9TzLw4Hn"}, status=20)
    assert file.read_text() == f"TOKEN={reference}\n"
    assert message in done.err


@pytest.mark.parametrize(
    ("fault", "message"), [("missing", "not found in PATH"), ("signed out", "op signin"), ("item", "was not found")]
)
def test_import_changes_no_file_if_op_is_missing_signed_out_or_cannot_find_the_item(
    command: CommandLine, fault: str, message: str
) -> None:
    text = _MIXED + "OTHER=op://dev/sign in/token\n"
    file = _write(command, text)
    if fault == "signed out":
        del command.env["OP_SESSION_test"]
    status = {"missing": 10, "signed out": 7, "item": 3}[fault]
    done = command.fw("import --resolve-op", env={"PATH": "/none"} if fault == "missing" else None, status=status)
    assert message in done.err
    assert (os.listdir(command.directory), file.read_text()) == ([".env"], text)


@pytest.mark.parametrize(
    "words", [["run", "--", *_DUMP], ["export", "--secrets"], ["export", "--secrets", "--format", "json"]]
)
def test_fw_run_and_export_omit_an_unresolved_1password_reference_with_a_warning(
    command: CommandLine, words: list[str]
) -> None:
    _write(command, _MIXED)
    command.fw("import", status=20)
    done = command.fw(*words)
    assert b"Vx8Rm2Kq9TzLw4Hn" in done.out
    assert b"op://" not in done.out
    assert "TOKEN in .env is a 1Password reference" in done.err


@pytest.mark.parametrize(
    ("code", "is_set"),
    [
        ("import factorywager as f; f.load()", False),
        ("import factorywager.contrib.dotenv as f; f.load_dotenv('.env')", True),
    ],
)
def test_the_library_warns_of_an_unresolved_1password_reference(command: CommandLine, code: str, is_set: bool) -> None:
    _write(command, _MIXED)
    command.fw("import", status=20)
    done = command.shell(f'"$PYTHON" -c "{code}; import os; print(\'TOKEN\' in os.environ)"')
    assert done.out == f"{is_set}\n".encode()
    assert "1Password reference" in done.err


def test_fw_run_warns_of_1password_references_in_an_env_file_unless_the_command_is_op_run(
    command: CommandLine, log: Path
) -> None:
    _write(command, _SIMPLE)
    done = command.fw("run --env-file .env --", *_DUMP)
    assert b"op://" in done.out
    assert "fw import .env" in done.err
    assert command.fw("run --env-file .env --except TOKEN -- true").err == ""
    assert "1Password" not in command.fw("run --env-file .env -- op run next", status=1).err
    assert log.read_text() == "next\n"


@pytest.mark.parametrize("is_declared", [False, True])
def test_fw_run_warns_once_of_a_1password_reference_in_a_shell_variable(
    command: CommandLine, is_declared: bool
) -> None:
    if is_declared:
        (command.directory / "factorywager.toml").write_text('[project]\nname = "shop"\n[secrets]\nTOKEN = {}\n')
    done = command.fw("run -- true", env={"TOKEN": "op://dev/shop/token"})
    assert done.err.count("1Password reference") == 1


@pytest.mark.parametrize("value", ["op://dev/shop/token", "postgres://a:op://dev/shop/token@db"])
def test_migrate_does_not_store_a_reference(command: CommandLine, value: str) -> None:
    _write(command, f"TOKEN={value}\n")
    assert "1Password" in command.fw("migrate --all", status=0 if value.startswith("op:") else 20).err
    command.fw("get token", status=3)


@pytest.mark.parametrize("selection", ["--only TOKEN", "--except PASSWORD"])
def test_import_resolves_only_1password_references_selected_by_only_or_except_option(
    command: CommandLine, log: Path, selection: str
) -> None:
    _write(command, f"{_SIMPLE}PASSWORD=op://dev/shop/db/password\n")
    command.fw("import --resolve-op", *selection.split())
    assert log.read_text() == "op://dev/shop/token\n"
