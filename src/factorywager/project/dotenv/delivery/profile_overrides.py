"""Get the selected profile's values past the loaders that would take a line of ``.env`` instead.

======================================  ================================================
a shell, Compose and python-dotenv      the line yields; see `syntax.lines`
Node's loaders                          the preload shows them the profile's value
a typed Compose command                 one more Compose file; see `compose_override`
make, foreman                           see `make` and `foreman`
======================================  ================================================
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import TYPE_CHECKING

from factorywager.model.digests import blake2b
from factorywager.model.paths import format_path
from factorywager.model.plurals import join_first
from factorywager.project.dotenv.forms import encode_value
from factorywager.project.dotenv.overriding import select_differing, select_yieldable
from factorywager.project.dotenv.preload import PREFERRED_VARIABLE
from factorywager.project.dotenv.syntax.loaders import LOADERS, NODE, TURBO

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.project.dotenv.compose_override import ComposeProject
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout
    from factorywager.project.dotenv.request import DeliveryRequest
    from factorywager.project.dotenv.syntax.loaders import DotenvLoader
    from factorywager.project.survey.scripts.command_steps import Step
    from factorywager.project.survey.scripts.compose_command import ComposeCommand

    from .routing import VariableRouter

type ServedNames = dict[str, set[str]]  # by a loader's name, the variables for which it yields the profile's value


class ProfileOverrides:
    """Serves the loaders of each folder in turn.

    Attributes:
        variables: those that configure the loaders, or have the values for them.
        carriers: the variable that each of the latter stands for.
        argv: the command, which Compose may get with more options.
        preloaded: the loaders that need Node's preload for this.
    """

    def __init__(self, request: DeliveryRequest, router: VariableRouter) -> None:
        self._request = request
        self._router = router
        self._preferred: dict[str, dict[str, str]] = {}
        self._missed_by_service: dict[str, dict[str, str]] = {}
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
        in_node = [loader for loader in layout.loaders if loader.runtime == NODE and not loader.reads_before_preload]
        if not any(loader.prefers_file or is_out_of_reach for loader in in_node):
            in_node = []

        wanted = {name: value for name, value in values.items() if name not in fixed}
        yielding: set[str] = set()
        shown: set[str] = set()
        for file in [file for file in layout.imported if file.mode is None]:
            if in_node:
                shown.update(self._show_to_node(layout, file, values))
            names = select_yieldable(layout, file, wanted, is_out_of_reach=is_out_of_reach)
            yielding.update((yield from self._make_yield(layout, file, names)))

        for file in layout.imported:
            for name in filter(wanted.get, file.yielding):  # an empty value does not pass `:-`
                self._set_carrier(file.yielding[name], name, values[name])
                yielding.add(name)

        served = {loader.name: set(yielding) for loader in LOADERS.values() if loader.expands_defaults}
        return served | {loader.name: shown for loader in in_node}

    def _make_yield(self, layout: DotenvLayout, file: DotenvFile, names: Collection[str]) -> Flow[Collection[str]]:
        """Rewrite these lines if that is allowed. A dry run only returns those that `fw run` would rewrite."""
        request = self._request
        may_edit = request.may_edit and not request.is_saved
        if not names or not (may_edit or request.is_dry_run):
            return ()
        from factorywager.project.dotenv.editing.yielding import make_lines_yield, may_make_yield

        if not (yield from may_make_yield(layout, file)):
            return ()
        if request.is_dry_run:
            return names
        if (yield from make_lines_yield(layout, file, names)):
            edit = f"{format_path(file.path)} now lets a profile override {join_first(list(names))}"
            request.warn_and_continue(f"{edit}; without a profile, the values are as before")
        return ()

    def _show_to_node(self, layout: DotenvLayout, file: DotenvFile, values: Mapping[str, str]) -> Collection[str]:
        import json

        suffix = _make_suffix(file.real_path)
        variables = {}
        for name in select_differing(layout, file, values):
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
        """Have make, foreman and Compose take these values from the plain variables.

        Args:
            environment: all of the program's variables so far.
        """
        served: ServedNames = {}
        if not self._request.is_for_run:
            return served

        if any(loader.is_make for loader in layout.loaders):
            from .make import MakeOverrides

            overrides = MakeOverrides(layout, self._router)
            overrides.add_profile(values)
            self.variables |= overrides.build_variables(self._request.environment, self.variables)
            served["make"] = set(overrides.names)

        if any(loader.has_ruby_preload for loader in layout.loaders):
            from .foreman import build_variables, list_contested

            names = list_contested(layout, self._request.argv, values)
            self.variables |= build_variables(
                layout, names, self._request.environment, {**environment, **self.variables}
            )
            served["foreman"] = set(names)
        return served

    def serve_compose(self, layout: DotenvLayout, values: Mapping[str, str]) -> Collection[str]:
        """Give a typed Compose command a file that passes these values on; return those that no container misses."""
        from factorywager.project.dotenv.compose_override import SUBCOMMANDS, ComposeProject, UncertainError
        from factorywager.project.survey.scripts.compose_command import parse_compose_command

        step = self._router.certain_step
        command = None if step is None else parse_compose_command(step.words)
        if step is None or command is None:
            return ()
        if not values or "".join(command.rest[:1]) not in SUBCOMMANDS:
            return values
        try:
            project = ComposeProject(layout, command, self._request.environment)
            missed = project.list_missed(values)
        except UncertainError:
            return ()
        if not missed:
            return values

        suffix = _make_suffix(layout.table.directory)
        for service, names in missed.items():
            for name in names:
                variable = self._missed_by_service.setdefault(service, {}).setdefault(name, f"FW_{name}_{suffix}")
                if variable.endswith(suffix):  # and not a member's
                    self._set_carrier(variable, name, values[name])
        self._add_compose_file(step, command, project, missed)
        return values

    def _add_compose_file(
        self, step: Step, command: ComposeCommand, project: ComposeProject, missed: Mapping[str, Sequence[str]]
    ) -> None:
        from factorywager.project.dotenv.checks.refusals import make_compose_error
        from factorywager.project.dotenv.compose_override import write_override

        # A package script gets the file through a variable, over which its own `-f` wins.
        has_option = "-f" in command.options
        is_out_of_reach = bool(step.calls) and has_option
        override = None if is_out_of_reach else write_override(self._missed_by_service)
        if override is None:
            raise make_compose_error(missed, step if is_out_of_reach else None)

        if step.calls:
            self.variables["COMPOSE_FILE"] = project.separator.join([*project.paths, override])
            return
        added = [override] if has_option else [*project.paths, override]
        options = [word for path in added for word in ("-f", path)]
        self.argv = [*self._request.argv[: -len(command.rest)], *options, *command.rest]


def _make_suffix(path: str) -> str:
    """Return the end of a variable's name that keeps the apps apart, as that of a reference does."""
    return blake2b(path.encode(errors="replace"), digest_size=4).hexdigest().upper()
