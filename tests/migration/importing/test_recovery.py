"""After an interrupted `import`, the same command works and loses nothing."""

import os
import signal
from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager.cli.main import main
from factorywager.errors import AccessDeniedError
from factorywager.migration import transaction
from factorywager.model.settings import BROKER_ENV
from factorywager.system.files.exchange import FileDraft
from harness.command_line import CommandLine
from harness.forks import fork, status_of

pytestmark = pytest.mark.long

FILES = {".env": "API_TOKEN=made-up-api-1\nPORT=80\n", ".env.local": "DB_PASSWORD=made-up-db-1\n"}
SWAP = FileDraft.swap


def _write_files(command: CommandLine) -> None:
    for name, text in FILES.items():
        (command.directory / name).write_text(text)


def _interrupt(command: CommandLine, owner: object, name: str, replacement: Callable[..., object], *words: str) -> int:
    """Run `import` in another process, with one function replaced; returns its status."""

    def work() -> None:
        os.chdir(command.directory)
        os.environ.update(command.env)
        setattr(owner, name, replacement)
        os._exit(main(["import", "--quiet", *words]))

    return status_of(fork(work))


def _kill_after_swap(command: CommandLine, filename: str, *words: str) -> None:
    def swap(draft: FileDraft, expected: bytes) -> None:
        SWAP(draft, expected)
        if Path(draft.path).name == filename:
            os.kill(os.getpid(), signal.SIGKILL)

    assert _interrupt(command, FileDraft, "swap", swap, *words) == -signal.SIGKILL


def _import_again(command: CommandLine, *words: str) -> str:
    done = command.fw("import", *words)
    assert b"interrupted" not in command.fw("secret migrate --list").out
    assert not list(command.directory.glob(".factorywager-*"))
    return done.output


def _read_values(command: CommandLine) -> list[str]:
    """The values that a program gets, after checking that no file has them."""
    assert not any("made-up" in (command.directory / name).read_text() for name in FILES)
    return command.fw("run printenv API_TOKEN DB_PASSWORD").text.split()


@pytest.mark.parametrize("words", [(), (".env", ".env.local")])
def test_a_killed_import_is_finished_and_can_be_undone(command: CommandLine, words: tuple[str, ...]) -> None:
    _write_files(command)
    _kill_after_swap(command, ".env")
    assert "Finished the interrupted import of .env, .env.local." in _import_again(command, *words)
    assert _read_values(command) == ["made-up-api-1", "made-up-db-1"]
    command.fw("import --undo")
    assert {path.name: path.read_text() for path in command.directory.iterdir()} == FILES


def test_rerunning_a_killed_import_keeps_a_secret_that_was_set_in_between(command: CommandLine) -> None:
    _write_files(command)
    _kill_after_swap(command, ".env")
    command.fw("set API_TOKEN", stdin="made-up-api-2")
    _import_again(command)
    assert _read_values(command) == ["made-up-api-2", "made-up-db-1"]


@pytest.mark.parametrize("edited", [".env", ".env.local", "factorywager.toml"])
def test_rerunning_a_killed_import_keeps_file_edits_made_in_between(command: CommandLine, edited: str) -> None:
    _write_files(command)
    _kill_after_swap(command, ".env")
    with (command.directory / edited).open("a") as file:
        file.write("# edited\n")
    _import_again(command)
    assert _read_values(command) == ["made-up-api-1", "made-up-db-1"]
    assert "# edited\n" in (command.directory / edited).read_text()


def test_a_variable_that_is_now_excluded_stays_in_its_file(command: CommandLine) -> None:
    _write_files(command)
    _kill_after_swap(command, ".env")
    assert "Undid the interrupted import" in _import_again(command, "--except", "DB_PASSWORD")
    assert (command.directory / ".env.local").read_text() == FILES[".env.local"]


def test_import_can_be_repeated_after_the_manifest_was_edited_during_it(command: CommandLine) -> None:
    _write_files(command)
    command.fw("import .env")
    (command.directory / ".env.local").write_text(f"{FILES['.env.local']}API_TOKEN=made-up-api-2\n")
    write_side_files = transaction.write_side_files

    def edit_first(*arguments: object) -> object:
        with open("factorywager.toml", "a") as manifest:
            manifest.write("# edited\n")
        return write_side_files(*arguments)

    assert _interrupt(command, transaction, "write_side_files", edit_first) == 12
    _import_again(command)
    assert _read_values(command) == ["made-up-api-2", "made-up-db-1"]
    assert "# edited\n" in (command.directory / "factorywager.toml").read_text()


@pytest.mark.parametrize("held", FILES)
def test_import_can_be_repeated_after_a_file_was_locked_by_another_program(command: CommandLine, held: str) -> None:
    """Windows cannot replace such a file.  The editor then saves it."""

    def swap(draft: FileDraft, expected: bytes) -> None:
        if Path(draft.path).name == held:
            draft.remove()
            raise AccessDeniedError("the file is in use")
        SWAP(draft, expected)

    _write_files(command)
    assert _interrupt(command, FileDraft, "swap", swap) == 4
    (command.directory / held).write_text(f"{FILES[held]}DEBUG=1\n")
    assert "Finished" not in _import_again(command)
    assert _read_values(command) == ["made-up-api-1", "made-up-db-1"]
    command.fw("import --undo")
    assert (command.directory / held).read_text() == f"{FILES[held]}DEBUG=1\n"
    assert command.fw("list --all").out == b""


def test_import_succeeds_with_all_values_after_an_undo_was_killed(command: CommandLine) -> None:
    _write_files(command)
    command.fw("import")
    _kill_after_swap(command, ".env", "--undo")
    _import_again(command)
    assert _read_values(command) == ["made-up-api-1", "made-up-db-1"]


def test_killed_import_is_not_resumed_by_a_dry_run_or_by_an_agent(command: CommandLine) -> None:
    _write_files(command)
    _kill_after_swap(command, ".env")
    before = {path.name: path.read_text() for path in command.directory.iterdir()}
    assert "without --dry-run" in command.fw("import --dry-run", status=12).err
    command.fw("import --except API_TOKEN", env={BROKER_ENV: "1"}, status=12)
    assert {path.name: path.read_text() for path in command.directory.iterdir()} == before
