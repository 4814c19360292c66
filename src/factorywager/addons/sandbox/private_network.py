"""`PrivateNetwork`: a network for one program, with sockets that lead out of it.

A socket stays in the network in which it was made (network_namespaces(7)).  So a child makes the network and listeners
in it, and hands them out: whoever has a listener accepts inside, and connects outside.  This needs no privilege, only
a user namespace, and no program that passes bytes on.
"""

import os
import socket
import struct
import sys
from collections.abc import Sequence
from typing import Final, NoReturn

from factorywager.addons.broker.sandbox_network.network_sockets import MAX_DESCRIPTORS, NetworkSockets
from factorywager.errors import PlatformError
from factorywager.system.files.descriptor import redirect_to_null
from factorywager.system.launch import NOT_EXECUTABLE, NotStartedError, Program, drop_inherited_state
from factorywager.system.libc import call
from factorywager.system.processes import IMPORT_PATH, python_argv
lazy from factorywager.system.supervision.child import fork_child

lazy from .pinned_links import pin_links

CODE: Final = (
    "import sys; sys.path.insert(0, sys.argv.pop()); "
    "from factorywager.addons.sandbox.private_network import enter; enter()"
)
_GET_FLAGS, _SET_FLAGS, _UP = 0x8913, 0x8914, 0x1  # SIOCGIFFLAGS, SIOCSIFFLAGS, IFF_UP (netdevice(7))
_SET_DUMPABLE: Final = 4  # linux/prctl.h


class PrivateNetwork:
    """A network namespace for one program. It forks, so create it before any secret is in memory.

    Args:
        trial: a command that must work in the network; its first word is a path.  See `wait_for_trial`.

    Attributes:
        sockets: through which it is served.
        link: gives them to the process that serves it; see `NetworkSockets.receive`.

    Raises:
        PlatformError: the system does not allow it.
    """

    _namespaces: list[int]
    _channel: socket.socket
    _output: bytes
    _child: int
    sockets: NetworkSockets
    link: socket.socket

    def __init__(self, trial: Sequence[str]) -> None:
        if sys.platform != "linux":
            raise NotImplementedError
        import fcntl  # noqa: F401, PLC0415 - the child must import nothing: a lost thread may hold the lock

        self._channel, theirs = socket.socketpair()
        with theirs:
            self._child = fork_child(lambda: _make(theirs, trial))
        self._output, descriptors, _, _ = socket.recv_fds(self._channel, 1, MAX_DESCRIPTORS)
        if not descriptors:
            self._fail(self._end_trial())
        self._namespaces = descriptors[:2]
        self.sockets = NetworkSockets(descriptors[2:])
        sender, self.link = socket.socketpair()
        with sender:
            socket.send_fds(sender, [b"\n"], descriptors[2:])

    def wait_for_trial(self) -> None:
        """Wait for the trial, which runs while the caller prepares the sandbox.

        Raises:
            PlatformError: it has failed.
        """
        if status := self._end_trial():
            self._fail(status)

    def _end_trial(self) -> int:
        """Collect the trial's output, and return its status; 0 if that was done before."""
        if self._channel.fileno() < 0:
            return 0
        with self._channel:
            while more := self._channel.recv(1 << 12):
                self._output += more
        return os.waitpid(self._child, 0)[1]

    def _fail(self, status: int) -> NoReturn:
        reason = self._output.decode(errors="replace").strip().partition("\n")[0]
        raise PlatformError(
            f"cannot create the sandbox: {reason or f'the setup process exited with status {status}'}",
            hint="enable user namespaces on this system (or for this container), or run without the sandbox",
        )

    def inside(self, bubblewrap: Sequence[str], program: Program, links: Sequence[str] = ()) -> Program:
        """Return the launcher that runs a program in this network, in the sandbox that bubblewrap's options describe.

        The program gets an empty session keyring, and only the standard descriptors. It cannot replace `links`.
        """
        for namespace in self._namespaces:
            os.set_inheritable(namespace, True)
        words = [*python_argv("-S", "-c", CODE), *map(str, [*self._namespaces, os.getpid(), len(links)])]
        words += [*links, *bubblewrap, "--"]
        return Program([*map(os.fsencode, words), *program.argv, os.fsencode(IMPORT_PATH)], program.environment)

    def close(self) -> None:
        self._end_trial()
        self.link.close()
        self.sockets.close()
        while self._namespaces:
            os.close(self._namespaces.pop())


def _make(channel: socket.socket, trial: Sequence[str]) -> NoReturn:
    """Make the network, in a process of its own, which then becomes the trial."""
    if sys.platform != "linux":
        raise NotImplementedError
    import fcntl  # noqa: PLC0415 - not on Windows

    try:
        user, group = os.geteuid(), os.getegid()
        call("prctl", _SET_DUMPABLE, 1, 0, 0, 0)  # or the files below would be root's (proc(5)); no value is here yet
        try:
            os.unshare(os.CLONE_NEWUSER | os.CLONE_NEWNET)
        except OSError:
            raise PermissionError("user namespaces are not available") from None
        for name, text in (("setgroups", "deny"), ("uid_map", f"{user} {user} 1"), ("gid_map", f"{group} {group} 1")):
            with open(f"/proc/self/{name}", "w", encoding="ascii") as file:
                file.write(text)
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as control:
            request = struct.pack("16sH14s", b"lo", 0, b"")
            flags = struct.unpack("16sH14s", fcntl.ioctl(control, _GET_FLAGS, request))[1]
            fcntl.ioctl(control, _SET_FLAGS, struct.pack("16sH14s", b"lo", flags | _UP, b""))
        sockets = NetworkSockets.create()
        with open("/proc/self/ns/user", "rb") as users, open("/proc/self/ns/net", "rb") as network:
            socket.send_fds(channel, [b"\n"], [users.fileno(), network.fileno(), *sockets.list_descriptors()])
        redirect_to_null(0, 1)
        os.dup2(channel.fileno(), 2)
        os.execve(trial[0], [*trial], {"PATH": "/usr/bin:/bin"})  # noqa: S606 - no shell is wanted
    except OSError as error:
        channel.sendall(f"{error.strerror or error}".encode())
    os._exit(NOT_EXECUTABLE)


def enter() -> NoReturn:
    """Run the launcher, whose arguments `PrivateNetwork.inside` made."""
    if sys.platform != "linux":
        raise NotImplementedError
    from .supervision import run_sandboxed  # noqa: PLC0415 - before the launcher enters the sandbox

    user, network, supervisor, count, *words = sys.argv[1:]
    links, words = words[: int(count)], words[int(count) :]
    end = words.index("--")
    try:
        try:
            os.setns(int(user))
            os.setns(int(network))
        except OSError:
            raise NotStartedError("cannot enter the sandbox's network namespace", NOT_EXECUTABLE) from None
        if links:
            pin_links(links)
        drop_inherited_state(link_user_keyring=False)
        os.closerange(3, os.sysconf("SC_OPEN_MAX"))
        program = Program([*map(os.fsencode, words[end + 1 :])], os.environb)
        os._exit(run_sandboxed(words[:end], program, int(supervisor)))
    except (NotStartedError, OSError) as error:
        sys.stderr.write(f"error: {error}\n")
        sys.exit(error.status if isinstance(error, NotStartedError) else NOT_EXECUTABLE)
