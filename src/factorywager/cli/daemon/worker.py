"""`handle_client`: run one command for one client, in a fork of the daemon.

The client does nothing until it has the complete response, and without one the plain program runs the whole command. So
this process can exit at any point, and does so at every error, prompt or write.
"""

import json
import os
import re
import signal
import socket
import stat
import struct
import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cached_property, partial
from typing import TYPE_CHECKING, Any, Final, NoReturn, TextIO, cast

from factorywager.cli.command_session import CommandSession
from factorywager.cli.main import run_command_line
from factorywager.cli.output import STDERR, STDOUT, Output
from factorywager.errors import StoreError
from factorywager.flow import Flow
from factorywager.middleware.stack import CallNext, OperationContext
from factorywager.model.home import default_vault_directory, state_directory
from factorywager.model.named_tuple import NamedTuple
from factorywager.model.operation import Operation
from factorywager.model.settings import PREFIX
from factorywager.stores.secret_service.connection import KeyringConnection
from factorywager.stores.secret_service.early_connection import select_bus_variables
from factorywager.system.files.descriptor import WRITE_ACCESS_MASK
from factorywager.system.files.key_files import is_descriptor_path
from factorywager.system.launch import Program, list_candidate_paths
from factorywager.system.libc import disable_core_dumps
lazy from factorywager.cli.completion import complete

from .plain import HELPERS

assert sys.platform == "linux" or not TYPE_CHECKING  # mypy skips the rest for other systems

from .caller import ClientProcess, adopt_client_context  # noqa: E402

if TYPE_CHECKING:
    from factorywager.cli.options import CommonOptions
    from factorywager.model import Ref
    from factorywager.system.terminal.prompts import Prompts

_TIMEOUT: Final = 5  # seconds; SIGALRM ends what takes longer

# As client.c has them.
_FRAME_HEADER: Final = struct.Struct("@II")  # kind, and size or exit status
_STATUS, _ARGUMENTS, _VARIABLES = 0, 3, 4

_ALLOWED_AUDIT_EVENTS: Final = ("os.listdir", "os.scandir", "os.walk", "os.putenv", "os.unsetenv", "os.getxattr")
_PLUGINS: Final = "factorywager.stores.plugins"  # every installed provider is loaded through it


class WorkerReport(NamedTuple):
    """What a worker tells the server, as a line of JSON.

    Attributes:
        has_answered: false if it has rejected the caller.
        modules: those that it had to import.
        bus_variables: for the next worker's `EarlyConnection`; ``None`` if this one has used no keyring.
        team_files: the paths of those that it has read, which the server parses for the next worker.
    """

    has_answered: bool
    modules: Sequence[str] = ()
    bus_variables: Mapping[str, str] | None = None
    team_files: Sequence[str] = ()

    def send(self, descriptor: int) -> None:
        os.write(descriptor, f"{json.dumps(list(self))}\n".encode())


def handle_client(connection: socket.socket, server_context: tuple[Any, ...], proof: bytes, reports: int) -> None:
    """Answer, or return or end without an answer.

    Args:
        server_context, proof: see `adopt_client_context`.
        reports: a pipe to the server, for a `WorkerReport`.
    """
    known = set(sys.modules)
    disable_core_dumps()
    signal.alarm(_TIMEOUT)
    try:
        caller = adopt_client_context(connection, server_context, proof)
    except PermissionError:
        WorkerReport(has_answered=False).send(reports)
        return

    team_files: set[str] = set()
    sys.addaudithook(partial(_note_team_file, team_files))

    def report() -> None:
        _save_keyring_paths()
        WorkerReport(True, [*sys.modules.keys() - known], select_bus_variables(), [*team_files]).send(reports)

    _ClientOutput(connection, report).run_command(caller)


def _note_team_file(paths: set[str], event: str, arguments: tuple[Any, ...]) -> None:
    if event == "open" and isinstance(arguments[0], str) and arguments[0].endswith(".team"):
        paths.add(os.path.abspath(arguments[0]))


def exit_worker() -> NoReturn:
    """Exit this worker, and leave the rest to the client."""
    try:
        _save_keyring_paths()
    finally:
        os._exit(0)


def _save_keyring_paths() -> None:
    if KeyringConnection.handover is not None:
        KeyringConnection.handover.pass_to_next_process()


class _ClientOutput(Output):
    """An `Output` that sends a command's output to the client's socket.

    Attributes:
        report: notifies the server of success. Called before the last frame, so before the next client connects.
    """

    def __init__(self, connection: socket.socket, report: Callable[[], None]) -> None:
        super().__init__()
        self.report = report
        self.has_output = False
        self._connection = connection

    def run_command(self, caller: ClientProcess) -> None:
        """Run the caller's command."""
        if os.path.exists(f"{default_vault_directory()}{os.sep}audit"):
            exit_worker()  # a record names the process that has read a value
        if any(is_descriptor_path(value) for name, value in os.environ.items() if name.startswith(PREFIX)):
            exit_worker()  # only the client has that descriptor
        sys.argv = caller.argv
        sys.stderr = _ClientStream(self, STDERR)
        sys.addaudithook(partial(_audit_hook, f"{state_directory()}{os.sep}hook"))
        open_session = partial(_ReadOnlySession, caller.parent_pid)
        if "_ARGCOMPLETE" in os.environ:
            complete(open_session, cast("TextIO", _ClientStream(self, STDOUT)), self._finish)
        words = HELPERS.get(os.path.basename(caller.argv[0]), ())
        self._finish(run_command_line([*words, *caller.argv[1:]], self, True, open_session))

    def _finish(self, status: int) -> NoReturn:
        self.report()
        self._connection.sendall(_FRAME_HEADER.pack(_STATUS, status))
        os._exit(0)

    def write(self, data: bytes | memoryview) -> None:
        self.send(STDOUT, data)

    def send(self, kind: int, data: bytes | memoryview) -> None:
        """Send a piece of the answer."""
        self.has_output = True
        self._connection.sendmsg([_FRAME_HEADER.pack(kind, len(data)), data])


class _ClientStream:
    """A replacement for a text stream such as ``sys.stderr``, which sends its text to the client."""

    encoding = sys.stderr.encoding

    def __init__(self, client_output: _ClientOutput, descriptor: int) -> None:
        self._client_output = client_output
        self._descriptor = descriptor

    def write(self, text: str) -> None:
        self._client_output.send(self._descriptor, text.encode(self.encoding, "backslashreplace"))

    def flush(self) -> None:
        pass


class _ReadOnlyMiddleware:
    """Middleware that allows only reads that succeed without a prompt, and exits the worker otherwise."""

    verbs = None
    every_read = False

    def __call__(self, operation: Operation, context: OperationContext, call_next: CallNext) -> Flow[Any]:
        if operation.verb.writes:
            exit_worker()
        context.terms = context.terms._replace(interactive=False)
        try:
            return (yield from call_next())
        except StoreError:
            exit_worker()


class _ReadOnlySession(CommandSession):
    """A session that exits the worker instead of changing anything or prompting."""

    middleware = (_ReadOnlyMiddleware(),)

    def __init__(
        self, parent: int, command: str, options: CommonOptions, output: _ClientOutput, *, ends_process: bool
    ) -> None:
        super().__init__(command, options, output, ends_process=ends_process)
        self._parent = parent
        self._client_output = output

    @property
    def parent_pid(self) -> int:
        return self._parent

    @cached_property
    def prompts(self) -> Prompts:
        exit_worker()

    def allow_protected(self, refs: Iterable[Ref] = (), *, program: Sequence[str] | None = None) -> None:
        """The daemon never holds a key: the plain program prompts and decrypts."""
        self.unlocker.ask = lambda *_: exit_worker()

    def exec_program(self, program: Program, *, inherits_files: bool = False) -> NoReturn:
        """Have the client execute it."""
        if inherits_files:
            exit_worker()
        executable = next(
            (path for path in list_candidate_paths(program) if os.path.isfile(path) and os.access(path, os.X_OK)),
            None,
        )
        if executable is None:
            exit_worker()
        # If execve(2) fails, as for a script without #!, the plain program would repeat the warnings.
        if self._client_output.has_output and not _has_known_format(executable):
            exit_worker()
        self._client_output.report()
        self._client_output.send(_ARGUMENTS, b"".join(word + b"\0" for word in (executable, *program.argv)))
        self._client_output.send(
            _VARIABLES, b"".join(b"%b=%b\0" % variable for variable in program.environment.items())
        )
        exit_worker()


def _has_known_format(executable: bytes) -> bool:
    with open(executable, "rb") as file:
        start = file.read(256)  # as much as Linux reads
    if shebang := re.match(rb"#![ \t]*([^ \t\n\0]+)", start):
        return os.access(shebang[1], os.X_OK)
    return start.startswith(b"\x7fELF")


def _audit_hook(hook_directory: str, event: str, arguments: tuple[Any, ...]) -> None:
    """End before anything is changed, started or taken from a pipe, and before a plugin is loaded (`sys.addaudithook`).

    Args:
        hook_directory: the directory of the hook's files, which may be written twice.
    """
    if event == "import":  # a plugin may keep state, or have effects that no audit event shows
        harmless = arguments[0] != _PLUGINS
    elif event == "open":
        path, _, flags = arguments
        harmless = path == os.devnull or (not flags & WRITE_ACCESS_MASK and _is_rereadable(path))
    elif event == "socket.connect":  # a server answers late, and may be out of the caller's reach
        harmless = arguments[0].family == socket.AF_UNIX
    else:
        harmless = event in _ALLOWED_AUDIT_EVENTS or not event.startswith(("os.", "subprocess."))
    if not harmless and not any(str(argument).startswith(hook_directory) for argument in arguments):
        exit_worker()


def _is_rereadable(path: str | bytes | int) -> bool:
    """Whether a file can be read again, and is the same one for the caller."""
    try:
        mode = os.stat(path).st_mode
    except OSError:
        return True
    return (stat.S_ISREG(mode) or stat.S_ISDIR(mode)) and "/fd/" not in str(path)
