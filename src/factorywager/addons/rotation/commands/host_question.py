"""`HostQuestion`: what a command does if a value would stop working while a host may use it."""

from typing import TYPE_CHECKING, Final

from factorywager.addons.rotation.host_guard import HostGuard, join_labels
from factorywager.cli.changes.team_changes import get_team_copy_updater
from factorywager.cli.entries.hints import format_entry_command
from factorywager.cli.entries.labels import label_secret
from factorywager.errors import ConflictError
from factorywager.model.ref import escape_text
from factorywager.model.settings import Settings
from factorywager.stores.team.file import STORE

from .team_mirror import TeamStores

if TYPE_CHECKING:
    from collections.abc import Sequence

    from factorywager.addons.rotation.host_guard import AffectedHost, Revocation
    from factorywager.cli.session import Session
    from factorywager.model import Ref
    from factorywager.operations import Operations

_EFFECTS: Final = {
    "revoke": "the old value of {name} may still be in use on {hosts}",
    "plan": "{name} has been pushed to {hosts}",
    "replace": "{name} may be in use on {hosts}, and would stop working there at once",
    "undo": "the new value of {name} may be in use on {hosts}, and would stop working there at once",
}
_QUESTIONS: Final = {"revoke": "Revoke it anyway?", "replace": "Rotate it anyway?", "undo": "Undo the rotation anyway?"}


class HostQuestion:
    """Waits with ``--due``, asks at a terminal, and otherwise warns and goes on. Get it with `Session.get_cached`.

    Attributes:
        is_due, is_agreed: the command's ``--due`` and ``--yes``.
        waiting: for each entry whose step was not taken, the reason and the next step.
    """

    def __init__(self, session: Session) -> None:
        self._session = session
        self.is_due = False
        self.is_agreed = False
        self.waiting: dict[Ref, str] = {}
        stores: list[tuple[Operations, str | None]] = [(session.operations, session.options.store)]
        if get_team_copy_updater(session) is not None and (both := session.get_cached(TeamStores)).own is not None:
            stores = [(both.own, both.own_store or Settings.current().store), (both.team, STORE)]
        self.guard = HostGuard(stores, session.settings, self._decide)

    def _decide(self, revocation: Revocation, hosts: Sequence[AffectedHost]) -> bool:
        session, ref = self._session, revocation.refs[0]
        problem = _EFFECTS[revocation.action].format(name=label_secret(session, ref), hosts=join_labels(hosts))
        advice = ", and ".join(dict.fromkeys(host.advice for host in hosts))
        if revocation.action == "undo":  # which ends with its own advice: an exposed value must not be pushed
            advice = "afterwards, the app needs a valid value there"
        elif revocation.action != "revoke":
            advice = f"afterwards, {advice}"

        is_agreed = session.dry_run or self.is_agreed
        if self.is_due and not is_agreed:
            self._wait(revocation, problem, advice)
            return False

        session.output.warning(f"{problem}; {advice}")
        if is_agreed or not session.can_prompt_at_terminal:
            return True
        if session.prompts.confirm(f"{escape_text(label_secret(session, ref))}: {_QUESTIONS[revocation.action]}"):
            return True
        self.waiting[ref] = f"{problem}; {advice}"
        return False

    def _wait(self, revocation: Revocation, problem: str, advice: str) -> None:
        """Report a step that a scheduled rotation does not take, because nobody would push the new value."""
        session, ref = self._session, revocation.refs[0]
        words = ("--resume", "--no-wait") if revocation.action == "revoke" or revocation.is_begun else ()
        hint = f"{advice}; to go on anyway, run `{format_entry_command(session, 'rotate', ref, *words, '--yes')}`"
        if session.output.quiet:  # a timer's log must say why it failed
            session.output.error(ConflictError(problem, hint=hint))
        else:
            session.output.warning(f"{problem}; {hint}")
        self.waiting[ref] = f"{problem}; {hint}"
