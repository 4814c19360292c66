"""`fw checkup` in the Darwin-like setting."""

import json
from collections.abc import Callable
from pathlib import Path
from subprocess import CompletedProcess

import pytest

pytestmark = pytest.mark.long

Mac = Callable[..., CompletedProcess[str]]

LINE = "API_TOKEN=q7Zk2Lm9Xw4Rt8Bv1Nc6Hy3Jd5Fs0PgA\n"
PRIVATE = [
    "Pictures/Photos Library.photoslibrary",
    "Music/Music",
    "Movies/TV",
    "Library/Application Support/com.apple.TCC",
    "Library/Application Support/AddressBook",
    "Library/Mail",
    ".Trash",
]

# A mock of macOS: it denies the folders in DENIED with EPERM, and a file or folder with "icloud" in its path is
# dataless.  It prints each access that would open a dialog or start a download.
_MACOS = """
import errno, json, os, sys
from factorywager.cli.main import program

DENIED, stat = json.loads(sys.argv.pop(1)), os.stat

class Dataless:
    st_flags = 0x40000000
    def __init__(self, status): self._status = status
    def __getattr__(self, name): return getattr(self._status, name)

def is_dataless(path): return str(path).endswith(("icloud", "evicted/.env"))

def guard(event, arguments):
    if event in ("open", "os.scandir", "os.listdir"):
        path = str(arguments[0])
        if is_dataless(path) or any(f"/{name}/" in f"{path}/" for name in DENIED):
            print("TOUCHED", path, file=sys.stderr)
            raise OSError(errno.EPERM, os.strerror(errno.EPERM), path)

os.stat = lambda path, **more: Dataless(stat(path, **more)) if is_dataless(path) else stat(path, **more)
sys.addaudithook(guard)
del sys.argv[0]
program()
"""


def _write_files(home: Path, *names: str) -> None:
    for name in names:
        (home / name).parent.mkdir(parents=True, exist_ok=True)
        (home / name).write_text(LINE)


def _check(mac: Mac, denied: list[str], *paths: str) -> CompletedProcess[str]:
    return mac("python", "-c", _MACOS, json.dumps(denied), "fw", "checkup", "--json", *paths)


def test_checkup_exits_with_0_after_its_suggested_fix_is_run(mac: Mac, tmp_path: Path) -> None:
    _write_files(tmp_path, "Documents/it's my $shop/.env", *(f"{name}/settings.json" for name in PRIVATE))
    done = _check(mac, PRIVATE)
    (finding,) = json.loads(done.stdout)["findings"]
    assert done.returncode == 20, done.stderr
    assert "TOUCHED" not in done.stderr, done.stderr
    assert mac("sh", "-c", finding["command"]).returncode == 0
    assert _check(mac, PRIVATE).returncode == 0


def test_checkup_points_to_the_privacy_settings_if_macos_denies_access_to_a_folder(mac: Mac, tmp_path: Path) -> None:
    _write_files(tmp_path, "Documents/shop/.env")
    done = _check(mac, ["Documents"])
    (gap,) = json.loads(done.stdout)["unchecked"]
    assert done.returncode == 21
    assert gap["where"] == str(tmp_path / "Documents")
    assert "Privacy & Security" in gap["why"]
    assert "TOUCHED" not in _check(mac, ["Documents"], ".").stderr


def test_icloud_placeholders_are_reported_and_not_downloaded(mac: Mac, tmp_path: Path) -> None:
    _write_files(tmp_path, "Desktop/evicted/.env", "Desktop/icloud/.env")
    done = _check(mac, [])
    gaps = {gap["where"]: gap["why"] for gap in json.loads(done.stdout)["unchecked"]}
    names = ("Desktop/evicted/.env", "Desktop/icloud")
    assert gaps == {str(tmp_path / name): "only in the cloud, and was not downloaded" for name in names}
    assert done.returncode == 21
    assert "TOUCHED" not in done.stderr
