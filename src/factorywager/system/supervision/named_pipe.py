"""`NamedPipe`: a FIFO that serves each reader separately, and is removed when we exit or are killed.

All readers of a pipe share one stream. So as soon as a reader opens the path, a dedicated process puts a new pipe
there, and the reader has the old one to itself. That can take milliseconds on a busy machine, and a program that opens
the path in the meantime shares the previous reader's data.
"""

import errno
import os
import signal
import socket
import stat
import sys
import time
from contextlib import suppress
from typing import Final, NoReturn

from factorywager.errors import ConflictError, PlatformError
from factorywager.system.files.descriptor import DEFAULT_FILE_ERRORS

from .child import fork_child, run_after_exit

if sys.platform == "win32":
    raise ImportError("this module is for Unix")

_UNSUPPORTED: Final = (errno.EOPNOTSUPP, errno.EPERM, errno.ENOSYS, errno.EIO)  # a Windows drive in WSL, FAT, FUSE
_TRIES: Final = 10
_LAST_READERS: Final = 0.2  # seconds in which a reader that has found the path, and not opened it yet, is released


class NamedPipe:
    """A FIFO at a new path. Create it before reading any secret, because it forks.

    Raises:
        ConflictError: the path already exists.
        AccessDeniedError, NotFoundError, PlatformError: it cannot be made.
    """

    def __init__(self, path: str) -> None:
        self._path = os.path.abspath(path)
        directory, name = os.path.split(self._path)
        self._spare = os.path.join(directory, f".{name}.next")

        try:
            os.mkfifo(self._path, 0o600)
        except FileExistsError:
            raise make_exists_error(path) from None
        except (AttributeError, OSError) as error:
            if not isinstance(error, OSError) or error.errno in _UNSUPPORTED:
                raise PlatformError(
                    f"cannot create {path}: this file system does not support named pipes (FIFOs)",
                    hint="use `fw run` to pass the secrets as environment variables",
                ) from None
            raise DEFAULT_FILE_ERRORS.translate(error, path, "use") from None

        self._held = run_after_exit(lambda: _remove(self._path, self._spare))
        self._readers, child_socket = socket.socketpair()
        parent_pid = os.getpid()
        self._acceptor_pid = fork_child(lambda: self._open(child_socket, parent_pid))
        child_socket.close()

    def accept(self) -> int:
        """Wait for a reader; returns the descriptor to write its answer to.

        Raises:
            OSError: the pipe is gone.
        """
        _, descriptors, _, _ = socket.recv_fds(self._readers, 1, 1)
        if not descriptors:
            raise BrokenPipeError
        return descriptors[0]

    def close(self) -> None:
        """Remove it; a reader that waits for an answer gets an empty one."""
        with suppress(OSError):
            os.kill(self._acceptor_pid, signal.SIGKILL)
            os.waitpid(self._acceptor_pid, 0)
        _remove(self._path, self._spare)
        os.close(self._held)

    def _open(self, readers: socket.socket, parent: int) -> NoReturn:
        """In the helper process, open the pipe for each reader in turn, and send its descriptor to the parent."""
        os.close(self._held)
        while True:
            os.mkfifo(self._spare, 0o600)
            reader = os.open(self._path, os.O_WRONLY | os.O_CLOEXEC)
            if os.getppid() != parent:
                os._exit(0)
            os.rename(self._spare, self._path)
            socket.send_fds(readers, [b"."], [reader])
            os.close(reader)


def make_exists_error(path: str) -> ConflictError:
    """The error for a path that already exists."""
    if _is_pipe(path):
        return ConflictError(
            f"a named pipe already exists at {path}",
            hint="check whether another `fw project env-file` is using the pipe; if not, delete it",
        )
    return ConflictError(f"file already exists: {path}", hint="choose another path, or move the existing file away")


def _remove(path: str, spare: str) -> None:
    """Remove the pipe, and release its readers: open(2) would wait for a writer for ever.

    The process that opens the pipe for us may put a new one there at this moment, its last.
    """
    for _ in range(_TRIES):
        if not (_is_pipe(path) or _is_pipe(spare)):
            return
        with suppress(OSError):
            if _is_pipe(path):
                os.rename(path, spare)  # it cannot be found from here on
            # Opened this way, the pipe does not wait for a writer (fifo(7)).
            descriptor = os.open(spare, os.O_RDWR | os.O_NONBLOCK | os.O_CLOEXEC)
            os.unlink(spare)
            time.sleep(_LAST_READERS)
            os.close(descriptor)


def _is_pipe(path: str) -> bool:
    try:
        return stat.S_ISFIFO(os.lstat(path).st_mode)
    except OSError:
        return False
