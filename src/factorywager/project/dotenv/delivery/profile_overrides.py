"""Get the selected profile's values past the loaders that would take a line of ``.env`` instead.

======================================  ================================================
a shell, Compose and python-dotenv      the line yields; see `syntax.lines`
Node's loaders                          the preload shows them the profile's value
Compose                                 one more Compose file; see `compose_override`
make, foreman                           see `make` and `foreman`
======================================  ================================================
"""

import os
from collections.abc import Collection, Mapping, Sequence
from typing import TYPE_CHECKING
lazy import json

from factorywager.model.digests import blake2b
from factorywager.model.paths import format_path
from factorywager.model.plurals import join_first
from factorywager.project.dotenv.forms import encode_value
from factorywager.project.dotenv.overriding import select_differing, select_yieldable
from factorywager.project.dotenv.preload import COMPOSE_SHIMS_VARIABLE, COMPOSE_VARIABLE, PREFERRED_VARIABLE
from factorywager.project.dotenv.syntax.loaders import LOADERS, NODE, TURBO
lazy from factorywager.project.dotenv.compose import has_unreadable_file, may_bypass_path
lazy from factorywager.project.dotenv.compose_override import ContainerValues, UncertainError, add_override
lazy from factorywager.project.dotenv.compose_shim import write_shims
lazy from factorywager.project.dotenv.editing.yielding import make_lines_yield, may_make_yield

lazy from .foreman import build_variables, list_contested
lazy from .make import MakeOverrides

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout
    from factorywager.project.dotenv.request import DeliveryRequest
    from factorywager.project.dotenv.syntax.loaders import DotenvLoader

    from .started_command import StartedCommand

type ServedNames = dict[str, set[str]]  # by a loader's name, the variables for which it yields the profile's value


class ProfileOverrides:
    """Serves the loaders of each folder in turn.

    Attributes:
        variables: those that configure the loaders, or have the values for them.
        carriers: the variable that each of the latter stands for.
        argv: the command, which Compose may get with more options.
        preloaded: the loaders that need Node's preload for this.
    """

    def __init__(self, request: DeliveryRequest, command: StartedCommand) -> None:
        self._request = request
        self._command = command
        self._preferred: dict[str, dict[str, str]] = {}
        self._for_containers: Sequence[ContainerValues] = ()
        self.variables: dict[str, str] = {}
        self.carriers: dict[str, str] = {}
        self.argv = request.argv
        self.preloaded: set[DotenvLoader] = set()

    def serve_lines(
        self, layout: DotenvLayout, values: Mapping[str, str], *, fixed: Collection[str], is_member: bool
    ) -> Flow[ServedNames]:
        """Have a folder's lines give these values of its profile, with no need for a plain variable.

        Args:
            fixed: the variables whose lines must not yield.
        """
        is_out_of_reach = is_member or TURBO in layout.table.loaders
        in_node = _list_node_loaders(layout, is_out_of_reach=is_out_of_reach)

        # A variable is served only if none of the files gives it another value.
        yielding = {name for name in values if name not in fixed}
        shown = set(values)
        for file in layout.base_files:
            differing = {name: values[name] for name in select_differing(layout, file, values)}
            shown_here = self._show_to_node(layout, file, differing) if in_node else ()
            shown -= differing.keys() - shown_here

            contested = {name: value for name, value in differing.items() if name not in fixed}
            filled = yield from self._fill_lines(layout, file, contested, is_out_of_reach)
            yielding -= differing.keys() - filled

        return _group_by_loader(layout, yielding, shown, in_node)

    def _fill_lines(
        self, layout: DotenvLayout, file: DotenvFile, values: Mapping[str, str], is_out_of_reach: bool
    ) -> Flow[set[str]]:
        """Have a file's lines yield these values where they can, and return the variables of those that do."""
        names = select_yieldable(layout, file, values, self._command.text, is_out_of_reach=is_out_of_reach)
        filled = set((yield from self._make_yield(layout, file, names)))
        for current in layout.base_files:  # as it is after the edit
            variables = current.yielding if current.path == file.path else {}
            for name in filter(values.get, variables):  # an empty value does not pass `:-`
                self._set_carrier(variables[name], name, values[name])
                filled.add(name)
        return filled

    def _make_yield(self, layout: DotenvLayout, file: DotenvFile, names: Collection[str]) -> Flow[Collection[str]]:
        """Rewrite these lines if that is allowed. A dry run only returns those that `fw run` would rewrite."""
        request = self._request
        may_edit = request.may_edit and not request.is_saved
        if not names or not (may_edit or request.is_dry_run):
            return ()
        if not (yield from may_make_yield(layout, file)):
            return ()
        if request.is_dry_run:
            return names
        if (yield from make_lines_yield(layout, file, names)):
            edit = f"{format_path(file.path)} now lets a profile override {join_first(list(names))}"
            request.warn_and_continue(f"{edit}; without a profile, the values are as before")
        return ()

    def _show_to_node(self, layout: DotenvLayout, file: DotenvFile, values: Mapping[str, str]) -> Collection[str]:
        suffix = _make_suffix(file.real_path)
        variables = {}
        for name in values:
            text = encode_value(layout.loaders, values[name], preload=True)
            if text is not None and "\n" not in file.lines[name].text:  # the preload replaces one line of text
                variables[name] = f"TURBO_FW_{name}_{suffix}"
                self._set_carrier(variables[name], name, text)
        if variables:
            self._preferred[file.real_path] = variables
            self.variables[PREFERRED_VARIABLE] = json.dumps(self._preferred)
            self.preloaded.add(LOADERS["dotenv"])
        return variables

    def _set_carrier(self, variable: str, name: str, text: str) -> None:
        self.variables[variable] = text
        self.carriers[variable] = name

    def serve_tools(
        self, layout: DotenvLayout, values: Mapping[str, str], environment: Mapping[str, str]
    ) -> ServedNames:
        """Have make and foreman take these values from the plain variables.

        Args:
            environment: all of the program's variables so far.
        """
        served: ServedNames = {}
        if not self._request.is_for_run:
            return served

        if any(loader.is_make for loader in layout.loaders):
            overrides = MakeOverrides(layout, self._command)
            overrides.add_profile(values)
            self.variables |= overrides.build_variables(self._request.environment, self.variables)
            served["make"] = set(overrides.names)

        if any(loader.has_ruby_preload for loader in layout.loaders):
            names = list_contested(layout, self._request.argv, values)
            self.variables |= build_variables(
                layout, names, self._request.environment, {**environment, **self.variables}
            )
            served["foreman"] = set(names)
        return served

    def serve_compose(self, layout: DotenvLayout, values: Mapping[str, str]) -> bool:
        """Have Compose pass these values on to its containers, and return whether it will.

        Raises:
            ConflictError: the command is Compose, and cannot be given the file that does it.
        """
        suffix = _make_suffix(layout.table.directory)
        carriers = {name: f"TURBO_FW_{name}_{suffix}" for name in values if name.isidentifier()}
        paths = [file.real_path for file in layout.base_files]
        wanted = [*self._for_containers, ContainerValues(paths, list(layout.table.variables), carriers)]
        environment = {**self._request.environment, **self.variables, **dict.fromkeys(carriers.values(), "")}

        step = self._command.compose_step
        is_typed = step is not None and not step.calls
        if not (self._change_command(wanted, environment) if is_typed else self._add_shims(wanted)):
            return False
        self._for_containers = wanted
        for name, carrier in carriers.items():
            self._set_carrier(carrier, name, values[name])
        return is_typed or self._is_shim_enough(layout)

    def _change_command(self, wanted: Sequence[ContainerValues], environment: Mapping[str, str]) -> bool:
        assert self._command.compose_step is not None
        try:
            self.argv = add_override(self._request.argv, self._command.compose_step.words, wanted, environment)
        except UncertainError:
            return False
        return True

    def _is_shim_enough(self, layout: DotenvLayout) -> bool:
        """Whether no script may go around ``PATH``. A dry run also warns in place of the shim itself."""
        if self._request.is_dry_run and has_unreadable_file(layout):
            return False
        return not any(map(may_bypass_path, [*layout.nearby.scripts.values(), self._command.text]))

    def _add_shims(self, wanted: Sequence[ContainerValues]) -> bool:
        """Stand in for `docker` below the command. An agent's sandbox lacks the folder."""
        request = self._request
        if request.is_for_agent or request.is_dry_run:
            return request.is_dry_run and os.name != "nt"
        folder = write_shims(request.environment.get("PATH", os.defpath))
        if folder is None:
            return False
        self.variables[COMPOSE_VARIABLE] = json.dumps(wanted)
        self.variables[COMPOSE_SHIMS_VARIABLE] = folder
        return True


def _group_by_loader(
    layout: DotenvLayout, yielding: set[str], shown: set[str], in_node: Collection[DotenvLoader]
) -> ServedNames:
    """Return the variables whose lines give each loader the profile's value.

    Args:
        yielding: those whose lines yield, which serves any loader that expands defaults.
        shown: those that the preload shows to the loaders ``in_node``.
    """
    with_line = {name for file in layout.base_files for name, line in file.lines.items() if line.form == "value"}
    served = {loader.name: yielding & with_line for loader in LOADERS.values() if loader.expands_defaults}
    return served | {loader.name: shown & with_line for loader in in_node}


def _list_node_loaders(layout: DotenvLayout, *, is_out_of_reach: bool) -> list[DotenvLoader]:
    """Return the loaders that read a file through the preload, unless the plain variables are enough for all."""
    loaders = [loader for loader in layout.loaders if loader.runtime == NODE and not loader.reads_before_preload]
    return loaders if is_out_of_reach or any(loader.prefers_file for loader in loaders) else []


def _make_suffix(path: str) -> str:
    """Return the end of a variable's name that keeps the apps apart, as that of a reference does."""
    return blake2b(path.encode(errors="replace"), digest_size=4).hexdigest().upper()
