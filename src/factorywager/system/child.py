"""`ChildProcess`: a subprocess with an explicit environment, timeouts and output limits, which is always stopped.

The child inherits no descriptors. It gets its own process group, so that its descendants are stopped with it.
"""

import os
import signal
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import suppress
from types import TracebackType
from typing import IO, TYPE_CHECKING, Final, Literal

from factorywager.flow.request import Deadline
from factorywager.flow.threads import reject_during_shutdown, start_daemon_thread

from .files.descriptor import make_reader, wait_readable
from .libc import open_pidfd
from .start import start_process
lazy from .windows_jobs import Job

if TYPE_CHECKING:
    from .processes import Command

_MAX_STDERR: Final = 1 << 16  # bytes of standard error that are kept; the rest is read and dropped
_KILL_TIMEOUT: Final = 10.0  # seconds for a killed process to be gone
# CreateProcess: no console to prompt on, where a person would type into it, and no Ctrl-C of ours
_DETACH_FLAGS: Final = getattr(subprocess, "CREATE_NO_WINDOW", 0) | getattr(subprocess, "CREATE_NEW_PROCESS_GROUP", 0)
_SUSPENDED: Final = 0x4 if os.name == "nt" else 0  # CREATE_SUSPENDED, until `Job.adopt`
_DRAIN_TIMEOUT: Final = 1.0  # seconds for its pipes to end, unless a program outside its group holds them
_WARNINGS: Final = ("warning", "deprecat")  # node's, gpg's and a cluster's come before the reason of a failure


class ChildProcess:
    """A subprocess that runs for the duration of a ``with`` block.

    Args:
        input_source: its standard input: nothing, these bytes, ``"pipe"`` for `write`, or another child, whose output
            then goes only to this one.
        capture_stderr: whether to keep the start of its standard error, for `error_line`.
        merge_stderr: whether its standard error is part of its output, as on a terminal.
        exit_timeout: seconds that `stop` waits for it to exit after closing its standard input.

    Raises:
        PlatformError: it cannot be started.
    """

    def __init__(
        self,
        command: Command,
        *,
        input_source: bytes | Literal["pipe"] | ChildProcess | None = None,
        capture_stderr: bool = False,
        merge_stderr: bool = False,
        exit_timeout: float = 0.0,
    ) -> None:
        program = command.argv[0]
        if not os.path.isabs(program):
            raise ValueError("expected an absolute path to the executable")
        self.name = os.path.basename(program)
        self._exit_timeout = exit_timeout
        self._stopped = False
        self._collecting = threading.Lock()
        self._stderr = bytearray()
        self._threads: list[threading.Thread] = []
        stdin: int | IO[bytes] = subprocess.DEVNULL
        if isinstance(input_source, ChildProcess):
            stdin = input_source._output
        elif input_source is not None:
            stdin = subprocess.PIPE
        reject_during_shutdown()  # before the program can change anything
        errors = subprocess.STDOUT if merge_stderr else subprocess.PIPE if capture_stderr else subprocess.DEVNULL
        self._process = start_process(command, stdin, subprocess.PIPE, errors, flags=_DETACH_FLAGS | _SUSPENDED)
        self._job: Job | None = None
        if os.name == "nt":
            self._job = Job()
            self._job.adopt(int(getattr(self._process, "_handle")))  # noqa: B009 - only there on Windows
        assert self._process.stdout is not None
        self._output: IO[bytes] = self._process.stdout
        self._read_output = make_reader(self._output.fileno())
        self._watch = open_pidfd(self._process.pid)
        # A thread closes its own pipe. It outlives `stop` if a daemon holds the other end, and after a signal it
        # retries with the descriptor's number, which must not belong to another file by then.
        self._pipes_to_close = [self._process.stdin, self._output, self._process.stderr]
        try:
            if self._watch is None:
                self._reap_in_thread()
            if isinstance(input_source, bytes):
                self._in_thread(lambda: self._feed_stdin(input_source))
                self._pipes_to_close.remove(self._process.stdin)
            if capture_stderr:
                self._in_thread(self._collect_stderr)
                self._pipes_to_close.remove(self._process.stderr)
        except BaseException:
            self.stop()
            raise

    def __enter__(self) -> ChildProcess:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self.stop()

    @property
    def pid(self) -> int:
        """Its process ID, which on POSIX systems is also that of its process group."""
        return self._process.pid

    @property
    def errors(self) -> str:
        """The beginning of its standard error; complete once the program has ended."""
        self._join()
        return bytes(self._stderr).decode("utf-8", "replace")

    @property
    def error_line(self) -> str:
        """The first line of its standard error that is no warning, nor empty; complete once the program has ended."""
        lines = [line for line in self.errors.splitlines() if line.strip()]
        return next((line for line in lines if not any(word in line.lower() for word in _WARNINGS)), "".join(lines[:1]))

    def read(self, into: memoryview, deadline: Deadline) -> int | None:
        """Read the available bytes of the child's standard output, up to the size of the buffer.

        Returns:
            The number of bytes; 0 at the end, also if the program has ended and something that it started still
            holds its output open; ``None`` if nothing came before the deadline.
        """
        output = self._output.fileno()
        if self._watch is None or sys.platform == "win32":
            return self._read_output(into, deadline)
        ready = wait_readable([output, self._watch], deadline)
        if ready == [self._watch]:
            ready = wait_readable([output], Deadline(0))  # written between the two checks of one poll(2)
            if not ready:
                return 0
        return os.readv(output, [into]) if ready else None

    def limit_memory(self, size: int) -> None:
        """Let it have no more private memory than this many bytes (prlimit(2), `RLIMIT_DATA`).  Linux only."""
        if sys.platform == "linux":
            import resource  # noqa: PLC0415 - not on Windows

            with suppress(OSError):  # it has ended
                resource.prlimit(self._process.pid, resource.RLIMIT_DATA, (size, size))

    def write(self, data: bytes) -> None:
        """Write to its standard input.

        Raises:
            OSError: it has closed it, or has ended.
        """
        assert self._process.stdin is not None
        with memoryview(data) as rest:
            written = 0
            while written < len(rest):
                written += self._process.stdin.write(rest[written:]) or 0

    def lines(self, timeout: float) -> Iterator[bytes]:
        """The lines of the child's standard output, without their newlines.

        Args:
            timeout: the most seconds to wait for the next bytes.

        Raises:
            DeadlineError: none came.
        """
        rest, chunk = b"", memoryview(bytearray(1 << 16))
        while True:
            deadline = Deadline(timeout)
            size = self.read(chunk, deadline)
            if size is None:
                raise deadline.error(f"{self.name} produced no output")
            if not size:
                break
            *lines, rest = (rest + chunk[:size]).split(b"\n")
            yield from lines
        if rest:
            yield rest

    def enlarge_pipe(self, size: int) -> int:
        """Request an output pipe of ``size`` bytes; Linux's default is 64 KiB (fcntl(2), F_SETPIPE_SZ).

        Returns:
            Its size, or 0 if it stays as it was.
        """
        if sys.platform == "linux":
            import fcntl  # noqa: PLC0415 - not on Windows

            with suppress(OSError):  # beyond the user's limit
                return fcntl.fcntl(self._output.fileno(), fcntl.F_SETPIPE_SZ, size)
        return 0

    def wait(self, deadline: Deadline) -> int:
        """Its exit status, once it has ended; see `ProcessResult.status`.

        Raises:
            DeadlineError: it has not ended in time.
        """
        status = self._wait_for_status(deadline)
        if status is None:
            raise deadline.error(f"{self.name} did not exit")
        return status

    def stop(self) -> None:
        """Stop the program and its descendants, and release their resources.  Safe to call twice."""
        if self._stopped:
            return

        self._stopped = True
        try:
            if self._process.stdin is not None and self._exit_timeout:
                with suppress(OSError):  # it has ended: EPIPE, and EINVAL on Windows
                    self._process.stdin.close()
                self._wait_for_status(Deadline(self._exit_timeout))
        finally:
            self.kill()
            self._wait_for_status(Deadline(_KILL_TIMEOUT))  # one in an uninterruptible wait is left to the system
            self._join()

            for pipe in self._pipes_to_close:
                if pipe is not None:
                    with suppress(OSError):
                        pipe.close()
            if self._watch is not None:
                os.close(self._watch)
                self._watch = None
            if self._job is not None:
                self._job.close()

    def kill(self) -> None:
        """Kill the program and its group; from any thread."""
        with self._collecting:
            self._kill()

    def _kill(self) -> None:
        if self._process.returncode is None:  # otherwise it was reaped, and its PID may have been reused
            self._kill_group()

    def _kill_group(self) -> None:
        if self._job is not None:
            self._job.terminate()
        elif sys.platform != "win32":
            with suppress(ProcessLookupError, PermissionError):  # macOS: every member has ended
                os.killpg(self._process.pid, signal.SIGKILL)

    def _reap_in_thread(self) -> None:
        """Where there is no pidfd, reap the program on a thread and kill its descendants.

        Those may hold its output open. On macOS, a pipe that closes takes the place of the pidfd.
        """
        write_end = None
        if os.name != "nt":
            self._watch, write_end = os.pipe()

        def reap() -> None:
            try:
                self._process.wait()
                self._kill_group()  # at once, before its PID can be reused
            finally:
                if write_end is not None:
                    os.close(write_end)

        try:
            self._in_thread(reap)
        except RuntimeError:  # the system starts no thread
            if write_end is not None:
                os.close(write_end)
            raise

    def _wait_for_status(self, deadline: Deadline) -> int | None:
        if self._watch is None:
            try:
                return self._process.wait(deadline.remaining())
            except subprocess.TimeoutExpired:
                return None
        if self._process.returncode is None:
            if not wait_readable([self._watch], deadline):
                return None
            with self._collecting:
                self._kill()  # its descendants, before its PID can be reused
                return self._process.wait()
        return self._process.returncode

    def _join(self) -> None:
        for thread in self._threads:
            thread.join(_DRAIN_TIMEOUT)

    def _in_thread(self, function: Callable[[], None]) -> None:
        self._threads.append(start_daemon_thread(function, self.name))

    def _feed_stdin(self, data: bytes) -> None:
        """Write its standard input, on a thread: the program may answer before it has read everything."""
        assert self._process.stdin is not None
        with suppress(OSError, ValueError):  # it has ended; its exit status shows why
            with self._process.stdin:
                self.write(data)

    def _collect_stderr(self) -> None:
        """Read its standard error, on a thread: a program that complains at length must not wait for a reader."""
        assert self._process.stderr is not None
        with suppress(OSError, ValueError), self._process.stderr:
            while chunk := self._process.stderr.read(1 << 12):
                self._stderr += chunk[: _MAX_STDERR - len(self._stderr)]
                if self._output.closed:  # `stop` has finished, so this comes from a daemon, which may never end
                    return
