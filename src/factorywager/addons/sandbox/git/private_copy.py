"""`PrivateGitCopy`: the configuration and hooks of one git directory, as sandboxed commands see them.

Git replaces its configuration by renaming a lock file. Inside, that fails on a mount point. Outside, it removes the
sandbox's mount, which exposes the real file. But git follows a symbolic link before it locks. So while a sandbox runs,
``config`` is a link to ``factorywager/config``, and the sandbox has a private directory mounted on ``factorywager``.
"""

import os
import stat
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from shlex import quote
from typing import Final

from factorywager.addons.sandbox import untrusted
from factorywager.addons.sandbox.mounts import Mounts
from factorywager.addons.sandbox.state import SharedState
from factorywager.errors import PlatformError
from factorywager.model.digests import sha256

from .config import GitRunner, GitSettings, format_commands, format_path, list_changes
from .policy import GitConfigPolicy

FOLDER: Final = "factorywager"
_LINK_TARGET: Final = f"{FOLDER}/config"
_LOCK_TIMEOUT: Final = 5.0  # seconds for git's own lock


def locate_config(git_directory: str) -> str:
    """Return the path of the real configuration file."""
    with suppress(OSError):
        if os.readlink(f"{git_directory}/config") == _LINK_TARGET:
            return f"{git_directory}/{_LINK_TARGET}"
    return f"{git_directory}/config"


class PrivateGitCopy:
    """A git directory's private configuration and hooks.

    All sandboxes share the copy, and changes that were not applied outside stay in it.
    """

    def __init__(self, git: GitRunner, policy: GitConfigPolicy, git_directory: str) -> None:
        self._git, self._policy, self._directory = git, policy, git_directory
        self._state = SharedState(git_directory, "git")
        self._config = f"{self._state.directory}/{_LINK_TARGET}"
        self._hooks = f"{self._state.directory}/hooks"

    def attach(self, mounts: Mounts) -> list[str]:
        """Mount the copy, and return warnings about what an earlier run has left."""
        config, hooks = f"{self._directory}/config", f"{self._directory}/hooks"
        with self._state.update(running=True) as is_alone:
            if is_alone:
                untrusted.remove_file(f"{self._config}.lock")

            if self._create_link():
                mounts.pin_link(config)
                folder = f"{self._directory}/{FOLDER}"
                mounts.cover(folder, ("--bind", os.path.dirname(self._config), folder))
            else:
                mounts.protect(config)

            if os.path.islink(hooks):
                mounts.pin_link(hooks)
            else:
                with suppress(OSError):
                    os.mkdir(hooks)
                if os.path.isdir(hooks):
                    os.makedirs(self._hooks, exist_ok=True)
                    mounts.cover(hooks, ("--bind", self._hooks, hooks))

            return [*self._sync_config(), *self._sync_hooks()]

    def finish(self) -> list[str]:
        """Apply the harmless changes outside, and return warnings about the others."""
        with self._state.update(running=False) as is_last:
            warnings = [*self._sync_config(), *self._sync_hooks()]
            if is_last:
                self._remove_link()
                if not self._state.record.get("held"):  # a remote's URL can contain a password
                    untrusted.remove_file(self._config)
                    self._state.record.pop("config", None)
            return warnings

    def _create_link(self) -> bool:
        """Create the link, and return whether it exists. A read-only file system, or one without links, cannot."""
        path, moved = f"{self._directory}/config", f"{self._directory}/{_LINK_TARGET}"
        if locate_config(self._directory) == moved:
            return stat.S_ISREG(untrusted.read_mode(moved))
        if not stat.S_ISREG(untrusted.read_mode(path)):
            return False

        try:
            with _lock_file(path), untrusted.open_parent(path) as (top, name):
                with untrusted.open_parent(moved, create=True) as (folder, _):
                    untrusted.remove_file(moved)
                    os.link(name, name, src_dir_fd=top, dst_dir_fd=folder, follow_symlinks=False)
                    untrusted.remove_file(f"{moved}.link")
                    os.symlink(_LINK_TARGET, f"{name}.link", dir_fd=folder)
                    os.rename(f"{name}.link", name, src_dir_fd=folder, dst_dir_fd=top)
        except OSError:
            untrusted.remove_file(moved)
            untrusted.remove_file(os.path.dirname(moved))
            return False
        return True

    def _remove_link(self) -> None:
        path, moved = f"{self._directory}/config", f"{self._directory}/{_LINK_TARGET}"
        if locate_config(self._directory) == moved:
            with _lock_file(moved), untrusted.open_parent(moved) as (folder, name):
                with untrusted.open_parent(path) as (top, _):
                    os.rename(name, name, src_dir_fd=folder, dst_dir_fd=top)
        elif os.path.isfile(path):  # an editor has replaced the link
            untrusted.remove_file(moved)
        untrusted.remove_file(os.path.dirname(moved))

    def _sync_config(self) -> list[str]:
        """Merge three versions: the copy, the real file, and the real file as it was when the copy was made."""
        git, record, path = self._git, self._state.record, locate_config(self._directory)
        if not stat.S_ISREG(mode := untrusted.read_mode(path)):
            return []

        base: GitSettings = record.get("config", {})
        copied = untrusted.read_file(self._config)
        copy, warnings = git.parse_config(copied), []
        if copy is None and untrusted.read_mode(self._config):
            saved_path = untrusted.move_aside(self._config)
            warnings.append(f"the sandbox's copy of {format_path(path)} is invalid; it was saved as {saved_path}")
            copied = None
        changes = {} if copy is None else list_changes(base, copy)

        data = untrusted.read_file(path) or b""
        real = git.parse_config(data)
        if real is None:
            raise PlatformError(f"cannot read {path}", hint="fix the error that `git config --list` reports")

        changes = {key: values for key, values in changes.items() if values != real.get(key, [])}
        conflicts = {key: changes.pop(key) for key in list_changes(base, real) if key in changes}
        harmless = self._policy.select_harmless(self._directory, real, changes)
        withheld = {key: values for key, values in changes.items() if key not in harmless}

        if harmless:
            with _lock_file(path):
                data = git.edit_config(untrusted.read_file(path) or b"", harmless)
                untrusted.write_file(path, data, stat.S_IMODE(mode))

        merged = git.edit_config(data, withheld)
        if untrusted.read_file(self._config) == copied:  # or another sandbox has just changed it
            if merged != copied:
                untrusted.write_file(self._config, merged)
            record["config"] = git.parse_config(data) if harmless else real

        new = {key: values for key, values in withheld.items() if record.get("held", {}).get(key) != values}
        record["held"] = withheld
        return [*warnings, *self._describe_changes(real, harmless, new, conflicts)]

    def _describe_changes(
        self, real: GitSettings, harmless: GitSettings, withheld: GitSettings, conflicts: GitSettings
    ) -> Iterator[str]:
        options = ("--file", f"{self._directory}/config")
        for key, values in harmless.items():
            if values and (key.endswith(".pushurl") or (key.endswith(".url") and key in real)):
                yield f"the sandbox changed git's {key}; check it before you push or fetch"
        if withheld:
            yield (
                f"git settings that were changed in the sandbox apply only there: {', '.join(withheld)}; if you trust "
                f"them, run: {format_commands(withheld, *options)}"
            )
        if conflicts:
            yield (
                f"git settings were changed both in the sandbox and outside: {', '.join(conflicts)}; to use the "
                f"sandbox's values instead, run: {format_commands(conflicts, *options)}"
            )

    def _sync_hooks(self) -> list[str]:
        """Refresh the hooks that no command has changed, and report the others once."""
        record, hooks = self._state.record, f"{self._directory}/hooks"
        base, real, copy = record.setdefault("hooks", {}), hash_tree(hooks), hash_tree(self._hooks)
        withheld = {}
        for name in sorted({*base, *real, *copy}):
            if copy.get(name) not in (base.get(name), real.get(name)):
                withheld[name] = copy.get(name)
                continue
            if copy.get(name) != real.get(name):
                with suppress(OSError):  # the command has put something else in the place of a directory
                    _copy_entry(f"{hooks}/{name}", f"{self._hooks}/{name}")
            base[name] = real.get(name)

        new = [name for name in withheld if record.get("held hooks", {}).get(name, "") != withheld[name]]
        record["held hooks"] = withheld
        if not new:
            return []

        commands = []
        for name in new:
            target = format_path(f"{hooks}/{name}")
            if "/" in name and withheld[name]:
                commands.append(f"mkdir -p {format_path(os.path.dirname(f'{hooks}/{name}'))}")
            commands.append(f"cp -Pp {quote(f'{self._hooks}/{name}')} {target}" if withheld[name] else f"rm {target}")
        return [
            f"git hooks that were changed in the sandbox apply only there: {', '.join(new)}; if you trust them, run: "
            + " && ".join(commands)
        ]


def hash_entry(path: str) -> str | None:
    """Return a text that changes with a file's contents and executable bit, or with a link's target."""
    mode = untrusted.read_mode(path)
    if stat.S_ISLNK(mode):
        with suppress(OSError):
            return f"link {os.readlink(path)}"
    if not mode:
        return None
    data = untrusted.read_file(path)
    return f"{mode & 0o170100:o} {'' if data is None else sha256(data).hexdigest()}"


def hash_tree(top: str) -> dict[str, str | None]:
    """Return `hash_entry` for everything below a directory, by relative path."""
    hashes, pending = {}, untrusted.list_names(top)
    while pending:
        path = f"{top}/{(name := pending.pop())}"
        if stat.S_ISDIR(untrusted.read_mode(path)):
            pending += [f"{name}/{child}" for child in untrusted.list_names(path)]
        else:
            hashes[name] = hash_entry(path)
    return hashes


def _copy_entry(source: str, target: str) -> None:
    untrusted.remove_file(target)
    mode = untrusted.read_mode(source)
    if stat.S_ISLNK(mode):
        with untrusted.open_parent(target, create=True) as (directory, name):
            os.symlink(os.readlink(source), name, dir_fd=directory)
    elif (data := untrusted.read_file(source)) is not None:
        untrusted.write_file(target, data, stat.S_IMODE(mode))


@contextmanager
def _lock_file(path: str) -> Iterator[None]:
    """Hold git's own lock on a file."""
    limit = time.monotonic() + _LOCK_TIMEOUT
    with untrusted.open_parent(f"{path}.lock") as (directory, name):
        while True:
            try:
                os.close(os.open(name, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600, dir_fd=directory))
                break
            except FileExistsError:
                if time.monotonic() > limit:
                    raise PlatformError(
                        f"git has locked {path}", hint=f"if no git command is running, remove {path}.lock"
                    ) from None
                time.sleep(0.02)

        try:
            yield
        finally:
            os.unlink(name, dir_fd=directory)
