"""Give the variable of a ``${FW_…}`` reference the text from which a folder's loaders make the secret."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from factorywager.errors import ConflictError
from factorywager.model.paths import format_path
from factorywager.model.plurals import join_first
from factorywager.project.dotenv.forms import (
    encode_value,
    find_reference_obstacle,
    is_plain_altered,
    keeps_dollar,
    list_needing_preload,
)
from factorywager.project.dotenv.grouping import VariableWarning
from factorywager.project.dotenv.syntax.loaders import LOADERS, TURBO
lazy from factorywager.project.dotenv.checks.refusals import refuse_reference_text
lazy from factorywager.project.dotenv.preload import is_loaded_by_node
lazy from factorywager.project.hints import HintBuilder, format_project_command

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout
    from factorywager.project.dotenv.request import DeliveryRequest
    from factorywager.project.dotenv.syntax.lines import DotenvLine
    from factorywager.project.dotenv.syntax.loaders import DotenvLoader
    from factorywager.project.resolver import Resolver


class ReferenceVariables:
    """Sets the variables of the references, for one program. `delivery` defines the terms.

    Args:
        variables: receives them.
        secrets_to_mask: receives each escaped value, with its variable.

    Attributes:
        values: the secrets by their references' variables, before they are encoded for a loader.
        loaders_to_preload: those that need a preload script to expand one of the references.
    """

    def __init__(
        self,
        resolver: Resolver,
        request: DeliveryRequest,
        variables: dict[str, str],
        secrets_to_mask: list[tuple[str, str]],
    ) -> None:
        self._resolver = resolver
        self._request = request
        self._variables = variables
        self._secrets_to_mask = secrets_to_mask
        self.values: dict[str, str] = {}
        self.loaders_to_preload: set[DotenvLoader] = set()

    def set_variable(
        self, layout: DotenvLayout, file: DotenvFile, line: DotenvLine, value: str | None, plain: dict[str, str]
    ) -> None:
        """Set the variable of one reference to the text that makes the folder's loaders yield the value.

        Without a value, the variable is set to an empty text, so that no loader yields the reference itself.

        Raises:
            ConflictError: no text makes every loader yield the value.
        """
        request = self._request
        loaders = layout.loaders
        name = line.name
        reference_variable = line.text
        has_caller_value = self._request.has_caller_value(layout, name)

        # Some loaders expand a $ in a plain variable. Only the reference's variable can be escaped against that.
        would_alter_plain = name in plain and is_plain_altered(layout, name, plain[name])
        if would_alter_plain and not has_caller_value and name not in request.requested:
            del plain[name]

        if value is not None:
            self.values[reference_variable] = value
        elif request.is_hook:
            return  # the shell goes without the variable, and a later `fw run` sets it
        else:
            value = ""

        # A loader that cannot expand references needs either the plain variable or a preload script.
        relies_on_plain = has_caller_value or name in plain
        if not would_alter_plain and _needs_plain_variable(layout, file, line, value):
            relies_on_plain = True  # if the router withheld it, it has told the user why
        if TURBO in layout.table.loaders:
            # Turborepo filters plain variables out of the environment of its tasks.
            relies_on_plain = False
        loaders_to_preload = list_needing_preload(loaders, has_plain=relies_on_plain)
        encoded_value = encode_value(loaders, value, preload=bool(loaders_to_preload))
        if encoded_value is None and name in plain and keeps_dollar(layout, name, value):
            encoded_value = ""  # the plain variable wins over the line
        if not relies_on_plain and may_node_load(layout, file, request.argv):
            can_preload = encode_value([*loaders, LOADERS["node"]], value, preload=True) is not None
            loaders_to_preload.append(LOADERS["node"]._replace(preloadable=can_preload))

        if value:
            self._warn_if_unexpanded(layout, file, name, loaders_to_preload)

        if encoded_value is None:
            raise _make_altered_error(self._resolver, file, name)
        # If a loader that seemed to be absent runs after all, it must not yield the reference's text.
        self.loaders_to_preload.update(loaders_to_preload, filter(lambda row: row.preloadable, layout.dropped_loaders))
        self._variables[reference_variable] = encoded_value
        if encoded_value != value:
            self._secrets_to_mask.append((name, encoded_value))

    def _warn_if_unexpanded(
        self, layout: DotenvLayout, file: DotenvFile, name: str, loaders_to_preload: Sequence[DotenvLoader]
    ) -> None:
        """Warn if a loader needs a preload script to expand a reference, and none works for it."""
        unsupported_loaders = [loader for loader in loaders_to_preload if not loader.preloadable]
        if unsupported_loaders:
            fact = f"{unsupported_loaders[0].title} cannot expand the reference for"
            result = f"in {format_path(file.path)}, so it gets no value"
            if unsupported_loaders[0].overrides:  # the line wins over the plain variable
                refuse_reference_text(layout, self._request, file, name)
                result = f"in {format_path(file.path)}, and passes its text on; delete that line"
            self._request.warn(VariableWarning(name, lambda names: f"{fact} {join_first(names)} {result}"))


def _make_altered_error(resolver: Resolver, file: DotenvFile, name: str) -> ConflictError:
    """Return the error for a reference's value, which may be that of a profile that is not selected."""
    set_command = format_project_command(resolver, "set", name)
    if file.mode is not None and file.mode not in resolver.manifest.profiles:
        set_command = HintBuilder(resolver.settings.under(profile=file.mode)).format_command("set", name)
    return ConflictError(
        f"the value of {name} contains characters that your dotenv loader would alter when it reads "
        f"{format_path(file.path)}",
        hint=f"run `{set_command}` to store a value without $, quotes or backslashes",
    )


def may_node_load(layout: DotenvLayout, file: DotenvFile, argv: Sequence[str] = ()) -> bool:
    """Whether a command has ``node --env-file`` for a file, or may start a task of Vite+ that has."""
    if is_loaded_by_node(file.path, argv):
        return True
    if LOADERS["node"] in layout.loaders or LOADERS["vite"] not in layout.loaders:
        return False
    return is_loaded_by_node(file.path, layout.nearby.list_env_file_tasks(argv))


def _needs_plain_variable(layout: DotenvLayout, file: DotenvFile, line: DotenvLine, value: str) -> bool:
    """Return whether a reference is the deciding line of its variable, and cannot carry this value."""
    is_deciding_line = layout.find_base_file(line.name) is file and not line.is_shadowed
    return is_deciding_line and find_reference_obstacle(layout.loaders, value, has_plain=False) is not None
