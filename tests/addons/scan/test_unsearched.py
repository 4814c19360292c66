"""A report claims only what it searched: a path that could not be searched is a failure, and in the sealed report."""

import os
import socket
from pathlib import Path

import pytest

from factorywager import MemoryStore, Ref, Secret
from factorywager.addons.scan.scan import Scope, scan
from factorywager.cli.statuses import EXIT_FOUND, EXIT_SCAN_INCOMPLETE
from factorywager.flow import blocking
from factorywager.operations import Operations
from harness.command_line import CommandLine
from harness.forks import fork, status_of
from harness.pages.reference import problems

_VALUE = "madeup_0123456789abcdefghijklmnop"


@pytest.fixture
def command(command: CommandLine, tmp_path: Path) -> CommandLine:
    command.fw("set entry", stdin=_VALUE)
    (tmp_path / "clean").mkdir()
    (tmp_path / "clean" / "f").write_text("nothing")
    return command


def _make(kind: str, directory: Path) -> str:
    path = directory / kind
    match kind:
        case "a dangling link":
            path.symlink_to("nowhere")
        case "a circle of links":
            path.symlink_to(path)
        case "a pipe":
            os.mkfifo(path)
        case "a socket":
            with socket.socket(socket.AF_UNIX) as own:
                own.bind(os.path.relpath(path))
        case "a directory below a file":
            (directory / "file").write_text("")
            return "file/x"
        case "an overlong name":
            return "x" * 300
        case "a virtual file system":
            return "/proc"
    return str(path.relative_to(directory))


@pytest.mark.long
@pytest.mark.parametrize(
    "kind",
    [
        "nowhere",
        "a dangling link",
        "a circle of links",
        "a pipe",
        "a socket",
        "a directory below a file",
        "an overlong name",
        "a virtual file system",
    ],
)
def test_scan_and_prove_exit_as_incomplete_if_a_given_path_cannot_be_searched(
    command: CommandLine, kind: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(command.directory)
    path = _make(kind, command.directory)
    for paths in ([path], ["clean", path], [path, "clean"]):
        done = command.fw("scan", *paths, status=EXIT_SCAN_INCOMPLETE)
        assert f"cannot search {path}" in done.err
        done = command.fw("prove --json", *paths, status=EXIT_SCAN_INCOMPLETE)
        report = done.json()
        assert problems("prove", report) == []
        assert report["complete"] is False
        assert [each["path"] for each in report["scan"]["unsearched"]] == [path]
        (command.directory / "report").write_bytes(done.out)
        command.fw("prove --verify report")
        assert "No plaintext copies found" not in command.fw("prove", *paths, status=EXIT_SCAN_INCOMPLETE).text
        assert "No plaintext copies found" not in command.fw("prove --html", *paths, status=EXIT_SCAN_INCOMPLETE).text


@pytest.mark.parametrize("kind", ["a file", "a directory"])
@pytest.mark.posix("file modes")
def test_given_path_without_read_permission_is_reported_as_unsearched(kind: str, tmp_path: Path) -> None:
    place = Path("/var/tmp") / f"{tmp_path.name}-{os.getpid()}"  # where everybody may look
    place.mkdir(0o755)
    path = place / kind
    path.mkdir(0) if kind == "a directory" else path.touch(0)

    def unsearched(path: Path) -> list[str]:
        operations = Operations(MemoryStore())
        blocking.run(operations.set(Ref("com.example.scan", "entry"), Secret(_VALUE)))
        return [each.path for each in blocking.run(scan(operations, Scope([str(path)], places=frozenset()))).unsearched]

    def work() -> None:
        os.environ["FACTORYWAGER_HOME"] = str(place / "home")  # the present one is closed to others
        if os.geteuid() == 0:  # root may read everything
            os.seteuid(65534)
        assert unsearched(path) == [str(path)]

    assert unsearched(tmp_path) == []  # and imports what another user may not be able to read

    try:
        assert status_of(fork(work)) == 0
    finally:
        path.rmdir() if kind == "a directory" else path.unlink()
        place.rmdir()


def test_nonexistent_path_is_reported_as_missing_not_as_deleted_during_the_scan(command: CommandLine) -> None:
    (command.directory / "link").symlink_to("nowhere")
    done = command.fw("scan nowhere clean/f/x link", status=EXIT_SCAN_INCOMPLETE)
    for path in ("nowhere", "clean/f/x"):
        assert f"cannot search {path}: no such file or directory" in done.err
    assert "link: broken symbolic link" in done.err
    assert "deleted during the scan" not in done.err


def test_finding_takes_precedence_over_a_missing_path_in_the_exit_status(command: CommandLine) -> None:
    (command.directory / "f").write_text(_VALUE)
    done = command.fw("scan --json nowhere f", status=EXIT_FOUND)
    assert [each["path"] for each in done.json()["unsearched"]] == ["nowhere"]


def test_baseline_is_not_written_if_a_path_is_missing(command: CommandLine) -> None:
    command.fw("scan --write-baseline baseline nowhere clean", status=3)
    assert not (command.directory / "baseline").exists()


def test_scan_is_incomplete_if_a_requested_place_cannot_be_searched(command: CommandLine) -> None:
    done = command.fw("scan --places git clean", status=EXIT_SCAN_INCOMPLETE)
    assert "cannot search git" in done.err
    command.fw("scan clean")
    command.fw("scan --places none clean")


def test_unreadable_path_below_an_argument_is_skipped_without_failing(command: CommandLine) -> None:
    (command.directory / "clean" / "link").symlink_to("nowhere")
    done = command.fw("prove --json clean")
    assert done.json()["complete"] is False
