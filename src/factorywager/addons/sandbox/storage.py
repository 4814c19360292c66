"""`SandboxStorage`: keeps what a sandboxed command writes outside the project.

The home directory, the project's parent directory and the temporary directories are private directories on disk, one
set for each project. Every other path that is not shared is read-only, so a write there fails.
"""

import os
import stat
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from shlex import quote
from typing import Final

from factorywager.model.digests import sha256
from factorywager.model.home import user_home
from factorywager.project.location import is_within
from factorywager.system.files.writing import write_atomically

from . import untrusted
from .state import SharedState
from .tree import scan_tree

_TEMPORARY: Final = ("/tmp", "/var/tmp")  # noqa: S108 - the sandbox's own
# The number of arguments of bubblewrap's options; the last argument is the destination.
_MOUNT_ARGUMENT_COUNTS: Final = {
    **dict.fromkeys(("--proc", "--dev", "--tmpfs", "--dir"), 1),
    **dict.fromkeys(("--bind", "--bind-try", "--ro-bind", "--ro-bind-try", "--symlink"), 2),
    **dict.fromkeys(("--dev-bind", "--dev-bind-try", "--file", "--bind-data", "--ro-bind-data"), 2),
}
# Kept without a note: caches and histories in the home directory. `git.user_config` reports changes of .gitconfig.
_UNREPORTED: Final = (  # noqa: SIM905 - one name per line would fill a page
    ".bash_history .bun/install .cache .cargo/.global-cache .cargo/.package-cache .cargo/.package-cache-mutate "
    ".cargo/git .cargo/registry .config/configstore .config/go/telemetry .gitconfig .gradle .lesshst "
    ".local/share/opentui .local/share/pnpm .local/state .m2/repository .node-gyp .node_repl_history .npm "
    ".nuget/packages .pnpm-store .python_history .viminfo .wget-hsts .yarn/berry .zsh_history go/pkg "
    ".conda/environments.txt .conda/pkgs .mamba/pkgs .local/share/mamba/pkgs .local/share/uv/tools/.gitignore "
    ".local/share/uv/tools/.lock .yarn/bin"
).split()
_MAX_LISTED_PATHS: Final = 5  # paths in one note


class SandboxStorage:
    """The private directories of one project's sandboxes.

    Args:
        root: the top directory that the command sees of the project.
        kind: sandboxes of different kinds share nothing.
    """

    def __init__(self, root: str, kind: str) -> None:
        self._state = SharedState(root, kind)
        self._home = os.path.normpath(user_home() or "/")
        self._persistent = {self._home, os.path.dirname(root)} - {"/", *_TEMPORARY}
        every = {*self._persistent, *_TEMPORARY}
        self._places = sorted(path for path in every if not any(is_within(path, top) for top in every - {path}))
        self._is_attached = False
        self._offers_move = kind != "install"  # what an install script writes there may be an attack

    def locate(self, path: str) -> str:
        """Return where a path in the sandbox is stored."""
        return f"{self._state.directory}/files{path}"

    def attach(self, arguments: Sequence[str]) -> list[str]:
        """Put the private directories below all of bubblewrap's mounts, and return the new arguments."""
        with self._state.update(running=True) as is_alone:
            for name in ("mount points", "copies"):
                self._state.record.setdefault(name, {})
            if is_alone:  # the last run may have been killed
                self._return_copies(is_last=True)
                self._remove_mount_points()
            self._is_attached = True

            words = []
            for path in sorted({*self._places, *self._persistent}):
                self._make_mount_point(path, "directory")
            for path in self._places:
                words += ["--bind", self.locate(path), path]

            mounted: list[str] = []
            for mount in _split_mounts(arguments):
                path = mount[-1]
                if mount[0] == "--tmpfs" and path in _TEMPORARY:
                    continue
                is_ours = any(is_within(path, place) for place in self._places)
                if not is_ours or any(is_within(path, earlier) for earlier in mounted) or self._prepare_mount(mount):
                    words += mount
                if mount[0] != "--dir":
                    mounted.append(path)
        return [*words, "--remount-ro", "/"]

    def finish(self, worktrees: Collection[str] = ()) -> list[str]:
        """Clean up, and return a note about new paths.

        Args:
            worktrees: paths that are kept even in a temporary directory, and that the caller reports.
        """
        if not self._is_attached:
            return []
        self._is_attached = False

        with self._state.update(running=False) as is_last:
            record = self._state.record
            self._return_copies(is_last=is_last)
            temporary = self._list_temporary_worktrees()
            written = sorted({*self._list_written(worktrees), *temporary} - {*worktrees})
            new = [path for path in written if path not in record.get("reported", ())]
            record["reported"] = written

            if is_last:
                self._remove_mount_points()
                for path in _TEMPORARY:
                    self._empty_directory(path, {*self._persistent, *worktrees, *temporary})

        if not new:
            return []
        notes = [
            f"{path} was written in the sandbox and exists only there"
            + (f"; to move it out, run: {self.format_move(path)}" if self._offers_move else "")
            for path in new[:_MAX_LISTED_PATHS]
        ]
        if more := new[_MAX_LISTED_PATHS:]:
            notes.append(f"{len(more)} more new {'path is' if len(more) == 1 else 'paths are'} in {self.locate('')}")
        return notes

    def format_move(self, path: str) -> str:
        """Return the shell command that moves a path out of the sandbox. It asks before it overwrites a file."""
        parent = os.path.dirname(path)
        first = "" if os.path.isdir(parent) else f"mkdir -p {quote(parent)} && "
        return f"{first}mv -iT {quote(self.locate(path))} {quote(path)}"

    def _prepare_mount(self, mount: Sequence[str]) -> bool:
        """Create a mount's destination, and return whether bubblewrap still has to mount it.

        Bubblewrap would follow links that an earlier command left there, and would leave empty files behind.
        """
        option, source, path = mount[0], mount[1], mount[-1]
        if option == "--symlink":
            self._make_mount_point(path, "link", source)
            return False
        if option.endswith("-try") and not os.path.exists(source):
            return False
        # `git.user_config` generates the private .gitconfig, which must never be copied back.
        if option == "--bind" and source == path != f"{self._home}/.gitconfig" and self._copy_file(path):
            return False
        is_directory = len(mount) == 2 or (not option.endswith(("-data", "--file")) and os.path.isdir(source))
        self._make_mount_point(path, "directory" if is_directory else "file")
        return True

    def _make_mount_point(self, path: str, kind: str, target: str = "") -> None:
        points = self._state.record["mount points"]
        if (parent := os.path.dirname(path)) != "/" and not (
            parent in points and stat.S_ISDIR(untrusted.read_mode(self.locate(parent)))
        ):
            self._make_mount_point(parent, "directory")

        stored = self.locate(path)
        mode = untrusted.read_mode(stored)
        points[path] = kind
        with untrusted.open_parent(stored, create=True) as (directory, name):
            if kind == "link":
                if stat.S_ISLNK(mode) and os.readlink(name, dir_fd=directory) == target:
                    return
            elif (stat.S_ISDIR if kind == "directory" else stat.S_ISREG)(mode):
                return

            if mode:
                untrusted.move_aside(stored)
            if kind == "link":
                os.symlink(target, name, dir_fd=directory)
            elif kind == "directory":
                os.mkdir(name, dir_fd=directory)
            else:
                untrusted.write_file(stored, b"")

    def _is_unused(self, path: str) -> bool:
        """Whether a path is a file or link that we created for a mount."""
        kind, stored = self._state.record["mount points"].get(path), self.locate(path)
        if kind == "link":
            return stat.S_ISLNK(untrusted.read_mode(stored))
        return kind == "file" and untrusted.read_file(stored) == b""

    def _remove_mount_points(self) -> None:
        points = self._state.record["mount points"]
        for path in sorted(points, reverse=True):
            if points[path] == "directory":
                if stat.S_ISDIR(untrusted.read_mode(self.locate(path))):
                    untrusted.remove_file(self.locate(path))  # only if it is empty
            elif self._is_unused(path):
                untrusted.remove_file(self.locate(path))
        points.clear()

    def _copy_file(self, path: str) -> bool:
        """Share a single file as a copy, because programs replace such files and a mount point cannot be replaced."""
        copies = self._state.record["copies"]
        if path in copies:
            return True
        data = untrusted.read_file(path)
        if data is None:
            return False
        self._make_mount_point(os.path.dirname(path), "directory")
        if untrusted.read_mode(self.locate(path)):
            untrusted.move_aside(self.locate(path))
        untrusted.write_file(self.locate(path), data, stat.S_IMODE(untrusted.read_mode(path)))
        copies[path] = _hash(data)
        self._state.save()
        return True

    def _return_copies(self, *, is_last: bool) -> None:
        """Write changed copies back. One whose original has changed too is kept under another name."""
        copies = self._state.record["copies"]
        for path, original in [*copies.items()]:
            stored = self.locate(path)
            data, outside = untrusted.read_file(stored), _hash(untrusted.read_file(path))
            if data is not None and _hash(data) != original == outside:
                write_atomically(path, data, stat.S_IMODE(untrusted.read_mode(path)))
                copies[path] = _hash(data)
            if is_last:
                if _hash(data) in (copies.pop(path), outside):
                    untrusted.remove_file(stored)
                else:
                    with suppress(FileNotFoundError, NotADirectoryError):
                        untrusted.move_aside(stored)

    def _list_written(self, worktrees: Collection[str]) -> list[str]:
        """Return the topmost paths that commands have created, except for caches and temporary files."""
        record = self._state.record
        skipped = {*(f"{self._home}/{name}" for name in _UNREPORTED), *record["copies"]}
        below = {*skipped, *record["mount points"], *worktrees}

        written, pending = set(), [*self._persistent]
        while pending:
            directory = pending.pop()
            for name in untrusted.list_names(self.locate(directory)):
                path = f"{directory}/{name}"
                if path in skipped or path in _TEMPORARY or self._is_unused(path):
                    continue
                if (
                    path not in worktrees
                    and stat.S_ISDIR(untrusted.read_mode(self.locate(path)))
                    and (os.path.isdir(path) or any(is_within(inner, path) for inner in below))
                ):
                    pending.append(path)
                else:
                    written.add(path)
        return sorted(written)

    def _list_temporary_worktrees(self) -> list[str]:
        """Return the worktrees of real repositories, even if git outside has pruned its record of them."""
        worktrees = []
        for entry in scan_tree(map(self.locate, _TEMPORARY)).pointers:
            path = os.path.dirname(entry).removeprefix(self.locate(""))
            common, is_linked, _ = (
                (untrusted.read_file(entry) or b"").removeprefix(b"gitdir: ").partition(b"/worktrees/")
            )
            if is_linked and os.path.isdir(os.path.join(path, os.fsdecode(common))):
                worktrees.append(path)
        return worktrees

    def _empty_directory(self, directory: str, kept: Collection[str]) -> None:
        for name in untrusted.list_names(self.locate(directory)):
            path = f"{directory}/{name}"
            if not any(is_within(inner, path) for inner in kept):
                untrusted.remove_tree(self.locate(path))
            elif path not in kept:
                self._empty_directory(path, kept)


def _split_mounts(arguments: Sequence[str]) -> Iterator[Sequence[str]]:
    start = 0
    while start < len(arguments):
        end = start + 1 + _MOUNT_ARGUMENT_COUNTS[arguments[start]]
        yield arguments[start:end]
        start = end


def _hash(data: bytes | None) -> str | None:
    return None if data is None else sha256(data).hexdigest()
