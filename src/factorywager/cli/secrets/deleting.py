"""What the commands that delete for good have in common: they check their options, and say how far they reach."""

from typing import TYPE_CHECKING

from factorywager.cli.entries.naming import is_project_service
from factorywager.errors import ArgumentValueError
from factorywager.model.ref import describe_store

if TYPE_CHECKING:
    from factorywager.cli.options import CommonOptions
    from factorywager.cli.session import Session


def reject_empty_selection(options: CommonOptions) -> None:
    """Reject ``--profile "$STAGE"`` with an unset variable, and the like. Other commands take it for the default.

    Raises:
        ArgumentValueError: ``--profile``, ``--service`` or ``--store`` is empty.
    """
    profile = options.profile and options.profile.strip(", ")  # "$STAGE,$REGION" selects no profile either
    for flag, text in (("--profile", profile), ("--service", options.service), ("--store", options.store)):
        if text == "":
            raise ArgumentValueError(
                f"{flag} is empty (is a shell variable unset?); nothing was deleted",
                hint=f"give it a value, or omit {flag} to use the default",
            )


def describe_reach(session: Session, service: str) -> str:
    """Return the store for a question. Branches, worktrees and copies of a project share its entries there."""
    store = describe_store(session.store)
    if session.store == "team":  # each checkout has its own file
        return store
    return f"{store} (for every checkout)" if is_project_service(session, service) else store
