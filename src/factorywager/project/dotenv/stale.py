"""Find the values of *stale* variables, whose lines direnv, make or an editor read before the secrets were there."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...model.reference import is_reference
from .forms import SCRIPT_LOADERS
from .grouping import state_fact
from .loaders import is_expanded_again
from .settings import expand_settings, is_restricted
from .values import (
    collect_dependencies,
    find_who_emptied,
    list_used_variables,
    name_script_reader,
    read_caller_value,
    unquote_template,
)

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from .delivery import DeliveryRequest
    from .layout import DotenvFile, DotenvLayout
    from .routing import VariableRouter


class StaleVariables:
    """The caller's stale variables from one folder's files.

    Args:
        values: those of the folder's secrets that the program may get.
        referenced: the value behind each reference, by the reference's variable.

    Attributes:
        replacements: the values that the reader would have set, as far as they are known.
    """

    def __init__(
        self,
        layout: DotenvLayout,
        request: DeliveryRequest,
        router: VariableRouter,
        values: Mapping[str, str],
        referenced: Mapping[str, str],
    ) -> None:
        self._layout = layout
        self._request = request
        self._router = router
        environment = request.environment
        inherited = list_secret_names(layout) & environment.keys()
        self._traced = {
            name: referenced[key] for name in inherited if (key := self._find_reference(name)) in referenced
        }
        self.names = {name for name in inherited if read_caller_value(layout, name, environment) is None}
        self.names.update(self._traced)
        self._own = {name: value for name, value in environment.items() if name not in self.names}
        built = {
            name: layout
            for name in self.names - values.keys() - {*layout.table.variables}
            if (line := layout.find_line(name)) is not None and line.form == "value" and not is_restricted(name)
        }
        secrets = {**values, **self._traced}
        known = expand_settings(built, self._own, secrets) | secrets
        self.replacements = {name: known[name] for name in sorted(self.names & known.keys())}

    def choose_for_command(self, plain: Collection[str]) -> dict[str, str]:
        """Return the replacements that a command needs besides the plain variables. The rest is its loader's to set."""
        layout = self._layout
        app_loaders = [loader for loader in layout.loaders if loader.name not in SCRIPT_LOADERS]
        chosen = {}
        for name, value in self.replacements.items():
            if name in plain or not self._request.may_deliver(name) or not self._is_from_reader(name):
                continue
            parts = collect_dependencies(layout, [name]) - self._own.keys()
            is_contested = name not in self._traced and any(map(self._is_contested, parts))
            if name in self._request.requested or not (is_contested or is_expanded_again(app_loaders, value)):
                chosen[name] = value
            elif not app_loaders:
                fact = "not passed, because another file's value may be meant; use `fw run --only NAME` to get yours"
                self._request.warn(state_fact(name, fact))
        return chosen

    def _is_from_reader(self, name: str) -> bool:
        environment = self._request.environment
        if environment[name]:
            return not is_reference(environment[name])
        cause = find_who_emptied(self._layout, name, environment)
        return cause == "reader" or (cause == "unknown" and bool(name_script_reader(self._layout, environment)))

    def _is_contested(self, name: str) -> bool:
        """Whether the command evidently uses another value, or the reader may have taken another file's line."""
        primary = self._layout.find_primary_file(name)
        if primary is None or self._layout.is_set_by_profile(name):
            return False
        return self._router.uses_other_value(self._layout, name, primary) or any(
            self._layout.is_named_in_code(file) if file.mode else not primary.overrides(file)
            for file in filter(self._matches_environment, self._layout.find_other_files(name, primary))
        )

    def _find_reference(self, name: str) -> str:
        """Return the variable of the reference that a value was made of; nothing if a profile has replaced it."""
        text = self._request.environment[name]
        for file in () if self._layout.is_set_by_profile(name) else self._layout.imported:
            line = file.lines.get(name)
            if line is None or line.form != "reference":
                continue
            if text == f"${{{line.text}}}" or (not text and file.mode is not None and self._was_read(file)):
                return line.text
        return ""

    def _matches_environment(self, file: DotenvFile) -> bool:
        environment = self._request.environment
        if any(name not in environment for name, line in file.lines.items() if line.form != "comment"):
            return False
        return all(unquote_template(text) in (None, environment[name]) for name, text in _list_literals(file))

    def _was_read(self, file: DotenvFile) -> bool:
        """Whether the caller has evidently read a file such as ``.env.test``, which an empty variable cannot show."""
        base_lines = [(self._layout.find_base_line(name), text) for name, text in _list_literals(file)]
        is_distinct = any(base is not None and base.text != text for base, text in base_lines)
        return self._matches_environment(file) and (is_distinct or self._router.is_loaded(self._layout, file))


def _list_literals(file: DotenvFile) -> list[tuple[str, str]]:
    lines = [line for line in file.lines.values() if line.form == "value" and line.is_bare]
    return [(line.name, line.text) for line in lines if "$" not in line.text]


def list_secret_names(layout: DotenvLayout) -> set[str]:
    """Return the variables whose line in any of the files stands for a secret, or is built from one."""
    lines = [line for file in layout.files for line in file.lines.values()]
    names = {*layout.table.variables, *(line.name for line in lines if line.refers_to_store)}
    parts = [(line.name, list_used_variables(line.text)) for line in lines if line.form == "value"]
    while built := {name for name, used in parts if not names.isdisjoint(used)} - names:
        names |= built
    return names
