"""Describe a merge conflict in the team file. Every command uses these words, for every member."""

from __future__ import annotations

from typing import Final

from ..errors import ConflictError, FactoryWagerError, again
from ..model import Ref
from ..model.settings import Settings
from ..stores.team.file import STORE
from .hints import HintBuilder

_RESOLVE: Final = "team resolve"


def add_resolve_hint(error: FactoryWagerError, hints: HintBuilder) -> FactoryWagerError:
    """Return a conflict with a hint that names its variable, folder and profile. Any other error is unchanged."""
    if not (isinstance(error, ConflictError) and error.service and error.name and _RESOLVE in (error.hint or "")):
        return error
    ref = Ref(error.service, error.name)
    store = Settings.current().store  # `fw team` commands take no other store of the user's
    found = hints.find_name(ref, STORE)
    if found is None:
        command = hints.format_exact_command(_RESOLVE, ref, "MEMBER", store=store)
    else:
        command = hints.format_command(_RESOLVE, found.name, "MEMBER", project=found.project, store=store)
    error = again(error)
    error.hint = f"run `{command}` to keep one member's value"
    return error


def describe_unreadable(name: str, error: FactoryWagerError, hints: HintBuilder, older: str | None = None) -> str:
    """Return a warning about a team's value that has a conflict or is damaged, with the command that fixes it.

    Args:
        older: the advice if a newer checkout has changed the entry, which may have fixed it.
    """
    hint = older or add_resolve_hint(error, hints).hint
    return "; ".join(filter(None, (f"{name}: {error.message}", hint)))
