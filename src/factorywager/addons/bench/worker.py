"""`Worker`: cases that another process measures within itself; `serve`, which turns a Python process into a worker.

The first line that the process writes describes its cases.  For each line ``KEY COUNT`` on its standard input it takes
that many samples and answers with one line of JSON.  It takes the samples itself, so the pipe adds nothing to them.
`bun_worker.mjs` follows the same protocol.
"""

import json
import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Any

from factorywager.errors import FactoryWagerError, PlatformError
from factorywager.flow import Deadline
from factorywager.system.child import ChildProcess
from factorywager.system.processes import Command

from .measure import Case, CaseError, SkippedCase

_TIMEOUT = 300.0  # seconds for one turn; python-keyring's encrypted file takes ten for a thousand entries
_WORKING_DIRECTORY = "/"  # where children run: Bun loads what the `bunfig.toml` of its directory names
_GRACE = 30.0  # seconds in which a child deletes what it wrote, after its standard input has ended


def serve(cases: Sequence[Case], absent: Sequence[SkippedCase] = ()) -> None:
    """Run as a worker for these cases until standard input ends."""
    described = [{**case._asdict(), "measure": None} for case in cases]
    _write({"cases": described, "absent": [skipped._asdict() for skipped in absent]})
    by_key = {case.key: case for case in cases}
    for line in sys.stdin:
        key, count = line.split()
        try:
            _write({"samples": list(by_key[key].measure(int(count)))})
        except (CaseError, FactoryWagerError) as error:  # their texts contain no value
            _write({"error": str(error)})
        except Exception as error:  # noqa: BLE001 - a peer may raise anything, with a value in its text
            _write({"error": type(error).__name__})


def _write(document: object) -> None:
    sys.stdout.write(json.dumps(document) + "\n")
    sys.stdout.flush()


class JsonLineProcess:
    """A process that answers each line with a line of JSON.

    Raises:
        CaseError: the program cannot be started.
    """

    def __init__(self, argv: Sequence[str], env: Mapping[str, str]) -> None:
        try:
            self._child = ChildProcess(Command(argv, env, _WORKING_DIRECTORY), input_source="pipe", exit_timeout=_GRACE)
        except PlatformError as error:
            raise CaseError(error.message) from None
        self._buffer = b""

    def ask(self, line: str) -> dict[str, Any]:
        """The answer to one line.

        Raises:
            CaseError: there is none, or it reports a failure.
        """
        with suppress(OSError):  # then `read` finds no answer, and reports the exit status
            self._child.write(f"{line}\n".encode())
        answer = self.read()
        if "error" in answer:
            raise CaseError(answer["error"])
        return answer

    def read(self) -> dict[str, Any]:
        """The next line that the process writes.

        Raises:
            CaseError: it exited, or wrote nothing for five minutes.
        """
        chunk, deadline = memoryview(bytearray(1 << 16)), Deadline(_TIMEOUT)
        while b"\n" not in self._buffer:
            size = self._child.read(chunk, deadline)
            if size is None:
                raise CaseError(f"timed out after {_TIMEOUT:g} s")
            if not size:
                raise CaseError(f"exited with status {self._child.wait(Deadline(_GRACE))}")
            self._buffer += chunk[:size]
        line, _, self._buffer = self._buffer.partition(b"\n")
        answer: dict[str, Any] = json.loads(line)
        return answer

    def stop(self) -> None:
        """Let the process finish, kill it and its children if it does not, and reap it."""
        self._child.stop()


class Worker(JsonLineProcess):
    """A process that measures.

    Attributes:
        cases: what it can measure.
        absent: what it cannot measure, and why.

    Raises:
        CaseError: it did not start.
    """

    def __init__(self, argv: Sequence[str], env: Mapping[str, str]) -> None:
        super().__init__(argv, env)
        try:
            described = self.read()
        except BaseException:
            self.stop()
            raise
        self.cases = [Case(**{**case, "measure": partial(self._measure, case["key"])}) for case in described["cases"]]
        self.absent = [SkippedCase(**skipped) for skipped in described["absent"]]

    def _measure(self, key: str, count: int) -> Sequence[float]:
        samples: Sequence[float] = self.ask(f"{key} {count}")["samples"]
        return samples
