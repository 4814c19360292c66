"""Reads the passphrase, key file or recovery sheets that decrypt a backup."""

import os
from functools import cache
from typing import TYPE_CHECKING, Final

from factorywager.cli.protect.sheet_input import prompt_for_sheets, read_sheet_file
from factorywager.cli.protect.sheet_text import has_sheet
from factorywager.cli.terminal.secret_input import read_stdin
from factorywager.cli.vault.passphrases import warn_if_weak
from factorywager.errors import ArgumentValueError, AuthenticationError, InteractionNotAllowedError
from factorywager.flow import Deadline
from factorywager.formats.age.identities import is_encrypted, read_identities
from factorywager.formats.age.keys import Passphrase
from factorywager.formats.age.plugins import PluginIdentity
from factorywager.formats.age.recipients import has_private_key, is_public_key, list_key_lines
from factorywager.model import Secret
from factorywager.stores.vault.passphrase_file import reveal_unicode_variants
from factorywager.system.files.reading import FileKind, decode_file_text, describe_path, read_user_file

if TYPE_CHECKING:
    from collections.abc import Sequence

    from factorywager.cli.session import Session
    from factorywager.formats.age.keys import Identity, PluginUnwrapper, Stanza

_KEY_FILE: Final = FileKind("a key file", 1 << 18)
_KEY_FILE_HINT: Final = "pass --key FILE, where FILE contains the private key or the recovery sheet's words"


def read_new_passphrase(session: Session) -> Passphrase:
    """A passphrase from a pipe, if standard input is one, else typed twice."""
    phrase = _read_piped_secret(session) or session.prompts.new_secret("New backup passphrase")
    with warn_if_weak(session, phrase, "the backup").lease() as view:
        return Passphrase(bytes(view))


def load_identities(
    session: Session, path: str, key: str | None, stanzas: Sequence[Stanza]
) -> Sequence[Identity | PluginUnwrapper]:
    """The identities that may open a backup.

    Args:
        key: a file with a private key, or with the words of recovery sheets.
        stanzas: those of its header, one for each recipient.

    Raises:
        ArgumentValueError: it is encrypted to a key, and none is given.
    """
    if key is not None:
        return _read_key_file(session, key)
    kinds = {stanza.arguments[0] for stanza in stanzas}
    if "scrypt" in kinds:
        phrase = _read_piped_secret(session) or session.prompts.passphrase(f"Passphrase for {path}")
        return [*map(Passphrase, reveal_unicode_variants(phrase))]
    if "X25519" in kinds and session.can_prompt_at_terminal:
        return [prompt_for_sheets(session)]
    what = "a recovery sheet or an age key" if "X25519" in kinds else "an SSH key"
    if not kinds & {"X25519", "ssh-ed25519", "ssh-rsa"}:
        what = "the key of an age plugin"
    raise ArgumentValueError(f"{path} is encrypted to {what}", hint=_KEY_FILE_HINT)


def _read_key_file(session: Session, path: str) -> Sequence[Identity | PluginUnwrapper]:
    if not os.path.lexists(path) and (has_private_key(path) or is_public_key(path) or has_sheet(path)):
        raise ArgumentValueError("--key expects a file name, not the key itself", hint=_KEY_FILE_HINT)
    raw, where = read_user_file(path, _KEY_FILE, Deadline(session.options.timeout)).raw, describe_path(path)
    if not is_encrypted(raw) and _is_sheet(decode_file_text(raw)):
        return read_sheet_file(session, decode_file_text(raw), where)
    keys = read_identities(raw, where, cache(lambda: _ask_key_passphrase(session, where)), session.output.warning)
    return [
        session.connect_plugin(key, "to decrypt a backup") if isinstance(key, PluginIdentity) else key for key in keys
    ]


def _is_sheet(text: str) -> bool:
    """Whether a file is meant as a recovery sheet, which has keys printed on it too, and not as a key file."""
    lines = [line for _, line in list_key_lines(text)]
    if "-----BEGIN " in text or "PuTTY-User-Key-File" in text:
        return False
    if has_sheet("\n".join(lines)) or "vault restore FILE" in text:  # the end of a printed sheet
        return True
    return not (has_private_key(text) or any(map(is_public_key, lines)))


def _ask_key_passphrase(session: Session, where: str) -> Sequence[bytes]:
    try:
        phrase = _read_piped_secret(session) or session.prompts.passphrase(f"Passphrase for {where}")
        return reveal_unicode_variants(phrase)
    except InteractionNotAllowedError:
        raise AuthenticationError(
            f"{where} is protected by a passphrase, but prompting is not possible",
            hint="run the command in a terminal without --no-input, or pipe the passphrase in",
        ) from None


def _read_piped_secret(session: Session) -> Secret | None:
    """The contents of standard input; ``None`` if it is a terminal, or empty."""
    return None if os.isatty(0) else Secret.adopt(read_stdin(Deadline(session.options.timeout))) or None
