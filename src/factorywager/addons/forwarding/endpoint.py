"""`SocketEndpoint`: the local socket, and the command during which it is served."""

import errno
import os
import signal
import socket
import stat
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable, Sequence
from contextlib import ExitStack, suppress
from typing import Final

from factorywager.errors import ArgumentValueError, ConflictError, PlatformError
from factorywager.system.files.private import make_private_directory, try_remove
from factorywager.system.launch import Program, make_start_error
from factorywager.system.libc import LISTEN_BACKLOG

from .server import ForwardingServer

if sys.platform == "win32":
    raise ImportError("this module is for Unix")

SOCKET_NAME: Final = "socket"

_MAX_PATH: Final = 100  # bytes; sun_path has 104 on macOS and 108 on Linux

# Cleans up after `kill -9`. Its input is the command's PID, if there is one, and "done" after an orderly exit.
_JANITOR: Final = """
trap '' HUP INT QUIT TERM
while read -r line; do [ "$line" = done ] && exit; pid=$line; done
rm -f -- "$1"; [ -z "$2" ] || rmdir -- "$2"; [ -z "$pid" ] || kill "$pid"
"""


class SocketEndpoint:
    """A listening socket in a private directory.

    Args:
        directory: created if necessary, and kept afterwards, so that a container's mount stays valid. ``None`` for a
            temporary one.
    """

    path: str

    def __init__(self, directory: str | None) -> None:
        temporary = "" if directory is not None else _make_temporary()
        self.path = os.path.join(os.path.abspath(directory or temporary), SOCKET_NAME)

        with ExitStack() as stack:
            if temporary:
                stack.callback(_remove_directory, temporary)
            else:
                _prepare_directory(self.path)

            self._listener = stack.enter_context(socket.socket(socket.AF_UNIX))
            try:
                self._listener.bind(self.path)
                stack.callback(try_remove, self.path)
                os.chmod(self.path, 0o600)
                self._listener.listen(LISTEN_BACKLOG)
                self._janitor = subprocess.Popen(  # noqa: S603
                    ["/bin/sh", "-c", _JANITOR, "fw", self.path, temporary],
                    bufsize=0,
                    stdin=subprocess.PIPE,
                    stdout=subprocess.DEVNULL,
                    stderr=subprocess.DEVNULL,
                    env={"PATH": os.environ.get("PATH", os.defpath)},
                    start_new_session=True,
                )
            except OSError as error:
                raise PlatformError(f"cannot listen on {self.path}: {error.strerror}") from None
            self._cleanup = stack.pop_all()

    def close(self) -> None:
        self._cleanup.close()
        with self._janitor:
            self._tell_janitor("done")

    def serve_during(self, argv: Sequence[str], answer: Callable[[bytes], bytes]) -> int:
        """Serve while a command runs, and return its exit status. Without a command, serve until a signal arrives.

        Raises:
            NotStartedError: the command cannot be started.
        """
        child: subprocess.Popen[bytes] | None = None
        early: list[int] = []

        def handle_signal(number: int, frame: object) -> None:
            if child is None:
                early.append(number)
                if not argv:
                    stopper.close()
            elif number not in (signal.SIGINT, signal.SIGQUIT) or not _is_foreground():  # the terminal sent it to both
                child.send_signal(number)

        def wait_for_child(child: subprocess.Popen[bytes]) -> None:
            child.wait()
            stopper.close()

        stop, stopper = socket.socketpair()
        with stop, stopper, ExitStack() as handlers:
            for number in (signal.SIGHUP, signal.SIGINT, signal.SIGQUIT, signal.SIGTERM):
                if signal.getsignal(number) != signal.SIG_IGN:  # as under nohup
                    handlers.callback(signal.signal, number, signal.signal(number, handle_signal))
            if argv:
                child = _start_command(argv)
                handlers.callback(child.terminate)  # in case serving fails; no effect once it has exited
                self._tell_janitor(str(child.pid))
                threading.Thread(target=wait_for_child, args=(child,), daemon=True).start()
                for missed in early:
                    child.send_signal(missed)
            ForwardingServer(self._listener, answer).serve_until(stop)
        status = 0 if child is None else child.wait()
        return status if status >= 0 else 128 - status

    def _tell_janitor(self, line: str) -> None:
        assert self._janitor.stdin is not None
        with suppress(OSError):
            self._janitor.stdin.write(f"{line}\n".encode())


def _start_command(argv: Sequence[str]) -> subprocess.Popen[bytes]:
    try:
        return subprocess.Popen(argv, close_fds=False)  # noqa: S603 - the user's command, with the shell's descriptors
    except OSError as error:
        program = Program([*map(os.fsencode, argv)], os.environb)
        raise make_start_error(program, OSError(error.errno, error.strerror)) from None


def _is_foreground() -> bool:
    with suppress(OSError), open("/dev/tty", "rb", buffering=0) as terminal:
        return os.tcgetpgrp(terminal.fileno()) == os.getpgrp()
    return False


def _make_temporary() -> str:
    """Create a private directory whose path is short, and has nothing that `ssh -R` would interpret."""
    for base in (os.environ.get("XDG_RUNTIME_DIR", ""), tempfile.gettempdir(), "/tmp"):  # noqa: S108
        if os.path.isabs(base) and len(os.fsencode(base)) < _MAX_PATH - 25 and set(base).isdisjoint(":%$[]\\"):
            with suppress(OSError):
                return tempfile.mkdtemp(prefix="fw-ssh-", dir=base)
    raise PlatformError("cannot create a directory for the socket", hint="set TMPDIR to a writable directory")


def _remove_directory(path: str) -> None:
    with suppress(OSError):
        os.rmdir(path)


def _prepare_directory(path: str) -> None:
    """Create the socket's directory, and remove a socket that nothing listens on."""
    if len(os.fsencode(path)) > _MAX_PATH:
        raise ArgumentValueError(f"{path} is too long for a Unix socket", hint="use a directory with a shorter path")
    make_private_directory(os.path.dirname(path))
    if not os.path.lexists(path):
        return
    with socket.socket(socket.AF_UNIX) as probe:
        probe.setblocking(False)
        if not stat.S_ISSOCK(os.lstat(path).st_mode) or probe.connect_ex(path) != errno.ECONNREFUSED:
            raise ConflictError(
                f"{path} is in use", hint="stop the other `fw project forward`, or use another directory"
            )
    try_remove(path)
