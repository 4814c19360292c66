"""Find the variables that `run` delivers and no dotenv line stands for, in every app and profile."""

import os
from collections.abc import Container, Mapping, Sequence
from contextlib import closing
from typing import TYPE_CHECKING, NamedTuple

from factorywager.flow import Deadline
from factorywager.migration.checkout import load_project, open_resolver
from factorywager.model import Ref, Secret
from factorywager.model.paths import format_path, identify_path
from factorywager.project.delivery import list_deliverable
from factorywager.project.dotenv.syntax.file_names import LOCAL_SUFFIX, find_file_mode, is_example, parse_mode
from factorywager.project.dotenv.syntax.lines import index_lines
from factorywager.project.dotenv.values import is_sample
from factorywager.project.location import is_within
from factorywager.project.manifest.compiled import DEFAULT_PROFILE, DotenvTable
from factorywager.system.files.reading import decode_losslessly
from factorywager.system.git import is_tracked
from factorywager.system.repositories import find_worktree_root

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.migration.placeholder_values import PlaceholderValues
    from factorywager.migration.write_back import FileWithPlaceholders
    from factorywager.operations import Operations
    from factorywager.project.dotenv.layout import DotenvLayout
    from factorywager.project.project import Project
    from factorywager.project.resolver import Resolver

    from .originals import ImportedFile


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

    A profile or an app gets a line only if its value differs from the one that it inherits. An app that names a shared
    variable gets one anyway, because its loader does not read the root's files.

    Args:
        files: the dotenv files as they are now, by path.
        line_values: by path and variable, the values of their placeholders.
        elsewhere: the entries that belong into files of other formats.
        imports: the recorded files.

    Attributes:
        inherited: by variable, the folders of the apps that get it from `run`, and will not have it in their own files.
            It lacks those that were imported from the file to which they go back.
    """

    def __init__(
        self,
        operations: Operations,
        values: PlaceholderValues,
        files: Mapping[str, FileWithPlaceholders],
        line_values: Mapping[str, Mapping[str, Secret | str]],
        elsewhere: Container[Ref],
        imports: Sequence[ImportedFile],
    ) -> None:
        self.inherited: dict[str, list[str]] = {}
        self._operations = operations
        self._values = values
        self._files = files
        self._line_values = line_values
        self._elsewhere = elsewhere
        self._imports = imports
        self._recorded = {ref for imported in imports for ref in imported.entries}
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
        with_placeholder = {name for path in paths for name in self._line_values.get(path, ())}
        delivered = yield from self._read_delivered(resolver, profile)

        tracked: list[str] | None = None  # git is asked only once a variable needs a line
        additions = []
        for name, value in delivered.items():
            declaration = manifest.declarations[name]
            home = Ref(manifest.find_home_service(name), declaration.entry)

            # The value already has a place: its own placeholder, or another file such as `config.json`.
            if name in with_placeholder:
                continue
            if home in self._elsewhere:
                continue

            # `.env.staging` does not repeat a value of `.env`, nor does an app repeat one of the project above it.
            inherited_value = yield from self._read_inherited(resolver, profile, name)
            if value == inherited_value:
                if profile == DEFAULT_PROFILE and home not in self._recorded:
                    self.inherited.setdefault(name, []).append(format_path(project.directory))
                continue

            # A secret that the app does not get, for example because of a committed default, stays in the store.
            layout = resolver.dotenv.layout_by_variable.get(name)
            if layout is not None and isinstance(value, Secret) and _is_left_to_other_file(layout, profile, name):
                continue

            if tracked is None:
                tracked = yield from self._list_tracked(paths)
            path = self._choose_path(name, paths, tracked)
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

    def _choose_path(self, name: str, paths: Sequence[str], tracked: Container[str]) -> str:
        """Return the first file that has a line for a variable, or else the first that exists, or else the first."""
        # If git tracks them all, one is chosen anyway, so that `_find_obstacle` can say why it gets no secret.
        untracked = [path for path in paths if path not in tracked]
        candidates = untracked or paths

        for path in candidates:
            if name in self._list_variables(path):
                return path
        for path in candidates:
            if path in self._files:
                return path
        return candidates[0]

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
        if name in self._list_app_variables(resolver):
            return None
        with closing(resolver.open_directory(layout.table.directory, None)) as parent:
            parent_profile = profile if profile in parent.project.profiles else DEFAULT_PROFILE
            return (yield from self._read_delivered(parent, parent_profile)).get(name)

    def _list_app_variables(self, resolver: Resolver) -> set[str]:
        """Return the variables in an app's placeholders and examples, and in its files before their imports."""
        names = {name for file in resolver.dotenv.layouts[-1].examples for name in file.lines}
        paths = [*map(identify_path, self._list_known_files(resolver))]
        for path in paths:
            names.update(self._line_values.get(path, ()))
        for imported in self._imports:
            if imported.path in paths:
                names.update(index_lines(decode_losslessly(imported.original or b"")))
        return names

    def _list_paths(self, resolver: Resolver, profile: str) -> list[str]:
        """A folder's dotenv files for one profile, the strongest first; the usual name if it has none."""
        mode = None if profile == DEFAULT_PROFILE else profile
        known = self._list_known_files(resolver)
        tables = [table for table in resolver.manifest.dotenvs if table.directory == resolver.project.directory]
        table = next(iter(tables), DotenvTable(resolver.project.directory))
        paths = [path for path in known if find_file_mode(table, path) == mode]
        if paths:
            # `.env.local` overrides `.env`, so it comes first.
            paths.sort(key=lambda path: not path.endswith(LOCAL_SUFFIX))
            return [identify_path(path) for path in paths]

        # A new file goes beside those of the other profiles: `conf/.env` beside `conf/.env.production`.
        folder = os.path.dirname(known[0]) if known else resolver.project.directory
        usual_name = ".env" if mode is None else f".env.{mode}"
        return [identify_path(os.path.join(folder, usual_name))]

    def _list_known_files(self, resolver: Resolver) -> list[str]:
        """Return the dotenv files that a folder's manifest lists, or else those in it that have placeholders."""
        folder = resolver.project.directory
        listed = []
        for layout in resolver.dotenv.layouts:
            if layout.table.directory == folder:
                listed += [os.path.join(folder, name) for name in layout.table.files if not is_example(name)]
        if listed:
            return listed
        return [path for path in self._line_values if os.path.dirname(path) == folder]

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
