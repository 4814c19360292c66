"""Tell the user whether a tool really got its credentials from the store, or ask if that could not be checked."""

from typing import TYPE_CHECKING

from factorywager.cli.session import Session
from factorywager.model.ref import escape_text

if TYPE_CHECKING:
    from collections.abc import Callable

    from .setup.integrations import IntegrationOutcome


def make_unverified_prompt(session: Session, tool: str) -> Callable[[str], bool]:
    """Ask a person whether a login may move although the tool cannot show that it gets it."""

    def accept(login: str) -> bool:
        why = (
            f"Cannot verify that {tool} can read {escape_text(login)}, "
            "because the store must be unlocked interactively."
        )
        return session.can_prompt_at_terminal and session.prompts.confirm(f"{why} Move it anyway?")

    return accept


def describe_verifications(tool: str, outcome: IntegrationOutcome, dry_run: bool = False) -> list[str]:
    """The logins that the tool has got from the store, a line for each way in which it asks."""
    ways: dict[tuple[str, bool], list[str]] = {}
    for check in outcome.asked:
        ways.setdefault((escape_text(check.command), check.answered), []).append(escape_text(check.login))
    lines = []
    for (command, answered), names in ways.items():
        logins = ", ".join(names)
        if dry_run:
            lines.append(f"Would verify that `{command}` gets {logins}, and change nothing if it does not.")
        elif answered:
            lines.append(f"Verified that `{command}` gets {logins} from the store.")
        else:
            lines.append(f"Did not verify that {tool} gets {logins}: the store must be unlocked interactively.")
    return lines
