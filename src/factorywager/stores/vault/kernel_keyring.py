"""Cache the unlocked master key in the Linux kernel keyring (keyrings(7)), with a timeout that the user sets.

Each vault generation has one ``user`` key in the session keyring. It ends with the login session (or with the user's
last process, if logins have no keyring of their own), other sessions cannot read it, it is never swapped, and
`revoke_key` revokes it. The payload is the key, its expiry as Unix time (the kernel reports that only as text, in
/proc/keys), and the SHA-256 of the header, because a cached key would otherwise bypass the header's authentication.

The key is created in the thread's keyring, which ends with the thread, and is linked to the session's only after its
timeout is set. So a killed process cannot leave a key that never expires.
"""

import ctypes
import errno
import os
import struct
import sys
import time

from factorywager.errors import UnavailableError
from factorywager.model.locked import LockedBuffer
from factorywager.model.named_tuple import NamedTuple
from factorywager.system.keyctl import QUOTA_HINT, SESSION, add_key, keyctl

from .wire import KEY_BYTES, STORE, VaultHeader, fingerprint

_THREAD_KEYRING = -1
_GET_ID, _REVOKE, _LINK, _UNLINK, _SEARCH, _READ, _SET_TIMEOUT = 0, 3, 8, 9, 10, 11, 15  # keyctl(2)

_PAYLOAD_TRAILER = struct.Struct("<d32s")
_PAYLOAD_BYTES = KEY_BYTES + _PAYLOAD_TRAILER.size


class CachedKey(NamedTuple):
    """A master key that the kernel keeps, and for how many seconds more."""

    master: LockedBuffer
    seconds: float


def cache_key(header: VaultHeader, master: LockedBuffer, seconds: float) -> None:
    """Keep ``master`` for ``seconds``, instead of any key kept before.

    Raises:
        UnavailableError: there is no usable kernel keyring.
    """
    session = require_session()
    with_expiry = LockedBuffer(_PAYLOAD_BYTES)
    try:
        with_expiry.view[:KEY_BYTES] = master.view
        with_expiry.view[KEY_BYTES:] = _PAYLOAD_TRAILER.pack(time.time() + seconds, fingerprint(header))
        payload = (ctypes.c_char * _PAYLOAD_BYTES).from_buffer(with_expiry.view)
        serial = _add_key(_description(header), payload)
        del payload
    finally:
        with_expiry.wipe()

    # The link displaces a key of the same description.
    linked = keyctl(_SET_TIMEOUT, serial, max(1, round(seconds))) == 0 and keyctl(_LINK, serial, session) == 0
    error_number = ctypes.get_errno()
    if not linked:
        keyctl(_REVOKE, serial)
    keyctl(_UNLINK, serial, _THREAD_KEYRING)
    if not linked:
        raise _make_unavailable_error(error_number)


def require_linux() -> None:
    """Fail before a passphrase is asked for in vain.

    Raises:
        UnavailableError: this system is not Linux.
    """
    if sys.platform != "linux":
        raise UnavailableError(
            "keeping the vault unlocked requires the Linux kernel keyring",
            hint="to avoid the passphrase prompt, run `fw store rekey --mode sealed` to keep the key in the system "
            "keyring, or set FACTORYWAGER_VAULT_PASSPHRASE_FILE",
            store=STORE,
        )


def require_session() -> int:
    """Return the session keyring's serial number, or raise `UnavailableError`."""
    session = _session()
    if session < 0:  # which the kernel would take for the thread's keyring
        raise _make_unavailable_error(ctypes.get_errno())
    return session


def find(header: VaultHeader) -> CachedKey | None:
    """The kept master key; ``None`` if there is none, or no kernel keyring."""
    serial = _search(header)
    if serial is None:
        return None

    buffer = LockedBuffer(_PAYLOAD_BYTES)
    payload = (ctypes.c_char * _PAYLOAD_BYTES).from_buffer(buffer.view)
    size = keyctl(_READ, serial, payload, _PAYLOAD_BYTES)
    del payload
    if size != _PAYLOAD_BYTES:  # an earlier version's
        buffer.wipe()
        return None

    expiry, header_hash = _PAYLOAD_TRAILER.unpack(buffer.view[KEY_BYTES:])
    remaining = expiry - time.time()
    # The stamp counts besides the kernel's timeout: an earlier version set that in a call of its own.
    if not remaining > 0 or header_hash != fingerprint(header):
        buffer.wipe()
        if not remaining > 0:
            keyctl(_REVOKE, serial)
        return None

    buffer.shrink(KEY_BYTES)
    return CachedKey(buffer, remaining)


def revoke_key(header: VaultHeader) -> bool:
    """Revoke the kept master key; returns whether there was one."""
    serial = _search(header)
    return serial is not None and keyctl(_REVOKE, serial) == 0


def _description(header: VaultHeader) -> bytes:
    return f"factorywager:vault:{header.key_entry_name}".encode()


def _search(header: VaultHeader) -> int | None:
    serial = keyctl(_SEARCH, _session(), b"user", _description(header), 0)
    return serial if serial >= 0 else None


def _session() -> int:
    """The session keyring's serial number.

    If nothing has made one for the login (no pam_keyinit: containers, cron), asking without "create" returns the
    user's session keyring, which all of the user's processes share.  There, add_key(2) on the special name would make
    a new one that ends with this process.
    """
    return keyctl(_GET_ID, SESSION, 0)


def _add_key(description: bytes, payload: ctypes.Array[ctypes.c_char]) -> int:
    """add_key(2), into the thread's keyring."""
    serial = add_key(b"user", description, payload, ctypes.c_size_t(len(payload)), _THREAD_KEYRING)
    if serial < 0:
        raise _make_unavailable_error(ctypes.get_errno())
    return serial


def _make_unavailable_error(error_number: int) -> UnavailableError:
    if error_number == errno.EDQUOT:
        return UnavailableError("your kernel keyring quota is full", hint=QUOTA_HINT, store=STORE)
    if sys.platform == "linux" and error_number == errno.EKEYREVOKED:
        return UnavailableError(
            "this shell's kernel keyring ended with the login that started it",
            hint="run `keyctl new_session` (from keyutils) in this shell, and try again",
            store=STORE,
        )
    return UnavailableError(
        f"the kernel keyring is not available ({os.strerror(error_number).lower()})",
        hint="set FACTORYWAGER_VAULT_PASSPHRASE_FILE instead; containers often block the kernel keyring",
        store=STORE,
    )
