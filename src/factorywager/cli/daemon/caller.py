"""Inspect the client process through /proc (proc(5)), and adopt its context."""

import os
import select
import socket
import struct
import sys
from collections.abc import Iterable
from hmac import compare_digest
from typing import TYPE_CHECKING, Any, Final

from factorywager.model.named_tuple import NamedTuple
from factorywager.system.files.descriptor import fill_standard_descriptor, reopen_for_reading
from factorywager.system.files.reading import read_regular_file
from factorywager.system.proc_stat import read_proc_stat

assert sys.platform == "linux" or not TYPE_CHECKING  # mypy skips the rest for other systems

# Variables that the interpreter, the C library or OpenSSL reads once.  HOME leads to the user's own packages.
_STARTUP_ENV_PREFIXES: Final = (
    *(b"PYTHON", b"LC_", b"LANG", b"LD_", b"MALLOC_", b"GLIBC_", b"OPENSSL_"),
    *(b"GCONV_PATH=", b"LOCPATH=", b"TZ=", b"HOME="),
)
# The completion scripts set it. It only keeps the script's own folder out of `sys.path`, where no module is.
_SAFE_PATH: Final = b"PYTHONSAFEPATH=1"

_MAX_PROC_FILE_SIZE: Final = 1 << 23  # bytes; the arguments and the environment have 6 MiB at most (execve(2))
_PEER_PIDFD: Final = 77  # SO_PEERPIDFD of asm-generic/socket.h, since Linux 6.5
_STATUS_FIELDS: Final = ("Uid", "Gid", "Groups", "Cap", "NoNewPrivs", "Seccomp")
_NAMESPACES: Final = ("cgroup", "ipc", "mnt", "net", "pid", "time", "user", "uts")
_FILES: Final = ("attr/current", "limits")  # the first is the label of SELinux or AppArmor
_TERMINALS: Final = ("/dev/pts/", "/dev/tty")
_HELPER_STDIN_PREFIX: Final = "/memfd:question"  # where client.c puts what a tool asks


class ClientProcess(NamedTuple):
    """The process that connected to the daemon.

    Attributes:
        parent_pid: its parent's PID.
        argv: the path that it was started with, followed by its arguments.
    """

    parent_pid: int
    argv: list[str]


def read_proc_file(path: str) -> bytes:
    """All of a file of /proc."""
    return read_regular_file(path, _MAX_PROC_FILE_SIZE)


def read_environ(process: str) -> list[bytes]:
    """The environment of a process, as execve(2) had it."""
    return [assignment for assignment in read_proc_file(f"{process}/environ").split(b"\0") if b"=" in assignment]


def select_startup_variables(assignments: Iterable[bytes]) -> list[bytes]:
    """Return those that decide how a process starts, and in which the daemon and its caller must agree."""
    return [text for text in assignments if text.startswith(_STARTUP_ENV_PREFIXES) and text != _SAFE_PATH]


def read_context(process: str) -> tuple[Any, ...]:
    """Return a process's privileges and interpreter startup settings. The daemon serves only clients that match it.

    Landlock is not visible in /proc, but a process can follow only the /proc links of processes at least as confined
    (`hook_ptrace_access_check` of Linux, security/landlock/task.c).  So the server follows the caller's here, and the
    caller proves that it can follow one of the server's.

    Args:
        process: its directory: ``/proc/self``.
    """
    root = os.stat(f"{process}/root")
    return (
        sorted(select_startup_variables(read_environ(process))),
        [line for line in read_proc_file(f"{process}/status").decode().splitlines() if line.startswith(_STATUS_FIELDS)],
        (root.st_dev, root.st_ino),
        [os.stat(f"{process}/ns/{name}").st_ino for name in _NAMESPACES],
        [_read_if_present(f"{process}/{name}") for name in _FILES],
    )


def _read_if_present(path: str) -> bytes | None:
    try:
        return read_proc_file(path)
    except OSError:  # this kernel has none
        return None


def adopt_client_context(connection: socket.socket, server_context: tuple[Any, ...], proof: bytes) -> ClientProcess:
    """Adopt the caller's directory, variables and terminals, and whether it leads a process group.

    Args:
        server_context: the server's execution context, which must be the caller's too.
        proof: bytes that only a process with at least the server's privileges can read.

    Raises:
        PermissionError: the caller has another execution context than this process.
        EOFError: the caller sent no request.
        OSError: the caller has exited.
    """
    (pid,) = struct.unpack_from("@i", connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))
    process = connection.getsockopt(socket.SOL_SOCKET, _PEER_PIDFD)
    with connection.makefile("rb") as file:
        request = file.read()
    if not request:
        raise EOFError

    proc_directory = f"/proc/{pid}"
    if not compare_digest(request[: len(proof)], proof) or read_context(proc_directory) != server_context:
        raise PermissionError

    os.chdir(f"{proc_directory}/cwd")
    for number in (0, 1, 2):  # a write that bypasses `Output` fails
        path = f"{proc_directory}/fd/{number}"
        target = os.readlink(path)
        os.close(number)
        fill_standard_descriptor(number, path if target.startswith(_TERMINALS) else os.devnull)
        if target.startswith(_HELPER_STDIN_PREFIX):
            reopen_for_reading(path, number)

    coerced = os.environb.get(b"LC_CTYPE")  # which the interpreter may have set (PEP 538)
    os.environ.clear()
    for assignment in read_environ(proc_directory):
        name, _, value = assignment.partition(b"=")
        os.environb.setdefault(name, value)  # of two, the first counts, as for the interpreter
    if coerced is not None:
        os.environb[b"LC_CTYPE"] = coerced

    status = read_proc_stat(pid)
    if status.group == pid:  # how `run` recognizes a typed command, whose warnings it repeats
        os.setpgid(0, 0)

    arguments = read_proc_file(f"{proc_directory}/cmdline").split(b"\0")[1:-1]
    if select.select([process], [], [], 0)[0]:
        raise ProcessLookupError  # the caller has exited, so its PID may now be another process's
    return ClientProcess(status.parent, [os.fsdecode(word) for word in (request[len(proof) :], *arguments)])
