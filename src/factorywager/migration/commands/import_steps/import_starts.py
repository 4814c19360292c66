"""The `fw run` commands that `import` suggests for starting the app."""

import os
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING

from factorywager.migration.checkout import load_project
from factorywager.migration.importing.lacking_secrets import find_lacking_profiles
from factorywager.migration.importing.start_profiles import list_start_profiles
from factorywager.migration.importing.start_warnings import add_profile_option, list_incomplete_compose_files
from factorywager.migration.start_command import find_deployed_command, find_start_command
from factorywager.model.paths import format_path, identify_path
from factorywager.model.shell import chain_commands, quote_argument
from factorywager.project.manifest.compiled import DEFAULT_PROFILE
from factorywager.project.survey.scripts.modes import normalize_modes
lazy from factorywager.cli.project.lacking_profiles import needs_development

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.migration.importing.batch import ImportBatch
    from factorywager.project.survey.readers import RepositorySurvey


class StartCommands:
    """The commands that start the apps of one import.

    Args:
        profile: the one that files without a mode are imported into.
    """

    def __init__(self, session: Session, batch: ImportBatch, survey: RepositorySurvey, profile: str | None) -> None:
        self._session = session
        self._batch = batch
        self._survey = survey
        self._profile = profile
        self._moved = [move for plan in batch.plans for move in plan.moves if move.is_new]

    def list_steps(self, *, only_profiles: bool = False) -> list[tuple[str, str]]:
        """The label and the command of each start. Those after the first are named after their profiles."""
        steps: list[tuple[str, str]] = []
        for profile, command in self._list_by_profile():
            if profile or not only_profiles:
                steps.append((f"With {profile}" if steps else "Start your app", command))
        return steps

    def _list_by_profile(self) -> Iterator[tuple[str | None, str]]:
        """Each profile that got secrets, with the command that starts the app in it."""
        apps: dict[str | None, dict[str, None]] = {None: {}}  # the folders, by the profile that they need
        for plan in self._batch.plans:
            modes = list_start_profiles(plan, self._batch.root.folder)
            if not modes and (plan.moves or plan.waiting):
                modes.append(None)
            for mode in modes:
                apps.setdefault(mode or self._profile, {})[plan.target.folder] = None
        for profile, folders in apps.items():
            if folders:
                yield profile, self._format_start(list(folders), profile)

    def _format_start(self, apps: Sequence[str], profile: str | None) -> str:
        folder, start = self._choose_start(apps, profile)
        if folder == os.curdir:
            directory = ""
        elif set(folder.split(os.sep)) == {os.pardir}:
            # `fw run` finds a manifest above the current folder, so there is no need for `cd ..`.
            directory = ""
            start = self._find_start(identify_path(os.curdir))
        else:
            directory = quote_argument(folder)

        # A development server is no way to start production.
        if start is not None and normalize_modes([profile or ""]) == {"production"}:
            start = find_deployed_command(folder if directory else os.curdir, start)
        run = add_profile_option(format_run(self._session, apps), self._complete_profile(apps, profile))
        command = chain_commands(f"{run} -- {start or 'COMMAND'}", directory=directory)

        # Compose would recreate the containers without a secret that its file does not pass on.
        if start == "docker compose up":
            for move in self._moved:
                if paths := list_incomplete_compose_files(self._survey, move.file.path, {move.found.key}):
                    return f"{command}  (first fix the warning about {format_path(paths[0])})"
        return command

    def _complete_profile(self, apps: Sequence[str], profile: str | None) -> str | None:
        """Add development's profile to one that would stop without its secrets."""
        if profile is None:
            return None
        if self._session.dry_run:  # the manifest is not written, so only the files can tell
            lists = (profiles for plan in self._batch.plans for profiles in find_lacking_profiles(plan).values())
            is_partial = any(profile in profiles for profiles in lists)
        else:
            is_partial = any(needs_development(self._session, folder, profile) for folder in apps)
        return f"{DEFAULT_PROFILE},{profile}" if is_partial else profile

    def _choose_start(self, apps: Sequence[str], profile: str | None) -> tuple[str, str | None]:
        """Return the folder to start in, which is a single app's or the root, and its start command if it has one."""
        root = self._batch.root.folder
        root_command = self._find_start(root)
        # The root's command also starts the apps without secrets.
        if root_command is not None and root == identify_path(os.curdir) and self._has_root_profile(profile):
            return format_path(root), root_command
        if len(apps) == 1:
            app_command = self._find_start(apps[0])
            if app_command is not None or profile is not None:
                return format_path(apps[0]), app_command
        return format_path(root), root_command

    def _has_root_profile(self, profile: str | None) -> bool:
        """Whether ``--profile`` works at the root. In a dry run, the manifest does not show that yet."""
        return profile is None or self._session.dry_run or load_project(self._batch.root.folder, [profile]) is not None

    def _find_start(self, folder: str) -> str | None:
        moves = [move for plan in self._batch.plans if plan.target.folder == folder for move in plan.moves]
        # The files are sorted, so the value of .env.local comes last.
        moved = {move.found.key: move.delivered_value for move in moves if move.file.mode is None}
        return find_start_command(folder, moved)


def format_run(session: Session, folders: Iterable[str]) -> str:
    """The start of a `run` command for these folders; it needs no ``--store`` for a team file that they read anyway."""
    is_read = session.store == "team" and all(
        project and project.manifest.reads_team for project in map(load_project, folders)
    )
    return "fw run" if is_read else f"fw run{session.store_option}"
