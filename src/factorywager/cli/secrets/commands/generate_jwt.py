"""Generate a JWT signing key (32 random bytes, as 64 hex digits) and store it as `jwt-signing-key`.

An existing key is only replaced with `--force`, because replacing it invalidates every token that it signed.
"""

import os
from typing import TYPE_CHECKING, Final

from factorywager.cli.entries.naming import resolve_fixed_name
from factorywager.cli.intent import Intent
from factorywager.cli.options import DryRunOptions, flag
from factorywager.cli.results import Result
from factorywager.cli.secrets.replacing import confirm_unsaved_version
from factorywager.cli.session import Session
from factorywager.errors import ConflictError
from factorywager.flow import Flow
from factorywager.model import Ref, Secret, standard_names
from factorywager.model.locked import LockedBuffer
from factorywager.model.ref import describe_store

if TYPE_CHECKING:
    from factorywager.operations import Operations

    from .documents import SigningKey

_KEY_BYTES: Final = 32  # RFC 7518, section 3.2: HS256 requires a key of at least 256 bits
_HEX: Final = b"0123456789abcdef"


class Options(DryRunOptions):
    EXCLUSIVE = (("show", "dry_run"),)

    force: bool = flag("--force", help="replace an existing key")
    show: bool = flag("--show", help="print the key")

    def get_intent(self) -> Intent:
        return Intent(prefers_shared_service=True)


def run(session: Session, options: Options) -> Result[SigningKey]:
    ref = resolve_fixed_name(session, standard_names.JWT_KEY)
    new_key = _new_key()
    key = Secret(new_key.bytes) if options.show else None
    with confirm_unsaved_version(session, ref):
        replaced = session.run(_generate(session.operations, ref, new_key, force=options.force))

    def document() -> SigningKey:
        fields: SigningKey = {
            "service": ref.service,
            "name": ref.name,
            "store": session.store,
            "replaced": replaced and not options.dry_run,
            "dry_run": options.dry_run,
        }
        if key is not None:
            fields["value"] = key.reveal()
        return fields

    return Result(
        document,
        value=key,
        note=f"{options.past_or_would('stored', 'store').capitalize()} a new {8 * _KEY_BYTES}-bit key as {ref} in "
        f"{describe_store(session.store)}{', replacing the existing key' if replaced else ''}.",
    )


def _generate(operations: Operations, ref: Ref, new_key: Secret, *, force: bool) -> Flow[bool]:
    """Store a new key, which is wiped, under ``ref``; returns whether it replaced one.

    Raises:
        ConflictError: there is a key already, and ``force`` is false.  Everything it signed would become invalid.
    """
    if force:
        replaced = yield from operations.exists(ref)
        yield from operations.set(ref, new_key)
        return replaced

    # If the store can create an entry as one step, one of two simultaneous commands is rejected.
    stored = yield from operations.stored().get_or_create(ref, lambda: Secret(new_key.bytes))
    try:
        if stored != new_key:
            raise operations.error(
                ConflictError,
                "a signing key already exists; nothing was changed",
                ref,
                hint="replace the key (--force), which invalidates every token that it signed",
            )
    finally:
        stored.wipe()
        new_key.wipe()
    return False


def _new_key() -> Secret:
    """Random bytes as lower-case hexadecimal digits, as the specification requires.

    They are drawn one at a time.  CPython shares the objects for single bytes, so no memory but the locked buffer
    ever holds two adjacent bytes of the key.
    """
    buffer = LockedBuffer(2 * _KEY_BYTES)
    for index in range(_KEY_BYTES):
        byte = os.urandom(1)[0]
        buffer.view[2 * index] = _HEX[byte >> 4]
        buffer.view[2 * index + 1] = _HEX[byte & 15]
    return Secret.adopt(buffer)
