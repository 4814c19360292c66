"""Find programs on Windows, and quote their arguments into one command line for CreateProcess.

Every start of a program goes through `build_command_line`. Programs split that line by the rules of Microsoft's C
runtime. For a batch file, which most of npm's programs are, CreateProcess starts cmd.exe, which reads the line as its
own language first (CVE-2024-24576): an argument such as ``R&D`` would end the command and begin another.
"""

import ctypes
import os
import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from factorywager.errors import PlatformError

MAX_TEXT_LENGTH: Final = 32_767  # characters of one variable, and of a command line with its end (CreateProcessW)
_MAX_CMD_LINE: Final = 8_191  # characters (Microsoft's knowledge base, 830473)
_EXTENSIONS: Final = ".COM;.EXE;.BAT;.CMD"  # PATHEXT without the scripts that only a shell starts


def find_executable(name: str, environment: Mapping[str, str], directories: Iterable[str]) -> str | None:
    """The file of a command in the first of these directories that has one; a name may have its ending or lack it."""
    extensions = ["", *environment.get("PATHEXT", _EXTENSIONS).split(";")]
    if not os.path.splitext(name)[1]:  # npm also leaves a script for Unix shells, without an ending
        extensions = [*extensions[1:], ""]
    for directory in directories:
        for extension in extensions:
            path = os.path.join(directory.strip('"'), name + extension)
            if directory and os.path.isfile(path):
                return path
    return None


def get_application(path: str) -> str:
    """The program that CreateProcess is to start for this file."""
    return _find_cmd_exe() if _is_batch(path) else path


def build_command_line(path: str, argv: Sequence[str]) -> str:
    """The text that gives a program exactly these arguments.

    Args:
        path: the program's file, absolute.
        argv: its name, and its arguments.

    Raises:
        PlatformError: an argument cannot be passed, or the line is too long.  The error names the argument's position,
            and never its value.
    """
    name, is_batch = os.path.basename(path), _is_batch(path)
    for index, word in enumerate(argv):
        if "\0" in word:
            raise _make_argument_error(name, index, "contains a null character")
        if is_batch and index and re.search("[\r\n]", word):
            raise _make_argument_error(name, index, "contains a newline, which cmd.exe cannot pass to a batch file")

    if is_batch:
        words = "".join(f" {_quote_for_cmd(word)}" for word in argv[1:])
        line = f'cmd.exe /e:ON /v:OFF /d /c "{_wrap_in_quotes(path)}{words}"'
    else:
        line = " ".join(map(_quote_for_c_runtime, argv))

    max_length = _MAX_CMD_LINE if is_batch else MAX_TEXT_LENGTH - 1
    if len(line) > max_length:
        raise PlatformError(f"cannot run {name}: the command line is longer than {max_length:,} characters")
    return line


def _make_argument_error(name: str, index: int, reason: str) -> PlatformError:
    which = f"argument {index}" if index else "the command name"
    return PlatformError(f"cannot run {name}: {which} {reason}")


def _quote_for_c_runtime(word: str) -> str:
    """Source: "Parsing C command-line arguments" in Microsoft's documentation."""
    escaped = re.sub(r'(\\*)"', r'\1\1\\"', word)
    if word and not re.search(r"\s", word):
        return escaped
    escaped = re.sub(r"(\\+)$", r"\1\1", escaped)
    return f'"{escaped}"'


def _quote_for_cmd(word: str) -> str:
    """Quote what is not harmless, as Rust's standard library does (``make_bat_command_line``)."""
    if re.fullmatch(r"[\w#$*+\-./:?@\\]*[\w#$*+\-./:?@]", word, re.ASCII):
        return word
    word = re.sub(r'(\\*)"', r'\1\1""', word)
    return _wrap_in_quotes(re.sub(r"(\\+)$", r"\1\1", word))


def _wrap_in_quotes(word: str) -> str:
    """`%` is followed by an empty part of ``%cd%``, so that no variable is expanded."""
    return f'"{word.replace("%", "%%cd:~,%")}"'


def _is_batch(path: str) -> bool:
    return path.lower().rstrip(". ").endswith((".bat", ".cmd"))


def _find_cmd_exe() -> str:
    """cmd.exe by its place in Windows: no variable decides which program that is."""
    buffer = ctypes.create_unicode_buffer(MAX_TEXT_LENGTH)
    kernel: Any = getattr(ctypes, "WinDLL")("kernel32")  # noqa: B009 - mypy runs on Linux
    kernel.GetSystemDirectoryW(buffer, len(buffer))
    return f"{buffer.value}\\cmd.exe"
