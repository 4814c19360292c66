"""Revoke the old values of an entry at their issuer, or have a person do it and confirm it.

`secret revoke` does this for all of them, and `rotate --leaked` at its end for those that have leaked.
"""

import re
import time
from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from factorywager.addons.rotation import revocation
from factorywager.cli.changes.team_changes import get_team_copy_updater
from factorywager.cli.entries.hints import format_entry_command
from factorywager.cli.entries.labels import label_secret
from factorywager.cli.output import format_sentence
from factorywager.detection.tokens import find_tokens
from factorywager.errors import ConflictError, FactoryWagerError
from factorywager.model import Secret
from factorywager.model.ref import escape_text
from factorywager.operations import leaks
from factorywager.operations.previous_versions import PreviousVersion, find_previous_versions
from factorywager.stores.origin import parse_origin

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.model import Ref


def parse_issuer_url(text: str) -> str:
    """The address of an issuer's server, which may be below a path.

    Raises:
        ArgumentValueError: the text is not an address, or the server has no TLS and is on another machine.
    """
    match = re.fullmatch(r"(https?://[^/]+)((?:/[\w~-][\w.~-]*)*)/*", text.strip(), re.ASCII)
    server, path = (text, "") if match is None else match.groups()
    hint = "use the form https://HOST[:PORT][/PATH]"
    return parse_origin(server, 443 if server.startswith("https") else 80, "the issuer's URL", hint) + path


class RevocationOutcome(NamedTuple):
    """The outcome for old values.

    Attributes:
        notes: messages for the user.
        left: the values that may still be valid, as a whole or in part.
        how: instructions for revoking what is left of them by hand.
    """

    notes: list[str]
    left: list[PreviousVersion]
    how: str = ""


def list_old_values(session: Session, ref: Ref) -> list[PreviousVersion]:
    """Return an entry's previous versions that may still be valid, except its current value."""
    was_locked = not session.unlocker.keys
    known = session.run(leaks.read_leak_records(session.operations))
    kept = session.run(find_previous_versions(session.operations, {ref}, known, fetch_all=True, decrypt=True)).values
    present = session.run(session.operations.get_readable(ref.service, [ref.name])).get(ref.name)
    if was_locked and session.unlocker.keys:  # now the leak records can be compared exactly
        return list_old_values(session, ref)
    return [version for version in kept if version.value is None or version.value != present]


def mark_revoked(session: Session, ref: Ref, old: Sequence[PreviousVersion]) -> None:
    """Record that these values are revoked, also where their leak was recorded for a copy in the team file."""
    values = [version.value for version in old if version.value is not None]
    lost = [version.leak for version in old if version.leak is not None]
    session.run(leaks.record_revocation(session.operations, ref, values, int(time.time()), lost))

    other = get_team_copy_updater(session)
    if other is None or (copy := other.find_copy(ref)) is None:
        return
    with suppress(FactoryWagerError):  # a non-member has no records for the team file
        recorded = session.run(leaks.list_leaks(other.operations))
        if any(leak.ref == copy and leak.matches(value) for leak in recorded for value in values):
            session.run(leaks.record_revocation(other.operations, copy, values, int(time.time())))


def revoke_at_issuer(
    session: Session, ref: Ref, old: Sequence[PreviousVersion], issuer_url: str | None, *, yes: bool = False
) -> RevocationOutcome:
    """After confirmation, send the tokens in old values to their issuers' revocation endpoints.

    Args:
        issuer_url: the URL of a self-hosted server, instead of the issuer's default one.
        yes: ask no question.

    Raises:
        ConflictError: an entry still uses one of the tokens; the other tokens of that value were sent.
        StoreError: it is not known whether the issuer has revoked one.
    """
    sender = _TokenRevoker(session, ref, issuer_url, yes=yes)
    left = []
    try:
        for version in old:
            if not sender.revoke_value(version):
                left.append(version)
            if sender.holders:
                raise session.operations.error(
                    ConflictError,
                    f"did not revoke the old value because it is still used by {', '.join(sender.holders)}",
                    ref,
                    hint="store a new value there first",
                )
    except FactoryWagerError:
        for note in sender.notes:
            session.output.note(note)
        raise

    return RevocationOutcome(sender.notes, left, " ".join(dict.fromkeys(sender.how)))


class _TokenRevoker:
    """Revokes the old values of one entry, token by token.

    Attributes:
        notes, how: see `RevocationOutcome`.
        holders: the entries that still use one of the tokens.
    """

    def __init__(self, session: Session, ref: Ref, issuer_url: str | None, *, yes: bool) -> None:
        self._session = session
        self._ref = ref
        self._at = issuer_url
        self._yes = yes
        self._known = session.run(leaks.read_leak_records(session.operations))
        self._outcomes: dict[str, bool] = {}  # by token: several old values may have the same one
        self.notes: list[str] = []
        self.how: list[str] = []
        self.holders: dict[str, None] = {}

    def revoke_value(self, old: PreviousVersion) -> bool:
        """Revoke a value's tokens at their issuers and record that; return whether all its secrets are revoked."""
        issued, others = revocation.find_secrets(old.value, self._at)
        is_single = len(issued) + len(others) == 1
        # --at is the server of one issuer, which must not get the tokens of another
        is_ambiguous = self._at is not None and len({token.interface.issuer for token in issued}) > 1
        if is_ambiguous:
            self.notes.append(
                "The old value contains tokens from several issuers, so you must confirm each token before it is sent "
                "to the --at server."
            )

        name = escape_text(label_secret(self._session, self._ref))
        revoked: list[Secret] = []
        is_done = False
        try:
            for number, token in enumerate(issued, 1):
                what = f"{'' if is_single else f'token {number} in '}the old value of {name}"
                if not is_single and self._known.is_revoked(Secret(token.credential)):
                    self._outcomes[token.credential] = True
                if token.credential not in self._outcomes:
                    self._outcomes[token.credential] = self._send(token, what, yes=self._yes and not is_ambiguous)
                    revoked += [Secret(token.credential)] if self._outcomes[token.credential] else []

            valid = [token.credential for token in issued if not self._outcomes[token.credential]]
            self.how += [*(token.revoke_hint for credential in valid for token, _ in find_tokens(credential)), *others]
            is_done = not valid and not others
        finally:
            if is_done and not self._session.dry_run:
                mark_revoked(self._session, self._ref, [old])
            elif revoked and not self._session.dry_run:  # so that a second attempt sends only the rest
                self._session.run(
                    leaks.record_revocation(self._session.operations, self._ref, revoked, int(time.time()))
                )
        return is_done

    def _send(self, issued: revocation.RevocableToken, what: str, *, yes: bool) -> bool:
        """Send one token, if the user agrees and no entry has it; returns whether it is revoked."""
        session, issuer = self._session, issued.interface.issuer
        side_effect = issued.interface.side_effect
        if side_effect and (yes or session.dry_run):
            session.output.warning(side_effect)
        if session.dry_run:
            self.notes.append(f"Would send {what} to {issued.at} for {issuer} to revoke.")
            return True

        question = f"{side_effect} Send {what} to {issued.at} so that {issuer} revokes it?".lstrip()
        if not yes and not (session.can_prompt_at_terminal and session.prompts.confirm(question)):
            return False
        if holders := self._find_holders(issued.credential):
            self.holders |= dict.fromkeys(holders)
            return False

        if session.run(revocation.revoke(session.operations, issued)):
            self.notes.append(f"{issuer} revoked {what}.")
            return True
        if reasons := issued.interface.forbidden:
            self.notes.append(f"{issued.at} did not revoke {what}: {reasons}.")
            return False
        self.notes.append(
            f"{issued.at} does not recognize {what}: "
            "it is already revoked, or was issued by another server (use --at URL)."
        )
        return False

    def _find_holders(self, credential: str) -> list[str]:
        """The entries that use a token now, also in the team file."""
        session = self._session
        holders = session.run(revocation.find_holders(session.operations, self._ref, credential))
        labels = [label_secret(session, ref) for ref in holders]
        if (other := get_team_copy_updater(session)) is not None:
            with suppress(FactoryWagerError):  # `revoke` and `rotate` have warned that it cannot be read
                holders = session.run(revocation.find_holders(other.operations, self._ref, credential))
                labels += [f"{label_secret(session, ref)} in {other.name_other_place(ref)}" for ref in holders]
        return labels


def revoke_after_leak(session: Session, ref: Ref, issuer_url: str | None) -> list[str]:
    """Revoke the leaked value at the end of `rotate --leaked`; returns messages for the user.

    The entry has its new value by now, so no failure here fails the command.
    """
    old = [version for version in list_old_values(session, ref) if version.leak is not None]
    try:
        notes, left, how = revoke_at_issuer(session, ref, old, issuer_url)
    except FactoryWagerError as error:
        notes, left, how = [format_sentence(error.message)], old, "Revoke it with its issuer."
    if left:
        command = format_entry_command(session, "secret revoke", ref)
        notes.append(f"The old value stays valid until it is revoked. {how} Then run `{command}`.")
    return notes
