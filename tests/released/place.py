"""`Place`: where a released home is as it was left: at the same path, and in the same days.

The records of a migration name its files by their whole paths, and everything that can be undone has an end.  So a home
is always at `MOUNT`, in a mount namespace of the program that uses it, and that program's clock goes behind
(``machine.c``).
"""

import lzma
import os
import subprocess
import sys
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

import pytest

from harness.parts import require
from harness.preloaded import Preloaded
from harness.runner import Result
from harness.servers.bus import Bus
from harness.servers.gnome_keyring import GnomeKeyring

from .checks import Line

MOUNT = "/srv"  # a directory that every Linux has (FHS 3.0, 3.17) and few programs live in

_PATIENCE = 120.0


def inside(directory: Path, at: str = "", *, alone: bool = True) -> list[str]:
    """What a command line begins with whose program sees ``directory`` as `MOUNT`, and runs in its folder ``at``.

    Args:
        alone: without a network, so that nothing is sent to where a server once was.
    """
    (unshare,) = require("unshare")
    mounting = f'mount --bind "$1" {MOUNT}; cd "{MOUNT}/$2"; shift 2; exec "$@"'
    shell = ["sh", "-ec", mounting, "sh", str(directory), at]
    places = ["--mount", "--net"] if alone else ["--mount"]
    if os.geteuid() == 0:
        return [unshare, *places, *shell]
    oneself = [unshare, "--user", f"--map-user={os.geteuid()}", f"--map-group={os.getegid()}"]
    return [unshare, "--user", "--map-root-user", *places, *shell, *oneself]


def machine(directory: Path) -> Path:
    """The library that programs at `MOUNT` preload, compiled into this directory."""
    (compiler,) = require("gcc")
    made = directory / "machine.so"
    options = ["-std=gnu11", "-Wall", "-Wextra", "-Werror", "-O1", "-shared", "-fPIC"]
    subprocess.run([compiler, *options, "-o", made, Path(__file__).with_name("machine.c")], check=True, timeout=60)
    return made


def environment(library: Path, variables: Mapping[str, str]) -> dict[str, str]:
    """That of a person's shell at `MOUNT`, without a desktop, and with these variables."""
    return {
        "PATH": f"{MOUNT}/home/.local/bin:{os.environ['PATH']}",
        "LANG": "C.UTF-8",
        "TZ": "UTC",
        "COLUMNS": "120",
        "HOME": f"{MOUNT}/home",
        "XDG_RUNTIME_DIR": f"{MOUNT}/run",
        "DBUS_SESSION_BUS_ADDRESS": "disabled:",  # no transport of the D-Bus Specification: there is no bus
        "FACTORYWAGER_STORE": "vault",
        "LD_PRELOAD": str(library),
        **variables,
    }


@contextmanager
def desktop(home: Path) -> Iterator[str]:
    """The address of a session bus with GNOME Keyring, whose files are in this home."""
    bus = Bus()
    bus.home = home / "home"
    keyring = GnomeKeyring(bus)
    try:
        keyring.start()
        yield bus.address
    finally:
        keyring.stop()
        bus.stop()


class Place:
    """Today's program in released homes, one after the other.

    Args:
        directory: an empty one.

    Attributes:
        home: what is at `MOUNT`.
    """

    def __init__(self, directory: Path) -> None:
        self.home = directory / "home"
        self.home.mkdir()
        if subprocess.run([*inside(self.home), "true"], capture_output=True, check=False).returncode != 0:
            pytest.skip("needs root, or user namespaces, to put a home where it was")
        own = {name: value for name, value in os.environ.items() if name.startswith(("PYTHON", "COVERAGE"))}
        self._env = {**own, **environment(machine(directory), {"PYTHON": sys.executable})}
        self._programs = Preloaded(inside(self.home), self._env)
        self._behind = 0

    def move_in(self, archive: Path, made: int) -> None:
        """Put what was packed at this time in the place of what is here, and turn the clock back to it."""
        plain = self.home.with_name(f"{made}.tar")
        if not plain.exists():
            plain.write_bytes(lzma.decompress(archive.read_bytes()))
        # tarfile would take ten times as long
        change = 'find "$1" -mindepth 1 -delete; tar -xp --warning=no-timestamp -f "$2" -C "$1"'
        subprocess.run(["sh", "-ec", change, "sh", self.home, plain], check=True, timeout=60)
        self._behind = int(time.time()) - made

    def run(self, line: Line, bus: str = "") -> Result:
        """Give this command line to today's program, or to the one that it names."""
        env = {**self._env, "CLOCK_BEHIND": str(self._behind), **line.variables(bus)}
        if line.program:
            argv = [*inside(self.home, line.at), *require(line.program), *line.words]
            done = subprocess.run(argv, input=line.stdin.encode(), capture_output=True, env=env, timeout=_PATIENCE)
            return Result(done.returncode, done.stdout, done.stderr.decode())
        status, out, err = self._programs.run(line.words, line.stdin.encode(), env, Path(MOUNT, line.at), _PATIENCE)
        return Result(status, out, err.decode())
