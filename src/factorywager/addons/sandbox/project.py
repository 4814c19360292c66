"""`Workspace`: what a sandboxed command can write, and what happens to it when the command ends."""

import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial

from factorywager.errors import FactoryWagerError, PlatformError
from factorywager.model.home import state_directory, user_home
from factorywager.project.location import is_within

from . import manifests
from .git.config import GitRunner, GitSettings, find_git, format_path, format_paths
from .git.dotenv_files import list_untracked_dotenv_files
from .git.layout import find_repository, list_git_directories
from .git.policy import GitConfigPolicy
from .git.private_copy import PrivateGitCopy
from .git.sweep import GitSweeper
from .git.user_config import (
    read_settings,
    select_environment,
    select_user_settings,
    show_user_files,
    sync_user_config,
)
from .git.worktrees import keep_worktrees, show_worktrees
from .mounts import Mounts
from .state import SharedState
from .storage import SandboxStorage
from .tree import ScannedTree, is_team_file, scan_tree
from .untrusted import list_names


class Workspace:
    """The project, its repository and the private directories of one sandbox.

    Args:
        files: the project's manifests.

    Attributes:
        hidden: the dotenv files of the repository's other projects, which `protect` has covered.
    """

    def __init__(self, mounts: Mounts, root: str, files: Sequence[str]) -> None:
        self._mounts, self._files = mounts, files
        self._home = os.path.normpath(user_home() or "/")
        program = find_git(root)
        self._git = None if program is None else GitRunner(program)
        self._repository = self._git and find_repository(self._git, root, os.path.realpath(self._home))
        if self._repository and self._repository.top != root and self._is_ignored(root):
            self._repository = None

        self._root, self._top = root, self._repository.top if self._repository else root
        self._storage = SandboxStorage(self._top, "contain")
        self._state = SharedState(self._top, manifests.STATE_KIND)
        self._roots = [self._top]
        self._copies: list[PrivateGitCopy] = []
        self._user_settings: GitSettings = {}
        self._warnings: list[str] = []
        self.hidden: list[str] = []
        self._is_started = False

        mounts.bind(self._top)
        if self._repository and not is_within(self._repository.common, self._top):
            mounts.bind(self._repository.common)

    def protect(self) -> None:
        """Protect the files that programs outside run or trust. Call it after everything is shared.

        Raises:
            ArgumentValueError: one of them is a link that the command could replace.
            PlatformError: the repository or the state directory cannot be prepared.
        """
        mounts = self._mounts
        shared = [path for path in mounts.list_writable() if os.path.isdir(path)]
        # Manifests in the working tree stay writable, because git must be able to replace them.
        for path in self._files:
            if not is_within(path, self._top):
                mounts.protect(path)
        for directory in shared:
            self._protect_shared_directory(directory)

        # A shared directory may be a git directory itself, or have one in .git.
        git_directories = [
            path for directory in shared for path in (directory, f"{directory}/.git") if "HEAD" in list_names(path)
        ]
        self._roots += sorted({path for path in git_directories if not is_within(path, self._top)})
        self._policy = GitConfigPolicy(self._roots, [*shared, os.path.realpath(state_directory() or "/")])
        try:
            with self._state.update(running=True):
                self._is_started = True
                self._start(git_directories)
        except OSError as error:
            raise PlatformError(f"cannot prepare the sandbox: {error}") from None

    def _protect_shared_directory(self, directory: str) -> None:
        # direnv runs .envrc. In the working tree, a change to it is reported instead of prevented.
        if not is_within(directory, self._top):
            self._mounts.protect(f"{directory}/.envrc")

        # .git stays writable only if it can get a `PrivateGitCopy`, which needs git and a directory.
        git_entry = f"{directory}/.git"
        if self._git is None or not os.path.isdir(git_entry):
            self._mounts.protect(git_entry)
        elif os.path.islink(git_entry):
            self._mounts.pin_link(git_entry)

    def attach(self, arguments: Sequence[str]) -> list[str]:
        """Take all of bubblewrap's mount arguments, and return them with the private directories."""
        try:
            return self._storage.attach(arguments)
        except OSError as error:
            raise PlatformError(f"cannot prepare the sandbox's files in {self._storage.locate('')}: {error}") from None

    def finish(self) -> list[str]:
        """Clean up after the command has ended, and return warnings. The next run repeats a step that fails."""
        worktrees: list[str] = []

        def keep(common: str) -> list[str]:
            paths, notes = keep_worktrees(self._storage, common)
            worktrees.extend(paths)
            return notes

        steps: list[Callable[[], list[str]]] = []
        if self._is_started:
            self._is_started = False
            steps += [self._end, *(copy.finish for copy in self._copies)]
            steps += [partial(keep, common) for common in sorted(self._find_common_directories())]
        steps.append(partial(self._storage.finish, worktrees))
        for step in steps:
            try:
                self._warnings += step()
            except (OSError, FactoryWagerError) as error:
                self._warnings.append(f"cannot finish cleaning up after the sandbox; the next run tries again: {error}")
        warnings, self._warnings = self._warnings, []
        return warnings

    def _find_common_directories(self) -> set[str]:
        tops = {f"{self._top}/.git", *self._roots[1:]}  # the command may have run `git init`
        return {directory for path in tops for directory in list_git_directories(path)}

    def _start(self, repositories: Sequence[str]) -> None:
        record, git = self._state.record, self._git
        tree = scan_tree(self._roots)
        self._warnings += self._check_changes(tree)  # of a run that was killed, or that is still running
        watched = [*tree.manifests, *self._files]

        git_directories: list[str] = []
        if git is not None:
            settings = read_settings(git, self._top)
            remotes = [self._policy.locate_remote(entry.partition("url\n")[2]) for _, _, entry in settings]
            tops = [*repositories, *(remote for remote in remotes if remote in tree.git_directories)]
            candidates = [nested for path in tops if path for nested in list_git_directories(path)]
            git_directories = [path for path in dict.fromkeys(candidates) if self._mounts.is_writable(path)]

            for directory in git_directories:
                self._copies.append(PrivateGitCopy(git, self._policy, directory))
                self._warnings += self._copies[-1].attach(self._mounts)
                self._warnings += keep_worktrees(self._storage, directory)[1]
                show_worktrees(self._mounts, directory)
            if self._repository and self._repository.own != self._repository.common:
                self._mounts.protect(f"{self._repository.own}/commondir")

            self._user_settings = select_user_settings(settings)
            show_user_files(self._mounts, self._user_settings, self._home)
            self._warnings += self._sync_user_config()

            record["hook directories"], included = self._find_git_files(settings, git_directories)
            watched += included
            if self._root != self._top:
                self._hide_dotenv_files(git)

        record["git"] = GitSweeper(git, self._policy).take_snapshot(tree, git_directories)
        record["unreadable"] = tree.unreadable
        record[manifests.START_HASHES] = self._hash_files([*record.get(manifests.START_HASHES, ()), *watched])

    def _end(self) -> list[str]:
        with self._state.update(running=False) as is_last:
            warnings = [*self._check_changes(scan_tree(self._roots)), *self._sync_user_config()]
            if is_last:
                for name in (manifests.START_HASHES, "git"):
                    self._state.record.pop(name, None)
            return warnings

    def _check_changes(self, tree: ScannedTree) -> list[str]:
        """Compare the project with the record of its start, if there is one."""
        record = self._state.record
        if manifests.START_HASHES not in record:
            return []
        warnings = [*GitSweeper(self._git, self._policy).disable_changes(tree, record["git"])]
        for path in sorted({*tree.unreadable} - {*record["unreadable"]}):
            warnings.append(f"cannot check {format_path(path)} for git hooks, because the sandbox made it unreadable")

        before = record[manifests.START_HASHES]
        now = record[manifests.START_HASHES] = self._hash_files([*before, *tree.manifests])
        changed = sorted(path for path in now if now[path] != before.get(path))
        # If an earlier sandbox has changed a file too, the hash from before that first change is kept.
        earlier_hashes = record.get(manifests.ORIGINAL_HASHES, {})
        record[manifests.ORIGINAL_HASHES] = {path: before.get(path) for path in changed} | earlier_hashes

        return warnings + self._describe_changes(self._omit_copies(changed, before, now))

    def _omit_copies(
        self, changed: Sequence[str], before: Mapping[str, str | None], now: Mapping[str, str | None]
    ) -> list[str]:
        """Return the changed files, except those with the name and the hash of an unchanged file.

        A worktree that is added or removed inside the project has such copies.
        """
        unchanged = {(os.path.basename(path), now[path]) for path in now if path not in changed}
        to_review = []
        for path in changed:
            digest = now[path] or before.get(path)  # a removed file has only its old hash
            is_copy = (os.path.basename(path), digest) in unchanged
            # The project's own manifests and team files take effect even if they were copied from another folder.
            is_in_use = path in self._files or (is_team_file(path) and is_within(self._root, os.path.dirname(path)))
            if is_in_use or not is_copy:
                to_review.append(path)
        return to_review

    def _describe_changes(self, changed: Sequence[str]) -> list[str]:
        """Return one warning for each kind of changed file."""
        warnings = []
        config_files = [path for path in changed if path in self._files or path.endswith(".toml")]
        if config_files:
            warnings.append(
                f"{format_paths(config_files)} changed while the sandbox ran; review the change, then run `fw allow`"
            )

        team_files = [path for path in changed if is_team_file(path)]
        if team_files:
            warnings.append(
                f"{format_paths(team_files)} changed while the sandbox ran; "
                "review the change with git before you use or share the team's secrets"
            )

        if others := [path for path in changed if path not in (*config_files, *team_files)]:
            warnings.append(
                f"{format_paths(others)} changed while the sandbox ran; review the change before git or direnv runs it"
            )
        return warnings

    def _hash_files(self, paths: Iterable[str]) -> dict[str, str | None]:
        folders = self._state.record.get("hook directories", ())
        hooks = [f"{folder}/{name}" for folder in folders for name in list_names(os.path.realpath(folder))]
        return {path: manifests.hash_file(path) for path in [*paths, *hooks] if is_within(path, self._top)}

    def _find_git_files(
        self, settings: Sequence[tuple[str, str, str]], git_directories: Sequence[str]
    ) -> tuple[list[str], list[str]]:
        """Return the directories of hooks, and the other files, that the user has told git to take from the project.

        They are ordinary files, which git must be able to replace. So a change is reported, not prevented.
        """
        folders, files = [], []
        for directory in git_directories:
            if os.path.islink(hooks := f"{directory}/hooks"):
                folders.append(hooks)
            files += [os.path.realpath(path) for name in list_names(hooks) if os.path.islink(path := f"{hooks}/{name}")]

        for _, origin, entry in settings:
            key, _, value = entry.partition("\n")
            if key == "core.hookspath":
                folders.append(path := os.path.normpath(os.path.join(self._top, os.path.expanduser(value))))
                if os.path.basename(path) == "_":  # husky's stubs run the scripts above them
                    folders.append(os.path.dirname(path))
            elif key.startswith(("include.", "includeif.")):
                files.append(path := os.path.realpath(os.path.join(os.path.dirname(origin), os.path.expanduser(value))))
                if any(is_within(path, directory) for directory in git_directories):
                    self._mounts.protect(path)
        return folders, files

    def _sync_user_config(self) -> list[str]:
        path = f"{self._home}/.gitconfig"
        if self._git is None or self._mounts.has_path(path):  # `files` shares the original
            return []
        return sync_user_config(self._git, self._storage.locate(path), self._state.record, self._user_settings)

    def _is_ignored(self, root: str) -> bool:
        """Whether the repository around the project has nothing to do with it."""
        assert self._git is not None
        return self._git.run("check-ignore", "-q", root, directory=root, environment=select_environment()).status == 0

    def _hide_dotenv_files(self, git: GitRunner) -> None:
        """Hide the untracked .env files of the repository's other projects."""
        for path in list_untracked_dotenv_files(git, self._top):
            if not is_within(path, self._root) and os.path.isfile(path) and not os.path.islink(path):
                self._mounts.cover(path, ("--ro-bind", os.devnull, path))
                self.hidden.append(path)
