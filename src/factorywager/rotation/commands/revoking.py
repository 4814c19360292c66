"""Revoke the old values of an entry at their issuer, or have a person do it and confirm it.

`revoke` does this for all of them, and `rotate --leaked` at its end for those that have leaked.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from ...cli.output import shown
from ...detection.tokens import known_in
from ...errors import ConflictError, FactoryWagerError
from ...ledger import leaks
from ...operations.earlier_values import EarlierValue, earlier
from ...project.naming import words
from ...stores.origin import origin
from .. import revocation

if TYPE_CHECKING:
    from ...cli.session import Session
    from ...model import Ref


def issuer_address(text: str) -> str:
    """The address of an issuer's server.

    Raises:
        ArgumentValueError: the text is not an address, or the server has no TLS and is on another machine.
    """
    return origin(text, 443 if text.startswith("https") else 80, "the address", "write it as https://HOST[:PORT]")


class RevocationOutcome(NamedTuple):
    """The outcome for old values.

    Attributes:
        notes: messages for the user.
        left: the values that may still be valid.
    """

    notes: list[str]
    left: list[EarlierValue]


def old_values(session: Session, ref: Ref) -> list[EarlierValue]:
    """The earlier values of an entry that may still be valid, without one that it has again."""
    known = session.run(leaks.look(session.operations))
    kept = session.run(earlier(session.operations, {ref}, known, asks=True)).values
    present = session.run(session.operations.get_readable(ref.service, [ref.name])).get(ref.name)
    return [each for each in kept if each.value is None or each.value != present]


def tell(session: Session, ref: Ref, old: Sequence[EarlierValue]) -> None:
    """Write down that these values are revoked."""
    values = [each.value for each in old if each.value is not None]
    lost = [each.leak for each in old if each.leak is not None]
    session.run(leaks.revoke(session.operations, ref, values, int(time.time()), lost))


def send(
    session: Session, ref: Ref, old: Sequence[EarlierValue], at: str | None, *, yes: bool = False
) -> RevocationOutcome:
    """Send old values to issuers that revoke what they are sent, after a question.

    Args:
        at: scheme, host and port of the issuer's server, in place of its own.
        yes: ask no question.

    Raises:
        ConflictError: an entry has one of them now.
        StoreError: it is not known whether the issuer has revoked one.
    """
    notes: list[str] = []
    left: list[EarlierValue] = []
    for each in old:
        issued = None if each.value is None else revocation.issued(each.value, at)
        if issued is None or each.value is None:
            left.append(each)
            continue
        issuer, what = issued.interface.issuer, f"the old value of {shown(str(ref))}"
        if session.dry_run:
            notes.append(f"this would send {what} to {issued.at}, where {issuer} revokes it")
            continue
        if not yes and not (
            session.at_terminal and session.prompts.confirm(f"Send {what} to {issued.at}, where {issuer} revokes it?")
        ):
            left.append(each)
            continue
        holders = session.run(revocation.holders(session.operations, ref, issued.credential))
        if holders:
            raise session.operations.error(
                ConflictError,
                f"{', '.join(map(str, holders))} has the old value now: it was not revoked",
                ref,
                hint="give that entry a new value first",
            )
        if session.run(revocation.revoke(session.operations, issued)):
            tell(session, ref, [each])
            notes.append(f"{issuer} has revoked {what}")
        else:
            left.append(each)
            notes.append(f"{issued.at} does not accept {what}: it is revoked already, or of another server (--at URL)")
    return RevocationOutcome(notes, left)


def how(old: Sequence[EarlierValue]) -> str:
    """Instructions for revoking these values by hand."""
    sentences: dict[str, None] = {}
    for each in old:
        token = None
        if each.value is not None:
            with each.value.bytes as view:
                token = known_in(view)
        sentences["Revoke it where it was made." if token is None else token.revoke] = None
    return " ".join(sentences)


def after_leak(session: Session, ref: Ref, at: str | None) -> list[str]:
    """Revoke the leaked value at the end of `rotate --leaked`; returns messages for the user.

    The entry has its new value by now, so no failure here fails the command.
    """
    old = [each for each in old_values(session, ref) if each.leak is not None]
    try:
        notes, left = send(session, ref, old, at)
    except FactoryWagerError as error:
        notes, left = [error.message], old
    if left:
        notes.append(
            f"the old value works until it is revoked. {how(left)} Then run `factorywager revoke {words(session, ref)}`"
        )
    return notes
