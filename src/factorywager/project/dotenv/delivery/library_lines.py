"""`LibraryLines`: the values that the files of `library_files` give a program, the same for `load` and `resolve`."""

import os
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING

from factorywager.model.named_tuple import NamedTuple
from factorywager.model.reference import is_reference
from factorywager.project.dotenv.syntax.loaders import PYTHON
from factorywager.project.dotenv.values import list_used_variables
from factorywager.project.survey.scripts.modes import TEST

from .library_files import is_for, list_stronger_files, list_weaker_files, yields_to_local
from .line_reader import LineReader
from .python_syntax import expand_template, has_reference_text, read_templates
from .routing import VariableRouter

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout
    from factorywager.project.dotenv.request import DeliveryRequest
    from factorywager.project.resolver import Resolver


class _Line(NamedTuple):
    """The winning line of a variable. ``template`` is ``None`` if it stands for a stored value."""

    layout: DotenvLayout
    file: DotenvFile
    template: str | None

    @property
    def parts(self) -> list[str]:
        return list_used_variables(self.template or "")


class LibraryLines:
    """The lines that replace or add to a project's values, and the lines that are built from those."""

    def __init__(self, resolver: Resolver, request: DeliveryRequest, router: VariableRouter | None = None) -> None:
        if router is None:
            router = VariableRouter(request, request.environment, resolver.manifest.profiles)
        self._resolver = resolver
        self._request = request
        self._reader = LineReader(request, router)
        self._lines: dict[str, _Line] = {}

        # A lower folder wins, so it comes last.
        for layout in resolver.dotenv.layouts:
            for file in list_weaker_files(layout):
                self._add_file(layout, file, is_weak=True)
            for file in reversed(list_stronger_files(layout, router.command)):
                self._add_file(layout, file, is_weak=False)
        self._add_built_lines()

    @property
    def names(self) -> list[str]:
        """The variables that get their value here. A profile's entry wins, once the resolver has looked for one."""
        return [name for name, line in self._lines.items() if not line.layout.is_set_by_profile(name)]

    def list_independent(self) -> set[str]:
        """Return those of `names` whose earlier value is of no use, unlike that of ``PATH=${PATH}:bin``."""
        return {name for name in self.names if name not in self.collect_parts(self._lines[name].parts)}

    def exclude(self, names: Iterable[str]) -> None:
        """Let these variables keep the values that they have without these lines."""
        for name in names:
            self._lines.pop(name, None)

    def collect_parts(self, names: Iterable[str]) -> set[str]:
        """Return these variables, and all from which they are built here."""
        collected = set()
        pending = list(names)
        while pending:
            name = pending.pop()
            if name not in collected and name in self._lines:
                pending += self._lines[name].parts
            collected.add(name)
        return collected

    def get_path(self, name: str) -> str:
        """Return the path of the file that has a variable's line."""
        return self._lines[name].file.path

    def read_values(self, names: Iterable[str], others: Mapping[str, str | None]) -> Flow[dict[str, str | None]]:
        """Return the values of these variables; ``None`` for one whose secret is missing, or that is built from such.

        Args:
            others: the values that the project and the caller have without these lines.
        """
        names = list(names)
        lines = {name: self._lines[name] for name in self.collect_parts(names).intersection(self.names)}

        values: dict[str, str | None] = {}
        stored = {line.file.path: line for line in lines.values() if line.template is None}
        for layout, file, _ in stored.values():
            wanted = [name for name, line in lines.items() if line.file is file and line.template is None]
            secrets = yield from self._reader.read_lines(
                self._resolver, layout, file, [file.lines[name] for name in wanted]
            )
            values |= {name: secrets.get(name) for name in wanted}

        declared = self._resolver.manifest.declarations
        begun: set[str] = set()

        def look_up(name: str, default: str = "") -> str | None:
            if name in values:
                return values[name]
            # In `PATH=${PATH}:bin`, the part is the earlier value.
            if name not in lines or name in begun:
                is_placeholder = name in declared and self._resolver.is_inherited(name)  # under `fw agent run`
                return os.environ.get(name) if is_placeholder else others.get(name, default)
            begun.add(name)
            values[name] = expand_template(lines[name].template or "", look_up)
            return values[name]

        return {name: look_up(name) for name in names}

    def _add_file(self, layout: DotenvLayout, file: DotenvFile, *, is_weak: bool) -> None:
        templates = read_templates(file.text)
        for name in file.lines:
            if not self._may_win(layout, file, name, is_weak=is_weak):
                continue
            line = _read_line(layout, file, name, templates)
            if line is not None:
                self._lines[name] = line

    def _may_win(self, layout: DotenvLayout, file: DotenvFile, name: str, *, is_weak: bool) -> bool:
        """Whether a file's line wins over the value that a variable has without it."""
        if self._is_kept(name):
            return False
        if name in self._resolver.manifest.declarations and not self._may_replace(layout, file, name):
            return False
        # A weaker file only adds variables.
        if is_weak and (layout.find_primary_file(name) is not None or name in layout.table.variables):
            return False

        # `load()` lets .env.local win over .env.development, as Next.js and Bun do.
        base_file = layout.find_base_file(name)
        is_set_locally = base_file is not None and base_file.is_local
        return not (is_set_locally and yields_to_local(file))

    def _is_kept(self, name: str) -> bool:
        """Whether the caller's value wins."""
        if not self._request.callers_first or name not in self._request.environment:
            return False
        if name in self._resolver.dotenv.layout_by_variable:
            return self._request.is_set_by_caller(self._resolver, name)
        return not is_reference(self._request.environment[name])

    def _may_replace(self, layout: DotenvLayout, file: DotenvFile, name: str) -> bool:
        """Whether a file's line may take the place of a declared variable's value."""
        if self._resolver.is_inherited(name) or self._resolver.manifest.declarations[name].file is not None:
            return False
        # The manifest's `hides` lets the stored value win, but never over a file in its own mode.
        return file.mode is not None or not layout.may_override(file)

    def _add_built_lines(self) -> None:
        """Add a base file's ``URL=db://${HOST}/shop`` if a line here, or the caller, replaces HOST."""
        candidates: dict[str, _Line] = {}
        for layout in self._resolver.dotenv.layouts:
            for file in layout.imported:
                candidates |= _read_built_lines(layout, file)

        # An added line may be a part of a further one.
        while built := {name: line for name, line in candidates.items() if self._needs_rebuilding(name, line)}:
            self._lines |= built

    def _needs_rebuilding(self, name: str, line: _Line) -> bool:
        """Whether a base file's line decides a variable's value, and one of its parts is replaced."""
        if name in self._lines or self._is_kept(name):
            return False
        if name in self._resolver.manifest.declarations and self._resolver.is_inherited(name):
            return False
        return any(self._is_part_replaced(line.layout, part) for part in line.parts)

    def _is_part_replaced(self, layout: DotenvLayout, name: str) -> bool:
        """Whether the loader had another value for a variable when it read the base file."""
        base = layout.find_base_line(name)
        if name in self._lines:
            file = self._lines[name].file
            if is_for(file, TEST) or layout.find_base_file(name) in (None, file):
                return True
        elif base is None or base.form != "value" or not self._is_kept(name):
            return False
        # pydantic-settings, for one, takes a part from the same file if it can.
        loaders = [loader for loader in layout.loaders if loader.runtime == PYTHON]
        return not any(loader.overrides or loader.expands_from_file for loader in loaders)


def _read_line(layout: DotenvLayout, file: DotenvFile, name: str, templates: Mapping[str, str]) -> _Line | None:
    """Return what a file's line gives a variable; ``None`` if it gives no value."""
    line = file.lines[name]
    if not line.refers_to_store:
        has_value = name in templates and not has_reference_text(templates[name])
        return _Line(layout, file, templates[name]) if has_value else None

    if file in layout.imported:
        return None if line.is_shadowed else _Line(layout, file, None)

    # After `cp .env .env.test`, the copied reference stands for the base file's value.
    base = layout.find_base_line(name)
    is_copied = line.form == "reference" and base is not None and base.text == line.text
    return _Line(layout, file, f"${{{name}}}") if is_copied else None


def _read_built_lines(layout: DotenvLayout, file: DotenvFile) -> dict[str, _Line]:
    """Return the lines of a base file that are built from other variables, and that no stronger file overrides."""
    if file.mode is not None or "${" not in file.text or not layout.may_read_values(file):
        return {}

    lines = {}
    for name, template in read_templates(file.text).items():
        if "${" in template and layout.find_primary_file(name) is file and not file.lines[name].refers_to_store:
            lines[name] = _Line(layout, file, template)
    return lines
