"""`Mounts`: the files and directories that a sandboxed command sees, besides the system's."""

import os
from collections.abc import Sequence
from contextlib import suppress

from factorywager.errors import ArgumentValueError
from factorywager.model.home import (
    cache_directory,
    config_directory,
    data_home,
    default_vault_directory,
    state_directory,
    user_home,
)
from factorywager.project.location import is_within


class Mounts:
    """Bubblewrap's arguments for each path."""

    def __init__(self) -> None:
        self._mounts: dict[str, Sequence[str]] = {}
        self.pinned_links: list[str] = []  # bubblewrap cannot mount these; see `pinned_links`

    def bind(self, path: str) -> None:
        """Share a directory for reading and writing."""
        self._mounts[path] = ("--bind", path, path)

    def add(self, path: str, mount: Sequence[str]) -> None:
        """Add a mount or a symbolic link, unless the path is already visible or behind a link."""
        parent = path
        while parent:
            if parent in self._mounts:
                return
            parent = parent.rpartition("/")[0]
        below = f"{path}/"
        for link in [old for old in self._mounts if old.startswith(below) and self._mounts[old][0] == "--symlink"]:
            del self._mounts[link]
        self._mounts[path] = mount

    def share(self, named: Sequence[str], home: str) -> None:
        """Share paths, which may start with ``~/`` and end with ``:ro``.

        Each is mounted at its real path, and symbolic links lead there.
        """
        near = user_home() or "/"  # as the command has it, while `home` may be behind a link
        paths = [os.path.normpath(os.path.join(near, path[2:]) if path.startswith("~/") else path) for path in named]
        places = {path.removesuffix(":ro"): path.endswith(":ro") for path in paths}

        for path, is_fixed in sorted(places.items(), key=lambda place: os.path.realpath(place[0])):
            real = os.path.realpath(path)
            if (
                not os.path.isabs(path)
                or is_within(home, real)
                or any(is_within(real, private) for private in list_private_directories())
            ):
                raise ArgumentValueError(
                    f"cannot share {path} with the sandbox: it is a relative path, or would expose your whole home "
                    "directory, your secrets or your session's sockets",
                    hint="in `files` under [agents], list only what the command needs, for example ~/.cache",
                )

            if not os.path.exists(real):
                continue
            if is_fixed:
                self.cover(real, ("--ro-bind", real, real))
            if self.find_mount(real) is None:
                self._mounts[real] = ("--ro-bind" if is_fixed else "--bind", real, real)

        for path in places:
            if (real := os.path.realpath(path)) != path and self.find_mount(real) and self.find_mount(path) is None:
                self._mounts[path] = ("--symlink", real, path)

    def protect(self, path: str) -> None:
        """Let the command read a file or directory, but not change it."""
        if self.find_mount(path) is None or not os.path.lexists(path):
            return
        if os.path.islink(path):
            raise ArgumentValueError(
                f"cannot protect {path} in the sandbox: it is a symbolic link, which the command could replace",
                hint="replace the link with the file it points to",
            )
        self.cover(path, ("--ro-bind", path, path))

    def pin_link(self, path: str) -> None:
        """Let the command follow a symbolic link, but not replace it."""
        self.pinned_links.append(path)
        parent = os.path.dirname(path)
        self.cover(parent, self._mounts.get(parent, ("--bind", parent, parent)))

    def has_path(self, path: str) -> bool:
        """Whether there is a mount or a link at exactly this path."""
        return path in self._mounts

    def is_writable(self, path: str) -> bool:
        """Whether a path is in a directory that is shared for writing."""
        above = self.find_mount(path)
        return above is not None and self._mounts[above][0] == "--bind"

    def cover(self, path: str, mount: Sequence[str]) -> None:
        """Mount something over a path that the command sees.

        The directories above it become mounts, too: the command could move another one away and put its own there.
        """
        above = self.find_mount(path)
        if above is None or (kind := self._mounts[above][0]) == "--tmpfs":
            return
        parent = os.path.dirname(path)
        while is_within(parent, above) and parent != above:
            self._mounts.setdefault(parent, (kind, parent, parent))
            parent = os.path.dirname(parent)
        self._mounts[path] = mount

    def find_mount(self, path: str) -> str | None:
        """Return the nearest mount that contains a path."""
        candidates = [
            point for point, mount in self._mounts.items() if mount[0] != "--symlink" and is_within(path, point)
        ]
        return max(candidates, key=len, default=None)

    def hide_private_directories(self) -> None:
        """Cover our own data, the keyrings and the session's sockets wherever a shared directory contains them."""
        for path in list_private_directories():
            if self.find_mount(path) is not None and ensure_directory(path):
                self.cover(path, ("--tmpfs", path))

    def list_writable(self) -> list[str]:
        """Return the paths that are shared for writing."""
        return [path for path, mount in self._mounts.items() if mount[0] == "--bind"]

    def list_arguments(self) -> list[str]:
        """Return bubblewrap's arguments, parent directories first."""
        return [word for path in sorted(self._mounts, key=lambda path: path.split("/")) for word in self._mounts[path]]


def list_private_directories() -> list[str]:
    """Return the directories of this program, of the keyrings, and of the session's sockets."""
    data = data_home()
    places = [default_vault_directory(), state_directory(), cache_directory(), config_directory()]
    places += [f"{data}/keyrings", f"{data}/kwalletd", os.environ.get("XDG_RUNTIME_DIR"), "/run"]
    return [os.path.realpath(place) for place in places if place]


def ensure_directory(path: str) -> bool:
    """Create a directory so that the command cannot create it. Returns whether it exists."""
    with suppress(OSError):  # if the user cannot create it, neither can the command
        os.makedirs(path, 0o700, exist_ok=True)
    return os.path.isdir(path)
