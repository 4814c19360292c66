"""Write commands for hints, so that they work when pasted into this system's shell.

On Windows that may be cmd.exe, PowerShell or Git Bash.  Text for a program that parses it, such as a hook script or a
command run over SSH, needs that program's quoting instead.
"""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Iterable, Sequence


def quote_argument(word: str) -> str:
    """One argument, quoted if the shell would change it."""
    if sys.platform == "win32":
        return _quote_for_windows(word)
    from shlex import quote

    return re.sub(r"\\(?=[\\'])", r"'\\\\'", quote(word))  # fish has these two escapes within single quotes


def join_arguments(words: Iterable[str]) -> str:
    return " ".join(map(quote_argument, words))


def join_command(words: Sequence[str]) -> str:
    """A command line whose program may be a path.  PowerShell runs a quoted path only after ``&``."""
    program, *arguments = words
    if sys.platform == "win32" and re.fullmatch(r"[\w./\\:-]+", program):
        return f"{program} {join_arguments(arguments)}"
    call = "& " if sys.platform == "win32" and not _is_cmd() else ""
    return call + join_arguments(words)


def format_copy(source: str, target: str) -> str:
    """The command that copies a file."""
    if sys.platform == "win32":
        return join_arguments(["copy", os.path.normpath(source), os.path.normpath(target)])
    return join_arguments(["cp", source, target])


def redirect_input(command: str, file: str = "FILE") -> str:
    """A command that reads a file.  PowerShell has no ``<``, and its pipes re-encode text."""
    return f'cmd /c "{command} < {file}"' if sys.platform == "win32" else f"{command} < {file}"


def format_clock_advice() -> str:
    """How to set a wrong clock."""
    if sys.platform == "win32":
        return "run `w32tm /resync` as an administrator to sync the clock"
    if sys.platform == "darwin":
        return "run `sudo sntp -sS time.apple.com` to sync the clock"
    return "run `timedatectl set-ntp true` to sync the clock"


def _quote_for_windows(word: str) -> str:
    """Double quotes work in all three shells, except around characters that one of them expands there."""
    if re.fullmatch(r"[\w./:=+-]+", word):
        return word
    if re.search('[$`"\u201c-\u201e]', word) and not _is_cmd():  # PowerShell takes typographic quotes for quotes
        return "'" + re.sub("['\u2018-\u201b]", r"\g<0>\g<0>", word) + "'"
    if _is_cmd() and word.count("%") > 1:  # %NAME% is expanded within quotes too, but %"NAME"% is not
        return "%".join(map(_put_in_double_quotes, word.split("%")))
    return _put_in_double_quotes(word)


def _put_in_double_quotes(word: str) -> str:
    """Backslashes are doubled only before a quote (Microsoft, "Parsing C command-line arguments")."""
    return '"' + re.sub(r'(\\+)(?="|\Z)', r"\1\1", word).replace('"', '""') + '"'


def _is_cmd() -> bool:
    """cmd.exe passes its ``PROMPT`` to the programs that it starts; PowerShell sets none."""
    return "PROMPT" in os.environ
