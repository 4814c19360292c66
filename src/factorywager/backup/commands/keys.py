"""Recipients and identities of a backup: passphrases, keys in files, and recovery sheets."""

from __future__ import annotations

import os
import re
from typing import TYPE_CHECKING, Final

from ...cli.terminal.secret_input import read_stdin
from ...errors import ArgumentValueError
from ...flow import Deadline
from ...stores.vault.passphrase_file import other_forms
from ...transports.files.reading import FileKind, read_named, text_of
from ...vault_admin.commands.passphrases import weighed
from ..age.keys import Passphrase, identity_of, recipient_of
from ..sheets import LENGTH, key_of, read

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...cli.session import Session
    from ...model import Secret
    from ..age.keys import Identity, Recipient, Stanza
    from ..sheets import Sheet

_KEYS: Final = ("age1", "ssh-")
_KIND: Final = FileKind("a key file", 1 << 16)

# A word of a sheet, as `printed` writes it or a user types it.
_PRINTED: Final = re.compile(r"\b[0-9]{1,2}[.):]?[ \t]+([a-z]{3,})\b", re.IGNORECASE)
_TRIES: Final = 3


def named_recipients(session: Session, keys: Sequence[str]) -> list[Recipient]:
    """The public keys that are given, or that files contain.

    Raises:
        ArgumentValueError: one of them is none.
    """
    found: list[Recipient] = []
    for key in keys:
        lines = [key]
        if not key.startswith(_KEYS):
            lines = [
                line for line in _text(session, key).splitlines() if line.strip() and not line.lstrip().startswith("#")
            ]
        for line in lines:
            try:
                found.append(recipient_of(line))
            except ArgumentValueError as error:
                raise ArgumentValueError(
                    f"--to: {error.message}", hint="create a key with `age-keygen`, or use an SSH key from ~/.ssh/*.pub"
                ) from None
    return found


def new_passphrase(session: Session) -> Passphrase:
    """A passphrase from a pipe, if standard input is one, else typed twice."""
    phrase = _piped(session) or session.prompts.new_secret("New backup passphrase")
    return _passphrase(weighed(session, phrase, "the backup"))


def identities(session: Session, path: str, key: str | None, stanzas: Sequence[Stanza]) -> Sequence[Identity]:
    """The identities that may open a backup.

    Args:
        key: a file with a private key, or with the words of recovery sheets.
        stanzas: those of its header, one for each recipient.

    Raises:
        ArgumentValueError: it is encrypted to a key, and none is given.
    """
    if key is not None:
        return _in_file(session, key)
    kinds = {stanza.arguments[0] for stanza in stanzas}
    if "scrypt" in kinds:
        phrase = _piped(session) or session.prompts.secret(f"Passphrase for {path}")
        return [*map(_passphrase, (phrase, *other_forms(phrase)))]
    if "X25519" in kinds and session.at_terminal:
        return [_typed(session)]
    what = "a recovery sheet or an age key" if "X25519" in kinds else "an SSH key"
    raise ArgumentValueError(
        f"{path} is encrypted to {what}",
        hint="pass --key FILE, where FILE contains the private key or the recovery sheet's words",
    )


def _in_file(session: Session, path: str) -> Sequence[Identity]:
    text = _text(session, path)
    words = _PRINTED.findall(text)
    if "PRIVATE KEY-----" in text or "age-secret-key-" in text.lower():
        try:
            lines = [line for line in text.splitlines() if line.lower().startswith("age-secret-key-")]
            return [identity_of(each.encode()) for each in lines or [text]]  # sops keeps all its keys in one file
        except ArgumentValueError:
            if not words:  # of the same sheet
                raise
    words = words or text.split()
    return [key_of([read(" ".join(words[at : at + LENGTH])) for at in range(0, max(len(words), 1), LENGTH)])]


def _text(session: Session, path: str) -> str:
    return text_of(read_named(path, _KIND, Deadline(session.options.timeout)).raw)


def _typed(session: Session) -> Identity:
    """The key of the sheets whose words a user types.  They are visible: twenty hidden words are hard to type."""
    sheets = {(first := _sheet(session, "Recovery sheet words")).number: first}
    while len(sheets) < first.needed:
        left = first.needed - len(sheets)
        more = _sheet(session, f"Words from another sheet ({left} more needed)")
        sheets[more.number] = more
    return key_of(sheets.values())


def _sheet(session: Session, question: str) -> Sheet:
    for tries in range(1, _TRIES + 1):
        try:
            return read(session.prompts.line(question))
        except ArgumentValueError as error:
            if tries == _TRIES:
                raise
            session.output.warning(error.message)
    raise AssertionError


def _piped(session: Session) -> Secret | None:
    """The contents of standard input; ``None`` if it is a terminal, or empty."""
    from ...model import Secret

    return None if os.isatty(0) else Secret.adopt(read_stdin(Deadline(session.options.timeout))) or None


def _passphrase(secret: Secret) -> Passphrase:
    with secret.lease() as view:
        return Passphrase(bytes(view))
