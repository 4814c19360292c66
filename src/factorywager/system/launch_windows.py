"""Start the command of `run` on Windows, which has no exec; see `WindowsSupervisor`."""

import os
import re
import subprocess
from collections.abc import Mapping
from typing import Final

from factorywager.errors import PlatformError
from factorywager.model.paths import get_unresolved_directory
from factorywager.model.shell import quote_argument

from .launch import NOT_EXECUTABLE, NOT_FOUND, NotStartedError, Program
from .windows_programs import MAX_TEXT_LENGTH, build_command_line, find_executable, get_application

_ERROR_NOT_FOUND: Final = (2, 3)
_ERROR_BAD_EXE_FORMAT: Final = 193
_BUILT_INTO_CMD: Final = (
    "assoc call cd chdir cls copy del dir echo erase md mkdir mklink move rd ren rename rmdir set start type ver"
)
_INTERPRETERS: Final = {".py": "python", ".js": "node", ".mjs": "node", ".cjs": "node", ".jar": "java -jar"}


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
        if len(name) + len(value) + 2 > MAX_TEXT_LENGTH:
            raise NotStartedError(
                f"{name} is too long ({len(value):,} characters): "
                f"Windows allows {MAX_TEXT_LENGTH - 2:,} for a variable's name and value together",
                NOT_EXECUTABLE,
                "pass large values as files: set `as` for the variable in factorywager.toml",
            )

    variables = {name.upper(): value for name, value in environment.items()}
    path = _find_command(argv[0], variables)
    try:
        line = build_command_line(path, argv)
    except PlatformError as error:
        raise NotStartedError(error.message, NOT_EXECUTABLE, error.hint) from None

    try:
        return subprocess.Popen(  # noqa: S603 - what the user asked for
            line,
            executable=get_application(path),
            env=environment,
            stdout=streams.get(1),
            stderr=streams.get(2),
            close_fds=bool(streams),
            creationflags=flags,
        )
    except OSError as error:
        code, hint = getattr(error, "winerror", 0), None
        why = (error.strerror or "unknown").lower().rstrip(".").replace("%1", "the file")
        if code == _ERROR_BAD_EXE_FORMAT:
            why, hint = "it is not a Windows program", _advise_interpreter(path, variables)
        status = NOT_FOUND if code in _ERROR_NOT_FOUND else NOT_EXECUTABLE
        raise NotStartedError(f"cannot run {argv[0]}: {why}", status, hint) from None


def wait_for_exit(process: subprocess.Popen[bytes], seconds: float) -> int | None:
    """The exit status; ``None`` if the process is still running after ``seconds``."""
    try:
        return process.wait(seconds)
    except subprocess.TimeoutExpired:
        return None


def _find_command(name: str, environment: Mapping[str, str]) -> str:
    """The file of a command: in the ``PATH`` that the program gets, never in the current directory by itself.

    Raises:
        NotStartedError: there is none.
    """
    is_path = re.search(r"[\\/:]", name)
    if path := find_executable(
        name, environment, [get_unresolved_directory()] if is_path else _split_path(environment)
    ):
        return os.path.normpath(path)  # cmd.exe takes a slash for an option

    hint = None if is_path else "check the spelling, and the PATH that is passed to the command"
    if re.match(r"\w+=", name):
        variable = name.partition("=")[0]
        name = f"{variable}=..."  # the value may be a secret
        hint = f"set the variable first: `$env:{variable} = 'VALUE'` in PowerShell, `set {variable}=VALUE` in cmd.exe"
        if find_executable("env", environment, _split_path(environment)):  # Git Bash
            hint = "to set a variable, put `env` before NAME=VALUE"
    elif name.lower() in _BUILT_INTO_CMD.split():
        hint = f"{name} is built into the shell; put `cmd /c` before it"
    elif find_executable(name, environment, [get_unresolved_directory()]):
        hint = f"it is in the current directory, so write `{quote_argument(f'./{name}')}`"
    elif " " in name and not re.search(r"[\\/:]", name.split(" ")[0]):
        hint = "to run a shell command line, put `cmd /c` before it"
    raise NotStartedError(f"command not found: {name}", NOT_FOUND, hint)


def _advise_interpreter(path: str, environment: Mapping[str, str]) -> str:
    """The hint for a script: Windows reads no ``#!`` line, and CreateProcess no file associations."""
    extension, directories = os.path.splitext(path)[1].lower(), _split_path(environment)
    program = _INTERPRETERS.get(extension)
    if extension == ".ps1":
        program = "pwsh -File" if find_executable("pwsh", environment, directories) else "powershell -File"
    elif extension in (".sh", ".bash"):  # the bash in PATH is usually WSL's, which would not get the variables
        git = find_executable("git", environment, directories)
        bash = git and find_executable("bash", environment, [rf"{git}\..\..\bin", rf"{git}\..\..\..\bin"])
        if not bash:
            return "install Git for Windows, and put the path of its bash.exe before the script"
        program = quote_argument(os.path.normpath(bash))
    return f"put `{program}` before it" if program else "if it is a script, put its interpreter before it"


def _split_path(environment: Mapping[str, str]) -> list[str]:
    return environment.get("PATH", "").split(";")


def _text(raw: bytes) -> str:
    try:
        return os.fsdecode(raw)
    except UnicodeDecodeError:
        raise NotStartedError(
            "a variable or argument is not valid UTF-8; Windows cannot pass binary data to a command", NOT_EXECUTABLE
        ) from None
