"""Linked worktrees that exist on only one side of the sandbox. Git on the other side would prune them."""

import os
from contextlib import suppress
from shlex import quote

from factorywager.addons.sandbox import untrusted
from factorywager.addons.sandbox.mounts import Mounts
from factorywager.addons.sandbox.storage import SandboxStorage

from .layout import list_worktrees, read_pointer


def show_worktrees(mounts: Mounts, common: str) -> None:
    """Show the ``.git`` file of each worktree outside, and protect the files that decide what git runs there."""
    for directory, path in list_worktrees(common).items():
        entry = f"{path}/.git"
        if mounts.find_mount(entry) is None and untrusted.read_file(entry) and read_pointer(entry) == directory:
            mounts.add(entry, ("--ro-bind", entry, entry))
            for name in ("commondir", "config.worktree"):
                mounts.protect(f"{directory}/{name}")


def keep_worktrees(storage: SandboxStorage, common: str) -> tuple[list[str], list[str]]:
    """Lock the worktrees that exist only in the sandbox. Return their paths, and a note about each new one."""
    paths, notes = [], []
    for directory, path in list_worktrees(common).items():
        data = untrusted.read_file(f"{storage.locate(path)}/.git") or b""
        if os.path.normpath(os.path.join(path, os.fsdecode(data).removeprefix("gitdir: ").rstrip())) != directory:
            continue

        paths.append(path)
        if not untrusted.read_mode(f"{directory}/locked"):
            with suppress(OSError):
                reason = f"created in a sandbox; its files are in {storage.locate(path)}\n"
                untrusted.write_file(f"{directory}/locked", os.fsencode(reason), 0o666)
            notes.append(
                f"the worktree {path} exists only in the sandbox; to move it out, run: {storage.format_move(path)} "
                f"&& git -C {quote(path)} worktree unlock ."
            )
    return paths, notes
