"""Mount a RAM disk at a folder on macOS, which has no tmpfs.

The commands are those of gopass (``pkg/tempfile/mount_darwin.go``), whose users report what changes in macOS:
`diskutil` does not unmount what `mount` has mounted, and later versions replace `hdiutil`.
"""

# pathlib imports too much for a process that may import nothing
import os
import time
from collections.abc import Sequence
from contextlib import suppress
from shutil import rmtree
from typing import Final

from factorywager.errors import PlatformError
from factorywager.flow.request import Deadline
from factorywager.system.processes import Command, RunProcess

from .child import run_silently

# Absolute, on a volume that macOS seals.
_DISKUTIL: Final = "/usr/sbin/diskutil"
_HDIUTIL: Final = "/usr/bin/hdiutil"
_NEWFS: Final = "/sbin/newfs_hfs"

_MEMORY: Final = "ram://262144"  # sectors of 512 bytes: 128 MiB, since `edit` puts VS Code's profile there
_TIMEOUT: Final = 30.0  # seconds for all commands
_POLL_INTERVAL: Final = 0.02  # seconds
_TRIES: Final = 3  # to eject it: something may look at the volume at that moment


def mount(folder: str) -> None:
    """Mount a new RAM disk at one of our folders.

    Raises:
        PlatformError: that is not possible.
    """
    deadline = Deadline(_TIMEOUT)
    device = _attach_disk(deadline)
    try:
        _run_tool([_NEWFS, "-M", "700", device], deadline)
        mount_arguments = ["-mountPoint", folder, device]
        _run_tool([_DISKUTIL, "mount", "nobrowse", "-mountOptions", "rw,noatime", *mount_arguments], deadline)
        while os.stat(folder).st_dev == os.stat(os.path.dirname(folder)).st_dev:  # still on the disk
            if deadline.remaining() == 0:
                raise _make_ram_disk_error("timed out waiting for the mount")
            time.sleep(_POLL_INTERVAL)
    except BaseException:
        _eject(device)
        raise


def remove(folder: str) -> None:
    """Remove the folder with the volume.  It imports nothing, for `child.run_after_exit`."""
    rmtree(f"{folder}/.", ignore_errors=True)  # all that is in it
    for _ in range(_TRIES):
        with suppress(OSError):  # a volume is mounted there
            os.rmdir(folder)
        if not os.path.lexists(folder):
            return
        _eject(folder)


def _eject(target: str) -> None:
    run_silently([_DISKUTIL, "quiet", "eject", target])


def _attach_disk(deadline: Deadline) -> str:
    """A new disk; its device."""
    try:
        output = _run_tool([_DISKUTIL, "image", "attach", "--noMount", "--nobrowse", _MEMORY], deadline)
    except PlatformError:  # an earlier macOS
        output = _run_tool([_HDIUTIL, "attach", "-drivekey", "system-image=yes", "-nomount", _MEMORY], deadline)
    words = output.split()  # some versions add spaces and tabs
    if not words:
        raise _make_ram_disk_error("no device was created")
    return os.fsdecode(words[0])


def _run_tool(argv: Sequence[str], deadline: Deadline) -> bytes:
    """What a command has printed."""
    result = RunProcess(Command(argv, os.environ), deadline).perform()
    if result.status:
        raise _make_ram_disk_error(
            result.error_line or f"{os.path.basename(argv[0])} exited with status {result.status}"
        )
    return result.output


def _make_ram_disk_error(reason: str) -> PlatformError:
    return PlatformError(f"cannot create a RAM disk, and secrets must not be written to disk: {reason}")
