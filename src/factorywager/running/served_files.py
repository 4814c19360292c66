"""Keep the values that `fw project env-file` serves from commands behind the broker. This only prevents accidents."""

import os
import re
import stat
import sys
import time
from collections.abc import Iterable
from contextlib import suppress
from typing import Final

from factorywager.model.paths import format_path
from factorywager.model.settings import BROKER
from factorywager.system.files.reading import read_regular_file

_OPEN_TIMEOUT: Final = 0.5  # seconds for a reader's open(2) to return; another user's process is never found
_POLL_INTERVAL: Final = 0.005
_MAX_BYTES: Final = 1 << 23  # bytes of an environment (execve(2))


def is_read_under_broker(pipe: int) -> bool:
    """Whether a process behind a broker has this named pipe open for reading.  Only Linux can tell."""
    if sys.platform != "linux":
        return False
    if not any(map(_has_broker, _list_processes())):
        return False

    pipe_stat, deadline = os.fstat(pipe), time.monotonic() + _OPEN_TIMEOUT
    while (
        not (readers := [process for process in _list_processes() if _is_reading(process, pipe_stat)])
        and time.monotonic() < deadline
    ):
        time.sleep(_POLL_INTERVAL)
    return any(map(_is_under_broker, readers))


def find_unguarded_files(directories: Iterable[str]) -> list[str]:
    """Return the files in these directories that `env-file` seems to serve without knowing who reads them."""
    paths = []
    for directory in dict.fromkeys(directories):
        with suppress(OSError), os.scandir(directory) as entries:
            for entry in entries:
                if entry.is_symlink():
                    is_served = bool(re.fullmatch(r"/proc/\d+/fd/\d+", os.readlink(entry))) and os.path.exists(entry)
                else:
                    is_served = sys.platform == "darwin" and "env" in entry.name and stat.S_ISFIFO(entry.stat().st_mode)
                if is_served:
                    paths.append(format_path(entry))
    return paths


def _list_processes() -> list[str]:
    return [name for name in os.listdir("/proc") if name.isdigit()]


def _read_file(process: str, name: str) -> bytes:
    try:
        return read_regular_file(f"/proc/{process}/{name}", _MAX_BYTES)
    except OSError:  # it has ended, or is another user's
        return b""


def _has_broker(process: str) -> bool:
    return f"\0{BROKER}=".encode() in b"\0" + _read_file(process, "environ")


def _is_under_broker(process: str) -> bool:
    """Ancestors count too, because agents filter the variables of what they start."""
    while not _has_broker(process):
        fields = _read_file(process, "stat").rpartition(b")")[2].split()
        if not fields:
            return False
        process = fields[1].decode()
    return True


def _is_reading(process: str, pipe: os.stat_result) -> bool:
    with suppress(OSError), os.scandir(f"/proc/{process}/fd") as descriptors:
        for descriptor in descriptors:
            with suppress(OSError):
                # The pipe is replaced as soon as it is opened.  The mode of the link says how it was opened (proc(5)).
                is_candidate = (
                    os.readlink(descriptor).endswith(" (deleted)") and os.lstat(descriptor).st_mode & stat.S_IRUSR
                )
                if is_candidate and os.path.samestat(os.stat(descriptor), pipe):
                    return True
    return False
