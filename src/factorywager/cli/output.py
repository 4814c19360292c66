"""`Output`: writes data to stdout, and notes, warnings and errors to stderr."""

import os
import sys
import warnings
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from typing import Any, Final
lazy import re
lazy from json import dumps
lazy from select import select
lazy from zlib import crc32

from factorywager.errors import (
    BestPracticeWarning,
    ExpiredWarning,
    FactoryWagerError,
    FallbackWarning,
    HistoryWarning,
    ObserverWarning,
    OfflineWarning,
    StoreError,
    UnreadableWarning,
)
from factorywager.model.ref import escape_text
from factorywager.model.settings import REASON, STORE
lazy from factorywager.model.home import state_directory
lazy from factorywager.system.files.descriptor import DEFAULT_FILE_ERRORS
lazy from factorywager.system.files.private import create_private, make_private_directory
lazy from factorywager.system.terminal import windows_console
lazy from factorywager.system.terminal.width import display_width, layout_table, terminal_width, wrap_lines
lazy from factorywager.system.terminal.windows_console import enable_escapes, supports_escapes

STDOUT: Final = 1
STDERR: Final = 2

_OUR_WARNINGS: Final = (
    BestPracticeWarning,
    ExpiredWarning,
    FallbackWarning,
    HistoryWarning,
    ObserverWarning,
    OfflineWarning,
    UnreadableWarning,
)

HINT_OPTIONS: Final = {
    STORE.variable: "--store",
    REASON.variable: "--reason",
    "timeout=": "--timeout",
    "service=": "--service",
    "force=True": "--force",
    "format=": "--format",
    "column=": "--column",
    "files=": "--files",
    "sources=": "--from",
    "writers=": "--from",
    "names=": "--map",
    "without=": "--except",
    "run=": "--run",
    "options=": "--with",
    "treatment=keep": "--keep",
}
"""The option for each setting and argument that a hint of the library names."""

BOLD, RED, GREEN, YELLOW, CYAN, _RESET = "\x1b[1m", "\x1b[1;31m", "\x1b[32m", "\x1b[33m", "\x1b[36m", "\x1b[0m"


class _ColorMode:
    """The process-wide value of ``--color``, set by `set_color_mode`."""

    when = "auto"


class OutputClosed(Exception):  # noqa: N818 - not an error: `factorywager list | head -1`
    """The reader of our output has closed it."""


def write(data: bytes | memoryview) -> None:
    """Write bytes to stdout unchanged, or as text to a Windows console.  Nothing is buffered, so nothing fails at exit.

    Raises:
        OutputClosed: the reader of the pipe is gone.
        StorageFullError, PlatformError: stdout is a file that cannot take them.
    """
    with memoryview(data) as rest:
        written = 0
        while written < len(rest):
            with rest[written:] as remaining:
                written += _write_some(remaining)


def _write_some(remaining: memoryview) -> int:
    try:
        if sys.platform == "win32" and os.isatty(STDOUT):
            if windows_console.is_console(STDOUT):
                with windows_console.enable_escapes(STDOUT):
                    windows_console.write_utf8(STDOUT, remaining)
                return len(remaining)
        return os.write(STDOUT, remaining)
    except BrokenPipeError:
        raise OutputClosed from None
    except BlockingIOError:  # a full pipe that the caller has made non-blocking, as Node does
        select([], [STDOUT], [])
        return 0
    except OSError as error:
        raise make_write_error(error) from None


def make_write_error(error: OSError) -> StoreError:
    """The error for a failed write to stdout."""
    return DEFAULT_FILE_ERRORS.translate(error, "standard output", "write to")


class Output:
    """The output of a command.

    Args:
        has_options: whether the program is `fw`. The hints of any other name settings, and not the options of `fw`.

    Attributes:
        quiet: print no notes and no warnings.
        as_json: the data is one JSON document, printed at the end.
    """

    def __init__(self, *, has_options: bool = True) -> None:
        self._reword: Callable[[str], str] = rewrite_as_options if has_options else str
        self.quiet = False
        self.as_json = False
        self._warned: set[str] = set()
        self._progress = ""

    # --- data ---------------------------------------------------------------------------------

    def write(self, data: bytes | memoryview) -> None:
        """Write data to stdout. All data passes through here; see the module-level `write`."""
        write(data)

    def write_secret(self, secret: memoryview, *, newline: bool = True) -> None:
        """Write a secret's bytes, straight from locked memory."""
        self.write(secret)
        if newline:
            self.write(b"\n")

    def write_live_line(self, text: str) -> None:
        """Print a line of data immediately. With ``--json``, print nothing: the document contains it."""
        if not self.as_json:
            self.write_line(text)

    def write_line(self, text: str) -> None:
        """Print one line of data, unchanged."""
        self.write(text.encode("utf-8", "backslashreplace") + b"\n")

    def write_json(self, document: Any) -> None:
        """Print a JSON document, in ASCII only, so that it is safe on a terminal too."""
        self.write(dumps(document, indent=2).encode() + b"\n")

    def write_table(self, headers: Sequence[str], rows: Sequence[Sequence[str]], droppable: Sequence[str] = ()) -> None:
        """Columns under their heads; cells are escaped with `escape_text`, and fit the terminal if stdout is one.

        Args:
            droppable: heads of columns that a narrow terminal does not show, the least needed one first.
        """
        cells = [list(headers), *([escape_text(cell) for cell in row] for row in rows)]
        width = terminal_width() if os.isatty(STDOUT) else None
        for number, lines in enumerate(layout_table(cells, width, droppable)):
            for line in lines:
                self.write_line(colorize(line, BOLD) if number == 0 else line)

    # --- for people ---------------------------------------------------------------------------

    def note(self, text: str) -> None:
        if not self.quiet:
            self.progress(None)
            write_stderr(fit_line(escape_text(adapt_program_name(text)), 2))

    def note_once(self, *lines: str) -> None:
        """Print a note of several lines once, however often it comes up."""
        text = "\n".join(lines)
        if text not in self._warned:
            self._warned.add(text)
            for line in lines:
                self.note(line)

    def warning(self, text: str) -> None:
        """Print each text once, however often it comes up."""
        if not self.quiet and text not in self._warned:
            self._warned.add(text)
            self.progress(None)
            write_stderr(_format_labeled("warning:", YELLOW, escape_text(adapt_program_name(self._reword(text)))))

    @contextmanager
    def showing_warnings(
        self, *, mark_seen: bool, fallback_notice: str | None = None, reword: Callable[[Warning | str], str] = str
    ) -> Iterator[None]:
        """Print our own warnings as lines; leave others to Python.

        The notice about falling back to the vault appears once for each user, and never with ``--json``.

        Args:
            mark_seen: whether this run may mark that notice as seen.
            fallback_notice: a different text for that notice; if it is empty, none appears.
            reword: returns the text of each warning.
        """
        show = warnings.showwarning

        def shown_as_line(message: Warning | str, category: type[Warning], *location: Any) -> None:
            if not issubclass(category, _OUR_WARNINGS):
                show(message, category, *location)
                return
            if issubclass(category, FallbackWarning):
                text = str(message) if fallback_notice is None else fallback_notice
                if not text or self.quiet or self.as_json or not is_new_notice(text, mark_seen=mark_seen):
                    return
                if fallback_notice is not None:
                    self.note(fallback_notice)
                    return
            self.warning(reword(message))

        with warnings.catch_warnings():
            for category in _OUR_WARNINGS:
                warnings.simplefilter("always", category)
            warnings.showwarning = shown_as_line  # type: ignore[assignment]
            yield

    def progress(self, text: str | None) -> None:
        """Show a line on a terminal that the next one overwrites; ``None`` clears it, as any message does."""
        line = "" if text is None else escape_text(text)
        if line == self._progress or self.quiet or os.environ.get("TERM") == "dumb" or not os.isatty(STDERR):
            return
        previous, self._progress = self._progress, line
        if not _is_legacy_console(STDERR):
            write_stderr(f"\r\x1b[K{line}", end="")
            return
        write_stderr(f"\r{' ' * display_width(previous)}\r{line}", end="")

    def error(self, error: FactoryWagerError) -> None:
        self.write_error_text(describe_error(error), error.hint)

    def write_error_text(self, text: str, hint: str | None) -> None:
        # An error that lists several items has each on an indented line. Any other newline is escaped.
        first, *rest = map(escape_text, adapt_program_name(text).split("\n  "))
        write_stderr("\n".join([_format_labeled("error:", RED, first), *(fit_line(f"  {line}", 4) for line in rest)]))
        if hint is not None:
            write_stderr(_format_labeled("hint:", CYAN, escape_text(adapt_program_name(self._reword(hint)))))


def describe_error(error: FactoryWagerError) -> str:
    """An error's text for people: the secret and the problem first, then the store and the platform's code."""
    subject = "/".join(filter(None, (error.service, error.name))) if error.service else None
    first, newline, rest = ": ".join(filter(None, (subject, error.message))).partition("\n  ")
    details = []
    if error.store == "audit log":  # not a store, though it is in that attribute
        details += [] if "audit log" in first else ["audit log"]
    elif error.store and not any(
        mention in f"{first} " for mention in (f"the {error.store} ", f" {error.store} store")
    ):
        details.append(f"store: {error.store}")
    if error.native is not None and f"(code: {error.native})" not in error.message:
        details.append(f"code: {error.native}")
    if details:
        first = f"{first.removesuffix(':')} ({', '.join(details)}){':' if first.endswith(':') else ''}"
    return first + newline + rest


def _format_labeled(label: str, color: str, text: str) -> str:
    """Return a line for stderr that starts with a colored label, wrapped with a hanging indent."""
    line = fit_line(f"{label} {text}", len(label) + 1)
    return colorize(label, color, STDERR) + line.removeprefix(label)


def fit_line(line: str, indent: int, descriptor: int = STDERR) -> str:
    """A line, broken at spaces so that it fits if the descriptor is a terminal; what follows is indented."""
    if not os.isatty(descriptor):
        return line
    return "\n".join(wrap_lines(line, terminal_width(descriptor), indent, keeps_commands=True))


def format_sentence(clause: str) -> str:
    """Return a clause as a sentence, for a text that also appears in a hint or in JSON."""
    return f"{clause[:1].upper()}{clause[1:]}."


def write_stderr(text: str, end: str = "\n") -> None:
    """Write a line to stderr.  A failure is ignored: there is nowhere left to report it."""
    stream = sys.stderr
    if stream is None:
        return
    try:
        with _enable_escapes(STDERR):
            stream.write(text + end)  # its error handler is backslashreplace, whatever the locale
            stream.flush()
    except Exception:  # noqa: BLE001, S110 - a program's own object in the stream's place may raise anything
        pass


def _enable_escapes(descriptor: int) -> AbstractContextManager[object]:
    """A Windows console interprets escape sequences only on request."""
    if sys.platform == "win32" and os.isatty(descriptor):
        return enable_escapes(descriptor)
    return nullcontext()


def _is_legacy_console(descriptor: int) -> bool:
    """Whether the descriptor is a Windows console that would print escape sequences as text."""
    if sys.platform == "win32" and os.isatty(descriptor):
        return not supports_escapes(descriptor)
    return False


def colorize(text: str, color: str, descriptor: int = STDOUT) -> str:
    """Return ``text`` in a color, if color is enabled for the descriptor; see `set_color_mode`."""
    return f"{color}{text}{_RESET}" if _uses_color(descriptor) and not _is_legacy_console(descriptor) else text


def set_color_mode(when: str) -> None:
    """Follow ``--color``: ``always``, ``never``, or ``auto``.

    ``auto``: never with NO_COLOR (no-color.org), always with FORCE_COLOR (force-color.org), else on terminals.
    """
    _ColorMode.when = when


def _uses_color(descriptor: int) -> bool:
    if _ColorMode.when != "auto":
        return _ColorMode.when == "always"
    if os.environ.get("NO_COLOR"):
        return False
    if forced := os.environ.get("FORCE_COLOR"):
        return forced != "0"
    return os.environ.get("TERM") != "dumb" and os.isatty(descriptor)


def rewrite_as_options(text: str) -> str:
    """A hint of the library, with options in the place of settings and arguments.

    The library names these in parentheses: ``(FACTORYWAGER_STORE=vault)`` becomes ``(--store vault)``, and
    ``(force=True)`` becomes ``(--force)``.
    """
    named = rf"\(({'|'.join(HINT_OPTIONS)})(?:=|(?=\))|(?<==))(\)?)"
    return re.sub(named, lambda match: f"({HINT_OPTIONS[match[1]]}{match[2] or ' '}", text)


def adapt_program_name(text: str) -> str:
    """Advice for people, with ``factorywager`` for ``fw`` on Windows, unless the user typed ``fw``.

    In PowerShell, ``fw`` is an alias of Format-Wide: ``fw import`` prints nothing and succeeds.
    """
    if sys.platform != "win32" or os.path.basename(sys.argv[0]).lower() in ("fw", "fw.exe"):
        return text
    return re.sub(r"(?m)(^|`|[:;{|& ] )fw (?=[a-z])", r"\1factorywager ", text)


def is_new_notice(text: str, *, mark_seen: bool) -> bool:
    """Whether this user has not seen a notice yet.

    A seen notice is recorded as an empty file in the state directory, named by the text's hash.  The text names its
    subject (a store, a directory, a reason), so a change of that is reported again.

    Args:
        mark_seen: whether it counts as seen from now on.  Where no mark can be made, everything is new.
    """
    state = state_directory()
    if state is None:
        return True
    directory = f"{state}{os.sep}notices"
    path = f"{directory}{os.sep}{crc32(text.encode(errors='surrogatepass')):08x}"
    if os.path.lexists(path):
        return False
    if mark_seen:
        with suppress(StoreError, OSError):  # a read-only home: the notice comes again
            make_private_directory(directory)
            create_private(path, b"")
    return True
