"""`Editor`: run the user's editor on a file in a private directory, which also holds the editor's temporary files.

Sources: vim's starting.txt (`-n`, `-i`); nano(1); emacs' manual, "Reliable Saving"; VS Code's command line options.
Other editors get no extra options. Every editor's `TMPDIR` is the private directory.
"""

import os
import re
import shlex
import sys
from codecs import BOM_UTF16_BE, BOM_UTF16_LE
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from time import monotonic
from typing import Final
lazy from shutil import which

from factorywager.errors import ArgumentValueError, PlatformError, TooLongError
from factorywager.model.paths import identify_path
from factorywager.system.files.descriptor import add_line_ending, find_value_span
from factorywager.system.files.reading import read_regular_file
from factorywager.system.launch import NotStartedError, Program
from factorywager.system.supervision.private_folder import open_private_folder

_MAX_TEXT_SIZE: Final = 1 << 20  # bytes, as on standard input
_MAX_OVERHEAD: Final = 5  # bytes: a byte-order mark and CRLF

_MIN_EDIT_DURATION: Final = 1.0  # seconds; nobody edits faster.  chezmoi's `edit.minDuration` has the same default
_NEEDS_SHELL: Final = re.compile(r"[~$`|&;<>()*?\[]|^\s*\w+=")  # quotes and spaces alone need none
_ASSIGNMENT: Final = re.compile(r"\w+=")

_VIM: Final = "silent! set noswapfile nobackup nowritebackup noundofile"
_EMACS: Final = "(setq make-backup-files nil auto-save-default nil auto-save-list-file-prefix nil create-lockfiles nil)"


def _vscode_options(folder: str) -> list[str]:
    # it keeps copies of what it saves below the user's directory, and extensions may send the text elsewhere
    options = ["--wait", "--new-window", "--disable-extensions", "--no-cached-data"]  # that cache has some 50 MB
    return [*options, "--user-data-dir", f"{folder}/code"]


# By the beginning of the program's name, its links followed: what keeps the text out of other files.
_OPTIONS: Final[Mapping[str, Callable[[str], Sequence[str]]]] = {
    "vim": lambda _: ("-n", "-i", "NONE", "-c", _VIM),
    "nvim": lambda _: ("-n", "-i", "NONE", "-c", _VIM),
    "gvim": lambda _: ("-f", "-n", "-i", "NONE", "-c", _VIM),
    "nano": lambda _: ("--ignorercfiles",),
    "emacsclient": lambda _: (),  # it asks an emacs that runs already, and would evaluate the file's name after --eval
    "emacs": lambda _: ("--eval", _EMACS),
    "code": _vscode_options,
    "codium": _vscode_options,
}


class Editor:
    """An editor and its temporary file. The file and its directory are removed by `close`, or when we exit.

    Args:
        confirm_disk: see `open_private_folder`.

    Attributes:
        program: the editor's command, without its arguments.
        exited_immediately: whether it last exited too soon for anyone to have edited, as editors do that detach.

    Raises:
        PlatformError: this system has no folder in memory.
        ArgumentValueError: EDITOR cannot be read.
    """

    def __init__(
        self, name: str, environment: Mapping[str, str], confirm_disk: Callable[[PlatformError], None] | None = None
    ) -> None:
        line = environment.get("VISUAL") or environment.get("EDITOR") or ""
        try:
            self._words = (_split_on_windows(line) or ["notepad"]) if os.name == "nt" else (shlex.split(line) or ["vi"])
        except ValueError:
            raise ArgumentValueError("EDITOR contains an unclosed quote") from None
        self._environment = environment
        self.program, self.exited_immediately = self._words[0], False
        if os.name != "nt" and _NEEDS_SHELL.search(line) and not os.path.isfile(line):
            word = next((part for part in self._words if not _ASSIGNMENT.match(part)), line)
            self.program = os.path.expanduser(os.path.expandvars(word))
            self._words = ["/bin/sh", "-c", f'{line.strip()} "$@"', "sh"]  # as git runs it
        self._name = re.sub(r"[^\w.]+", "-", name)[-100:].lstrip("-.") or "value"
        if sys.platform == "win32":
            from factorywager.system.supervision.windows_folder import delete_leftovers  # noqa: PLC0415 - Windows only

            delete_leftovers()
            # no reserved name such as `aux`; and without an extension, Notepad would save under another name
            self._name = f"edit-{self._name}" + ("" if re.search(r"\.\w+$", self._name) else ".txt")
        self._files = open_private_folder(environment, confirm_disk)

    def close(self) -> None:
        self._files.close()

    def edit(self, value: bytes) -> bytes:
        """Let the user edit a text, which has a newline at its end in the editor; returns it without one.

        Raises:
            PlatformError: the editor cannot be started, or reports a failure, or has removed the file.
            TooLongError: the text is too long.
        """
        path = self._files.put(self._name, add_line_ending(value), 0o600)
        folder = os.path.dirname(path)

        started = monotonic()
        try:
            status = _run_editor([*self._words, *self._options(folder), path], self._environment, folder)
        except NotStartedError as error:
            raise PlatformError(str(error), hint="set VISUAL or EDITOR to your editor's command") from None
        self.exited_immediately = monotonic() - started < _MIN_EDIT_DURATION
        if status:
            raise PlatformError(f"{self.program} exited with an error; nothing was changed")

        try:
            text = read_regular_file(path, _MAX_TEXT_SIZE + _MAX_OVERHEAD + 1)
        except OSError:
            raise PlatformError(f"{self.program} moved or deleted the temporary file; nothing was changed") from None
        is_cut, text = len(text) > _MAX_TEXT_SIZE + _MAX_OVERHEAD, _extract_value(text, value)
        if is_cut or len(text) > _MAX_TEXT_SIZE:
            raise TooLongError(f"the text is longer than {_MAX_TEXT_SIZE:,} bytes; nothing was changed")
        return text

    def _options(self, folder: str) -> Sequence[str]:
        program = which(self.program, path=self._environment.get("PATH")) or self.program
        names = [os.path.normcase(os.path.basename(path)) for path in (program, identify_path(program))]  # noqa: TID251
        known = (make_options for name in names for prefix, make_options in _OPTIONS.items() if name.startswith(prefix))
        make_options = next(known, None)
        return () if make_options is None else make_options(folder)


def _split_on_windows(line: str) -> list[str]:
    """Split EDITOR, where a backslash is no escape.  Git's documentation puts paths in single quotes."""
    if os.path.isabs(line) and os.path.isfile(line):  # a path with spaces, whose quotes the shell has removed
        return [line]
    words = shlex.shlex(line, posix=True)
    words.whitespace_split, words.commenters, words.escape = True, "", ""
    words.quotes = "'\"" if re.search(r"(^|\s)'", line) else '"'  # C:\Users\O'Brien
    return list(words)


def _run_editor(argv: Sequence[str], environment: Mapping[str, str], folder: str) -> int:
    if sys.platform == "win32":
        from factorywager.system.supervision.windows_supervisor import WindowsSupervisor as Supervisor  # noqa: PLC0415 - Windows only
        from factorywager.system.windows_environment import restore_case  # noqa: PLC0415 - Windows only

        environment = restore_case({**environment, "TEMP": folder, "TMP": folder})
    else:
        from factorywager.system.supervision.supervisor import Supervisor  # noqa: PLC0415 - not on Windows

    variables = {os.fsencode(name): os.fsencode(text) for name, text in {**environment, "TMPDIR": folder}.items()}
    return Supervisor(Program([os.fsencode(word) for word in argv], variables)).run()


def _extract_value(saved: bytes, before: bytes) -> bytes:
    """The value in a saved file, without the encoding and the newlines that a Windows editor has chosen."""
    if os.name == "nt" and saved.startswith((BOM_UTF16_LE, BOM_UTF16_BE)):
        with suppress(UnicodeError):  # then it is rejected as a value
            saved = saved.decode("utf-16").encode()
    text = saved[slice(*find_value_span(saved, len(saved)))]
    if os.name != "nt":
        return text
    plain = text.replace(b"\r\n", b"\n")
    if plain == before.replace(b"\r\n", b"\n"):
        return before
    return text if b"\r\n" in before else plain
