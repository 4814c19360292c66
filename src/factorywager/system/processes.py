"""Run a subprocess to completion: `Command` describes it, and `RunProcess` is the flow request.

No shell, and no search in the current directory.
"""

import os
import sys
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from factorywager.errors import PlatformError
from factorywager.flow.request import Deadline, Request
lazy from factorywager.flow.workers import run_in_worker
lazy from factorywager.model.installation import format_global_install_hint

from .child import ChildProcess
lazy from .windows_programs import find_executable

_MAX_OUTPUT: Final = 1 << 20  # bytes
# The directory that contains this package; `python_argv` ignores ``PYTHONPATH``.
IMPORT_PATH: Final = os.path.abspath(f"{__file__}/../../..")


class Command(NamedTuple):
    """A program to run.

    Attributes:
        argv: the program, absolute (see `find_program`), and its arguments.
        environment: the complete environment; nothing is inherited.
        directory: where it runs; ``None`` for this process's current directory.
    """

    argv: Sequence[str]
    environment: Mapping[str, str]
    directory: str | None = None


class ProcessResult(NamedTuple):
    """The exit status and output of a finished program.

    Attributes:
        status: its exit status; minus the signal's number if a signal ended it.
        output: its standard output.
        error_line: the first line of its standard error that is neither empty nor a warning.
        errors: the beginning of its standard error.  It may quote a secret, so it is only searched, never shown.
    """

    status: int
    output: bytes
    error_line: str
    errors: str = ""


def find_program(name: str, environment: Mapping[str, str]) -> str:
    """The absolute path of a program in the directories of ``PATH``; relative directories are not searched.

    Raises:
        PlatformError: there is no such program, or it is not executable.
    """
    directories = environment.get("PATH", os.defpath).split(os.pathsep)
    if os.name == "nt":
        executable = find_executable(
            name, environment, [directory for directory in directories if os.path.isabs(directory.strip('"'))]
        )
        if executable is not None:
            return executable
    else:
        for path in (os.path.join(directory, name) for directory in directories if os.path.isabs(directory)):
            if os.path.isfile(path) and os.access(path, os.X_OK):
                return path
    raise PlatformError(f"cannot run {name}: not found in PATH", hint=f"install {name}")


def python_argv(*arguments: str) -> list[str]:
    """The argv of this Python, isolated (``-I``): neither ``PYTHON*`` variables nor the current directory matter."""
    if getattr(sys, "frozen", False):  # by PyInstaller, for example: it would start itself
        raise PlatformError("this feature needs a Python interpreter, which this frozen application does not include")
    if sys.platform == "win32" and arguments[:1] == ("-S",):
        # It needs no virtual environment, whose python.exe is a launcher that would keep its pipes open until it ends.
        return [getattr(sys, "_base_executable", sys.executable), "-I", *arguments]
    return [sys.executable, "-I", *arguments]


class RunProcess(Request[ProcessResult]):
    """A request that runs a program to completion.

    Args:
        stdin_data: its standard input.
        max_output: the most bytes that it may print.

    Raises:
        PlatformError: it cannot be started, or prints more.
        DeadlineError: it has not ended in time.
    """

    __slots__ = ("_abandoned", "_child", "_command", "_deadline", "_max_output", "_stdin_data")

    def __init__(
        self, command: Command, deadline: Deadline, *, stdin_data: bytes | None = None, max_output: int = _MAX_OUTPUT
    ) -> None:
        self._command = command
        self._deadline = deadline
        self._stdin_data = stdin_data
        self._max_output = max_output
        self._child: ChildProcess | None = None
        self._abandoned = False

    def perform(self) -> ProcessResult:
        output, chunk = bytearray(), memoryview(bytearray(1 << 16))
        with ChildProcess(self._command, input_source=self._stdin_data, capture_stderr=True) as child:
            self._child = child
            if self._abandoned:  # the task was cancelled while the program was being started
                child.kill()
            while size := child.read(chunk, self._deadline):
                output += chunk[:size]
                if len(output) > self._max_output:
                    raise PlatformError(f"{child.name} printed more than {self._max_output:,} bytes")
            status = child.wait(self._deadline)
            return ProcessResult(status, bytes(output), child.error_line, child.errors)

    async def perform_async(self) -> ProcessResult:
        try:
            return await run_in_worker(self.perform, self._deadline)
        finally:
            self._abandoned = True
            if self._child is not None:
                self._child.kill()  # a task that was cancelled leaves no program behind


def require_in_path(program: str, environment: Mapping[str, str]) -> str:
    """The path of one of our programs, as other programs find it.

    Raises:
        PlatformError: they would not.
    """
    try:
        return find_program(program, environment)
    except PlatformError:
        raise PlatformError(
            f"{program} is not in PATH, so other tools cannot start it",
            hint=f"{format_global_install_hint()}; then try again",
        ) from None
