"""Find the variables that `run` delivers and no dotenv line stands for, in every app and profile."""

from __future__ import annotations

import os
from collections.abc import Container, Mapping, Sequence
from contextlib import closing
from typing import TYPE_CHECKING, NamedTuple

from ...flow import Deadline
from ...model import Ref, Secret
from ...model.paths import format_path, identify_path
from ...project.delivery import list_deliverable
from ...project.dotenv.file_names import LOCAL_SUFFIX, is_example, parse_mode
from ...project.dotenv.values import is_sample
from ...project.location import is_within
from ...project.manifest.compiled import DEFAULT_PROFILE
from ...system.git import is_tracked
from ...system.repositories import find_worktree_root
from ..checkout import load_project, open_resolver

if TYPE_CHECKING:
    from ...flow import Flow
    from ...operations import Operations
    from ...project.dotenv.layout import DotenvLayout
    from ...project.project import Project
    from ...project.resolver import Resolver
    from ..placeholder_values import PlaceholderValues
    from ..write_back import FileWithPlaceholders


class Addition(NamedTuple):
    """A variable that a dotenv file needs.

    Attributes:
        path: the file, which may not exist yet.
        value: or why it cannot be written.
        is_template: see `Placeholder.is_template`.
        may_replace: whether a line that the file has for it is only a sample.
    """

    path: str
    variable: str
    value: Secret | str
    project: Project
    is_template: bool
    may_replace: bool


class AdditionFinder:
    """Asks the resolver for the values that have no line.

    A profile or an app gets a line only if its value differs from the one that it inherits.

    Args:
        files: the dotenv files as they are now, by path.
        line_values: by path and variable, the values of their placeholders.
        elsewhere: the entries that belong into files of other formats.

    Attributes:
        inherited: by variable, the folders of the apps that get it from `run`, and will not have it in their own files.
    """

    def __init__(
        self,
        operations: Operations,
        values: PlaceholderValues,
        files: Mapping[str, FileWithPlaceholders],
        line_values: Mapping[str, Mapping[str, Secret | str]],
        elsewhere: Container[Ref],
    ) -> None:
        self.inherited: dict[str, list[str]] = {}
        self._operations = operations
        self._values = values
        self._files = files
        self._line_values = line_values
        self._elsewhere = elsewhere
        self._delivered: dict[tuple[str, str], dict[str, Secret | str]] = {}  # by folder and profile

    def find_additions(self, project: Project) -> Flow[list[Addition]]:
        """Return the additions for one folder, given its project in the default profile."""
        additions = []
        for profile in project.profiles:
            selected = project if profile == DEFAULT_PROFILE else load_project(project.directory, [profile])
            if selected is not None:
                with closing(open_resolver(self._operations, selected)) as resolver:
                    additions += yield from self._find_in_profile(resolver, profile)
        return additions

    def _find_in_profile(self, resolver: Resolver, profile: str) -> Flow[list[Addition]]:
        project = resolver.project
        manifest = project.manifest
        paths = self._list_paths(resolver, profile)
        linked = {name for path in paths for name in self._line_values.get(path, ())}
        tracked: list[str] | None = None
        additions = []
        for name, value in (yield from self._read_delivered(resolver, profile)).items():
            declaration = manifest.declarations[name]
            if name in linked or Ref(manifest.find_home_service(name), declaration.entry) in self._elsewhere:
                continue
            if value == (yield from self._read_inherited(resolver, profile, name)):
                if profile == DEFAULT_PROFILE:
                    self.inherited.setdefault(name, []).append(format_path(project.directory))
                continue
            layout = resolver.dotenv.layout_by_variable.get(name)
            if layout is not None and isinstance(value, Secret) and _is_left_to_other_file(layout, profile, name):
                continue
            if tracked is None:
                tracked = yield from self._list_tracked(paths)
            usable = [path for path in paths if path not in tracked] or paths
            with_line = [path for path in usable if name in self._list_variables(path)]
            path = (with_line or [path for path in usable if path in self._files] or usable)[0]
            may_replace = layout is not None and _has_sample(resolver.dotenv.layouts[-1], name)
            obstacle = _find_obstacle(project, profile, path, tracked)
            additions.append(
                Addition(
                    path=path,
                    variable=name,
                    value=obstacle or value,
                    project=project,
                    is_template=bool(declaration.expand),
                    may_replace=may_replace,
                )
            )
        return additions

    def _read_delivered(self, resolver: Resolver, profile: str) -> Flow[dict[str, Secret | str]]:
        """The values that `run` takes from a source and not from a file."""
        project = resolver.project
        key = (project.directory, profile)
        if key not in self._delivered:
            names = list_deliverable(project.manifest, "run")
            self._delivered[key] = yield from self._values.resolve_variables(resolver, names)
        return self._delivered[key]

    def _read_inherited(self, resolver: Resolver, profile: str, name: str) -> Flow[Secret | str | None]:
        """The value that the base file, or the files of a project above, will give a variable."""
        folder = resolver.project.directory
        layout = resolver.dotenv.layout_by_variable.get(name)
        if profile != DEFAULT_PROFILE:
            base_value = self._delivered[folder, DEFAULT_PROFILE].get(name)
            if base_value == self._delivered[folder, profile][name]:
                return base_value
        if layout is None or layout.table.directory == folder:
            return None
        line = layout.find_base_line(name)
        if (line is None or line.form != "reference") and _has_sample(resolver.dotenv.layouts[-1], name):
            return None  # the plain variable has replaced the app's line, which would now hide it
        with closing(resolver.open_directory(layout.table.directory, None)) as parent:
            parent_profile = profile if profile in parent.project.profiles else DEFAULT_PROFILE
            return (yield from self._read_delivered(parent, parent_profile)).get(name)

    def _list_paths(self, resolver: Resolver, profile: str) -> list[str]:
        """A folder's dotenv files for one profile, the strongest first; the usual name if it has none."""
        folder = resolver.project.directory
        mode = None if profile == DEFAULT_PROFILE else profile
        tables = [layout.table for layout in resolver.dotenv.layouts if layout.table.directory == folder]
        known = [os.path.join(folder, name) for table in tables for name in table.files if not is_example(name)]
        known = known or [path for path in self._line_values if os.path.dirname(path) == folder]
        paths = [path for path in known if parse_mode(os.path.basename(path)) == mode]
        if not paths:
            usual_name = ".env" if mode is None else f".env.{mode}"
            paths = [os.path.join(os.path.dirname(known[0]) if known else folder, usual_name)]
        paths.sort(key=lambda path: not path.endswith(LOCAL_SUFFIX))
        return [identify_path(path) for path in paths]

    def _list_variables(self, path: str) -> set[str]:
        statements = self._files[path].statements if path in self._files else ()
        return {statement.line.name for statement in statements if statement.line is not None}

    def _list_tracked(self, paths: Sequence[str]) -> Flow[list[str]]:
        """Those that git tracks, unless they get secrets back anyway."""
        tracked = []
        for path in paths:
            if not self._line_values.get(path) and (yield from is_tracked(path, Deadline(self._operations.timeout))):
                tracked.append(path)
        return tracked


def _has_sample(layout: DotenvLayout, name: str) -> bool:
    line = layout.find_line(name)
    return line is not None and is_sample(layout, line)


def _is_left_to_other_file(layout: DotenvLayout, profile: str, name: str) -> bool:
    """Whether a file that was not imported sets a variable, so that a program does not get the stored value."""
    primary = layout.find_primary_file(name)
    imported = {file.path for file in layout.imported}
    others = [file for file in layout.find_other_files(name, primary) if file.path not in imported]
    others = [file for file in others if os.path.dirname(file.path) == layout.table.directory]
    if profile != DEFAULT_PROFILE:
        return any(file.mode == profile for file in others)
    has_default = any(file.path + LOCAL_SUFFIX in imported and file.lines[name].text for file in others)
    return primary is None and has_default and layout.is_set_up


def _find_obstacle(project: Project, profile: str, path: str, tracked: Container[str]) -> str | None:
    """Why a file must not get a new secret, as a clause."""
    if not is_within(path, find_worktree_root(project.root) or project.root):  # a cloned link may lead to any file
        return "the file is outside of the project"
    if profile != DEFAULT_PROFILE and parse_mode(f".env.{profile}") != profile:
        return f"no dotenv file name stands for the profile {profile}"
    if not os.path.isdir(os.path.dirname(path)):
        return "its folder does not exist"
    if os.path.lexists(path) and not os.path.isfile(path):
        return "it is not a regular file"
    return "git tracks the file" if path in tracked else None
