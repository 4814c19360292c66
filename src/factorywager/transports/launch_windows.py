"""Start the command of `run` on Windows, where no process can become another one; see `WindowsSupervisor`."""

from __future__ import annotations

import os
import re
import subprocess
from collections.abc import Mapping
from typing import Final

from ..errors import PlatformError
from .launch import NOT_EXECUTABLE, NOT_FOUND, NotStartedError, Program
from .windows_programs import LONGEST_TEXT, application, command_line, located

_ERROR_NOT_FOUND: Final = (2, 3)


def start_program(program: Program, streams: Mapping[int, int], *, flags: int = 0) -> subprocess.Popen[bytes]:
    """Start a program at our console.

    Args:
        streams: the descriptors that replace standard output (1) and standard error (2).  If there are any, the program
            inherits no other handle, because one of those would lead around the replacement.
        flags: for CreateProcess.

    Raises:
        NotStartedError: it cannot be started.
    """
    argv = [_text(word) for word in program.argv]
    environment = {_text(name): _text(value) for name, value in program.environment.items()}
    for name, value in environment.items():
        if len(name) + len(value) + 2 > LONGEST_TEXT:
            raise NotStartedError(
                f"{name} is too long ({len(value):,} characters): Windows allows {LONGEST_TEXT - 2:,} for a variable's "
                "name and value together",
                NOT_EXECUTABLE,
                "pass large values as files: set `as` for the variable in factorywager.toml",
            )
    path = found(argv[0], {name.upper(): value for name, value in environment.items()})
    try:
        line = command_line(path, argv)
    except PlatformError as error:
        raise NotStartedError(error.message, NOT_EXECUTABLE, error.hint) from None
    try:
        return subprocess.Popen(  # noqa: S603 - what the user asked for
            line,
            executable=application(path),
            env=environment,
            stdout=streams.get(1),
            stderr=streams.get(2),
            close_fds=bool(streams),
            creationflags=flags,
        )
    except OSError as error:
        why = (error.strerror or "unknown").lower().rstrip(".")
        status = NOT_FOUND if getattr(error, "winerror", 0) in _ERROR_NOT_FOUND else NOT_EXECUTABLE
        raise NotStartedError(f"cannot run {argv[0]}: {why}", status) from None


def wait_for_exit(process: subprocess.Popen[bytes], seconds: float) -> int | None:
    """The exit status; ``None`` if the process still runs after so long."""
    try:
        return process.wait(seconds)
    except subprocess.TimeoutExpired:
        return None


def found(name: str, environment: Mapping[str, str]) -> str:
    """The file of a command: in the ``PATH`` that the program gets, never in the current directory by itself.

    Raises:
        NotStartedError: there is none.
    """
    places = [os.getcwd()] if re.search(r"[\\/:]", name) else environment.get("PATH", "").split(";")
    path = located(name, environment, places)
    if path is not None:
        return path
    hint = None if len(places) == 1 else "check the spelling, and the PATH that is passed to the command"
    raise NotStartedError(f"command not found: {name}", NOT_FOUND, hint)


def _text(raw: bytes) -> str:
    try:
        return os.fsdecode(raw)
    except UnicodeDecodeError:
        raise NotStartedError(
            "a variable or argument is not valid UTF-8; Windows cannot pass binary data to a command", NOT_EXECUTABLE
        ) from None
