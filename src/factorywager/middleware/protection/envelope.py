"""The stored form of a protected value: ``fw-protected:1:`` and an age file in base64.

The file contains the entry's service and name as a JSON array, a newline, and the value. Its header has an extra
stanza, which age ignores, with the ID of the key.
"""

import json
from base64 import b64decode, b64encode
from hashlib import sha256
from typing import Final, NamedTuple

from factorywager.errors import AuthenticationError, CorruptError
from factorywager.formats.age.file import decrypt, encrypt, parse_header
from factorywager.formats.age.keys import PrivateKey, PublicKey, Stanza
from factorywager.model import Ref, Secret
from factorywager.model.secret import PROTECTED_PREFIX
from factorywager.model.stored_format import StoredFormat

FORMAT: Final = StoredFormat("the protected value", 1)

_KEY_STANZA: Final = "fw-key"
_HINT: Final = "restore the secret from a backup, or replace it with `fw set`"


def identify_key(public: PublicKey) -> str:
    """Return the short ID of a key."""
    return sha256(public.point).hexdigest()[:12]


class _KeyLabel(NamedTuple):
    key_id: str

    def wrap(self, key: bytes) -> Stanza:
        return Stanza((_KEY_STANZA, self.key_id), b"")


def encrypt_value(public: PublicKey, ref: Ref, value: Secret) -> Secret:
    """Return the stored form of a value."""
    with value.bytes as view:
        data = json.dumps([*ref]).encode() + b"\n" + view
    file = encrypt(data, [public, _KeyLabel(identify_key(public))])
    return Secret(b"%s%d:%s" % (PROTECTED_PREFIX, FORMAT.number, b64encode(file)))


class Envelope(NamedTuple):
    """A stored form, parsed."""

    key_id: str
    file: bytes

    @classmethod
    def parse(cls, stored: Secret) -> Envelope:
        """Parse the stored form of a protected value, without decrypting it.

        Raises:
            UnavailableError: a newer version wrote the value.
            CorruptError: the value is damaged.
        """
        with stored.bytes as view:
            number, _, text = bytes(view[len(PROTECTED_PREFIX) :]).partition(b":")
        FORMAT.check_version(number[:9].decode("ascii", "replace"))
        try:
            file = b64decode(text, validate=True)
            (key_id,) = (stanza.arguments[-1] for stanza in parse_header(file)[0] if stanza.arguments[0] == _KEY_STANZA)
        except ValueError, CorruptError:
            raise _make_damaged_error() from None
        return cls(key_id, file)

    def decrypt(self, key: PrivateKey, ref: Ref) -> Secret:
        """Decrypt the value, and check that it was encrypted for ``ref``.

        Raises:
            CorruptError: the value is damaged, or belongs to another entry.
        """
        try:
            owner, _, value = decrypt(self.file, [key]).partition(b"\n")
            is_own = json.loads(owner) == [*ref]
        except ValueError, AuthenticationError, CorruptError:
            raise _make_damaged_error() from None
        if not is_own:
            raise CorruptError(
                "the protected value was encrypted for another secret",
                hint="use `fw secret copy` or `fw secret move` to give a protected value another name",
            )
        return Secret(value)


def _make_damaged_error() -> CorruptError:
    return CorruptError("the protected value is damaged", hint=_HINT)
