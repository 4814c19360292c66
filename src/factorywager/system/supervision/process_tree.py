"""`ProcessTree`: the processes that a command has started, so that `run --watch` can end all of them.

The command cannot get a process group of its own, which would take the terminal from the rest of its job. So its
processes are found by their parents and, once those have exited, by a mark that they inherit. A process that starts a
new session, as daemons and browsers do, no longer counts as part of the command; Ctrl-C does not reach it either.
"""

import os
import signal
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Final

from factorywager.model.settings import WATCH_MARK_VARIABLE
from factorywager.system.descendants import (
    ProcessInfo,
    create_mark,
    has_mark,
    list_processes,
    search_environments,
    set_mark,
)
from factorywager.system.launch import Program

if sys.platform == "win32":
    raise ImportError("this module is for Unix")

_RLIMIT_RSS: Final = 5  # not enforced since Linux 2.4.30; the broker's mark is in RLIMIT_LOCKS
_POLL: Final = 0.05  # seconds
_GRACE: Final = 2.0  # seconds until SIGTERM follows another signal: a shell's background jobs ignore SIGINT
_MAX_KILL_ROUNDS: Final = 40  # rounds of SIGKILL, which does not end another user's process


class ProcessTree:
    """The descendants of one command."""

    def __init__(self) -> None:
        self._mark = create_mark() << 24  # as a number of bytes, more than any machine has
        self._command = 0
        self._sessions: set[int] = set()
        self._groups: set[int] = set()
        self._found: dict[int, ProcessInfo] = {}
        self._signalled: dict[int, int] = {}  # the last signal of each process

    @contextmanager
    def mark_program(self, program: Program) -> Iterator[Program]:
        """Start the yielded program inside this block."""
        if sys.platform != "linux":
            program = program._replace(
                environment={**program.environment, WATCH_MARK_VARIABLE.encode(): b"%d" % self._mark}
            )
        previous = set_mark(self._mark, _RLIMIT_RSS)
        try:
            yield program
        finally:
            if previous is not None:
                set_mark(previous, _RLIMIT_RSS)

    def set_root(self, command: int, leader: int) -> None:
        """Record the command's process, and the leader of its session if it has a terminal of its own."""
        self._command, self._groups, self._sessions = command, {command, os.getpgrp()}, {command, leader, os.getsid(0)}

    def includes(self, pid: int) -> bool:
        """Whether a process is the command, or was one of its descendants when they were last signalled."""
        return pid == self._command or pid in self._signalled

    def signal_group(self, number: int, *, is_sent: bool = False) -> None:
        """Signal the descendants in the command's process group. Others are left to their parents for now.

        Args:
            is_sent: whether the group has the signal already, as after Ctrl-C.
        """
        for pid, process in self._refresh(is_running=True).items():
            if process.group in self._groups:
                self._signalled[pid] = number
                if not is_sent:
                    _send(pid, number)

    def terminate_survivors(self, deadline: float, should_kill_now: Callable[[], bool]) -> None:
        """After the command's exit, end what it has left behind, and wait for that.

        Args:
            deadline: when to send SIGKILL, on the monotonic clock.
            should_kill_now: whether the user has asked not to wait any longer.
        """
        grace_end = time.monotonic() + _GRACE
        kill_rounds = 0
        while kill_rounds < _MAX_KILL_ROUNDS and (survivors := self._refresh(is_running=False)):
            now = time.monotonic()
            if kill_rounds > 0 or now >= deadline or should_kill_now():
                kill_rounds += 1
                for pid in survivors:
                    _send(pid, signal.SIGKILL)
            else:
                self._send_sigterm(survivors, is_grace_over=now >= grace_end)
            time.sleep(_POLL)

    def _send_sigterm(self, survivors: dict[int, ProcessInfo], *, is_grace_over: bool) -> None:
        """Send SIGTERM to the survivors whose turn has come, once to each."""
        for pid, process in survivors.items():
            last_signal = self._signalled.get(pid)
            if last_signal is None:
                # While its parent is alive, a process may be cleaning up for it.
                should_terminate = process.parent not in survivors
            else:
                # SIGTERM follows another signal, because a shell's background jobs ignore SIGINT.
                should_terminate = last_signal != signal.SIGTERM and is_grace_over
            if should_terminate:
                self._signalled[pid] = signal.SIGTERM
                _send(pid, signal.SIGTERM)

    def _refresh(self, *, is_running: bool) -> dict[int, ProcessInfo]:
        """Find the descendants. The command's own ID may be another process's once it has been waited for."""
        table = {process.pid: process for process in list_processes() if process.session in self._sessions}
        if sys.platform == "linux":
            members = {pid for pid in table if has_mark(pid, self._mark, _RLIMIT_RSS)}
        else:
            members = set(search_environments(f"{WATCH_MARK_VARIABLE}={self._mark}"))
        if is_running:
            members.add(self._command)

        # A descendant that was found earlier still counts, unless the start time shows that its ID has been reused.
        for pid, process in self._found.items():
            if pid in table and table[pid].started == process.started:
                members.add(pid)

        while children := {pid for pid, process in table.items() if process.parent in members} - members:
            members |= children

        # `_sessions` has the IDs of the command itself and of the session leaders, which are not descendants.
        descendants = (members & table.keys()) - self._sessions
        self._found = {pid: table[pid] for pid in sorted(descendants)}
        return self._found


def _send(pid: int, number: int) -> None:
    with suppress(ProcessLookupError, PermissionError):
        os.kill(pid, number)
        os.kill(pid, signal.SIGCONT)  # one that is stopped could not end
