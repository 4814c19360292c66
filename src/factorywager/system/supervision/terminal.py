"""`TerminalSession`: run a program with a pseudo-terminal as its controlling terminal.

Three processes take part::

    we            read our caller's terminal, which is raw, and what the program writes
    the leader    leads the new session; stops when the program stops, and ends as it ends
    the program   leads the foreground process group of the new session

Without the leader the program's process group would be orphaned, and the kernel would not stop it at Ctrl-Z
(setpgid(2), "orphaned process group").
"""

from __future__ import annotations

import fcntl
import os
import signal
import struct
import sys
import termios
import threading
import tty
from collections.abc import Iterable
from contextlib import suppress
from typing import Any, Final, NoReturn

from ..files.descriptor import make_poller, redirect_to_null
from ..launch import Program
from .child import ExecStatusPipe, exit_like_child, fork_child
from .streams import copy_window_size, is_foreground

if sys.platform == "win32":
    raise ImportError("this module is for Unix")

_INPUT: Final = 0
_RETRY: Final = 0.2  # seconds until a terminal that is another job's is looked at again
_PID: Final = struct.Struct("=i")


class TerminalSession:
    """A pseudo-terminal between a program and the terminal on our standard input and output.

    Attributes:
        interrupt: SIGINT or SIGQUIT if the user has interrupted the program with a key, else 0.
    """

    def __init__(self) -> None:
        self.supervisor_end, self._program_end = os.openpty()
        self._modes: list[Any] = termios.tcgetattr(_INPUT)
        self._is_raw = False
        termios.tcsetattr(self._program_end, termios.TCSANOW, self._modes)
        copy_window_size(_INPUT, self.supervisor_end)
        self._ended, self._ending = os.pipe()
        self._typing: threading.Thread | None = None
        self._child = 0
        self._last_key = 0  # the signal that the last such key stands for, even if the program reads keys itself
        self.interrupt = 0

    def start(self, program: Program, streams: dict[int, int], mask: Iterable[int]) -> tuple[int, int]:
        """Start the program; returns the process numbers of the leader and of the program.

        Args:
            streams: where its standard descriptors go that are not this terminal.

        Raises:
            NotStartedError: it cannot be started.
        """
        outer, inner = (os.fsencode(os.ttyname(each)) for each in (_INPUT, self._program_end))
        # gpg's agent asks for passphrases at the terminal that GPG_TTY names, whose keys are read here
        environment = {name: inner if value == outer else value for name, value in program.environment.items()}
        program = program._replace(environment=environment)
        exec_status = ExecStatusPipe()
        read, write = os.pipe()
        redirections = dict.fromkeys((0, 1, 2), self._program_end) | streams

        def lead() -> NoReturn:
            os.setsid()
            fcntl.ioctl(self._program_end, termios.TIOCSCTTY, 0)
            child = fork_child(lambda: self._exec_in_foreground(exec_status, program, redirections, mask))
            with suppress(OSError):
                os.setpgid(child, child)  # parent and child both do this, whichever runs first
            exec_status.release()
            os.write(write, _PID.pack(child))
            self._lead(child)

        leader = fork_child(lead)
        os.close(write)
        message = os.read(read, _PID.size)
        os.close(read)
        exec_status.wait(program)
        (self._child,) = _PID.unpack(message)
        os.close(self._program_end)
        self.enter_raw_mode()
        self._typing = threading.Thread(target=self._forward_input, name="factorywager-typing", daemon=True)
        self._typing.start()
        return leader, self._child

    def _exec_in_foreground(
        self, exec_status: ExecStatusPipe, program: Program, streams: dict[int, int], mask: Iterable[int]
    ) -> NoReturn:
        os.setpgid(0, 0)
        os.tcsetpgrp(self._program_end, os.getpid())  # SIGTTOU is blocked
        exec_status.exec_program(program, streams, mask)

    def _lead(self, child: int) -> NoReturn:
        redirect_to_null(0, 1, 2)
        os.close(self.supervisor_end)
        while True:
            _, status = os.waitpid(child, os.WUNTRACED)
            if not os.WIFSTOPPED(status):
                os._exit(exit_like_child(status))
            os.kill(os.getpid(), signal.SIGSTOP)  # our parent sees it, and stops too
            with suppress(OSError):
                os.tcsetpgrp(self._program_end, child)
                os.killpg(child, signal.SIGCONT)

    # --- our caller's terminal ----------------------------------------------------------------

    def enter_raw_mode(self) -> None:
        """Take our caller's terminal, if it is ours to take: every key goes to the program's terminal."""
        if is_foreground(_INPUT):
            if not self._is_raw:
                with suppress(termios.error):
                    self._modes = termios.tcgetattr(_INPUT)
            with suppress(termios.error):
                tty.setraw(_INPUT, termios.TCSADRAIN)
                self._is_raw = True
            copy_window_size(_INPUT, self.supervisor_end)

    def leave_raw_mode(self) -> None:
        """Give our caller's terminal back as it was."""
        if self._is_raw:
            self._is_raw = False
            if is_foreground(_INPUT):
                with suppress(termios.error):
                    termios.tcsetattr(_INPUT, termios.TCSADRAIN, self._modes)

    def note_end(self, status: int) -> None:
        """A program that reads keys itself, such as another `fw run --mask`, shows an interrupt by dying of it."""
        if os.WIFSIGNALED(status) and os.WTERMSIG(status) == self._last_key:
            self.interrupt = self._last_key

    def _note_keys(self, typed: bytes) -> None:
        with suppress(OSError, termios.error):
            *_, flags, _, _, keys = termios.tcgetattr(self.supervisor_end)
            for number, key in ((signal.SIGQUIT, keys[termios.VQUIT]), (signal.SIGINT, keys[termios.VINTR])):
                if key in typed and key not in b"\0\xff":  # _POSIX_VDISABLE on Linux and macOS
                    self._last_key = number
                    # not a job of an inner shell
                    if flags & termios.ISIG and os.tcgetpgrp(self.supervisor_end) == self._child:
                        self.interrupt = number

    def close(self) -> None:
        os.write(self._ending, b".")
        if self._typing is not None:
            self._typing.join()
        self.leave_raw_mode()

    def _forward_input(self) -> None:
        poll = make_poller([self._ended, _INPUT])
        while True:
            if self._ended in poll(None):
                return
            if not is_foreground(_INPUT):
                self._is_raw = False  # the shell has taken it, and has set its own modes
                make_poller([self._ended])(_RETRY)
                continue
            if not self._is_raw:
                self.enter_raw_mode()
            try:
                typed = os.read(_INPUT, 1 << 12)
                if not typed:
                    return
                self._note_keys(typed)
                at = 0
                while at < len(typed):
                    at += os.write(self.supervisor_end, typed[at:])
            except OSError:  # the terminal, or the program's, is gone
                return
