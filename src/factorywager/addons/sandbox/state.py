"""`SharedState`: a directory in our state directory that all sandboxes of one project or repository share."""

import json
import os
import re
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final, Literal

from factorywager.errors import CorruptError, PlatformError, UnavailableError
from factorywager.model.digests import sha256
from factorywager.model.home import state_directory
from factorywager.model.stored_format import StoredFormat
from factorywager.system.files.private import make_private_directory

from .untrusted import read_file, write_file

FORMAT: Final = StoredFormat("a sandbox's record", 1)

_LOCK_TIMEOUT: Final = 60.0  # seconds for which another sandbox may be starting or ending


def locate_state(path: str, kind: str) -> str:
    """Return the directory for one kind of state about a path."""
    state = state_directory()
    if state is None:
        raise UnavailableError("cannot keep the sandbox's files: no home directory found", hint="set HOME")
    name = re.sub(r"[^\w.-]", "_", os.path.basename(path), flags=re.ASCII)[:40]
    return f"{os.path.realpath(state)}/sandboxes/{name}-{sha256(os.fsencode(path)).hexdigest()[:12]}/{kind}"


def read_record(directory: str) -> dict[str, Any]:
    """Return the record in a state directory, which is empty before the first run.

    Raises:
        CorruptError: it is damaged.
        UnavailableError: a later version wrote it.
    """
    path = f"{directory}/record.json"
    try:
        record: dict[str, Any] = json.loads(read_file(path) or b"{}")
        FORMAT.check_version(record.get("format"))
    except ValueError, AttributeError:
        raise CorruptError(f"{path} is damaged", hint="remove it; the sandbox's files are kept") from None
    return record


class SharedState:
    """A JSON record, and locks that tell whether other sandboxes are running. The kernel frees them after a kill.

    Attributes:
        record: valid inside `update`, which saves it.
    """

    def __init__(self, path: str, kind: str) -> None:
        self.directory = locate_state(path, kind)
        make_private_directory(self.directory)
        self.record: dict[str, Any] = {}
        self._running: int | None = None

    @contextmanager
    def update(self, *, running: bool) -> Iterator[bool]:
        """Lock and load the record. Yield whether no other sandbox is running.

        Args:
            running: whether this sandbox counts as running afterwards.
        """
        lock = self._open("lock")
        try:
            limit = time.monotonic() + _LOCK_TIMEOUT
            while not _lock(lock, "EX"):
                if time.monotonic() > limit:
                    raise PlatformError(
                        f"another sandbox has locked {self.directory}", hint="wait until it has started or ended"
                    )
                time.sleep(0.02)

            self.record = read_record(self.directory)
            if self._running is None:
                self._running = self._open("running")
            try:
                yield _lock(self._running, "EX")
            finally:
                _lock(self._running, "SH" if running else "UN")
                self.save()
        finally:
            os.close(lock)

    def save(self) -> None:
        """Write the record now, before a step that the next run must know about if this one is killed."""
        write_file(f"{self.directory}/record.json", json.dumps({**self.record, "format": FORMAT.number}).encode())

    def _open(self, name: str) -> int:
        return os.open(f"{self.directory}/{name}", os.O_RDWR | os.O_CREAT, 0o600)


def _lock(descriptor: int, kind: Literal["EX", "SH", "UN"]) -> bool:
    """Call flock(2) without waiting, and return whether it succeeded."""
    if sys.platform != "linux":
        raise NotImplementedError
    import fcntl  # noqa: PLC0415 - not on Windows

    try:
        fcntl.flock(descriptor, getattr(fcntl, f"LOCK_{kind}") | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True
