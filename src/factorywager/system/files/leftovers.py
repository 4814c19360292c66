"""Delete the plaintext that a killed writer has left in one of the temporary files of `writing`."""

import os
import re
import stat
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress

from factorywager.model.paths import identify_path


@contextmanager
def remove_leftovers(path: str) -> Iterator[None]:
    """Delete the temporary files of earlier writers of a private file. Write that file within the block.

    Nothing is deleted while another writer is at work: each holds a shared lock on the directory, and Windows does not
    delete an open file.
    """
    directory, name = os.path.split(identify_path(path))
    with ExitStack() as stack:
        with suppress(OSError):  # the write reports what is wrong with the directory
            # Listed before the lock is tested, so that the file of a writer that starts later is not among them.
            leftovers = _list_temporary_files(directory, name)
            if _join_writers(directory, stack):
                for leftover in leftovers:
                    os.unlink(leftover)
        yield


def _list_temporary_files(directory: str, name: str) -> list[str]:
    pattern = re.compile(re.escape(name) + r"\.[0-9a-f]{16}")
    paths = [os.path.join(directory, entry) for entry in os.listdir(directory) if pattern.fullmatch(entry)]
    return list(filter(_is_private_file, paths))


def _is_private_file(path: str) -> bool:
    with suppress(FileNotFoundError):  # its writer has finished
        return sys.platform == "win32" or os.lstat(path).st_mode == stat.S_IFREG | 0o600
    return False


def _join_writers(directory: str, stack: ExitStack) -> bool:
    """Hold the shared lock until the stack is closed, and return whether nobody else had it."""
    is_alone = True
    if sys.platform != "win32":
        import fcntl  # noqa: PLC0415 - not on Windows

        descriptor = os.open(directory, os.O_RDONLY)
        stack.callback(os.close, descriptor)
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            is_alone = False
        fcntl.flock(descriptor, fcntl.LOCK_SH | fcntl.LOCK_NB)
    return is_alone
