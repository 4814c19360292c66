"""Search processes and logs: the environments and arguments of processes, and systemd's journal."""

import os
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final

from factorywager.errors import DeadlineError, PlatformError
from factorywager.flow import Deadline
from factorywager.flow.time_slices import Steps
from factorywager.system.child import ChildProcess
from factorywager.system.processes import Command, find_program

from .finding import Findings, HitLocation, ScanTarget
from .locator import FileLocator
from .program_output import cancelable_read
from .scanner import Scanner

if TYPE_CHECKING:
    from factorywager.matching.copies import Hit

    from .locator import Window

_PROC: Final = Path("/proc")
_PARTS: Final = ("environ", "cmdline")
_CURSOR: Final = b"__CURSOR="
_TIMEOUT: Final = 60.0  # seconds without a byte from journalctl
_JOURNALS: Final = ("/var/log/journal", "/run/log/journal")  # systemd-journald(8)


def is_place_available(place: str) -> bool:
    """Whether this system has the place ``process`` (Linux's ``/proc``), or ``journal``."""
    is_linux = sys.platform == "linux"
    if place == "process" or not is_linux:
        return is_linux
    try:
        find_program("journalctl", os.environ)
    except PlatformError:
        return any(map(os.path.isdir, _JOURNALS))
    return True


def search_processes(scanner: Scanner, findings: Findings, proc: Path = _PROC) -> Steps[None]:
    """Search the environment and the arguments of every process (proc(5)); those of other users are skipped."""
    try:
        numbers = sorted(int(name) for name in os.listdir(proc) if name.isdigit())  # names only
    except OSError:
        findings.skip(str(proc), "not mounted")
        return

    for number in numbers:
        for part in _PARTS:
            path = f"{proc}/{number}/{part}"
            try:
                with open(path, "rb", buffering=0) as file:  # a thousand of them
                    if part == "environ":
                        findings.searched["process"] += 1
                    yield from scanner.stream(FileLocator(ScanTarget("process", path)), file.readinto)
            except FileNotFoundError, ProcessLookupError:
                continue  # it has ended
            except OSError:
                findings.skip(path, "not readable by this user")


def search_journal(
    scanner: Scanner, findings: Findings, since: float | None = None, more: Sequence[str] = ()
) -> Steps[None]:
    """Search the part of systemd's journal that this user may read, with all fields of each message."""
    arguments = ["--quiet", "--no-pager", "--all", "--output=export", *more]
    if since is not None:
        arguments.append(f"--since=@{since:.0f}")

    try:
        program = find_program("journalctl", os.environ)
    except PlatformError:
        findings.skip("journal", "journalctl is not installed")
        return

    try:
        with ChildProcess(Command([program, *arguments], os.environ)) as child:
            yield from scanner.stream(JournalLocator(), cancelable_read(child, _TIMEOUT))
            status = child.wait(Deadline(_TIMEOUT))
    except (PlatformError, DeadlineError) as error:
        findings.skip("journal", error.message)
        return

    if status:
        findings.skip("journal", "not readable by this user")
    else:
        findings.searched["journal"] += 1


class JournalLocator:
    """Locates a hit by its message's cursor, which `journalctl --cursor=…` takes."""

    is_one = False

    def advance(self, window: Window) -> None:
        """Nothing to take in: the cursor is looked up for each hit."""

    def locate(self, window: Window, hit: Hit) -> HitLocation | None:
        begin = window.buffer.rfind(_CURSOR, 0, hit.begin)
        end = window.buffer.find(b"\n", max(0, begin), hit.begin)
        path = "journal"
        if 0 <= begin < end:
            path += ":" + window.buffer[begin + len(_CURSOR) : end].decode("ascii", "replace")
        return HitLocation(ScanTarget("journal", path), None, window.base + hit.begin)

    def forget(self, window: Window, size: int) -> None:
        """Nothing to keep."""
