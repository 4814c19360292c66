"""A double of macOS for this program's processes: `command.on_a_mac("run", "true")` runs it as if on a Mac.

The kernel is that of Linux.  Missing are the calls that macOS does not have, and `diskutil` is a double, too: what it
mounts is a folder on this machine's tmpfs.
"""

import _socket
import ctypes.util  # noqa: F401 - modules of Python that look at the platform when they are imported
import fcntl
import mmap
import os
import resource
import select
import signal
import socket
import stat
import subprocess  # noqa: F401
import sys
import time
import uuid  # noqa: F401
from pathlib import Path

# What Python's documentation does not list for macOS, and this project or its dependencies might look for.
MISSING = {
    os: "fdatasync getxattr listxattr setxattr removexattr memfd_create pidfd_open posix_fadvise posix_fallocate "
    "sched_getaffinity waitid pipe2 eventfd splice copy_file_range getrandom getresuid O_TMPFILE O_PATH O_NOATIME",
    signal: "sigtimedwait sigwaitinfo pidfd_send_signal SIGRTMIN SIGRTMAX",
    socket: "SO_PEERCRED SO_PASSCRED SOCK_CLOEXEC TCP_KEEPIDLE TCP_USER_TIMEOUT",
    _socket: "SO_PEERCRED",
    fcntl: "F_GETPIPE_SZ F_SETPIPE_SZ F_ADD_SEALS F_GET_SEALS",
    mmap: "MADV_DONTDUMP MADV_DONTFORK",
    time: "CLOCK_BOOTTIME",
    resource: "prlimit",
}

F_FULLFSYNC = 51  # <sys/fcntl.h>

# The signals that are ignored unless somebody handles them.  XNU forgets such a signal, even if it is blocked
# (`psignal_internal` in ``kern_sig.c``).
FORGOTTEN = {signal.SIGCHLD, signal.SIGWINCH, signal.SIGIO, signal.SIGURG}

# A volume is not named like its mount point: a parallel `fw run` on Linux would remove it as an abandoned folder.
_DISKUTIL = """#!/bin/sh
[ ! -w "${0%/*}" ] || echo "$*" >> "$0.calls"
case "$*" in
"image attach "*) [ ! -e "$0.old" ] && echo /dev/disk4 || exit 1;;
"mount "*) rmdir "$6" && mkdir -m 700 "/dev/shm/volume-${6##*/}" && ln -s "/dev/shm/volume-${6##*/}" "$6";;
"quiet eject "*) rmdir "/dev/shm/volume-${3##*/}"; rm "$3"; mkdir "$3";;
esac
"""


def imitate_darwin() -> None:
    """Give the standard library of this process the functions and the platform name that it has on macOS."""
    for module, names in MISSING.items():
        for name in names.split():
            vars(module).pop(name, None)
    os.process_cpu_count = os.cpu_count  # as `os` defines it without sched_getaffinity
    control = fcntl.fcntl
    fcntl.F_FULLFSYNC = F_FULLFSYNC
    fcntl.fcntl = lambda file, command, *argument: (
        os.fsync(file) or 0 if command == F_FULLFSYNC else control(file, command, *argument)
    )
    wait = signal.sigwait

    def sigwait(numbers: set[int]) -> int:
        assert not [each for each in FORGOTTEN & set(numbers) if signal.getsignal(each) is signal.SIG_DFL]
        return wait(numbers)

    signal.sigwait = sigwait
    poll = select.poll

    class Poll:
        """Knows no terminals (poll(2) of macOS)."""

        def __init__(self) -> None:
            self._poll = poll()

        def register(self, descriptor: int, events: int) -> None:
            assert not stat.S_ISCHR(os.fstat(descriptor).st_mode)
            self._poll.register(descriptor, events)

        def poll(self, milliseconds: float | None) -> list[tuple[int, int]]:
            return self._poll.poll(milliseconds)

    select.poll = Poll
    sys.modules["_scproxy"] = type(sys)("_scproxy")
    sys.modules["_scproxy"]._get_proxy_settings = dict
    sys.modules["_scproxy"]._get_proxies = dict
    sys.platform = "darwin"


def write_disk_programs(programs: Path, memory: str = "/dev/shm") -> None:
    """Write mocks of the programs that create a RAM disk, whose volumes are folders in ``memory``."""
    for name, text in {
        "diskutil": _DISKUTIL.replace("/dev/shm", memory),
        "hdiutil": "#!/bin/sh\nprintf '/dev/disk5   \\t  \\n'\n",
        "newfs_hfs": "#!/bin/sh\n",
    }.items():
        program = programs / name
        if not program.exists():
            program.write_text(text)
            program.chmod(0o755)


def become_a_mac(programs: Path) -> None:
    """
    Args:
        programs: a folder for the doubles of programs; `diskutil.old` there makes it that of an earlier macOS.
    """
    imitate_darwin()
    from factorywager.system.supervision import ram_disk

    write_disk_programs(programs)
    ram_disk._DISKUTIL = str(programs / "diskutil")
    ram_disk._HDIUTIL = str(programs / "hdiutil")
    ram_disk._NEWFS = str(programs / "newfs_hfs")


if __name__ == "__main__":
    become_a_mac(Path(os.environ["HOME"]))
    from factorywager.cli.main import program

    program()
