"""Replace hard-linked files with independent copies, on Linux."""

import os
import stat
import sys
from contextlib import suppress
from shutil import copyfileobj

if sys.platform != "linux":
    raise ImportError("this module is for Linux")


def copy_linked_files(directory: str) -> None:
    """Replace each file below a directory that has a second name with a copy.  No symbolic link is followed.

    Raises:
        OSError: a file cannot be copied.
    """
    for _, _, names, parent in os.fwalk(directory):
        for name in names:
            status = os.lstat(name, dir_fd=parent)
            if status.st_nlink == 1 or not stat.S_ISREG(status.st_mode):
                continue

            temporary = f".{os.urandom(8).hex()}.tmp"
            flags = os.O_WRONLY | os.O_CREAT | os.O_EXCL
            with open(os.open(name, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK, dir_fd=parent), "rb") as source:
                try:
                    with open(os.open(temporary, flags, 0o600, dir_fd=parent), "wb") as copy:
                        copyfileobj(source, copy)
                        copy.flush()
                        os.fchmod(copy.fileno(), status.st_mode & 0o777)
                        os.utime(copy.fileno(), ns=(status.st_atime_ns, status.st_mtime_ns))
                    os.rename(temporary, name, src_dir_fd=parent, dst_dir_fd=parent)
                except BaseException:
                    with suppress(OSError):
                        os.unlink(temporary, dir_fd=parent)
                    raise
