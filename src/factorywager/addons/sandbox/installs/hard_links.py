"""`InstalledFiles`: separates installed packages from the caches that they are hard-linked to.

Outside the sandbox, pnpm and uv link files from a cache that all projects share.  A script that wrote to such a file
would change it for every other project.
"""

import json
import os
from collections.abc import Sequence
from contextlib import suppress

from factorywager.addons.sandbox import untrusted
from factorywager.errors import PlatformError
from factorywager.system.files.hard_links import copy_linked_files


class InstalledFiles:
    """Replaces hard links in a project's installed packages with copies.

    Args:
        directories: ``node_modules`` and ``site-packages``.
        record: a file that remembers which of them have no links, so that they need not be searched each time.
    """

    def __init__(self, directories: Sequence[str], record: str) -> None:
        self._directories = directories
        self._record = record

    def separate(self) -> None:
        """Replace each hard-linked file with a copy.

        Raises:
            PlatformError: one cannot be copied.
        """
        known = json.loads(untrusted.read_file(self._record) or b"{}")
        for directory in self._directories:
            if known.get(directory) != _read_stamp(directory) and not _is_npm_only(directory):
                try:
                    copy_linked_files(directory)
                except OSError as error:
                    raise PlatformError(
                        f"cannot separate {directory} from the package cache: {error.strerror}",
                        hint="delete that directory, then run the command again",
                    ) from None

    def remember(self) -> None:
        """Record their state after the command has ended.  It cannot have linked to anything outside."""
        if self._directories:
            stamps = {directory: _read_stamp(directory) for directory in self._directories}
            with suppress(OSError):  # they are searched again
                untrusted.write_file(self._record, json.dumps(stamps).encode())


def _read_stamp(directory: str) -> list[int]:
    """Return times that every installation changes."""
    paths = (directory, f"{directory}/.pnpm", f"{directory}/.modules.yaml")
    return [os.lstat(path).st_ctime_ns for path in paths if os.path.lexists(path)]


def _is_npm_only(directory: str) -> bool:
    """Whether npm has installed everything; it always copies."""
    return os.path.exists(f"{directory}/.package-lock.json") and not os.path.exists(f"{directory}/.modules.yaml")
