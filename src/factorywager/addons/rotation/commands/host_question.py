"""`HostQuestion`: what a command does if a value would stop working while a host may use it."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ....cli.secrets.hints import format_entry_command
from ....cli.secrets.labels import label_secret
from ....cli.secrets.team_changes import get_team_copy_updater
from ....errors import ConflictError
from ....model.ref import escape_text
from ....model.settings import Settings
from ....stores.team.file import STORE
from ..host_guard import HostGuard, join_labels
from .team_mirror import TeamStores

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ....cli.session import Session
    from ....model import Ref
    from ....operations import Operations
    from ..host_guard import AffectedHost, Revocation

_EFFECTS: Final = {
    "revoke": "the old value of {name} may still be in use on {hosts}",
    "plan": "{name} has been pushed to {hosts}",
    "replace": "{name} may be in use on {hosts}, and would stop working there at once",
    "undo": "the new value of {name} may be in use on {hosts}, and would stop working there at once",
}
_QUESTIONS: Final = {"revoke": "Revoke it anyway?", "replace": "Rotate it anyway?", "undo": "Undo the rotation anyway?"}


class HostQuestion:
    """Asks at a terminal, goes on with ``--yes``, and otherwise waits. Get it with `Session.get_cached`.

    Attributes:
        waiting: for each entry whose step was not taken, the reason and the next step.
    """

    def __init__(self, session: Session) -> None:
        self._session = session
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
        if session.dry_run or getattr(session.options, "yes", False):
            session.output.warning(f"{problem}; {advice}")
            return True
        override = f"`{self._format_override(revocation)}`"
        if revocation.action == "revoke":
            hint = f"{advice}; to revoke it anyway, run {override}"
        else:
            hint = f"to accept the downtime, run {override}; {advice}"
        if session.can_prompt_at_terminal and not getattr(session.options, "due", False):
            session.output.warning(f"{problem}; {advice}")
            if session.prompts.confirm(f"{escape_text(label_secret(session, ref))}: {_QUESTIONS[revocation.action]}"):
                return True
        elif session.output.quiet:  # a timer's log must say why it failed
            session.output.error(ConflictError(problem, hint=hint))
        else:
            session.output.warning(f"{problem}; {hint}")
        self.waiting[ref] = f"{problem}; {hint}"
        return False

    def _format_override(self, revocation: Revocation) -> str:
        session, options = self._session, self._session.options
        command, ref = session.command, revocation.refs[0]
        if command != "rotate":
            return format_entry_command(session, "secret revoke", ref, "--yes")
        if revocation.action == "undo":
            words = ["--undo", *options.to_arguments(("force",))]
        elif revocation.action == "revoke" or revocation.is_begun:
            words = ["--resume", "--no-wait"]
        else:
            given = (word for key, value in getattr(options, "given", ()) for word in ("--with", f"{key}={value}"))
            also = (word for name in getattr(options, "also", ()) for word in ("--also", name))
            words = [*options.to_arguments(("driver",)), *given, *also]
        return format_entry_command(session, command, ref, *words, "--yes")
