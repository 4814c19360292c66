"""Name a value such as ``URL=db://app:${PASSWORD}@host/${DB}`` that make or a script has built without the secret.

It is not completed. A nested run would build it again from the files, and turn ``make DB=test`` into development's URL.
"""

import re
from typing import TYPE_CHECKING, Final

from factorywager.errors import ConflictError
from factorywager.model.plurals import join_first
from factorywager.project.dotenv.grouping import state_fact
from factorywager.project.dotenv.placeholders import list_emptied
from factorywager.project.dotenv.values import DotenvExpander, collect_dependencies

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from factorywager.project.dotenv.layout import DotenvLayout
    from factorywager.project.dotenv.request import DeliveryRequest

_EMPTY_PASSWORD: Final = r"://[^/@:]*:@"  # noqa: S105
_ADVICE: Final = "start make or the script that reads the dotenv file with `fw run`"


def describe_incomplete_values(
    layout: DotenvLayout, request: DeliveryRequest, names: Collection[str], secrets: Mapping[str, str]
) -> Iterator[str]:
    """Yield a warning for each such value that reaches the program, in a variable or an argument.

    Args:
        names: the variables whose lines are built from others.
        secrets: the values that `fw` has for the program.

    Raises:
        ConflictError: a URL without its password is an argument of the command that `fw run` is to start.
    """
    base = layout.deselect_profiles()  # the files that were read
    environment = request.environment
    unread = {name for name, value in secrets.items() if value and not environment.get(name) and _is_moved(base, name)}
    lacking_by_name = {name: collect_dependencies(base, [name]) & unread for name in names}

    # The reader has used the caller's value of every other part, such as the DB of `make DB=test`.
    parts = {name: value for name, value in environment.items() if not lacking_by_name.get(name)}
    expander = DotenvExpander(base, {}, lambda _: None, is_final=True, known=parts | dict.fromkeys(unread, ""))

    for name, lacking in lacking_by_name.items():
        if not lacking:
            continue
        incomplete = expander.read(name)
        if not incomplete:
            continue

        # A stale variable is built again, but its copy among the arguments is not.
        is_kept = environment.get(name) == incomplete and request.has_caller_value(layout, name)
        is_argument = _is_among(incomplete, request.argv)
        if not (is_kept or is_argument):
            continue

        lost = sorted(lacking - _list_emptied_on_purpose(layout, environment))
        if not lost:
            continue

        # A command may have no use for a variable, and a short text may be among its arguments by chance.
        if is_argument and request.is_for_run and _lacks_password(incomplete, {*secrets, *environment}):
            raise ConflictError(f"the command's argument has {name} without {join_first(lost)}", hint=_ADVICE)
        yield state_fact(name, f"built without {join_first(lost)}; {_ADVICE}")


def _is_moved(layout: DotenvLayout, name: str) -> bool:
    line = layout.find_line(name)
    return line is not None and line.refers_to_store


def _lacks_password(url: str, variables: Collection[str]) -> bool:
    """Whether a URL has an empty password, which none of these variables replaces."""
    if "PGPASSWORD" in variables:  # libpq takes it for an empty one
        return False
    return re.search(_EMPTY_PASSWORD, url) is not None


def _is_among(value: str, argv: Sequence[str]) -> bool:
    """Whether an argument has the value, and not just a longer one that starts or ends like it."""
    return any(value in word and re.search(rf"(?<!\w){re.escape(value)}(?![\w-])", word) for word in argv)


def _list_emptied_on_purpose(layout: DotenvLayout, environment: Mapping[str, str]) -> set[str]:
    """Return the variables that a script empties, or make's command line, whose assignments are in MAKEFLAGS."""
    words = environment.get("MAKEFLAGS", "").split()
    return list_emptied(layout) | {word.rstrip(":=") for word in words if word.endswith("=")}
