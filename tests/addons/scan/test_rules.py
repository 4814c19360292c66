"""Excluded files are counted and make a report incomplete, and an invalid ignore file affects no other."""

import os
import time
from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager.addons.scan.files import FileLimits
from factorywager.addons.scan.finding import ExclusionCount
from factorywager.addons.scan.scan import ScanReport
from factorywager.cli.statuses import EXIT_FOUND, EXIT_SCAN_INCOMPLETE
from harness.command_line import CommandLine
from harness.pages.reference import problems

pytestmark = pytest.mark.external

_VALUE = "madeup_0123456789abcdefghijklmnop"


@pytest.fixture
def command(command: CommandLine) -> CommandLine:
    command.fw("set entry", stdin=_VALUE)
    return command


@pytest.fixture
def tree(tmp_path: Path) -> Path:
    """A folder in which a dependency brought its own rules, and a copy that they leave out."""
    (tmp_path / "vendor" / "dep").mkdir(parents=True)
    (tmp_path / "vendor" / "dep" / "f").write_text(_VALUE)
    (tmp_path / "fine").write_text("nothing")
    (tmp_path / "vendor" / ".fwignore").write_text("*\n")
    return tmp_path


def test_prove_ignores_a_dependencys_fwignore_by_default(command: CommandLine, tree: Path) -> None:
    done = command.fw("prove --json", str(tree), status=EXIT_FOUND)
    assert [each["path"] for each in done.json()["scan"]["found"]] == [f"{tree}/vendor/dep/f"]
    done = command.fw("prove --json --fwignore", str(tree))
    made = done.json()
    assert problems("prove", made) == []
    assert made["clean"] is True
    assert made["complete"] is False
    assert made["plan"]["fwignore"] is True
    assert made["scan"]["excluded"] == [{"by": f"{tree}/vendor/.fwignore", "files": 1, "directories": 1}]
    page = command.fw("prove --fwignore", str(tree)).text
    assert f"EXCLUDED by {tree}/vendor/.fwignore: 1 file and 1 directory" in page
    assert page.startswith("No plaintext copies found in what was searched")


@pytest.mark.parametrize(
    ("options", "by", "files"),
    [
        (["--exclude", "*"], "--exclude *", 1),
        (["--exclude", "/fine", "--exclude", "vendor/"], "--exclude /fine", 1),
        (["--since", "1d"], "--since ", 4),
    ],
)
def test_report_lists_files_excluded_by_options(
    command: CommandLine, tree: Path, options: list[str], by: str, files: int
) -> None:
    for path in (tree / "fine", tree / "vendor/dep/f", tree / "vendor/.fwignore"):
        os.utime(path, (0, 0))
    if by.startswith("--since"):
        (tree / "more").write_text("")
        os.utime(tree / "more", (0, 0))
    made = command.fw("prove --json", str(tree), *options, status=EXIT_SCAN_INCOMPLETE).json()
    assert made["clean"] is True
    assert made["complete"] is False
    assert made["scan"]["excluded"][0]["by"].startswith(by)
    assert made["scan"]["excluded"][0]["files"] == files
    done = command.fw("scan", str(tree), *options, "--verbose", status=EXIT_SCAN_INCOMPLETE)
    assert f"Excluded by {by}" in done.err


def test_prove_is_inconclusive_if_everything_is_excluded(command: CommandLine, tree: Path) -> None:
    for options in (["--exclude", "*"], ["--since", "1h", "--exclude", "vendor"]):
        os.utime(tree / "fine", (0, 0))
        done = command.fw("prove", str(tree), *options, status=EXIT_SCAN_INCOMPLETE)
        assert done.text.startswith("Inconclusive: everything was excluded")


def test_since_in_the_future_is_a_usage_error(command: CommandLine) -> None:
    for verb in ("scan", "prove"):
        done = command.fw(verb, ".", "--since", "2999-01-01", status=2)
        assert "expected a time in the past" in done.err


def test_library_reports_files_excluded_by_a_future_since(
    keep: Callable[..., None], search: Callable[..., ScanReport], tree: Path
) -> None:
    keep(entry=_VALUE)
    report = search(tree / "fine", limits=FileLimits(since=time.time() + 3600))
    assert [(each.files, each.directories) for each in report.excluded] == [(1, 0)]


_BAD: dict[str, Callable[[Path], object]] = {
    "a range that runs backwards": lambda path: path.write_text("[z-a]\n"),
    "a class that is not closed": lambda path: path.write_text("[abc\n[[:nothing:]]\n!\n\\\n"),
    "bytes that are not text": lambda path: path.write_bytes(b"\xff\xfe\xff\n\0\n"),
    "a pipe": os.mkfifo,
    "a directory": lambda path: path.mkdir(),
    "a link": lambda path: path.symlink_to("/dev/zero"),
    "a megabyte of rules": lambda path: path.write_text("x?*y[a-c]\n" * 100_000),
    "ten thousand rules": lambda path: path.write_text("*a*b\n" * 10_000),
    "a rule with a thousand stars": lambda path: path.write_text("*a" * 1000 + "\n" + "**/a/" * 1000 + "b\n"),
}


@pytest.mark.parametrize("kind", _BAD)
def test_invalid_fwignore_is_ignored_and_the_others_still_apply(
    kind: str, keep: Callable[..., None], search: Callable[..., ScanReport], tmp_path: Path
) -> None:
    keep(entry=_VALUE)
    bad, good = tmp_path / "vendor" / "x", tmp_path / "vendor" / "y"
    for folder in (bad, good):
        folder.mkdir(parents=True)
        for name in ("f", "a" * 250):
            (folder / name).write_text(_VALUE)
    _BAD[kind](bad / ".fwignore")
    (good / ".fwignore").write_text("f\n")
    report = search(tmp_path)
    assert {finding.target.path for finding in report.findings} == {
        str(bad / "f"),
        str(bad / ("a" * 250)),
        str(good / ("a" * 250)),
    }
    assert report.excluded == [ExclusionCount(str(good / ".fwignore"), 1, 0)]


@pytest.mark.parametrize("kind", ["a megabyte of rules", "ten thousand rules", "a pipe", "a link"])
def test_oversized_symlinked_or_fifo_fwignore_is_reported_as_skipped(
    kind: str, search: Callable[..., ScanReport], tmp_path: Path
) -> None:
    _BAD[kind](tmp_path / ".fwignore")
    assert f"{tmp_path}/.fwignore" in [each.path for each in search(tmp_path).skipped]


def test_nested_fwignore_files_share_one_rule_limit(search: Callable[..., ScanReport], tmp_path: Path) -> None:
    folder = tmp_path
    for _ in range(5):
        folder /= "d"
        folder.mkdir()
        (folder / ".fwignore").write_text("*a*b\n" * 900)
    report = search(tmp_path)
    assert len([each for each in report.skipped if "ignore file not applied" in each.why]) == 3
