"""Check an entry against its declarations in the manifest, before a command stores it."""

import os
import stat
from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.cli.changes.remaining_values import make_reported_variables
from factorywager.cli.entries.hints import format_command, format_entry_command
from factorywager.cli.entries.naming import find_project, find_variable, list_declarations
from factorywager.errors import ArgumentValueError
from factorywager.model.fields import InvalidValueError
from factorywager.model.shell import redirect_input
from factorywager.model.storable import require_storable
from factorywager.project.manifest import conversion

from .mistyped_paths import is_mistyped_path

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.model import Ref, Secret
    from factorywager.project.manifest.compiled import Declaration


def find_value_problem(declaration: Declaration, value: Secret) -> str | None:
    """Return why a value is invalid, as a clause that reveals no part of it; ``None`` if it is valid."""
    try:
        with value.bytes as view:
            raw = bytes(view)
        conversion.validate_value(declaration, conversion.extract_value(declaration, raw))
    except InvalidValueError as error:
        return str(error)
    require_storable(value)
    return None


def find_path_problem(declaration: Declaration, value: Secret, *, is_argument: bool = False) -> str | None:
    """Like `find_value_problem`, for an entered value that names a file where the file's contents are wanted."""
    # Any other variable may hold a path on purpose.
    if declaration.file is None:
        return None
    # What `< FILE` gives is a file's contents, whatever it looks like.
    if not is_argument and stat.S_ISREG(os.fstat(0).st_mode):
        return None

    with value.bytes as view:
        text = str(view, "utf-8", "replace")
    # A terminal quotes a file that is dropped on it, and other tools read the file for `@key.json`.
    unquoted = text.strip().strip("'\"").replace("\\ ", " ").removeprefix("@")
    with suppress(ValueError):  # a NUL
        path = os.path.expanduser(unquoted)
        if os.path.exists(path) and not os.path.isdir(path):  # also the pipe of a shell's `<(…)`
            return "needs a file's contents, not its path"
        if is_mistyped_path(unquoted):
            return "needs a file's contents, not its path, and there is no such file"
    return None


def reject_path(session: Session, ref: Ref, value: Secret, *, is_argument: bool = False) -> None:
    """Reject a file's path as the value of a variable that is delivered as a file, before the user deletes that file.

    Raises:
        ArgumentValueError: the value is a path.
    """
    declared = list_declarations(session, ref)
    for declaration in declared or _list_files_behind(session, ref):
        if (problem := find_path_problem(declaration, value, is_argument=is_argument)) is None:
            continue
        if declared:
            command = format_entry_command(session, "set", ref)
        else:
            command = format_command(session, "set", declaration.variable)
        raise ArgumentValueError(
            f"{declaration.variable} {problem}; nothing was stored", hint=f"run `{redirect_input(command)}`"
        )


def _list_files_behind(session: Session, ref: Ref) -> list[Declaration]:
    """The declarations whose file's path is passed in this entry's variable: ``as = { variable = … }``."""
    project = find_project(session, ref.service)
    declarations = () if project is None else project.manifest.declarations.values()
    variable = find_variable(session, ref)
    return [declared for declared in declarations if declared.file is not None and declared.file.variable == variable]


def warn_of_invalid_value(session: Session, ref: Ref, value: Secret) -> None:
    """Warn about each variable for which `run` will reject this value."""
    for declaration in list_declarations(session, ref):
        if (problem := find_value_problem(declaration, value)) is not None:
            session.get_cached(make_reported_variables).add(declaration.variable)
            session.output.warning(
                f"{declaration.variable} {problem}; "
                "`fw run` will fail until you fix the value or its rule in the manifest"
            )
