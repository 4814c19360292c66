"""Set up a credential helper for `fw secret migrate`, in place of references that a tool could not resolve."""

import time
from typing import TYPE_CHECKING

from factorywager.model.home import user_home
from factorywager.model.ref import escape_text

from .setup.files import tool_paths
from .setup.integrations import Integrations
from .verification_report import describe_verifications, make_unverified_prompt

if TYPE_CHECKING:
    from factorywager.cli.session import Session


def is_tool_file(tool: str, path: str | None) -> bool:
    """Return whether `fw integrate` would change this very file for the tool."""
    return user_home() is not None and path in tool_paths(tool)


def set_up_helper(session: Session, tool: str) -> None:
    """Do what `fw integrate TOOL` does, and print the result."""
    integrations = Integrations(
        session.operations,
        int(time.time()),
        store=session.store_override,
        accept=make_unverified_prompt(session, tool),
    )
    outcome = session.run(integrations.integrate(tool, ()))

    for changed in outcome.files:
        for line in (changed.path, *changed.difference(punctuate=True)):
            session.output.note(escape_text(line))
    session.output.note(f"{tool} now gets its credentials from the store. To undo: fw integrate {tool} --undo")
    for line in describe_verifications(tool, outcome):
        session.output.note(line)
    if outcome.advice:
        session.output.note(escape_text(outcome.advice))
    for warning in outcome.warnings:
        session.output.warning(escape_text(warning))
