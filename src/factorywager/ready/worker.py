"""`handle_client`: run one command for one client, in a fork of the daemon.

The client does nothing until it has the complete response, and without one the plain program runs the whole command. So
this process can exit at any point, and does so at every error, prompt or write.
"""

from __future__ import annotations

import os
import signal
import socket
import stat
import struct
import sys
from collections.abc import Callable, Iterable, Sequence
from functools import cached_property, partial
from typing import TYPE_CHECKING, Any, Final, NoReturn

from ..chain.links import Context, Onward
from ..cli.main import run_line
from ..cli.output import STDERR, STDOUT, Output
from ..cli.session import Session
from ..errors import StoreError
from ..flow import Flow
from ..model.home import default_home, state_directory
from ..model.operation import Operation
from ..stores.secret_service.link import SessionLink
from ..transports.files.descriptor import WRITING
from ..transports.launch import Program, places
from ..transports.libc import leave_no_dump
from .plain import HELPERS

assert sys.platform == "linux" or not TYPE_CHECKING  # mypy skips the rest for other systems

from .caller import Caller, stand_in  # noqa: E402

if TYPE_CHECKING:
    from ..cli.options import CommonOptions
    from ..cli.terminal.prompts import Prompts
    from ..model import Ref

ANSWERED: Final = "answered"
REFUSED: Final = "refused"

_LONGEST: Final = 5  # seconds; SIGALRM ends what takes longer

# As client.c has them.
_PIECE: Final = struct.Struct("@II")  # kind, and size or exit status
_STATUS, _ARGUMENTS, _VARIABLES = 0, 3, 4

_HARMLESS: Final = ("os.listdir", "os.scandir", "os.putenv", "os.unsetenv", "os.getxattr")
_PLUGINS: Final = "factorywager.stores.plugins"  # every installed provider is loaded through it


def answer(connection: socket.socket, own: tuple[Any, ...], proof: bytes, reports: int) -> None:
    """Answer, or return or end without an answer.

    Args:
        own, proof: see `stand_in`.
        reports: a pipe to the server, for a line: `REFUSED`, or `ANSWERED` and the modules that had to be imported.
    """
    known = set(sys.modules)
    leave_no_dump()
    signal.alarm(_LONGEST)
    try:
        caller = stand_in(connection, own, proof)
    except PermissionError:
        os.write(reports, f"{REFUSED}\n".encode())
        return

    def report() -> None:
        _hand_over_paths()
        os.write(reports, f"{ANSWERED} {' '.join(sys.modules.keys() - known)}\n".encode())

    _Answer(connection, report).give(caller)


def leave() -> NoReturn:
    """Exit this worker, and leave the rest to the client."""
    try:
        _hand_over_paths()
    finally:
        os._exit(0)


def _hand_over_paths() -> None:
    if SessionLink.handover is not None:
        SessionLink.handover.hand_over()


class _Answer(Output):
    """The output of a command, for the client.

    Attributes:
        report: tells the server of the answer.  It is called before the last piece, so before the next caller comes.
    """

    def __init__(self, connection: socket.socket, report: Callable[[], None]) -> None:
        super().__init__()
        self.report = report
        self._connection = connection

    def give(self, caller: Caller) -> None:
        """Run the caller's command."""
        if os.path.exists(f"{default_home()}{os.sep}audit"):
            leave()  # a record names the process that has read a value
        sys.argv = caller.line
        sys.stderr = _Errors(self)
        sys.addaudithook(partial(_guard, f"{state_directory()}{os.sep}hook"))
        words = HELPERS.get(os.path.basename(caller.line[0]), ())
        status = run_line([*words, *caller.line[1:]], self, True, partial(_ReadingSession, caller.parent))
        self.report()
        self._connection.sendall(_PIECE.pack(_STATUS, status))

    def write(self, data: bytes | memoryview) -> None:
        self.send(STDOUT, data)

    def send(self, kind: int, data: bytes | memoryview) -> None:
        """Send a piece of the answer."""
        self._connection.sendmsg([_PIECE.pack(kind, len(data)), data])


class _Errors:
    """A replacement for ``sys.stderr`` that sends its text to the client."""

    encoding = sys.stderr.encoding

    def __init__(self, answer: _Answer) -> None:
        self._answer = answer

    def write(self, text: str) -> None:
        self._answer.send(STDERR, text.encode(self.encoding, "backslashreplace"))

    def flush(self) -> None:
        pass


class _OnlyReads:
    """Middleware that allows only reads that succeed without a prompt, and exits the worker otherwise."""

    verbs = None
    every_read = False

    def __call__(self, operation: Operation, context: Context, onward: Onward) -> Flow[Any]:
        if operation.verb.writes:
            leave()
        context.terms = context.terms._replace(interactive=False)
        try:
            return (yield from onward())
        except StoreError:
            leave()


class _ReadingSession(Session):
    """A session that exits the worker instead of changing anything or prompting."""

    links = (_OnlyReads(),)

    def __init__(self, parent: int, command: str, options: CommonOptions, output: _Answer, *, alone: bool) -> None:
        super().__init__(command, options, output, alone=alone)
        self._parent = parent
        self._answer = output

    @property
    def parent(self) -> int:
        return self._parent

    @cached_property
    def prompts(self) -> Prompts:
        leave()

    def allow_protected(self, refs: Iterable[Ref] = (), *, program: Sequence[str] | None = None) -> None:
        """The daemon never holds a key: the plain program prompts and decrypts."""
        self.unlocker.ask = lambda *_: leave()

    def become(self, program: Program, *, inherits_files: bool = False) -> NoReturn:
        """Have the client execute it."""
        if inherits_files:
            leave()
        found = next((place for place in places(program) if os.path.isfile(place) and os.access(place, os.X_OK)), None)
        if found is None:
            leave()
        self._answer.report()
        self._answer.send(_ARGUMENTS, b"".join(each + b"\0" for each in (found, *program.argv)))
        self._answer.send(_VARIABLES, b"".join(b"%b=%b\0" % each for each in program.environment.items()))
        leave()


def _guard(own: str, event: str, arguments: tuple[Any, ...]) -> None:
    """End before anything is changed, started or taken from a pipe, and before a plugin is loaded (`sys.addaudithook`).

    Args:
        own: the directory of the hook's files, which may be written twice.
    """
    if event == "import":  # a plugin may keep state, or have effects that no audit event shows
        harmless = arguments[0] != _PLUGINS
    elif event == "open":
        harmless = not arguments[2] & WRITING and _stays(arguments[0])
    elif event == "socket.connect":  # a server answers late, and may be out of the caller's reach
        harmless = arguments[0].family == socket.AF_UNIX
    else:
        harmless = event in _HARMLESS or not event.startswith(("os.", "subprocess."))
    if not harmless and not any(str(each).startswith(own) for each in arguments):
        leave()


def _stays(path: str | bytes | int) -> bool:
    """Whether a file can be read again, and is the same one for the caller."""
    try:
        mode = os.stat(path).st_mode
    except OSError:
        return True
    return (stat.S_ISREG(mode) or stat.S_ISDIR(mode)) and "/fd/" not in str(path)
