"""Create a protection key, add a way to unlock it, and replace it."""

import os
import secrets
from collections.abc import Sequence
from datetime import date
from typing import TYPE_CHECKING, Final

from factorywager.cli.output import write_stderr
from factorywager.cli.protect.sheet_input import prompt_for_sheets, read_sheet_file
from factorywager.cli.protect.sheets import format_words, load_wordlist, new_sheets
from factorywager.errors import (
    ArgumentValueError,
    AuthenticationError,
    CanceledError,
    InteractionNotAllowedError,
    UnavailableError,
)
from factorywager.formats.age.keys import Passphrase, PrivateKey
from factorywager.middleware.protection.key_files import wrap_to_key_file
from factorywager.middleware.protection.keys import (
    IDENTITY,
    PASSPHRASE,
    PLUGIN,
    RECOVERY_SHEET,
    KeyRecord,
    KeyRecords,
    UnlockOption,
    read_records,
)
from factorywager.middleware.protection.prompter import UserPrompter
from factorywager.model import Secret
from factorywager.operations.checked import overwrite
from factorywager.stores.vault.passphrase_file import read_passphrase_file
from factorywager.system.files.reading import FileKind, decode_file_text, describe_path, read_user_file
from factorywager.system.pinentry import find_pinentry

if TYPE_CHECKING:
    from factorywager.cli.session import Session

_SUGGESTED_WORDS: Final = 7  # ten bits each
_MIN_PASSPHRASE_LENGTH: Final = 12  # bytes of a passphrase without a warning
_SHEET_FILE: Final = FileKind("a recovery sheet", 1 << 18)


def load_key_records(session: Session) -> KeyRecords:
    terms = session.operations.terms()
    return session.run(read_records(session.run(session.operations.serving(terms)), terms))


def require_new_passphrase(session: Session, path: str | None) -> None:
    """Fail early if there is no way to get a new passphrase."""
    if path is not None:
        with read_passphrase_file(path).lease() as view:
            if not len(view):
                raise ArgumentValueError(f"{path} is empty", hint="write the passphrase into it")
    elif not session.can_prompt_at_terminal and not session.dry_run:
        raise InteractionNotAllowedError(
            "cannot ask for a new passphrase for protected secrets",
            hint="run the command in a terminal without --no-input, or pass --passphrase-file FILE",
        )


def create_key(
    session: Session,
    passphrase_file: str | None,
    key_files: Sequence[str],
    retired: Sequence[PrivateKey] = (),
    *,
    has_passphrase: bool = True,
) -> KeyRecord:
    """Store a new key with a new recovery sheet, after checking that each unlock option works."""
    key = PrivateKey(os.urandom(32))
    sheet_key, (sheet,) = new_sheets(1, 1)
    passphrases = [_ask_new_passphrase(session, passphrase_file)] if has_passphrase else []
    unlock_options = [
        *(UnlockOption.create(PASSPHRASE, key, passphrase) for passphrase in passphrases),
        UnlockOption.create(RECOVERY_SHEET, key, sheet_key.public),
    ]
    unlock_options += [_wrap_key(session, key, path) for path in key_files]
    record = KeyRecord.create(key, unlock_options, retired, find_pinentry())

    checked = KeyRecord.decode(record.ref.name, record.encode())
    for option in checked.unlock_options[: len(passphrases) + 1]:
        checked.list_keys(checked.unlock(option, [sheet_key, *passphrases]))

    lines = [
        f"Recovery sheet for protected secrets, {date.today():%Y-%m-%d}",
        "Write down these twenty words and keep them off this computer.",
        "They are not shown again.",
        "",
        *format_words(sheet),
        "",
        f"If you lose the {'passphrase' if has_passphrase else 'key'}, run `fw protect --rekey` and enter the words.",
        "For the age command, they stand for this key:",
        str(sheet_key),
    ]
    write_stderr("\n".join(["", *lines, ""]))  # before the key is stored, and even with --quiet: it is shown only once

    _store_record(session, record)
    return record


def add_key_files(session: Session, record: KeyRecord, key: PrivateKey, paths: Sequence[str]) -> None:
    added = [_wrap_key(session, key, path) for path in paths]
    kept = [
        option
        for option in record.unlock_options
        if option.details.get("path") not in {new_option.details["path"] for new_option in added}
    ]
    _store_record(session, record._replace(unlock_options=[*kept, *added], pinentry=record.pinentry or find_pinentry()))


def open_key(session: Session, record: KeyRecord, sheet_file: str | None) -> PrivateKey:
    """Unlock a key in the usual way, or else with its recovery sheet."""
    if sheet_file is not None:
        text = decode_file_text(read_user_file(sheet_file, _SHEET_FILE, session.start_deadline()).raw)
        return _open_with_sheet(record, read_sheet_file(session, text, describe_path(sheet_file)))
    if not session.can_prompt_at_terminal:
        return session.unlock_key(None, record, ())
    session.output.note("Unlock the current key, or press Enter to use the recovery sheet.")
    try:
        return session.unlock_key(None, record, ())
    except (AuthenticationError, UnavailableError) as error:
        session.output.warning(error.message)
    except CanceledError:
        pass
    return _open_with_sheet(record, [prompt_for_sheets(session)])


def _open_with_sheet(record: KeyRecord, keys: Sequence[PrivateKey]) -> PrivateKey:
    for option in record.unlock_options:
        try:
            if option.kind != PASSPHRASE:
                return record.unlock(option, keys)
        except AuthenticationError:
            continue
    raise AuthenticationError(
        "this recovery sheet does not unlock the protected secrets",
        hint="use the latest sheet that `fw protect` showed; a backup's sheet is a different one. If you restored "
        "another computer's backup, there are two keys: run the command in a terminal, without --sheet",
    )


def _ask_new_passphrase(session: Session, path: str | None) -> Passphrase:
    answer: Secret
    if path is not None:
        answer = read_passphrase_file(path)
    else:
        suggestion = "-".join(secrets.choice(load_wordlist()) for _ in range(_SUGGESTED_WORDS))
        write_stderr(f"Choose a long passphrase, such as this random one:\n  {suggestion}")
        answer = session.prompts.new_secret("New passphrase for protected values")
    if len(answer) < _MIN_PASSPHRASE_LENGTH:
        session.output.warning(
            "this passphrase is short, so a program that copies the key could guess it; "
            "`fw protect --rekey` sets a new one"
        )
    with answer.lease() as view:
        return Passphrase(bytes(view))


def _wrap_key(session: Session, key: PrivateKey, path: str) -> UnlockOption:
    with UserPrompter("", allowed=session.interactive, pinentry=find_pinentry()) as prompter:
        key_file = wrap_to_key_file(f"{key}\n".encode(), path, prompter, session.output.warning)
    return UnlockOption(
        PLUGIN if key_file.plugin else IDENTITY, key_file.wrapped, {"path": key_file.path, "plugin": key_file.plugin}
    )


def _store_record(session: Session, record: KeyRecord) -> None:
    session.run(overwrite(session.operations.internally("protect").declared(), record.ref, record.encode()))
