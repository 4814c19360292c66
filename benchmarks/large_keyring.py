"""Measures `status` and `scan --staged` as GNOME Keyring grows: ``python benchmarks/large_keyring.py [ROUNDS]``.

The project has 20 secrets, and the other entries are in services of the same size. Times are CPU seconds.
"""

# ruff: noqa: T201, S603 - a program for the terminal, with its own argument lists

import os
import subprocess
import sys
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from hashlib import sha256
from pathlib import Path
from typing import Final

sys.path.insert(1, str(Path(__file__).parent.parent / "tests"))  # the script's own directory comes first

from daemons import format_keyring_file

from harness.servers.bus import Bus
from harness.servers.gnome_keyring import GnomeKeyring
from harness.servers.raw_service import BUN_SCHEMA, LOGIN

ROUNDS: Final = 3
SIZES: Final = (300, 3000)
SERVICE_SIZE: Final = 20
FW: Final = (sys.executable, "-m", "factorywager")


def start_keyring(stack: ExitStack, size: int) -> GnomeKeyring:
    """Start a keyring with ``size`` entries. Its home is a project with one staged file."""
    bus = Bus()
    stack.callback(bus.stop)
    entries = [
        (f"com.example.app{number // SERVICE_SIZE}", f"key-{number}", sha256(b"%d" % number).hexdigest()[:32])
        for number in range(size)
    ]
    folder = bus.home / ".local/share/keyrings"
    folder.mkdir(0o700, parents=True)
    (folder / "bench.keyring").write_text(format_keyring_file("bench", entries))
    keyring = GnomeKeyring(bus).start()
    stack.callback(keyring.stop)
    with keyring.raw() as raw:
        raw.unlock("", LOGIN.replace("login", "bench"))
    declarations = "".join(f"[secrets.KEY_{number}]\n" for number in range(SERVICE_SIZE))
    (bus.home / "app").mkdir()
    (bus.home / "app/factorywager.toml").write_text(f'[project]\nname = "com.example.app0"\n{declarations}')
    run_in_project(keyring, "git", "init")
    run_in_project(keyring, "git", "add", ".")
    run_in_project(keyring, *FW, "allow")
    return keyring


def run_in_project(keyring: GnomeKeyring, *words: str) -> None:
    subprocess.run(words, cwd=keyring.bus.home / "app", env=keyring.bus.env, capture_output=True, check=True)


def read_names(keyring: GnomeKeyring) -> None:
    """Ask for the name of every item, without FactoryWager."""
    with keyring.raw() as raw:
        for item in raw.search({"xdg:schema": BUN_SCHEMA}):
            raw.attributes(item)


def read_cpu_seconds(keyring: GnomeKeyring) -> tuple[float, float]:
    """Return the time of the finished commands, and the keyring's (utime and stime in proc(5))."""
    fields = Path(f"/proc/{keyring.process.pid}/stat").read_text().rpartition(")")[2].split()
    own = os.times()
    return own.children_user + own.children_system, (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def measure(keyring: GnomeKeyring, action: Callable[[], None]) -> tuple[float, float]:
    """Return the total time, and the keyring's share of it."""
    before = read_cpu_seconds(keyring)
    action()
    after = read_cpu_seconds(keyring)
    return sum(after) - sum(before), after[1] - before[1]


def main() -> None:
    rounds = int(sys.argv[1]) if sys.argv[1:] else ROUNDS
    cases = {
        "`fw status`": (run_in_project, *FW, "status", "--timeout=600"),
        "`fw scan --staged`": (run_in_project, *FW, "scan", "--staged", "--timeout=600"),
        "the keyring alone, returning every name": (read_names,),
    }
    with ExitStack() as stack:
        keyrings = [start_keyring(stack, size) for size in SIZES]
        for title, (function, *arguments) in cases.items():
            small, large = (
                min(measure(keyring, partial(function, keyring, *arguments)) for _ in range(rounds))
                for keyring in keyrings
            )
            cells = " | ".join(f"{total:.2f} ({share:.2f})" for total, share in (small, large))
            print(f"| {title} | {cells} | {large[0] / small[0]:.1f} \N{MULTIPLICATION SIGN} |")


if __name__ == "__main__":
    main()
