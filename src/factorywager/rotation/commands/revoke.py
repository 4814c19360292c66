"""Ends the old values of an entry, which others may have, or notes that you have ended them.

`scan` and `prove` search for every value that the entry had, until it is revoked.  Some issuers revoke a credential
that is sent to them: GitHub, GitLab, Slack, npm, crates.io and Google.  `revoke` asks before it sends one.  It tells
you how to revoke any other, and asks whether you have done it.  The present value of the entry stays as it is.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...cli.options import RehearsedOptions, argument, flag, option
from ...cli.results import Result
from ...cli.session import Session
from ...errors import InteractionRequiredError, NotFoundError
from ...ledger import leaks
from ...project.naming import to_change, words
from ...project.team_changes import choose_session, find_other_copies
from . import revoking

if TYPE_CHECKING:
    from ...model import Ref
    from .documents import Revoked


class Options(RehearsedOptions):
    EXCLUSIVE = (("by_hand", "undo", "yes"), ("by_hand", "at"), ("undo", "at"))

    name: str = argument("NAME", "the entry")
    by_hand: bool = flag("--done", help="you have revoked them yourself: search for them no more")
    undo: bool = flag("--undo", help="they are valid after all: search for them again")
    at: str | None = option(
        "--at", "URL", "the issuer's server, if it is your own, such as GitLab's", read=revoking.issuer_address
    )
    yes: bool = flag("--yes", "-y", help="send them to their issuer without asking")


def run(session: Session, options: Options) -> Result[Revoked]:
    if find_other_copies(session) is not None and not revoking.old_values(session, to_change(session, options.name)):
        session = choose_session(session, options.name)
    ref = to_change(session, options.name)
    if options.undo:
        return _undo(session, options, ref)
    old = revoking.old_values(session, ref)
    if not old:
        if not session.run(session.operations.exists(ref)):
            raise session.operations.missing(ref)
        rotate = f"`fw rotate {words(session, ref)} --leaked` replaces the present one"
        return _result(session, ref, 0, f"no old value of {ref} is known to be valid still; {rotate}")
    if not options.dry_run and (other := find_other_copies(session)) is not None:
        other.warn(ref, deleted=not session.run(session.operations.exists(ref)))
    notes, left, how = revoking.RevocationOutcome([], old)
    if not options.by_hand:
        notes, left, how = revoking.send(session, ref, old, options.at, yes=options.yes)
    if left and not options.dry_run:
        if not options.by_hand:
            _ask(session, ref, how, notes)
        revoking.tell(session, ref, left)
    if left:
        noted = "this would note" if options.dry_run else "noted"
        notes.append(f"{noted} {_old(len(left))} of {ref} as revoked, for which `scan` no longer searches")
    return _result(session, ref, len(old), notes)


def _undo(session: Session, options: Options, ref: Ref) -> Result[Revoked]:
    if options.dry_run:
        return _result(session, ref, 0, f"this would search for the old values of {ref} again")
    number = session.run(leaks.take_back(session.operations, ref))
    if not number:
        raise session.operations.error(NotFoundError, "nothing is noted as revoked", ref)
    return _result(session, ref, 0, f"`scan` searches for {_old(number)} of {ref} again")


def _ask(session: Session, ref: Ref, how: str, notes: list[str]) -> None:
    """Ask whether a person has revoked what is left, once they know what has become of the rest.

    Raises:
        InteractionRequiredError: they have not, or there is no prompt.
    """
    while notes:
        session.output.note(notes.pop(0))
    if not (session.at_terminal and session.prompts.confirm(f"{how} Is it revoked?")):
        raise session.operations.error(
            InteractionRequiredError,
            f"an old value may still be valid. {how}",
            ref,
            hint=f"then run `fw revoke {words(session, ref)} --done`",
        )


def _old(number: int) -> str:
    return "the old value" if number == 1 else f"{number} old values"


def _result(session: Session, ref: Ref, revoked: int, note: str | list[str]) -> Result[Revoked]:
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
