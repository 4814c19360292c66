"""`open_private_folder`: a folder for secret files, in memory or, if the user agrees, on disk."""

import sys
from typing import TYPE_CHECKING, Protocol
lazy import tempfile

from factorywager.errors import PlatformError

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping


class ValueFiles(Protocol):
    """Files that are deleted by `close`, and also if this process is killed."""

    def put(self, name: str, value: bytes, mode: int) -> str:
        """Make a file, or renew it; returns its path."""
        ...

    def close(self) -> None: ...


def open_private_folder(
    environment: Mapping[str, str], confirm_disk: Callable[[PlatformError], None] | None = None
) -> ValueFiles:
    """Call this before any value is read: on Unix it forks.

    Args:
        confirm_disk: gets the reason why there is no folder in memory, and raises unless the disk may be used.

    Raises:
        PlatformError: there is no folder in memory, and no ``confirm_disk``.
    """
    try:
        if sys.platform == "win32":
            raise PlatformError("Windows has no in-memory directory, and secrets must not be written to disk")
        from .files import FolderFiles  # noqa: PLC0415 - not on Windows

        return FolderFiles(environment)
    except PlatformError as error:
        if confirm_disk is None:
            raise
        confirm_disk(error)
    if sys.platform == "win32":
        from .windows_folder import WindowsFolder  # noqa: PLC0415 - Windows only

        return WindowsFolder()
    else:
        return FolderFiles(base=tempfile.gettempdir())
