"""`confirm_disk`: ask for permission to write a secret to a temporary file if there is no in-memory directory."""

from typing import TYPE_CHECKING

from factorywager.errors import CanceledError, PlatformError
from factorywager.model.settings import ALLOW_DISK

if TYPE_CHECKING:
    from .session import Session


def confirm_disk(session: Session, names: str, reason: PlatformError, *, is_allowed: bool) -> None:
    """Return if the option, the setting or the user at a terminal allows it.

    Args:
        names: the names of the values.
        reason: why there is no folder in memory.
        is_allowed: whether ``--allow-disk`` is given.

    Raises:
        PlatformError, CanceledError: there is no consent.
    """
    setting = None if is_allowed else session.settings.allow_disk
    if is_allowed or setting:
        return
    advice = f"--allow-disk, or set {ALLOW_DISK.variable}=1"
    if setting is False or not session.can_prompt_at_terminal:
        hint = f"to allow a private temporary file on disk, add {advice}"
        raise PlatformError(
            f"{names}: {reason.message}", hint=f"{hint}; or: {reason.hint}" if reason.hint else hint
        ) from None
    session.output.note(f"No in-memory directory is available; to skip this question, add {advice}.")
    question = f"Write {names} to a private temporary file? The file is deleted afterwards, but may be written to disk."
    if not session.prompts.confirm(question):
        raise CanceledError("nothing was written") from None
