"""`DescriptorHolder`: a process that holds our descriptors, so that the user's other programs can open them by a path.

They cannot open ours directly, because only root can read ``/proc/PID/fd`` of a non-dumpable process (proc(5);
ptrace(2), "Ptrace access mode checking"). A dumpable fork would also expose its copy of our memory, so the holder is a
new interpreter that does not get our environment. It never reads the files.
"""

import os
import socket
import sys
import threading
from typing import Final

from factorywager.errors import PlatformError
from factorywager.system.processes import Command, python_argv
from factorywager.system.start import start_process

if sys.platform == "win32":
    raise ImportError("this module is for Unix")

_REPLY_TIMEOUT: Final = 30.0  # seconds; it does not answer if somebody has stopped it

# A message has a descriptor, and the number of the one that it replaces, or 0; the answer is the number that it has
# there.  The process ends when we do, and not before: a service manager's SIGTERM is for the program.
_PROGRAM: Final = """
import _signal, _socket, os, sys
_signal.signal(_signal.SIGTERM, _signal.SIG_IGN)
parent = _socket.socket(fileno=0)
while True:
    number, given, _, _ = parent.recvmsg(16, _socket.CMSG_LEN(4))
    if not given:
        break
    descriptor = int.from_bytes(given[0][2], sys.byteorder)
    if int(number):
        os.dup2(descriptor, int(number))
        os.close(descriptor)
    parent.send(b"%d" % (int(number) or descriptor))
"""


class DescriptorHolder:
    """The handle of a helper process that holds descriptors for other programs to open through ``/proc``.

    Attributes:
        directory: the ``/proc`` directory that lists its descriptors.

    Raises:
        PlatformError: it cannot be started.
    """

    def __init__(self) -> None:
        environment = {name: value for name, value in os.environ.items() if name == "LD_LIBRARY_PATH"}
        command = Command(python_argv("-S", "-c", _PROGRAM), environment, directory="/")
        self._lock = threading.Lock()
        self._socket, child_socket = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self._socket.settimeout(_REPLY_TIMEOUT)
        try:
            with open(os.devnull, "wb") as devnull:
                self._process = start_process(command, child_socket.fileno(), devnull.fileno(), devnull.fileno())
        except OSError, PlatformError:
            self._socket.close()
            raise _make_helper_error() from None
        finally:
            child_socket.close()
        self.directory = f"/proc/{self._process.pid}/fd/"

    def hold(self, descriptor: int, instead_of: int | None) -> int:
        """Have it hold a copy of a descriptor; returns the number of that.

        Raises:
            PlatformError: it has ended, or does not answer.
        """
        with self._lock:
            try:
                socket.send_fds(self._socket, [b"%d" % (instead_of or 0)], [descriptor], socket.MSG_NOSIGNAL)
                return int(self._socket.recv(16))
            except OSError, ValueError:
                self._process.kill()  # a late answer would be taken for that to the next message
                raise _make_helper_error() from None

    def close(self) -> None:
        """Kill the helper process, and return once its ``/proc`` paths are gone."""
        self._process.kill()
        self._process.wait()
        self._socket.close()


def _make_helper_error() -> PlatformError:
    return PlatformError(
        "the helper process for in-memory files is not running",
        hint="try again, or use `fw run --files folder` or `fw project env-file` without --link, which do not need it",
    )
