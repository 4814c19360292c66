"""Ask the user to unlock a protection key: with its identity files first, then with its passphrase."""

from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Final

from factorywager.errors import (
    AuthenticationError,
    InteractionNotAllowedError,
    LockedError,
    StoreError,
    UnavailableError,
)
from factorywager.formats.age.keys import Passphrase, PrivateKey
from factorywager.stores.vault.passphrase_file import reveal_unicode_variants

from .keys import IDENTITY, PASSPHRASE, PLUGIN, KeyRecord, UnlockOption
from .prompter import UserPrompter, describe_request
lazy from .key_files import KeyFile, unwrap_with_key_file

if TYPE_CHECKING:
    from factorywager.model import Ref, Secret

_RECOVERY_HINT: Final = "if it is lost, run `fw protect --rekey` and enter the words of your recovery sheet"


def ask_for_key(record: KeyRecord, refs: Sequence[Ref]) -> PrivateKey:
    """Prompt on behalf of the library, which has checked that it may."""
    return prompt_for_key(record, describe_request([str(ref) for ref in refs]), allowed=True)


def prompt_for_key(record: KeyRecord, purpose: str, *, allowed: bool) -> PrivateKey:
    """Try each way to unlock the key, after showing ``purpose``.

    Raises:
        InteractionNotAllowedError: nobody can be asked.
        AuthenticationError, UnavailableError: the last way failed.
        CanceledError, DeadlineError: the user did not answer.
    """
    try:
        with UserPrompter(purpose, allowed=allowed, pinentry=record.pinentry) as prompter:
            return _try_unlock_options(prompter, record)
    except LockedError as error:
        raise InteractionNotAllowedError(error.message, hint=f"{error.message}; {error.hint}") from None
    except (AuthenticationError, UnavailableError) as error:
        error.hint = f"{error.hint}; {_RECOVERY_HINT}"
        raise


def _try_unlock_options(prompter: UserPrompter, record: KeyRecord) -> PrivateKey:
    options = [
        option for kind in (PLUGIN, IDENTITY, PASSPHRASE) for option in record.unlock_options if option.kind == kind
    ]
    failure: StoreError = UnavailableError.for_now("this version cannot unlock the key", hint="upgrade FactoryWager")
    for number, option in enumerate(options):
        if number and not isinstance(failure, LockedError):
            next_step = "Use your passphrase instead" if option.kind == PASSPHRASE else "Trying the next key"
            prompter.show_message(f"{failure.message.rstrip('.')}. {next_step}.")
        try:
            if option.kind == PASSPHRASE:
                return prompter.ask_until_correct("Passphrase", partial(_try_passphrase, record, option))
            file = KeyFile(option.details.get("path", ""), option.details.get("plugin", ""), option.file)
            return record.check_key(unwrap_with_key_file(file, prompter))
        except (AuthenticationError, LockedError, UnavailableError) as error:
            failure = error
    raise failure


def _try_passphrase(record: KeyRecord, option: UnlockOption, answer: Secret) -> PrivateKey | None:
    with suppress(AuthenticationError):
        return record.unlock(option, [*map(Passphrase, reveal_unicode_variants(answer))])
    return None
