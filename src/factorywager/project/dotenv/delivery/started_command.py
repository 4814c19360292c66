"""`StartedCommand`: what a command evidently runs, in which modes, and which dotenv files it loads."""

import os
import re
from collections.abc import Collection, Sequence
from functools import cached_property
from typing import TYPE_CHECKING

from factorywager.model.paths import get_current_directory
from factorywager.project.dotenv.syntax.file_names import USUAL_NAMES
from factorywager.project.dotenv.syntax.loaders import PYTHON
from factorywager.project.location import is_within
lazy from factorywager.project.dotenv.delivery.runner_files import RunnerFiles
lazy from factorywager.project.survey.files import match_path
lazy from factorywager.project.survey.mode_files import read_started_scripts
lazy from factorywager.project.survey.scripts.command_steps import find_certain_step
lazy from factorywager.project.survey.scripts.compose_command import parse_compose_command
lazy from factorywager.project.survey.scripts.modes import (
    find_modes,
    is_loaded_in,
    is_production_build,
    normalize_modes,
)
lazy from factorywager.project.survey.scripts.next_dev import find_dev_server
lazy from factorywager.project.survey.scripts.package_scripts import find_scripts
lazy from factorywager.project.survey.scripts.programs import (
    always_runs_tests,
    find_runtime,
    is_tooling,
    list_evident_steps,
    only_tests_or_lints,
)
lazy from factorywager.project.survey.scripts.started_code import read_started_code
lazy from factorywager.project.survey.scripts.tested_apps import find_app, list_started_apps
lazy from factorywager.project.survey.server_imports import list_loaded_patterns
lazy from factorywager.project.survey.tasks.make_recipes import list_all_steps, runs_only_tests
lazy from factorywager.project.survey.tasks.outline import read_reachable_text

if TYPE_CHECKING:
    from collections.abc import Mapping

    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout
    from factorywager.project.dotenv.request import DeliveryRequest
    from factorywager.project.manifest.compiled import DotenvTable
    from factorywager.project.survey.scripts.command_steps import Step


class StartedCommand:
    """The command of one delivery. Its scripts and tasks are read when a question first needs them.

    Args:
        profiles: the active profiles.
        tables: see `find_modes`.

    Attributes:
        argv: the command line.
        environment: those of the caller's variables that count.
    """

    def __init__(
        self,
        request: DeliveryRequest,
        environment: Mapping[str, str],
        profiles: Collection[str],
        tables: Sequence[DotenvTable],
    ) -> None:
        self.argv = request.argv
        self.environment = environment
        self._is_for_run = request.is_for_run
        self._profiles = profiles
        self._tables = tables
        self._started_apps: dict[str, list[str]] = {}  # by the monorepo's root

    @cached_property
    def modes(self) -> set[str]:
        """The modes that the command evidently runs in."""
        modes = find_modes(self.argv, self.environment, get_current_directory(), self._tables)
        # The script `test` may be the one that has `fw run`.
        if self._is_for_run and self.environment.get("npm_lifecycle_event") == "test":
            modes.add("test")
        return modes | normalize_modes(self._profiles)

    def may_start_app(self, folder: str, root: str) -> bool:
        """Whether the command may start the app in a folder of a monorepo, unlike one that selects only others."""
        apps = self.list_started_apps(root)
        return folder == root or not apps or any(is_within(folder, app) or is_within(app, folder) for app in apps)

    def starts_only_app(self, folder: str, root: str) -> bool:
        """Whether the command evidently starts no other app of a monorepo than that in a folder."""
        return set(self.list_started_apps(root)) == {folder}

    def list_started_apps(self, root: str) -> list[str]:
        """Return the folders of the apps to which the command is evidently confined; none if it may start any."""
        if root not in self._started_apps:
            self._started_apps[root] = list_started_apps(self.argv, get_current_directory(), root)
        return self._started_apps[root]

    def may_reach(self, layout: DotenvLayout, path: str) -> bool:
        """Whether the command may start the app that a file belongs to."""
        root = layout.table.directory
        if os.path.dirname(path) == root:
            return True
        return self.may_start_app(find_app(os.path.dirname(path), root), root)

    def is_loaded(self, layout: DotenvLayout, file: DotenvFile) -> bool:
        """Whether a file is that of a selected profile, or one that the command evidently loads."""
        is_in_mode = is_loaded_in(file.path, layout.table.directory, self.modes)
        if file.mode in self._profiles or not layout.is_unread(file):
            return is_in_mode
        if self.is_named_by_caller(os.path.basename(file.path)):
            return True
        # Version 1.5 wrote references without recording the code that loads the file, which may be out of reach.
        return is_in_mode and (file.has_form("reference") or layout.is_named_in_code(file))

    def may_load(self, layout: DotenvLayout, file: DotenvFile) -> bool:
        """Whether the command, or a program that it starts, may load a file."""
        return not layout.is_unread(file) or self.is_loaded(layout, file)

    def is_used_by_build(self, file: DotenvFile) -> bool:
        """Whether this is production's file, and the command is one such as ``next build``."""
        return file.mode == "production" and is_production_build(self.argv, get_current_directory())

    def is_named_by_caller(self, file_name: str) -> bool:
        """Whether a file's name is in the command, or ends one of the caller's variables."""
        if any(file_name in word for word in self.argv):
            return True
        return any(value.endswith(file_name) for value in self.environment.values())

    @cached_property
    def script_text(self) -> str:
        """The code of the script that the command starts. It may be outside the project, where no search finds it."""
        return read_started_scripts(self.argv, self.environment)

    @property
    def text(self) -> str:
        """The command line, and `script_text`."""
        return f"{' '.join(self.argv)}\n{self.script_text}"

    def reads_variable(self, name: str) -> bool:
        """Whether the command, or a script or recipe that it starts, names a variable other than to assign it."""
        return re.search(rf"\b{re.escape(name)}\b(?!=)", self.started_code) is not None

    @cached_property
    def started_code(self) -> str:
        """The command line, with the scripts and recipes that it starts."""
        return f"{read_started_code(self.argv, get_current_directory())}\n{self.script_text}"

    @cached_property
    def certain_step(self) -> Step | None:
        """The typed program, or that of a package script which is nothing else, unless it gets variables of its own."""
        step = find_certain_step(self.argv)
        return None if step is None or step.sets_variables else step

    @cached_property
    def compose_step(self) -> Step | None:
        """`certain_step`, if that is Docker Compose."""
        step = self.certain_step
        return step if step is not None and parse_compose_command(step.words) else None

    @cached_property
    def is_tooling(self) -> bool:
        """Whether the command starts only programs such as git, a linter or a formatter."""
        return is_tooling(self.argv)

    @cached_property
    def only_tests_or_lints(self) -> bool:
        """Whether the command evidently starts nothing but test runners and linters, and so no build."""
        if self.argv and os.path.basename(self.argv[0]) == "make":
            return only_tests_or_lints(list_all_steps(self.argv[1:], get_current_directory()), may_test=True)
        return only_tests_or_lints(list_evident_steps(self.argv), may_test="test" in self.modes)

    @cached_property
    def only_lints(self) -> bool:
        """Whether the command evidently starts nothing but linters."""
        return only_tests_or_lints(list_evident_steps(self.argv), may_test=False)

    @cached_property
    def runs_tests(self) -> bool:
        """Whether the command shows tests, or starts a shell script or a target of make that does."""

        if "test" in self.modes:
            return True
        if self.argv and os.path.basename(self.argv[0]) == "make":
            return runs_only_tests(self.argv[1:], get_current_directory())
        if not any(word.endswith(("sh", ".bash")) for word in self.argv[:1]):
            return False
        return always_runs_tests(self.script_text, get_current_directory())

    @cached_property
    def runner_files(self) -> RunnerFiles:
        """What the command gets from Task and just."""
        return RunnerFiles(self.argv, self.script_text)

    def may_task_assign(self, name: str) -> bool:
        """Whether the command names Task or just, and its tasks may have a value for a variable."""
        return self._task_text is None or name in self._task_text

    @cached_property
    def _task_text(self) -> str | None:
        """The text of the tasks that the command names; ``None`` if it is not known."""
        if not any(word.endswith(("task", "just")) for word in self.argv):
            return ""
        return read_reachable_text(self.argv, get_current_directory())

    @property
    def follows_edits(self) -> bool:
        """Whether the command is `next dev`, to which the settings are left."""
        return bool(self.reloaded_paths)

    @cached_property
    def reloaded_paths(self) -> list[str]:
        """The files whose edits the command follows, if it is `next dev`."""
        directory = get_current_directory()
        if find_dev_server(self.argv, directory) != "next":
            return []
        return [os.path.join(directory, name) for name in USUAL_NAMES]

    def is_loaded_on_reload(self, path: str) -> bool:
        """Whether the command is a Python server with ``--reload``, whose app loads a file each time that it starts."""
        return any(match_path(path, pattern) for pattern in self._patterns_on_reload)

    @cached_property
    def _patterns_on_reload(self) -> list[str]:
        step = self.certain_step if "--reload" in self.argv else None
        if step is None or find_runtime(step.words[0]) != PYTHON:
            return []
        return list_loaded_patterns(step.argv, step.folder)

    def may_name_compose_file(self, layout: DotenvLayout) -> bool:
        """Whether it may give Compose a file in place of ``.env``. This spares most runs the full check."""
        words = list(self.argv)
        if words and any(loader.is_compose for loader in layout.loaders):
            words += find_scripts(self.argv, get_current_directory())
            if re.search(r"\b(?:make|(?:ba|da|z)?sh)\b|(?<!\S)(?:\.|bin|scripts?)/", " ".join(words)):
                return True  # the option may be in a makefile or a shell script
        line = " ".join(words)
        return "compose" in line and ("--env-file" in line or "COMPOSE_ENV_FILES" in self.environment)
