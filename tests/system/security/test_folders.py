"""Whatever a folder holds: every command ends in time, in bounds, runs nothing of it, and the stored value is found."""

import json
import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from random import Random
from typing import NamedTuple

import pytest

from harness.plugin.repeats import rarely

from .folders import TRAPS, Place

VALUE = "planted-Value-98765-made-up"
SERVICE = "com.example.hostile"
_MOST_KIB = 300 * 1024
_MOST_SECONDS = 60.0
_FOLDERS = 7  # of each kind
_SIGNALLED = 128
_BUG = 70

_QUICK: dict[str, list[str]] = {
    "scan": ["scan", "--json", "--no-fwignore", "."],
    "prove": ["prove", "--json", "."],
    "migrate --dry-run": ["migrate", "--dry-run", "--no-input", "--json", "--timeout", "5"],  # a FIFO is waited for
}
_ALL = {
    **_QUICK,
    "scan --unknown": ["scan", "--unknown", "--no-fwignore", "--json", "."],
    "hook": ["scan", "--hook", "pre-commit"],
    "staged": ["scan", "--staged"],
    "doctor": ["doctor", "--json"],
    "run": ["run", "--", "/bin/true"],
    "get": ["get", "planted"],
    "migrate": ["migrate", "--no-input", "--json", "--timeout", "5"],
}


class Ended(NamedTuple):
    """How a command ended: its status, its output, its memory in KiB."""

    status: int
    out: bytes
    err: bytes
    peak: int


@pytest.fixture(scope="module")
def home(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A home whose vault holds one value."""
    home = tmp_path_factory.mktemp("home")
    home.chmod(0o700)
    done = _run(home, home, ["set", "planted"], stdin=VALUE.encode())
    assert done.status == 0, done.err
    return home


# Starts a program, notes its peak, and ends as it did.
_MEASURED = """
import os, sys
child = os.posix_spawn(sys.argv[2], sys.argv[2:], os.environ)
_, status, usage = os.wait4(child, 0)
with open(sys.argv[1], "w") as file:
    file.write(str(usage.ru_maxrss))
code = os.waitstatus_to_exitcode(status)
os._exit(code if code >= 0 else 128 - code)
"""


def _run(home: Path, folder: Path, arguments: Sequence[str], *, stdin: bytes = b"") -> Ended:
    (home / "vault").mkdir(mode=0o700, exist_ok=True)
    env = {
        "PATH": os.environ["PATH"],
        "HOME": str(home),
        "LANG": "C.UTF-8",
        "FACTORYWAGER_HOME": str(home / "vault"),
        "FACTORYWAGER_STORE": "vault",
        "FACTORYWAGER_SERVICE": SERVICE,
        "XDG_RUNTIME_DIR": str(home),
        "GIT_CONFIG_GLOBAL": "/dev/null",
    }
    program = Path(sys.executable).parent / "factorywager"  # the console script, as a user starts it
    with (home / "out").open("wb+") as out, (home / "err").open("wb+") as err, (home / "in").open("wb+") as given:
        given.write(stdin)
        given.seek(0)
        # a process begins with the peak of the one that started it, which is a small one here
        child = subprocess.Popen(
            [sys.executable, "-I", "-S", "-c", _MEASURED, home / "peak", program, *arguments],
            cwd=folder,
            env=env,
            stdin=given,
            stdout=out,
            stderr=err,
            start_new_session=True,
        )
        overdue = threading.Timer(_MOST_SECONDS, lambda: os.killpg(child.pid, signal.SIGKILL))
        overdue.start()
        child.wait()
        overdue.cancel()
        out.seek(0)
        err.seek(0)
        return Ended(child.returncode, out.read(), err.read(), int((home / "peak").read_text()))


@pytest.fixture
def traps(tmp_path: Path) -> Iterator[Path]:
    """Where traps are set; rm(1) removes them, because Python's own ways cannot remove 2,000 folders in one another."""
    yield tmp_path
    subprocess.run(["rm", "-rf", tmp_path], check=True)


def _set_trap(kind: str, tmp_path: Path, seed: int, *, large: bool) -> Place:
    place = Place(tmp_path / "folder", tmp_path / "canary", Random(f"{kind}{seed}"), large)
    place.folder.mkdir()
    place.write("planted.txt", f"token = {VALUE}\n")
    TRAPS[kind](place)
    return place


def _hold(home: Path, place: Place, name: str, arguments: Sequence[str]) -> None:
    begun = time.monotonic()
    ended = _run(home, place.folder, arguments)
    seconds, err = time.monotonic() - begun, ended.err[-2000:].decode(errors="replace")
    said = f"{name}: status {ended.status}, {seconds:.1f} s\n{err}"
    assert 0 <= ended.status < _SIGNALLED, said
    assert ended.status != _BUG, said
    assert b"Traceback" not in ended.err, said
    assert ended.peak <= _MOST_KIB, f"{name}: {ended.peak} KiB"
    assert not place.canary.exists(), f"{name} ran something"
    assert b"\x1b" not in ended.err + ended.out, f"{name} writes escapes"
    if name in ("scan", "prove", "scan --unknown"):
        assert VALUE.encode() not in ended.out, name
        assert b"planted.txt" in ended.out, said
        json.loads(ended.out)


@pytest.mark.long
@pytest.mark.parametrize("kind", TRAPS)
def test_commands_are_safe_in_a_malicious_folder(kind: str, traps: Path, home: Path) -> None:
    place = _set_trap(kind, traps, 0, large=False)
    for name, arguments in _QUICK.items():
        _hold(home, place, name, arguments)


@pytest.mark.long
@pytest.mark.timeout(_FOLDERS * len(_ALL) * _MOST_SECONDS)  # each command has a deadline of its own
@pytest.mark.parametrize("kind", TRAPS)
def test_all_commands_are_safe_in_many_large_malicious_folders(kind: str, traps: Path, home: Path) -> None:
    """7 of each of the 29 kinds are 203 folders, with ``--share 100``."""
    for seed in range(rarely(_FOLDERS)):
        (traps / str(seed)).mkdir()
        place = _set_trap(kind, traps / str(seed), seed, large=True)
        for name, arguments in _ALL.items():
            _hold(home, place, name, arguments)
