"""Replace the variables that direnv, make or a script has read without the secrets, and may not read again.

Such a variable is *stale*: it is empty, has a reference's text, or is built from one of those.
"""

import os
from collections.abc import Collection, Mapping, Sequence
from typing import TYPE_CHECKING

from factorywager.model.reference import is_reference
from factorywager.project.dotenv.grouping import state_fact
from factorywager.project.dotenv.settings import expand_settings, is_restricted
from factorywager.project.dotenv.syntax.loaders import is_expanded_again
from factorywager.project.dotenv.values import collect_dependencies, overrides_stored_value
lazy from factorywager.project.dotenv.checks.incomplete import describe_incomplete_values

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvLayout
    from factorywager.project.dotenv.request import DeliveryRequest
    from factorywager.project.dotenv.syntax.loaders import DotenvLoader

    from .routing import VariableRouter


class StaleVariables:
    """The stale variables of one folder's files.

    Args:
        values: the folder's secrets, by variable.
        settings: the layout that has each of the project's settings.
    """

    def __init__(
        self,
        request: DeliveryRequest,
        router: VariableRouter,
        layout: DotenvLayout,
        values: Mapping[str, str],
        settings: Mapping[str, DotenvLayout],
    ) -> None:
        self._request = request
        self._router = router
        self._layout = layout
        self._values = values
        self._settings = settings

    def replace(self, plain: dict[str, str]) -> None:
        """Add their values to the plain variables, unless another value may be meant."""
        request = self._request
        layout = self._layout
        environment = request.environment

        own = {name: text for name, text in environment.items() if request.has_caller_value(layout, name)}
        stale = self._list_inherited_names() - own.keys() - plain.keys()
        replacements = self._build_replacements(stale, own)

        app_loaders = [loader for loader in layout.loaders if not loader.is_script]
        for name in filter(request.may_deliver, sorted(replacements)):
            # `run` resolves an fw:// address in the environment, which may be that of another secret.
            if is_reference(environment.get(name, "")):
                continue
            # The app's loader would cut the value at its $.
            if is_expanded_again(app_loaders, replacements[name]):
                continue

            parts = collect_dependencies(layout, [name]) - own.keys()
            if name in request.requested or not self._may_mean_other_values(parts, app_loaders):
                plain[name] = replacements[name]
            elif not app_loaders:  # so nothing reads the line again
                fact = "not passed, as another value may be meant; add `--only NAME`"
                request.warn_and_continue(state_fact(name, fact))

    def warn_of_incomplete(self) -> None:
        """Name the values that `replace` cannot repair. A quick check spares most runs the full one."""
        request = self._request
        command = " ".join(request.argv)
        names = []
        for file in self._layout.imported:
            for name, line in file.lines.items():
                if line.form != "value" or "$" not in line.text:
                    continue
                # However the line was expanded, the value starts with the text before its first variable.
                start = line.text.partition("$")[0].lstrip("\"'")
                if start in command or request.has_caller_value(self._layout, name):
                    names.append(name)
        if names:
            for warning in describe_incomplete_values(self._layout, request, names, self._values):
                request.warn_and_continue(warning)

    def _list_inherited_names(self) -> set[str]:
        """Return the variables of the imported files that were set before `fw` started."""
        environment = self._request.environment
        inherited = set(environment)

        # What an outer `fw` has replaced is not among the caller's variables, and would be removed.
        is_below_reader = "DIRENV_DIR" in environment or "MAKELEVEL" in environment
        if is_below_reader and not self._request.is_hook:
            inherited |= os.environ.keys() & self._values.keys()

        return inherited & {name for file in self._layout.imported for name in file.lines if not is_restricted(name)}

    def _build_replacements(self, stale: Collection[str], own: Mapping[str, str]) -> dict[str, str]:
        """Return the values of the stale secrets, and of the stale settings that are built from one.

        Args:
            own: the caller's variables that are not stale.
        """
        layout = self._layout
        base = layout.deselect_profiles()  # the files that were read
        secrets, settings = {}, {}
        for name in stale:
            if name in self._values:
                secrets[name] = self._values[name]
            # A setting that needs no secret is complete. It stays, even if the caller has changed a part of it since.
            elif self._settings.get(name) is layout and _needs_stored_value(base, name):
                settings[name] = layout
        return expand_settings(settings, own, self._values) | secrets

    def _may_mean_other_values(self, names: Collection[str], app_loaders: Sequence[DotenvLoader]) -> bool:
        """Return whether the command or the app's code may want another value for one of these stale variables."""
        if any(self._router.may_mean_other_value(self._layout, name) for name in names):
            return True

        # The choice can be left to the app only if its loaders read the references again.
        is_read_again = bool(app_loaders) and all(loader.expands for loader in app_loaders)
        return is_read_again and any(self._router.may_code_choose_value(self._layout, name) for name in names)


def _needs_stored_value(layout: DotenvLayout, name: str) -> bool:
    """Return whether a setting is built from a value that is in the store, and not in the files."""
    for part in collect_dependencies(layout, [name]):
        line = layout.find_line(part)
        if line is not None and line.refers_to_store:
            return True
        # A declared variable also comes from the store if its line was deleted, or is only a sample.
        if part in layout.table.variables and (line is None or not overrides_stored_value(layout, line)):
            return True
    return False
