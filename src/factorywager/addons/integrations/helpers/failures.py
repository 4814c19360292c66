"""Recent credential requests that failed.  Most tools report such a failure as a different one: "401", "not found".

A line has the time, the tool, the place and the error's code; never a value.
"""

import json
import os
import time
from collections.abc import Sequence
from typing import Final

from factorywager.detection.login import strip_login
from factorywager.errors import FactoryWagerError
from factorywager.model.home import state_directory
from factorywager.model.named_tuple import NamedTuple
from factorywager.model.settings import Settings
from factorywager.system.files.private import make_private_directory
from factorywager.system.files.reading import read_trusted_file
from factorywager.system.files.writing import append, write_atomically

# The reason for the requests of tools that `fw integrate` has started: their failures are reported at once.
VERIFICATION_REASON: Final = "factorywager integrate makes sure of the answer"

_MAX_LOG_SIZE: Final = 1 << 16  # bytes of the file; then only the latest are kept
_LINES_KEPT: Final = 50
_MAX_PLACE_LENGTH: Final = 200  # characters: places come from other programs


class HelperFailure(NamedTuple):
    """A request that failed.

    Attributes:
        time: seconds since 1970.
        place: the host, URL or profile, without login and query; empty if the tool had not named it yet.
        code: the error's.
    """

    time: int
    tool: str
    place: str
    code: str


def _path() -> str | None:
    state = state_directory()
    return state and f"{state}{os.sep}helpers.log"


def record_failure(tool: str, place: str, error: FactoryWagerError) -> None:
    """Record a failure. One that cannot be written is dropped, because the tool is waiting."""
    path = _path()
    if path is None or Settings.current().reason == VERIFICATION_REASON:
        return

    place = strip_login(place).partition("?")[0][:_MAX_PLACE_LENGTH]
    line = json.dumps(HelperFailure(int(time.time()), tool, place, error.code)).encode() + b"\n"
    try:
        make_private_directory(os.path.dirname(path))
        before = read_trusted_file(path, 2 * _MAX_LOG_SIZE) or b""
        if not before:
            write_atomically(path, line, 0o600)
        elif len(before) > _MAX_LOG_SIZE:
            write_atomically(path, b"".join([*before.splitlines(keepends=True)[-_LINES_KEPT:], line]), 0o600)
        else:
            append(path, line)
    except FactoryWagerError:
        return


def read_recent_failures(number: int) -> Sequence[HelperFailure]:
    """Return the most recent failures, the latest first."""
    path = _path()
    try:
        lines = ((path and read_trusted_file(path, 2 * _MAX_LOG_SIZE)) or b"").splitlines()
    except FactoryWagerError:
        return []
    failures = []
    for line in reversed(lines[-number:]):
        try:
            when, tool, place, code = json.loads(line)
            failures.append(HelperFailure(int(when), str(tool), str(place), str(code)))
        except ValueError, TypeError:
            continue  # a line that was cut off
    return failures
