"""The summary of `fw scan`: the result comes first, and nothing that was skipped is hidden."""

import pytest

from factorywager.cli.statuses import EXIT_FOUND, EXIT_SCAN_INCOMPLETE
from harness.command_line import CommandLine

_VALUE = "q8Zr2mVx71LpKd93hTw0"


def _prepare(command: CommandLine) -> None:
    command.fw("set api-token", stdin=_VALUE)
    (command.directory / "work").mkdir()
    (command.directory / "work" / "clean").write_text("nothing")


def test_skipped_paths_are_counted_and_verbose_lists_them(command: CommandLine) -> None:
    _prepare(command)
    (command.directory / "work" / "link").symlink_to("clean")
    done = command.fw("scan work")
    assert done.err == "No plaintext copies of 1 secret found (searched 1 file; 1 path skipped, see --verbose).\n"
    assert "Skipped work/link: symbolic link" in command.fw("scan work --verbose").err.splitlines()


@pytest.mark.parametrize(
    ("option", "gap"),
    [("--depth=1", "older commits not searched"), ("--filter=blob:none", "older files not searched")],
)
def test_result_says_that_a_clone_lacks_history(command: CommandLine, option: str, gap: str) -> None:
    command.fw("set api-token", stdin=_VALUE)
    command.git("init -q origin")
    command.git("-C origin config uploadpack.allowFilter true")
    for text in (_VALUE, "removed"):
        (command.directory / "origin/notes").write_text(text)
        command.git("-C origin add notes")
        command.git("-C origin commit -qm Change")
    command.git("clone -q", option, (command.directory / "origin").as_uri(), "clone")

    assert gap in command.fw("scan clone").err
    assert "not searched" not in command.fw("scan origin", status=EXIT_FOUND).err


def test_a_path_that_makes_the_scan_incomplete_is_listed_without_verbose(command: CommandLine) -> None:
    _prepare(command)
    (command.directory / "work" / "a.7z").write_bytes(b"7z\xbc\xaf\x27\x1c" + bytes(64))
    done = command.fw("scan work", status=EXIT_SCAN_INCOMPLETE)
    summary, path = done.err.splitlines()
    assert summary.startswith("No plaintext copies of 1 secret found, but the scan is incomplete")
    assert path == "Skipped work/a.7z: unsupported archive format: 7z"


def test_finding_for_a_project_secret_is_shown_with_its_variable_name(command: CommandLine) -> None:
    (command.directory / ".env").write_text(f"AUTH_SECRET={_VALUE}\n")
    command.fw("import")
    (command.directory / "notes").write_text(f"{_VALUE}\n{_VALUE}\n")
    done = command.fw("scan notes", status=EXIT_FOUND)
    assert done.err.splitlines()[0] == "Found 2 plaintext copies of 1 secret (searched 1 file)."
    assert done.text.count(" AUTH_SECRET ") == 2


def test_scan_suggests_a_correction_for_a_mistyped_secret_name_or_places_value(command: CommandLine) -> None:
    _prepare(command)
    assert "did you mean api-token?" in command.fw("scan work --only api-tokn", status=3).err
    assert "did you mean api-token?" in command.fw("scan work --except api-tokn").err
    assert "did you mean git?" in command.fw("scan work --places gti", status=2).err
