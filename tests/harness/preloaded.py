"""`Preloaded`: an interpreter that has imported the program, and forks for each command line.

To start an interpreter and to import takes most of a short command's processor time, and the tests run thousands.  The
command is a process like any other: its own descriptors, environment, directory and session.  What depends on how an
interpreter starts (imports, locale, isolation, `/proc`) is tested with real starts, as `CommandLine.shell` makes them.

One thing is not as for users: a passphrase is cheap (`cheap_header`).  Each command of a test would pay for it again.
The tests of the vault's key modes have the real cost.
"""

import atexit
import contextlib
import ctypes
import faulthandler
import functools
import gc
import importlib
import json
import os
import pkgutil
import runpy
import selectors
import signal
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import IO

import factorywager
from factorywager.stores.vault import keys
from factorywager.stores.vault.wire import Argon2Cost, Mode, VaultHeader

PROGRAM = str(Path(factorywager.__file__).with_name("__main__.py"))

# Variables that an interpreter, or the C library, reads when it starts.
_READ_AT_START = ("PYTHON", "LC_", "LANG", "LD_", "MALLOC", "GLIBC")
_DUMP_TIMEOUT = 5.0  # seconds for a hung command to print its stacks


@functools.cache
def preloaded() -> Preloaded:
    """The one of this test process."""
    return Preloaded()


class Preloaded:
    """Runs command lines of the program in forks of one warm interpreter.

    Args:
        inside: what the interpreter's own command line begins with: a program that starts it in another place.
        env: the interpreter's environment, if it is not this process's.
    """

    def __init__(self, inside: Sequence[str] = (), env: Mapping[str, str] | None = None) -> None:
        self._started_with = _at_start(os.environ if env is None else env)
        self._socket, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        with theirs:
            self._server = subprocess.Popen(
                [*inside, sys.executable, __file__, str(theirs.fileno())],
                env=env,
                pass_fds=[theirs.fileno()],
                start_new_session=True,
            )
        atexit.register(self._stop)

    def _stop(self) -> None:
        self._socket.close()
        self._server.kill()  # a fork of this process may still have the socket
        self._server.wait()

    def suits(self, env: Mapping[str, str]) -> bool:
        """Whether a command may run here: its environment asks for no other interpreter."""
        return _at_start(env) == self._started_with

    def run(
        self,
        arguments: Sequence[str],
        stdin: bytes,
        env: Mapping[str, str],
        directory: Path,
        patience: float,
        module: str = "factorywager",
    ) -> tuple[int, bytes, bytes]:
        """The exit status, as `subprocess` has it, and what the command wrote.

        Args:
            module: what runs as the program; it may be one of the harness.

        Raises:
            AssertionError: it hangs. The message shows where.
        """
        pipes = [os.pipe() for _ in range(4)]
        (their_in, into), (out, their_out), (err, their_err), (report, their_report) = pipes
        theirs = [their_in, their_out, their_err, their_report]
        message = json.dumps([module, list(arguments), dict(env), str(directory)], ensure_ascii=True).encode()
        socket.send_fds(self._socket, [message], theirs)
        for descriptor in theirs:
            os.close(descriptor)
        with open(into, "wb") as writing, open(out, "rb") as output, open(err, "rb") as errors, open(report) as ending:
            pid = int(ending.readline())
            hung: list[str] = []
            has_ended = threading.Event()
            late = threading.Timer(patience, _end_hung_command, [pid, hung, has_ended])
            late.start()
            parts: list[bytes] = []
            others = [
                threading.Thread(target=_write, args=(writing, stdin)),
                threading.Thread(target=lambda: parts.append(output.read())),
            ]
            for thread in others:
                thread.start()
            said = errors.read()
            for thread in others:
                thread.join()
            status = int(ending.readline())
            late.cancel()
            has_ended.set()
        assert not hung, "\n".join([f"{arguments} did not end in {patience:g} s", *hung, said.decode(errors="replace")])
        return status, b"".join(parts), said


def cheap_header(vault: str, generation: str, mode: Mode) -> VaultHeader:
    """For the place of ``keys.Header``: a vault that is made then asks a sixtieth of the work for its passphrase."""
    made = VaultHeader(vault, generation, mode)
    return made._replace(cost=Argon2Cost(memory=1024)) if mode is Mode.PASSPHRASE else made


def _at_start(env: Mapping[str, str]) -> dict[str, str]:
    return {name: value for name, value in env.items() if name.startswith(_READ_AT_START)}


def _write(into: IO[bytes], data: bytes) -> None:
    with contextlib.suppress(BrokenPipeError):
        into.write(data)
        into.flush()
    with contextlib.suppress(BrokenPipeError):
        into.close()


def _end_hung_command(pid: int, states: list[str], has_ended: threading.Event) -> None:
    """Add what the command waits for to `states`, have it print its stacks, and kill it."""
    states += _describe_threads(pid)
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, signal.SIGRTMAX)
        if not has_ended.wait(_DUMP_TIMEOUT):  # it is stopped, or blocks the signal
            os.kill(pid, signal.SIGKILL)


def _describe_threads(pid: int) -> Iterator[str]:
    """Yield a line for each thread of a process and of its descendants, with its state and kernel function."""
    for thread in Path(f"/proc/{pid}/task").glob("*"):
        with contextlib.suppress(OSError):  # it has ended
            name, _, fields = (thread / "stat").read_text().rpartition(" (")[2].rpartition(") ")
            yield f"process {pid} ({name}): state {fields[0]} in {(thread / 'wchan').read_text()}"
            for child in (thread / "children").read_text().split():
                yield from _describe_threads(int(child))


# Imported before the first fork: every module of these packages, and the other modules that many commands need.
_PACKAGES = """addons.push addons.rotation addons.sync cli detection flow formats matching middleware migration model
    operations project records running stores.secret_service stores.team stores.vault system.files"""
_MODULES = """apsw cryptography.hazmat.primitives.ciphers.aead cryptography.hazmat.primitives.hashes
    cryptography.hazmat.primitives.kdf.hkdf encodings.utf_8_sig pyrage tempfile tomllib factorywager.blocking
    factorywager.addons.diagnostics.commands.status factorywager.addons.integrations.commands.integrate
    factorywager.addons.scan.commands.scan factorywager.stores.spelling"""

# --- in the warm interpreter --------------------------------------------------------------------


def _import_package(name: str) -> None:
    for module in pkgutil.walk_packages(importlib.import_module(name).__path__, f"{name}."):
        importlib.import_module(module.name)


def _initialize_openssl() -> None:
    """OpenSSL builds its tables of algorithms on first use, which every fork would repeat."""
    from cryptography.hazmat.primitives import hashes
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM

    hashes.Hash(hashes.SHA256()).finalize()
    AESGCM(bytes(32)).encrypt(bytes(12), b"", None)


def _open_pidfd(pid: int) -> int:
    """Some builds lack `os.pidfd_open`, and the package may be an earlier release, which lacks ours."""
    return ctypes.CDLL(None).syscall(434, pid, 0)


def _serve(requests: socket.socket) -> None:
    for package in _PACKAGES.split():
        _import_package(f"factorywager.{package}")
    for module in _MODULES.split():
        importlib.import_module(module)
    _initialize_openssl()
    keys.VaultHeader = cheap_header
    gc.freeze()
    waiting = selectors.DefaultSelector()
    waiting.register(requests, selectors.EVENT_READ)
    while True:
        for key, _ in waiting.select():
            if key.data is not None:
                pid, report = key.data
                waiting.unregister(key.fileobj)
                os.close(key.fd)
                _report(report, os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
                os.close(report)
                continue
            message, descriptors, _, _ = socket.recv_fds(requests, 1 << 20, 4)
            if not message:
                return
            report = descriptors.pop()
            pid = os.fork()
            if pid == 0:
                requests.close()
                _become(message, descriptors)
            _report(report, pid)
            for descriptor in descriptors:
                os.close(descriptor)
            waiting.register(_open_pidfd(pid), selectors.EVENT_READ, (pid, report))


def _report(into: int, number: int) -> None:
    with contextlib.suppress(BrokenPipeError):  # the test was interrupted
        os.write(into, b"%d\n" % number)


def _become(message: bytes, descriptors: list[int]) -> None:
    """Run the command line as ``python -m MODULE`` would."""
    module, arguments, env, directory = json.loads(message)
    os.setsid()
    for number, descriptor in enumerate(descriptors):
        os.dup2(descriptor, number)
        os.close(descriptor)
    faulthandler.register(signal.SIGRTMAX, chain=True)  # the default action ends the process
    os.chdir(directory)
    sys.argv = [PROGRAM, *arguments]
    sys.path[0] = directory  # as `-m` does
    sys.path.append(str(Path(__file__).parents[1]))
    os.environ.clear()
    os.environ.update(env)
    time.tzset()
    runpy.run_module(module, run_name="__main__")


if __name__ == "__main__":
    signal.signal(signal.SIGINT, signal.default_int_handler)
    _serve(socket.socket(fileno=int(sys.argv[1])))
