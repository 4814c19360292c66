"""Read a key or a passphrase from the private file or the pipe (``<(…)``) that a user names."""

import os
import stat
from typing import Final

from factorywager.errors import ArgumentValueError
from factorywager.flow.request import Deadline
from factorywager.model import Secret
from factorywager.model.paths import identify_path

from .descriptor import FileErrors
from .private import read_private
lazy from .reading import FileKind, read_user_file

_DESCRIPTOR_PATHS: Final = ("/dev/fd/", "/proc/self/fd/", "/dev/stdin")
_PIPE_TIMEOUT: Final = 60  # seconds; its writer may ask for a PIN

# A pipe can be read only once, and one command may need the key several times.  By device and inode.
_pipe_contents: dict[tuple[int, int], Secret] = {}


def is_descriptor_path(path: str) -> bool:
    """Whether a path names a file descriptor, and so means something else in another process."""
    return path.startswith(_DESCRIPTOR_PATHS)


def read_key_file(path: str, into: memoryview, errors: FileErrors) -> int | None:
    """Read a key into the caller's memory, and return its full size; ``None`` if there is no such file.

    Symbolic links are followed, because Kubernetes and dotfile managers provide keys that way.

    Raises:
        AccessDeniedError, PlatformError: see `read_private`.
        ArgumentValueError: it is an empty pipe.
        TooLongError, DeadlineError: it is a pipe whose writer sent too much, or did not finish.
    """
    pipe = _identify_pipe(path)
    if pipe is None:
        status = read_private(identify_path(path), into, errors._replace(owner_hint="or use a copy that you own"))
        return None if status is None else status.st_size
    if pipe not in _pipe_contents:
        _pipe_contents[pipe] = _read_pipe(path, len(into), errors)
    with _pipe_contents[pipe].bytes as view:
        size = min(len(view), len(into))
        into[:size] = view[:size]
        return len(view)


def _identify_pipe(path: str) -> tuple[int, int] | None:
    """The device and inode of a pipe that this process has inherited; ``None`` for any other path."""
    if not is_descriptor_path(path):
        return None
    try:
        status = os.stat(path)
    except OSError:
        return None
    return (status.st_dev, status.st_ino) if stat.S_ISFIFO(status.st_mode) else None


def _read_pipe(path: str, max_size: int, errors: FileErrors) -> Secret:
    raw = read_user_file(path, FileKind("a key", max_size, errors), Deadline(_PIPE_TIMEOUT)).raw
    if not raw:
        raise ArgumentValueError(
            f"{path} is an empty pipe",
            hint="check the command that writes it; a pipe can be read only once, so give each `fw` command its own",
        )
    return Secret(raw)
