"""`scan` and `prove` in the Darwin-like setting."""

import json
from collections.abc import Callable
from pathlib import Path
from subprocess import CompletedProcess

import pytest

pytestmark = pytest.mark.long

Mac = Callable[..., CompletedProcess[str]]

VALUE = "madeup_0123456789abcdefghijklmnop"

# A mock of macOS's privacy protection: EPERM for listing a folder and for everything in it, whatever the modes.
_PROTECTED = """
import errno, os
from factorywager.cli.main import program

def protect(function, suffix):
    def call(path, *args, **kwargs):
        if any(f"/{name}/" in f"{path}{suffix}" for name in (".Trash", "org.p0deje.Maccy")):
            raise OSError(errno.EPERM, os.strerror(errno.EPERM), path)
        return function(path, *args, **kwargs)
    return call

os.scandir, os.listdir = protect(os.scandir, "/"), protect(os.listdir, "/")
os.stat, os.lstat = protect(os.stat, ""), protect(os.lstat, "")
program()
"""


@pytest.fixture(autouse=True)
def _store_token(mac: Mac) -> None:
    assert mac("fw", "set", "token", stdin=VALUE).returncode == 0


def test_copies_in_the_folders_of_macos_are_found(mac: Mac, tmp_path: Path) -> None:
    copies = {
        "Library/Application Support/Sublime Text/Local/Session.sublime_session": "editor",
        "Library/Application Support/Zed/db/0-stable/db.sqlite": "editor",
        ".bash_sessions/1A.history": "history",
        ".Trash/.env": "trash",
    }
    for name in copies:
        (tmp_path / name).parent.mkdir(parents=True)
        (tmp_path / name).write_text(f"TOKEN={VALUE}\n")
    done = mac("fw", "scan", "--json")
    found = {str(Path(each["path"]).relative_to(tmp_path)): each["place"] for each in json.loads(done.stdout)["found"]}
    assert done.returncode == 20
    assert found == copies


def test_prove_report_is_complete_without_searching_processes(mac: Mac, tmp_path: Path) -> None:
    done = mac("fw", "prove", "--json")
    report = json.loads(done.stdout)
    assert done.returncode == 0
    assert report["complete"] is True
    assert report["scan"]["passed_over"] == []
    assert report["plan"]["places"] == ["archive", "editor", "git", "history", "log", "trash"]
    (tmp_path / "report.json").write_text(done.stdout)
    assert mac("fw", "prove", "--verify", "../report.json").returncode == 0


@pytest.mark.parametrize("place", ["process", "journal"])
def test_scan_fails_for_an_explicit_linux_only_place(place: str, mac: Mac) -> None:
    done = mac("fw", "scan", "--places", place, ".")
    assert done.returncode == 21
    assert f"cannot search {place}: not available on this system" in done.stderr


def test_scan_of_all_places_leaves_out_the_linux_only_ones(mac: Mac) -> None:
    assert mac("fw", "scan", "--places", "all", ".").returncode == 0


def test_scan_lists_folders_that_macos_blocks_and_suggests_full_disk_access(mac: Mac, tmp_path: Path) -> None:
    trash, container = tmp_path / ".Trash", tmp_path / "Library/Containers/org.p0deje.Maccy"
    for folder in (trash, container):
        folder.mkdir(parents=True)
    said = " ".join(mac("python", "-c", _PROTECTED, "scan").stderr.split())
    assert all(str(folder) in said for folder in (trash, container))
    assert "give your terminal Full Disk Access" in said
    assert "2 paths skipped" in said
    assert not json.loads(mac("python", "-c", _PROTECTED, "prove", "--json").stdout)["complete"]
    named = mac("python", "-c", _PROTECTED, "scan", str(trash))
    assert named.returncode == 21
    assert named.stderr.count("Full Disk Access") == 1
