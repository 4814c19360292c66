"""One error for the problems of several apps, so that a command at a workspace's root reports them all."""

from collections.abc import Sequence

from factorywager.errors import (
    AuthenticationError,
    CanceledError,
    DeadlineError,
    FactoryWagerError,
    InteractionRequiredError,
    LockedError,
    UnavailableError,
    again,
    join_hint,
)
from factorywager.model.plurals import format_count


def is_about_store(error: FactoryWagerError | None) -> bool:
    """Whether every further app would ask the user or wait again, only to fail in the same way."""
    kinds = (AuthenticationError, CanceledError, DeadlineError, InteractionRequiredError, LockedError, UnavailableError)
    return isinstance(error, kinds)


def name_app(error: FactoryWagerError, folder: str) -> FactoryWagerError:
    """Return a copy of an error whose message begins with an app's folder."""
    named = again(error)
    named.message = f"{folder}: {error.message}"
    return named


def join_errors(errors: Sequence[FactoryWagerError]) -> FactoryWagerError | None:
    """Return an error that lists these ones, with the exit status of the first."""
    if len(errors) < 2:
        return next(iter(errors), None)
    joined = again(errors[0])
    has_one_hint = all(error.hint == joined.hint for error in errors)
    lines = [error.message if has_one_hint else join_hint(error) for error in errors]
    joined.message = "\n  ".join([f"{format_count(len(errors), 'problem')} found", *lines])
    joined.hint = joined.hint if has_one_hint else None
    return joined
