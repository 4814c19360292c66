"""Runs an agent's command, and masks and truncates its output."""

import os
import re
from codecs import getincrementaldecoder
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from factorywager.errors import DeadlineError
from factorywager.flow import Deadline
from factorywager.matching.masker import Masker
from factorywager.running.masking import choose_finder, list_forms
from factorywager.system.child import ChildProcess
from factorywager.system.process_tree import stop_tree
from factorywager.system.processes import Command

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence
    from threading import Event

_POLL: Final = 0.2  # seconds between checks for a cancellation
_GRACE: Final = 3.0  # seconds for a stopped command to clean up, for example to revoke its leases
_HALF: Final = 49_900  # bytes of the beginning, and of the end; with the line between them 100 kB at most

_ESCAPE_SEQUENCE: Final = re.compile(r"\x1b\[[0-?]*[ -/]*[@-~]")  # ECMA-48, 5.4
_PARTIAL_ESCAPE: Final = re.compile(r"\x1b(?:\[[0-?]{0,40}[ -/]{0,9})?\Z")
_NOT_PLAIN_ASCII: Final = re.compile(r"[^\n\t -~]")


class AgentOutput:
    """The beginning and the end of a program's output, without values and control characters.

    Values are masked both before and after control characters are removed, because removing them can join a value.

    Args:
        values: the values to mask, by the names that replace them.
    """

    def __init__(self, values: Mapping[str, bytes]) -> None:
        forms = list_forms(values)
        self._raw_masker, self._text_masker = Masker(forms, choose_finder()), Masker(forms, choose_finder())
        self._decoder = getincrementaldecoder("utf-8")("replace")
        self._partial_escape = ""
        self._head, self._tail = bytearray(), bytearray()
        self._omitted = 0

    def add(self, data: bytes) -> None:
        """Append the next bytes of output."""
        self._keep(
            b"".join(self._text_masker.feed(self._strip_controls(b"".join(self._raw_masker.feed(data)), last=False)))
        )

    def end(self) -> str:
        """Finish the output, and return its text."""
        rest = self._strip_controls(b"".join(self._raw_masker.end()), last=True)
        self._keep(b"".join([*self._text_masker.feed(rest), *self._text_masker.end()]))
        between = f"\n[{self._omitted:,} bytes omitted]\n".encode() if self._omitted else b""
        return b"".join([self._head, between, self._tail]).decode(errors="ignore")

    def _strip_controls(self, data: bytes, *, last: bool) -> bytes:
        text = self._partial_escape + self._decoder.decode(data, last)
        partial_escape = None if last else _PARTIAL_ESCAPE.search(text)
        self._partial_escape = "" if partial_escape is None else partial_escape[0]
        text = _ESCAPE_SEQUENCE.sub("", text[: len(text) - len(self._partial_escape)])
        return _NOT_PLAIN_ASCII.sub(lambda match: match[0] if match[0].isprintable() else "", text).encode()

    def _keep(self, data: bytes) -> None:
        remaining = _HALF - len(self._head)
        self._head += data[:remaining]
        self._tail += data[remaining:]
        if (more := len(self._tail) - _HALF) > 0:
            self._omitted += more
            del self._tail[:more]


def run_program(
    argv: Sequence[str], values: Mapping[str, bytes], deadline: Deadline, canceled: Event, stdin: bytes | None = None
) -> tuple[int | None, str]:
    """Run a program without a terminal.  Whatever it leaves running in its process group is stopped with it.

    Args:
        argv: the program, by its absolute path, and its arguments.
        values: the values to mask in its output.
        stdin: its standard input.

    Returns:
        Its exit status, or ``None`` if it timed out or was canceled; and its output.

    Raises:
        PlatformError: it cannot be started.
    """
    if canceled.is_set():
        return None, ""
    output, chunk = AgentOutput(values), memoryview(bytearray(1 << 16))

    def follow(child: ChildProcess, is_over: Callable[[], bool]) -> int | None:
        while not is_over():
            size = child.read(chunk, Deadline(_POLL))
            if size:
                output.add(bytes(chunk[:size]))
            elif size == 0:  # it may have closed its output and still be running
                with suppress(DeadlineError):
                    return child.wait(Deadline(_POLL))
        return None

    with ChildProcess(Command(argv, os.environ), input_source=stdin, merge_stderr=True) as child:
        status = follow(child, lambda: canceled.is_set() or deadline.remaining() == 0)
        if status is None:
            with stop_tree(child):
                grace = Deadline(_GRACE)
                follow(child, lambda: grace.remaining() == 0)
    return status, output.end()
