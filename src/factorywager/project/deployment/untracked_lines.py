"""Keep the lines of an untracked ``.env``, which are development's, out of a file for a deployment."""

from typing import TYPE_CHECKING

from factorywager.errors import ConflictError
from factorywager.model.paths import format_path
from factorywager.model.plurals import join_first
from factorywager.project.hints import format_project_command
from factorywager.project.profile_inheritance import excludes_development
from factorywager.system.git import is_tracked

from .variable_inputs import (
    collect_inputs,
    find_deciding_file,
    has_sample_line,
    is_built_by_line,
    is_secret,
    names_this_computer,
)

if TYPE_CHECKING:
    from collections.abc import Iterable

    from factorywager.flow import Deadline, Flow
    from factorywager.project.dotenv.layout import DotenvFile
    from factorywager.project.resolver import Resolver


class UntrackedLines:
    """The lines that a server's clone would not have. Resolve the variables first, and then call `find_files`."""

    def __init__(self, resolver: Resolver) -> None:
        self._resolver = resolver
        self._paths: set[str] = set()

    def find_files(self, deadline: Deadline) -> Flow[None]:
        """Ask git about the base files, if the values are for a deployment and may leave this computer."""
        resolver = self._resolver
        if resolver.destination != "file" or not excludes_development(resolver):
            return
        for path in {file.path for layout in resolver.dotenv.layouts for file in layout.imported if file.mode is None}:
            if not (yield from is_tracked(path, deadline)):
                self._paths.add(path)

    def select_settings(self, names: Iterable[str]) -> dict[str, str]:
        """Return the variables that such a line sets without a declared secret, each with the path of its file."""
        files = {name: self._find_file(name) for name in names}
        return {name: file.path for name, file in files.items() if file and self._is_dispensable(name)}

    def require_own_values(self, names: Iterable[str]) -> None:
        """Check the variables that cannot simply be left out.

        Raises:
            ConflictError: one is development's secret in plaintext, or is built from such a line.
        """
        resolver = self._resolver
        profile = resolver.manifest.profiles[-1]
        for name in names:
            files = {part: file for part in collect_inputs(resolver, name) if (file := self._find_file(part))}
            parts = [part for part, file in files.items() if self._is_developments(part, file)]
            if not parts:
                continue
            path = format_path(files[parts[0]].path)
            fix = f"run `{format_project_command(resolver, 'set', name)}` to store {profile}'s value"
            if name in parts:
                problem = f"{name} would have development's value, as written in {path}"
            else:
                problem = f"{name} would be built from development's {join_first(parts)} in {path}"
                if not any(is_secret(resolver, part) for part in parts):
                    fix = f"set {join_first(parts)} in .env.{profile}"
            raise ConflictError(problem, hint=f"{fix}, or use `--profile default,{profile}` to accept that")

    def _find_file(self, name: str) -> DotenvFile | None:
        file = find_deciding_file(self._resolver, name) if self._paths else None
        return file if file is not None and file.path in self._paths else None

    def _is_dispensable(self, name: str) -> bool:
        resolver = self._resolver
        declared = resolver.manifest.declarations
        if name in declared and not is_built_by_line(resolver, name) and has_sample_line(resolver, name):
            return not (declared[name].secret and resolver.manifest.requires(declared[name]))
        return not any(part in declared and declared[part].secret for part in collect_inputs(resolver, name))

    def _is_developments(self, name: str, file: DotenvFile) -> bool:
        """Profiles usually share a line that only puts the parts together, unless it names this computer."""
        if is_built_by_line(self._resolver, name):
            return names_this_computer(self._resolver, name)
        return not file.lines[name].is_empty
