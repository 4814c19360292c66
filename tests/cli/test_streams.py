"""Pipes, bytes, signals and bugs: what holds for every command."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from factorywager import Secret
from factorywager.cli.secrets.commands import list as list_command
from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.model import Ref
from factorywager.stores.store import Options, Terms
from factorywager.stores.vault.store import VaultStore
from harness.command_line import CommandLine
from harness.default_store import remember_vault
from harness.in_process import fw


@pytest.mark.external
@pytest.mark.parametrize(
    "line",
    [("list",), ("get", "x"), ("list", "--json"), ("--help",), ("get", "--help"), ("doctor", "--all"), ("demo",)],
)
def test_command_exits_quietly_on_a_closed_pipe(line: tuple[str, ...], command: CommandLine) -> None:
    command.fw("set x made-up")
    reader, writer = os.pipe()
    os.close(reader)
    try:
        done = subprocess.run(
            [sys.executable, "-m", "factorywager", *line, "--quiet"] if "--help" not in line else
            [sys.executable, "-m", "factorywager", *line],
            env=command.env, stdout=writer, stderr=subprocess.PIPE, stdin=subprocess.DEVNULL, timeout=60, check=False,
        )  # fmt: skip
    finally:
        os.close(writer)
    assert done.returncode == 141
    assert done.stderr == b""


@pytest.mark.external
def test_demo_removes_its_secrets_after_a_closed_pipe(command: CommandLine) -> None:
    test_command_exits_quietly_on_a_closed_pipe(("demo",), command)
    listed = command.fw("list --all --quiet").text.splitlines()
    assert [line.split()[:2] for line in listed] == [["SERVICE", "NAME"], ["com.factorywager.cli", "x"]]


def test_get_prints_binary_values_unchanged(command: CommandLine) -> None:
    terms = Terms(Deadline(60), False)
    vault = VaultStore(command.env["FACTORYWAGER_HOME"])
    value = bytes(range(1, 256))
    run(vault.set(Ref("com.factorywager.cli", "raw"), Secret(value), terms, Options()))
    vault.close()
    assert command.fw("get raw -n").out == value
    command.fw("get raw --json", status=14)
    listed = command.fw("list --show --json")
    assert '"value": null' in listed.text
    assert "not valid UTF-8" in listed.err


def test_large_values_survive_a_pipe(command: CommandLine) -> None:
    value = os.urandom(1 << 19).hex().encode()
    command.fw("set x", stdin=value + b"\n")
    assert command.fw("get x").out == value + b"\n"


@pytest.mark.external
@pytest.mark.unmeasured
def test_get_command_imports_no_slow_module(command: CommandLine) -> None:
    remember_vault(Path(command.env["FACTORYWAGER_HOME"]))  # to look for a keyring takes sockets
    command.fw("set x made-up")
    script = (
        "import sys; from factorywager.cli.main import main; status = main(['get', 'x']);"
        "print(status, *sys.modules, file=sys.stderr)"
    )
    done = subprocess.run(
        [sys.executable, "-c", script], env=command.env, capture_output=True, text=True, timeout=60, check=True
    )
    status, *modules = done.stderr.split()
    assert (status, done.stdout) == ("0", "made-up\n")
    slow = {
        "argcomplete", "asyncio", "click", "concurrent.futures", "dataclasses", "datetime", "difflib", "dotenv",
        "email", "http", "importlib.metadata", "inspect", "json", "logging", "pathlib", "platform", "rich", "select",
        "shutil", "socket", "ssl", "subprocess", "tempfile", "traceback", "urllib.parse",
    }  # fmt: skip
    assert slow & set(modules) == set()
    commands = {name for name in modules if name.startswith("factorywager.") and ".commands." in name}
    assert commands == {"factorywager.cli.secrets.commands.get"}


def test_internal_error_is_reported_without_secret_values(monkeypatch: pytest.MonkeyPatch) -> None:
    def broken(session: object, options: object) -> int:
        raise ValueError("the-value-of-a-secret")

    monkeypatch.setattr(list_command, "run", broken)
    done = fw("list --store memory", status=70)
    assert done.out == b""
    assert done.err.splitlines() == [
        "error: internal error (ValueError); this is a bug in FactoryWager",
        "hint: run the command again with FACTORYWAGER_DEBUG=1 and include the output in a bug report",
    ]
    monkeypatch.setenv("FACTORYWAGER_DEBUG", "1")
    shown = fw("list --store memory", status=70).err
    assert "in broken" in shown
    assert "of-a-secret" not in shown.replace('raise ValueError("the-value-of-a-secret")', "")


def test_ctrl_c_exits_with_130_and_prints_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    def stopped(session: object, options: object) -> int:
        raise KeyboardInterrupt

    monkeypatch.setattr(list_command, "run", stopped)
    assert fw("list --store memory", status=130).output == ""


@pytest.mark.long
def test_scan_baseline_and_prove_verify_options_read_stdin_for_a_dash(command: CommandLine) -> None:
    command.fw("set a", stdin="made-up-value-of-a")
    (command.directory / "text").write_text("made-up-value-of-a\n")
    command.fw("scan text", status=20)
    command.fw("scan --write-baseline base text")
    baseline = (command.directory / "base").read_bytes()
    command.fw("scan --baseline - text", stdin=baseline)
    assert "standard input: " in command.fw("scan --baseline - text", stdin="no baseline", status=14).err
    report = command.fw("prove --json text", status=20).out
    command.fw("prove --verify -", stdin=report)
    command.fw("prove --verify -", stdin=report.replace(b"text", b"txet"), status=7)


@pytest.mark.parametrize(("line", "status"), [("list", 0), ("init", 3), ("team list", 3)])
@pytest.mark.posix("a working directory that can be removed")
def test_deleted_working_directory_causes_no_internal_error(
    line: str, status: int, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "gone").mkdir()
    os.chdir("gone")
    (tmp_path / "gone").rmdir()
    assert "bug" not in fw(line, status=status).err
