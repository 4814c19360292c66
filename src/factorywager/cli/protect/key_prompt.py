"""Ask the user of a command to unlock a protection key: with its identity files first, then with its passphrase."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from ...formats.age.keys import PrivateKey
from ...middleware.protection.key_prompt import prompt_for_key
from ...middleware.protection.keys import KeyRecord
from ...middleware.protection.prompter import describe_request
from ..secrets.labels import label_secret

if TYPE_CHECKING:
    from ...model import Ref
    from ..session import Session


def unlock_key(session: Session, program: Sequence[str] | None, record: KeyRecord, refs: Sequence[Ref]) -> PrivateKey:
    """Prompt for a way to unlock the key, naming the secrets and the program that gets them.

    Raises:
        InteractionNotAllowedError: nobody can be asked.
        AuthenticationError, UnavailableError: the last way failed.
        CanceledError, DeadlineError: the user did not answer.
    """
    purpose = describe_request([label_secret(session, ref) for ref in refs], program or ("fw", session.command))
    # Redirected streams do not rule out a prompt, as they do for `session.interactive`; only `disable_prompts` does.
    settings = session.settings
    allowed = session.interactive or (settings.interactive is None and not settings.may_prompt)
    return prompt_for_key(record, purpose, allowed=allowed)
