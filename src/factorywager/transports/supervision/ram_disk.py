"""A folder in memory on macOS, which has no tmpfs: a volume on a disk that is memory, mounted at a folder.

The commands are those of gopass (``pkg/tempfile/mount_darwin.go``), whose users report what changes in macOS:
`diskutil` does not unmount what `mount` has mounted, and later versions replace `hdiutil`.
"""

# pathlib imports too much for a process that may import nothing
from __future__ import annotations

import os
import time
from collections.abc import Sequence
from contextlib import suppress
from shutil import rmtree
from typing import Final

from ...errors import PlatformError
from ...flow.request import Deadline
from ..processes import Command, Run
from .child import run_silently

# Absolute, on a volume that macOS seals.
_DISKUTIL: Final = "/usr/sbin/diskutil"
_HDIUTIL: Final = "/usr/bin/hdiutil"
_NEWFS: Final = "/sbin/newfs_hfs"

_MEMORY: Final = "ram://262144"  # sectors of 512 bytes: 128 MiB, since `edit` puts VS Code's profile there
_PATIENCE: Final = 30.0  # seconds for all commands
_BETWEEN_LOOKS: Final = 0.02  # seconds
_TRIES: Final = 3  # to eject it: something may look at the volume at that moment


def mount(folder: str) -> None:
    """Have a folder of ours in memory from now on.

    Raises:
        PlatformError: that is not possible.
    """
    deadline = Deadline(_PATIENCE)
    device = _attached(deadline)
    try:
        _ran([_NEWFS, "-M", "700", device], deadline)
        place = ["-mountPoint", folder, device]
        _ran([_DISKUTIL, "mount", "nobrowse", "-mountOptions", "rw,noatime", *place], deadline)
        while os.stat(folder).st_dev == os.stat(os.path.dirname(folder)).st_dev:  # still on the disk
            if deadline.remaining() == 0:
                raise _failed("timed out waiting for the mount")
            time.sleep(_BETWEEN_LOOKS)
    except BaseException:
        _eject(device)
        raise


def remove(folder: str) -> None:
    """Remove the folder with the volume.  It imports nothing, for `child.remove_at_end`."""
    rmtree(f"{folder}/.", ignore_errors=True)  # all that is in it
    for _ in range(_TRIES):
        with suppress(OSError):  # a volume is mounted there
            os.rmdir(folder)
        if not os.path.lexists(folder):
            return
        _eject(folder)


def _eject(place: str) -> None:
    run_silently([_DISKUTIL, "quiet", "eject", place])


def _attached(deadline: Deadline) -> str:
    """A new disk; its device."""
    try:
        printed = _ran([_DISKUTIL, "image", "attach", "--noMount", "--nobrowse", _MEMORY], deadline)
    except PlatformError:  # an earlier macOS
        printed = _ran([_HDIUTIL, "attach", "-drivekey", "system-image=yes", "-nomount", _MEMORY], deadline)
    words = printed.split()  # some versions add spaces and tabs
    if not words:
        raise _failed("no device was created")
    return os.fsdecode(words[0])


def _ran(argv: Sequence[str], deadline: Deadline) -> bytes:
    """What a command has printed."""
    finished = Run(Command(argv, os.environ), deadline).perform()
    if finished.status:
        raise _failed(finished.complaint or f"{os.path.basename(argv[0])} exited with status {finished.status}")
    return finished.output


def _failed(reason: str) -> PlatformError:
    return PlatformError(f"cannot create a RAM disk, and secrets must not be written to disk: {reason}")
