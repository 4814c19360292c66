"""Revoke a secret's previous values, or record that you have revoked them.

`fw scan` and `fw audit prove` keep searching for a secret's previous values until they are revoked. GitHub, GitLab,
Slack, npm, crates.io and Google can revoke a token that is sent to them, and this command asks before it sends one. For
other issuers, it explains how to revoke the value and asks whether you have done so. The secret's current value is not
changed.
"""

from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.addons.rotation.host_guard import Revocation
from factorywager.cli.changes.team_changes import choose_session, get_team_copy_updater, get_team_session
from factorywager.cli.entries.hints import format_entry_command
from factorywager.cli.entries.labels import label_secret
from factorywager.cli.entries.naming import resolve_for_changing
from factorywager.cli.intent import Intent
from factorywager.cli.options import DryRunOptions, argument, flag, option
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.errors import FactoryWagerError, InteractionRequiredError, NotFoundError
from factorywager.operations import leaks

from . import revoking
from .host_question import HostQuestion

if TYPE_CHECKING:
    from collections.abc import Sequence

    from factorywager.model import Ref
    from factorywager.operations.previous_versions import PreviousVersion

    from .documents import Revoked


class Options(DryRunOptions):
    EXCLUSIVE = (("by_hand", "undo", "yes"), ("by_hand", "at"), ("undo", "at"))

    name: str = argument("NAME", "name of the secret")
    by_hand: bool = flag(
        "--done", help="record that you have revoked the values yourself, so that `fw scan` stops searching for them"
    )
    undo: bool = flag("--undo", help="mark the values as valid again, so that `fw scan` searches for them")
    at: str | None = option(
        "--at", "URL", "URL of a self-hosted issuer, such as your own GitLab server", read=revoking.parse_issuer_url
    )
    yes: bool = flag("--yes", "-y", help="send the values to their issuer without asking for confirmation")

    def get_intent(self) -> Intent:
        return Intent(names_secrets=bool(self.name))


def run(session: Session, options: Options) -> Result[Revoked]:
    if not options.undo:
        session.allow_protected()
    if get_team_copy_updater(session) is not None and not _has_old_values(session, options.name):
        session = _choose_store(session, options.name)
    ref = resolve_for_changing(session, options.name)
    if options.undo:
        return _undo(session, options, ref)

    old = revoking.list_old_values(session, ref)
    if not old:
        if not session.run(session.operations.exists(ref)):
            raise session.operations.missing(ref)
        rotate = f"to replace the current value, run `{format_entry_command(session, 'rotate', ref, '--leaked')}`"
        return _build_result(
            session, ref, 0, f"{label_secret(session, ref)} has no previous values to revoke; {rotate}."
        )

    if not options.dry_run and (other := get_team_copy_updater(session)) is not None:
        other.warn_if_stale(ref, deleted=not session.run(session.operations.exists(ref)))
    notes, left, how = revoking.RevocationOutcome([], old)
    if not options.by_hand:
        _check_hosts(session, ref, old, yes=options.yes)
        notes, left, how = revoking.revoke_at_issuer(session, ref, old, options.at, yes=options.yes)
    if left and not options.dry_run:
        if not options.by_hand:
            _confirm_revoked(session, ref, how, notes)
        revoking.mark_revoked(session, ref, left)

    if left:
        marked = options.past_or_would("marked", "mark").capitalize()
        notes.append(f"{marked} {_format_old_values(len(left))} of {label_secret(session, ref)} as revoked.")
    return _build_result(session, ref, len(old), notes)


def _check_hosts(session: Session, ref: Ref, old: Sequence[PreviousVersion], *, yes: bool) -> None:
    """Ask before a value that a host may still use is revoked, unless one has leaked."""
    if any(version.leak is not None for version in old):
        return
    question = session.get_cached(HostQuestion)
    question.is_agreed = yes
    if not session.run(question.guard.allows(Revocation("revoke", [ref], {}))):
        raise session.operations.error(InteractionRequiredError, "nothing was revoked", ref)


def _has_old_values(session: Session, name: str) -> bool:
    return bool(revoking.list_old_values(session, resolve_for_changing(session, name)))


def _choose_store(session: Session, name: str) -> Session:
    """Switch to the team file if only it has the variable, or an old value of it."""
    chosen = choose_session(session, name)
    if chosen is session and session.options.store is None:
        with suppress(FactoryWagerError):  # a user who is no member cannot read the team file
            if _has_old_values(get_team_session(session), name):
                return get_team_session(session)
    return chosen


def _undo(session: Session, options: Options, ref: Ref) -> Result[Revoked]:
    if options.dry_run:
        return _build_result(
            session, ref, 0, f"Would mark the old values of {label_secret(session, ref)} as valid again."
        )

    number = session.run(leaks.undo_revocation(session.operations, ref))
    if (other := get_team_copy_updater(session)) is not None and (copy := other.find_copy(ref)) is not None:
        with suppress(FactoryWagerError):  # see `mark_revoked`
            number = max(number, session.run(leaks.undo_revocation(other.operations, copy)))
    if not number:
        raise session.operations.error(NotFoundError, "no previous value is marked as revoked", ref)

    return _build_result(
        session,
        ref,
        0,
        f"`fw scan` will search for {_format_old_values(number)} of {label_secret(session, ref)} again.",
    )


def _confirm_revoked(session: Session, ref: Ref, how: str, notes: list[str]) -> None:
    """Report what was revoked so far, then ask whether the user has revoked the remaining values.

    Raises:
        InteractionRequiredError: the user has not, or cannot be prompted.
    """
    while notes:
        session.output.note(notes.pop(0))
    if not (session.can_prompt_at_terminal and session.prompts.confirm(f"{how} Have you revoked it?")):
        raise session.operations.error(
            InteractionRequiredError,
            f"an old value may still be valid. {how}",
            ref,
            hint=f"after revoking it, run `{format_entry_command(session, 'secret revoke', ref, '--done')}`",
        )


def _format_old_values(number: int) -> str:
    return "the old value" if number == 1 else f"{number} old values"


def _build_result(session: Session, ref: Ref, revoked: int, note: str | list[str]) -> Result[Revoked]:
    return Result(
        lambda: {
            "service": ref.service,
            "name": ref.name,
            "store": session.store,
            "revoked": revoked,
            "dry_run": session.dry_run,
        },
        note=note,
    )
