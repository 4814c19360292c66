"""Tell which files outlive the container that this process runs in."""

import os
import re
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from factorywager.model.home import default_vault_directory
from factorywager.model.paths import identify_path

from .host_environment import detect_host_environments

if TYPE_CHECKING:
    from factorywager.model.settings import Settings

_MOUNTS: Final = "/proc/self/mounts"  # see fstab(5); `os.path.ismount` misses a bind mount from the same device


def is_lost_with_container(path: str) -> bool:
    """Whether this process is in a container, and the path is deleted with it."""
    return _is_in_container() and not is_on_container_volume(path)


def is_on_container_volume(path: str) -> bool:
    """Whether this process is in a container, and the path is on a volume or in a folder of the host."""
    if not _is_in_container():
        return False
    real_path = os.fsencode(identify_path(path)) + b"/"
    kinds = {}  # of the mounts that contain the path, other than the root
    with suppress(OSError), open(_MOUNTS, "rb") as mounts:
        for line in mounts:
            _, escaped, kind, *_ = line.split(b" ")
            folder = re.sub(rb"\\([0-7]{3})", lambda match: bytes([int(match[1], 8)]), escaped)
            if real_path.startswith(folder + b"/"):
                kinds[folder] = kind
    return bool(kinds) and kinds[max(kinds, key=len)] not in (b"tmpfs", b"ramfs")


def outlives_vault(path: str, settings: Settings | None = None) -> bool:
    """Whether the user's vault is deleted with the container that this process is in, while a path is not."""
    return is_on_container_volume(path) and not is_on_container_volume(default_vault_directory(settings))


def _is_in_container() -> bool:
    return any(host.name == "container" for host in detect_host_environments())
