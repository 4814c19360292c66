"""A helper process that tells whether a signal reached our whole process group or only us.

Ctrl-C signals the whole group, but `kill PID` only us. Linux lets the receiver tell these apart, macOS does not
(``psignal_internal`` in XNU's ``kern_sig.c``), and neither can identify `kill -PGID`. So a helper in our group blocks
every signal, and we ask it whether this one is pending there too.

A program with a terminal of its own is in another group, to which the helper passes such a signal. We cannot do that
ourselves, because the sandbox takes our signals as meant for the program alone.

It also kills the program if we are killed, which only Linux can do natively (prctl(2), PR_SET_PDEATHSIG).
"""

import os
import select
import signal
import socket
import struct
import sys
import time
from collections.abc import Iterable
from contextlib import suppress
from typing import Final, NoReturn, Self

from .child import close_other_descriptors, fork_child

if sys.platform == "win32":
    raise ImportError("this module is for Unix")

_MESSAGE: Final = struct.Struct("=ii")  # a signal and the group to pass it to, if any; or 0 and the program
_REPLY_TIMEOUT: Final = 1.0  # seconds; it does not answer if somebody has stopped it
_RECHECK_DELAY: Final = 0.01  # seconds: a kernel signals one member after the other, and may have begun with us


class GroupSignalProbe:
    """The handle of the helper process. Create it before the program starts, with these signals blocked."""

    def __init__(self, signals: Iterable[int]) -> None:
        self._socket, child_socket = socket.socketpair()
        self._pid = fork_child(lambda: _run_probe(child_socket, signals))
        child_socket.close()

    def kill_on_parent_exit(self, program: int) -> None:
        """Make the helper kill the program if we are killed."""
        self._socket.send(_MESSAGE.pack(0, program))

    def group_received(self, number: int, *, pass_to: int = 0) -> bool:
        """Whether the group has got this signal.  Each one counts once.

        Args:
            pass_to: another process group, which then gets the signal too.
        """
        with suppress(OSError):
            self._socket.send(_MESSAGE.pack(number, pass_to))
            if select.select([self._socket], [], [], _REPLY_TIMEOUT)[0]:
                return self._socket.recv(1) == b"y"
        return False

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        with suppress(ProcessLookupError):
            os.kill(self._pid, signal.SIGKILL)
        with suppress(ChildProcessError):
            os.waitpid(self._pid, 0)
        self._socket.close()


def _run_probe(requests: socket.socket, signals: Iterable[int]) -> NoReturn:
    """In the helper process, answer requests until the socket is closed."""
    close_other_descriptors(requests.fileno())
    for number in signals:  # macOS forgets one that is ignored, which some are at first, even if it is blocked
        signal.signal(number, keep_pending)

    program = 0
    while message := requests.recv(_MESSAGE.size):
        number, target = _MESSAGE.unpack(message)
        if not number:
            program = target
            continue

        is_pending = _consume_pending(number)
        if not is_pending:
            time.sleep(_RECHECK_DELAY)
            is_pending = _consume_pending(number)
        if is_pending and target:
            with suppress(ProcessLookupError, PermissionError):
                os.killpg(target, number)
        requests.send(b"y" if is_pending else b"n")

    if program:
        with suppress(ProcessLookupError):
            os.kill(program, signal.SIGKILL)
    os._exit(0)


def _consume_pending(number: int) -> bool:
    return number in signal.sigpending() and signal.sigwait({number}) == number


def keep_pending(number: int, frame: object) -> None:
    """A no-op handler for blocked signals, so that they stay pending until they are asked for."""
