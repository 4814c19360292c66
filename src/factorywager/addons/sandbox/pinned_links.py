"""Makes symbolic links mount points, so that a sandboxed command can follow them but not replace them."""

import ctypes
import os
import sys
from collections.abc import Sequence
from typing import Final

_BIND, _REMOUNT = 0x1000, 0x20  # linux/mount.h
# Read-only, nosuid and nodev. Bubblewrap would otherwise remount it by its path, which leads to the link's target.
_RESTRICTED: Final = 0x7


def pin_links(paths: Sequence[str]) -> None:
    """Enter a new mount namespace, and mount each link on itself. This needs the capabilities of a user namespace.

    mount(2) follows links, but not beyond the file that a descriptor in /proc stands for.
    """
    if sys.platform != "linux":
        raise NotImplementedError

    try:
        os.unshare(os.CLONE_NEWNS)
    except OSError as error:
        raise OSError(error.errno, f"cannot create a mount namespace: {error.strerror}") from None

    libc = ctypes.CDLL(None, use_errno=True)
    for path in paths:
        kept = os.statvfs(os.path.dirname(path)).f_flag & os.ST_NOEXEC  # a user namespace cannot clear it
        for flags in (_BIND, _BIND | _REMOUNT | _RESTRICTED | kept):
            descriptor = os.open(path, os.O_PATH | os.O_NOFOLLOW)
            link = f"/proc/self/fd/{descriptor}".encode()
            if libc.mount(link, link, None, ctypes.c_ulong(flags), None):
                raise OSError(number := ctypes.get_errno(), f"cannot protect {path}: {os.strerror(number)}")
            os.close(descriptor)
