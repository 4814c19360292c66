"""Find the values that do not reach an app from a workspace's root, and give a Node app those through the preload.

`delivery` defines the terms. A value arrives through a reference, or as the plain variable. The latter fails if
another app needs a different value, Turborepo drops it, or the app's loader reads only the file.
"""

import os
from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import cached_property, partial
from typing import TYPE_CHECKING

from factorywager.model.named_tuple import NamedTuple
from factorywager.model.paths import format_path
from factorywager.model.plurals import join_first
from factorywager.project.dotenv.forms import find_reference_obstacle
from factorywager.project.dotenv.grouping import VariableWarning
from factorywager.project.dotenv.layout import DotenvLayout
from factorywager.project.dotenv.syntax.loaders import NODE, TURBO, is_expanded_again
from factorywager.project.location import is_within
from factorywager.project.manifest.compiled import DotenvTable
lazy from factorywager.project.dotenv.turbo_filter import drops, may_drop
lazy from factorywager.project.hints import format_project_command
lazy from factorywager.project.survey.scripts.tested_apps import list_app_files
lazy from factorywager.project.survey.scripts.workspaces import has_package, list_packages
lazy from factorywager.project.survey.turbo_config import read_config

from .routing import misses_plain_variables
lazy from .turborepo import find_strict_config

if TYPE_CHECKING:
    from factorywager.project.dotenv.request import DeliveryRequest
    from factorywager.project.resolver import Resolver
    from factorywager.project.survey.turbo_config import TurboConfig


class AppNeeds(NamedTuple):
    """What one app needs besides its references.

    Attributes:
        values: the plain variables, its own and inherited ones.
        overridden: the variables for which its loader has another value than the root's plain one.
    """

    layout: DotenvLayout
    service: str
    values: Mapping[str, str]
    overridden: Collection[str] = ()


class Undelivered(NamedTuple):
    """A value that an app lacks, and what helps: a reference from ``setup`` or ``import``, or another ``loader``."""

    directory: str
    variable: str
    remedy: str


class Arrivals:
    """Follows the plain variables to each started app.

    Args:
        plain: the variables that the command gets.

    Attributes:
        preloaded: by folder, the values that the preload sets or, for ``None``, removes.
        services: each app's, by folder.
        missed: the variables that an app still lacks.
        undelivered: the values that an app lacks, and for which there is a remedy.
    """

    def __init__(self, root: Resolver, request: DeliveryRequest, plain: Mapping[str, str]) -> None:
        self._root = root
        self._request = request
        self._plain = plain
        self._needed: dict[str, Collection[str]] = {}
        self.preloaded: dict[str, dict[str, str | None]] = {}
        self.services: dict[str, str] = {}
        self.missed: set[str] = set()
        self.undelivered: list[Undelivered] = []

    def add_app(self, app: AppNeeds) -> None:
        """Note how each value reaches an app, or that it does not."""
        layout = app.layout
        directory = layout.table.directory
        self.services[directory] = app.service
        self._needed[directory] = app.values
        may_preload = self._request.is_for_run and runs_in_node(layout)

        for name, value in app.values.items():
            is_set = self._plain.get(name) == value
            if may_preload and _takes_variable(layout, name, value):
                if not is_set or self._may_drop(name):
                    self.preloaded.setdefault(directory, {})[name] = value
            elif not is_set or self._drops(layout, name, directory) or _reads_only_file(layout):
                self._add_missed(layout, name, value, directory)

        for name in app.overridden:
            if name in app.values or name not in self._plain or self._drops(layout, name, directory):
                continue
            if may_preload:
                self.preloaded.setdefault(directory, {})[name] = None
            else:
                self.missed.add(name)

        # An app whose loader cannot expand a reference has to start in its own folder.
        if app.overridden and expands_references(layout) and not may_preload:
            self._add_replaced(app)

    def add_settings(self, layout: DotenvLayout, settings: Mapping[str, str]) -> None:
        """Have the preload give a Node app the settings of its own profile."""
        if settings:
            self.preloaded.setdefault(layout.table.directory, {}).update(settings)

    def _add_replaced(self, app: AppNeeds) -> None:
        """Note the app's own values over which the root's plain variable wins, even if the app has a reference."""
        directory = app.layout.table.directory
        for name in app.overridden:
            is_replaced = name in self._plain and not self._drops(app.layout, name, directory)
            # Only a command that starts packages can go without the root's value, and it starts no other app.
            if name not in app.values and (is_replaced or not has_package(directory)):
                self.undelivered.append(Undelivered(directory, name, "loader"))

    def add_root_file(self, layout: DotenvLayout, values: Mapping[str, str], members: Collection[str]) -> None:
        """Follow the variables that Turborepo's tasks read from the root's file, if that has no reference for them.

        Args:
            members: their folders. Call `add_app` first.
        """
        unlinked = {name: value for name, value in values.items() if _lacks_reference(layout, name)}
        if not (self._request.is_for_run and unlinked and TURBO in layout.table.loaders):
            return
        droppable = {name: value for name, value in unlinked.items() if self._may_drop(name)}
        if not droppable:
            return
        for folder in dict.fromkeys([*members, *list_packages(layout.table.directory)]):
            self._add_package(layout, droppable, folder, is_member=folder in members)

    def _add_package(self, layout: DotenvLayout, values: Mapping[str, str], folder: str, *, is_member: bool) -> None:
        """Note how the values of the root's file reach one package's tasks, or that they do not."""
        own_files = DotenvLayout(DotenvTable(folder), folder)
        for name, value in values.items():
            if name in self._needed.get(folder, ()):  # `add_app` has followed it
                continue
            if own_files.find_rivals(name, None):  # the package has a value of its own
                continue

            if runs_in_node(layout) and _takes_variable(layout, name, value):
                self.preloaded.setdefault(folder, {})[name] = value
            elif is_member and self._drops(layout, name, folder):
                self._add_missed(layout, name, value, folder)

    def _add_missed(self, layout: DotenvLayout, name: str, value: str, folder: str) -> None:
        self.missed.add(name)
        # An app whose loader cannot expand a reference has to start in its own folder.
        if not layout.loaders or find_reference_obstacle(layout.loaders, value, has_plain=False) is not None:
            return
        line = layout.find_line(name)
        if line is None or line.form == "value":
            self.undelivered.append(Undelivered(folder, name, "setup"))
        # A run turns a comment into a reference by itself if no plain variable would arrive.
        elif line.form == "comment" and not misses_plain_variables(layout):
            self.undelivered.append(Undelivered(folder, name, "import"))

    def _may_drop(self, name: str) -> bool:
        return self._turbo is not None and may_drop(self._turbo, name)

    def _drops(self, layout: DotenvLayout, name: str, folder: str) -> bool:
        is_strict = TURBO in layout.table.loaders
        return is_strict and self._turbo is not None and drops(self._turbo, name, folder)

    @cached_property
    def _turbo(self) -> TurboConfig | None:
        return find_strict_config(self._request, self._root.project)


def describe_unlinked(root: Resolver, undelivered: Sequence[Undelivered]) -> Iterator[VariableWarning]:
    """Yield a warning for each variable that `fw setup` would deliver."""
    folders: dict[str, list[str]] = {}
    for directory, name, remedy in undelivered:
        if remedy == "setup":
            folders.setdefault(name, []).append(format_path(directory))
    advice = f"run `{format_project_command(root, 'setup')}`"
    for name, apps in folders.items():
        yield VariableWarning(name, partial(_describe_unlinked, join_first(apps), advice))


def _describe_unlinked(apps: str, advice: str, names: Sequence[str]) -> str:
    return f"from the root, {apps} cannot get {join_first(names)} without a reference; {advice}"


def has_other_line(layout: DotenvLayout, name: str) -> bool:
    """Whether another of an app's own files, such as ``.env.test``, sets a variable."""
    rivals = layout.find_rivals(name, layout.find_base_file(name))
    return any(is_within(file.path, layout.table.directory) for file in rivals)


def is_preloaded(root: Resolver, layout: DotenvLayout) -> bool:
    """Whether `fw run` in this project's folder gets the secrets that have no reference past Turborepo."""
    if TURBO not in layout.table.loaders or not runs_in_node(layout):
        return False
    if any(loader.ignores_environment for loader in layout.loaders) or not root.project.list_member_folders():
        return False
    if layout.table.directory != root.project.directory:
        return is_within(layout.table.directory, root.project.directory)
    # A task such as `//#lint` runs at the root, which is no app's folder.
    config = read_config(layout.table.directory)
    return config is not None and not any(task.startswith("//#") for task in config.list_tasks())


def runs_in_node(layout: DotenvLayout) -> bool:
    """Whether only Node reads an app's variables, in the app's folder. Nx starts its tasks at the root."""
    if not layout.table.files:
        return os.path.isfile(layout.resolve_path("package.json"))
    return bool(layout.loaders) and all(loader.runtime == NODE and not loader.is_isolated for loader in layout.loaders)


def find_node_package(folder: str) -> DotenvLayout | None:
    """Return the empty layout of a folder without a manifest, if that has a package and no other language's app."""
    return DotenvLayout(DotenvTable(folder), folder) if list_app_files(folder) == {"package.json"} else None


def expands_references(layout: DotenvLayout) -> bool:
    """Whether a folder has loaders, and each takes a value from a reference alone."""
    return bool(layout.loaders) and find_reference_obstacle(layout.loaders, "", has_plain=False) is None


def _takes_variable(layout: DotenvLayout, name: str, value: str) -> bool:
    """Whether every loader leaves the plain variable as it is."""
    if any(loader.ignores_environment for loader in layout.loaders):
        return False
    line = layout.find_base_line(name)
    if line is None or line.form == "comment":
        return True
    return not any(loader.overrides for loader in layout.loaders) and not is_expanded_again(layout.loaders, value)


def _lacks_reference(layout: DotenvLayout, name: str) -> bool:
    line = layout.find_base_line(name)
    return name in layout.table.variables and (line is None or line.form != "reference")


def _reads_only_file(layout: DotenvLayout) -> bool:
    return bool(layout.loaders) and all(loader.ignores_environment for loader in layout.loaders)
