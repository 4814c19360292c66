"""`AgentProgram`: a program that an agent runs; `AgentOutput`: what the agent reads of its output."""

from __future__ import annotations

import os
import re
from codecs import getincrementaldecoder
from typing import TYPE_CHECKING, Final

from ...flow import Deadline
from ...matching.masker import Masker
from ...running.masking import finder, list_forms
from ...transports.child import Child
from ...transports.processes import Command

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

_HALF: Final = 49_900  # bytes of the beginning, and of the end; with the line between them 100 kB at most

_SEQUENCE: Final = re.compile(r"\x1b\[[0-?]*[ -/]*[@-~]")  # ECMA-48, 5.4
_BEGUN: Final = re.compile(r"\x1b(?:\[[0-?]{0,40}[ -/]{0,9})?\Z")
_UNUSUAL: Final = re.compile(r"[^\n\t -~]")


class AgentOutput:
    """The beginning and the end of a program's output, without values and control characters.

    Values are hidden before control characters are taken out, and again after that, which may put one together.

    Args:
        values: by the names that stand in their place.
    """

    def __init__(self, values: Mapping[str, bytes]) -> None:
        forms = list_forms(values)
        self._as_written, self._as_read = Masker(forms, finder()), Masker(forms, finder())
        self._decoder = getincrementaldecoder("utf-8")("replace")
        self._begun = ""
        self._head, self._tail = bytearray(), bytearray()
        self._left_out = 0

    def add(self, data: bytes) -> None:
        """Take in the next bytes."""
        self._keep(b"".join(self._as_read.feed(self._readable(b"".join(self._as_written.feed(data)), last=False))))

    def end(self) -> str:
        """The text; nothing more comes."""
        rest = self._readable(b"".join(self._as_written.end()), last=True)
        self._keep(b"".join([*self._as_read.feed(rest), *self._as_read.end()]))
        between = f"\n[{self._left_out:,} bytes omitted]\n".encode() if self._left_out else b""
        return b"".join([self._head, between, self._tail]).decode(errors="ignore")

    def _readable(self, data: bytes, *, last: bool) -> bytes:
        text = self._begun + self._decoder.decode(data, last)
        begun = None if last else _BEGUN.search(text)
        self._begun = "" if begun is None else begun[0]
        text = _SEQUENCE.sub("", text[: len(text) - len(self._begun)])
        return _UNUSUAL.sub(lambda found: found[0] if found[0].isprintable() else "", text).encode()

    def _keep(self, data: bytes) -> None:
        room = _HALF - len(self._head)
        self._head += data[:room]
        self._tail += data[room:]
        if (more := len(self._tail) - _HALF) > 0:
            self._left_out += more
            del self._tail[:more]


class AgentProgram:
    """A program without a terminal; what it leaves running ends with it.

    Args:
        argv: the program, by its absolute path, and its arguments.
        values: what is hidden in its output.
        given: its standard input.
    """

    def __init__(self, argv: Sequence[str], values: Mapping[str, bytes], given: bytes | None = None) -> None:
        self._command = Command(argv, os.environ)
        self._output = AgentOutput(values)
        self._given = given
        self._child: Child | None = None
        self._is_stopped = False

    def run(self) -> tuple[int, str]:
        """Its exit status and its output, once it has ended.

        Raises:
            PlatformError: it cannot be started.
        """
        chunk, forever = memoryview(bytearray(1 << 16)), Deadline(None)
        with Child(self._command, given=self._given, together=True) as child:
            self._child = child
            if self._is_stopped:  # while it was being started
                child.kill()
            while size := child.read(chunk, forever):
                self._output.add(bytes(chunk[:size]))
            return child.wait(forever), self._output.end()

    def stop(self) -> None:
        """End it; from any thread, and also before it has begun."""
        self._is_stopped = True
        if self._child is not None:
            self._child.kill()
