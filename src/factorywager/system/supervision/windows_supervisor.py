"""`WindowsSupervisor`: run a program under this process on Windows, with the interface of `Supervisor`.

The program shares our console, so Ctrl-C reaches it directly, and we only wait for what it does then.  A job object
ends it, and all that it has started, if we are killed.  This process stays out of that job: pip's launcher has its own
job, which ends with it, and our children leave that one only while it is our innermost (Microsoft, "Nested Jobs").
"""

import signal
import sys
from functools import partial
from typing import TYPE_CHECKING, Final

from factorywager.system.launch_windows import start_program, wait_for_exit
from factorywager.system.windows_jobs import SUSPENDED, Job

lazy from .relay import STREAM_NAMES

assert sys.platform == "win32" or not TYPE_CHECKING  # mypy skips the rest for other systems

if TYPE_CHECKING:
    from collections.abc import Callable

    from factorywager.system.launch import Program
    from factorywager.system.start import StartedProcess

    from .relay import OutputFilter
    from .reload_policy import ReloadPolicy
    from .windows_relay import WindowsRelay
    from .windows_streams import ShowText

_POLL: Final = 0.1  # seconds between two checks for changed values
_EXIT_TIMEOUT: Final = 10.0  # seconds for terminated processes to be gone


class WindowsSupervisor:
    """Starts one program, forwards its output, and waits for it to exit.

    Args:
        make_filter: creates a stream's filter, given the stream's name; ``None`` disables filtering.
        reload_policy: when it is due, the program's whole process tree is terminated.
        show: writes filtered text to a console; without it, a console gets the bytes.

    Attributes:
        should_restart: whether the program was stopped so that it can be restarted.
    """

    def __init__(
        self,
        program: Program,
        make_filter: Callable[[str], OutputFilter] | None = None,
        reload_policy: ReloadPolicy | None = None,
        show: ShowText | None = None,
    ) -> None:
        self._program = program
        self._make_filter = make_filter
        self._reload_policy = reload_policy
        self._show = show
        self._relays: list[WindowsRelay] = []
        self._is_interrupted = False
        self.should_restart = False

    def run(self) -> int:
        """Run the program, and return all 32 bits of its exit status, as `os._exit` takes them.

        Raises:
            NotStartedError: it cannot be started.
        """
        # a handler, because the program would inherit SIG_IGN
        handlers = {number: signal.signal(number, self._note_interrupt) for number in (signal.SIGINT, signal.SIGBREAK)}
        job = Job(allows_breakaway=True)

        try:
            process = self._start()
            job.adopt(int(process._handle))  # type: ignore[attr-defined]
            status = (
                process.wait()
                if self._reload_policy is None
                else self._wait_until_due(process, job, self._reload_policy)
            )
        finally:
            job.disable_kill_on_close()
            job.close()
            for number, handler in handlers.items():
                signal.signal(number, handler)

        for relay in self._relays:
            relay.stop()
        for relay in self._relays:
            relay.wait()
        self.should_restart &= not self._is_interrupted
        return status - (1 << 32) if status >= 1 << 31 else status

    @property
    def failures(self) -> list[str]:
        """The reasons why streams ended before the program did, other than a reader that is gone."""
        return [relay.failure for relay in self._relays if relay.failure is not None]

    @property
    def has_cut_output(self) -> bool:
        """Whether a process that outlives the program still had one of its filtered streams."""
        return any(relay.is_truncated for relay in self._relays)

    def relay_in_background(self) -> None:
        """Do nothing: without fork, no process can stay behind to filter the output of those that remain."""

    def _note_interrupt(self, *_: object) -> None:
        self._is_interrupted = True

    def _start(self) -> StartedProcess:
        redirections: dict[int, int] = {}
        if self._make_filter is not None:
            from .windows_relay import WindowsRelay  # noqa: PLC0415 - Windows only
            from .windows_streams import group_outputs  # noqa: PLC0415 - Windows only

            for numbers in group_outputs():
                relay = WindowsRelay(numbers[0], partial(self._make_filter, STREAM_NAMES[numbers]), self._show)
                self._relays.append(relay)
                redirections.update(dict.fromkeys(numbers, relay.program_end))
        try:
            return start_program(self._program, redirections, flags=SUSPENDED)
        finally:
            for relay in self._relays:
                relay.start()  # without a program, it ends at once

    def _wait_until_due(self, process: StartedProcess, job: Job, policy: ReloadPolicy) -> int:
        while not policy.is_due():
            self._is_interrupted = False  # it has survived any Ctrl-C so far
            if (status := wait_for_exit(process, _POLL)) is not None:
                return status
        self.should_restart = True
        job.terminate()
        process.kill()  # in case Windows did not admit it to the job
        job.wait_until_empty(_EXIT_TIMEOUT)
        return process.wait()
