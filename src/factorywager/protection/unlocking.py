"""Ask the user of a command to unlock a protection key."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from ..errors import AuthenticationError
from ..formats.age.keys import Passphrase, PrivateKey
from .keys import PASSPHRASE, KeyRecord

if TYPE_CHECKING:
    from ..cli.session import Session
    from ..model import Ref


def unlock_key(session: Session, program: Sequence[str] | None, record: KeyRecord, refs: Sequence[Ref]) -> PrivateKey:
    """Prompt for a way to unlock the key, naming the secrets and the program that gets them."""
    names = ", ".join(ref.name for ref in refs)
    answer = session.prompts.secret(f"Passphrase for {names} ({' '.join(program or ('fw', session.command))})")
    way = next(way for way in record.ways if way.kind == PASSPHRASE)
    with answer.lease() as view:
        try:
            return record.unlock(way, [Passphrase(bytes(view))])
        except AuthenticationError:
            raise AuthenticationError("incorrect passphrase for protected secrets") from None
