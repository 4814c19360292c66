"""Encrypt a value, and build the D-Bus calls that store it. `messages` has all other calls."""

from functools import lru_cache
from typing import Final
lazy import re

from factorywager.errors import TooLongError
from factorywager.model import Ref, Secret
from factorywager.model.named_tuple import NamedTuple
from factorywager.model.utf8 import is_utf8
from factorywager.system.bus.wire.message import (
    MethodCall,
    marshal_attributes,
    marshal_body,
    marshal_bytes,
    marshal_text,
)
from factorywager.system.bus.wire.received import UINT32

from . import messages as api
from .connection import KeyringConnection
from .daemon import KeyringDaemon
from .translate import STORE, StaleSessionError

_TEXT: Final = "text/plain"
_BYTES: Final = "application/octet-stream"

_MAX_ARRAY_SIZE: Final = 1 << 26  # bytes (D-Bus Specification, "Marshaling")

# What KeePassXC replaces when it returns a text: `Entry::placeholderType` in 2.7.4, and the four that later versions
# add.
_PLACEHOLDER: Final = (
    rb"(?i)\{(?:(?-i:S:)|T-CONV:|T-REPLACE-RX:|(?:TITLE|USERNAME|PASSWORD|NOTES|TOTP|TIMEOTP|UUID|DB_DIR|URL"
    rb"|URL:(?:RMVSCM|WITHOUTSCHEME|SCM|SCHEME|HOST|PORT|PATH|QUERY|FRAGMENT|USERINFO|USERNAME|PASSWORD)"
    rb"|DT_(?:UTC_)?(?:SIMPLE|YEAR|MONTH|DAY|HOUR|MINUTE|SECOND))\})"
)
# `EntryAttributes::matchReference` in KeePassXC.
_FIELD_REFERENCE: Final = rb"(?i)\{REF:[TUPANI]@[TUPANIO]:[^}]+\}"

_ITEM: Final = "org.freedesktop.Secret.Item"
_LABEL_KEY: Final = marshal_body("sg", (f"{_ITEM}.Label", "s"))
_ATTRIBUTES_KEY: Final = marshal_body("sg", (f"{_ITEM}.Attributes", "a{ss}"))
_TRUE: Final = UINT32.pack(1)


class Ciphertext(NamedTuple):
    """An encrypted secret on the wire: the struct ``(oayays)``."""

    session: str
    iv: bytes
    value: bytes
    content_type: str


def encrypt_value(connection: KeyringConnection, value: Secret) -> Ciphertext:
    """Encrypt a value for sending to the daemon."""
    try:
        vector, ciphertext = connection.key.encrypt(value)
    except ValueError:  # the collector has wiped the key before a `__del__` that still writes
        raise StaleSessionError("the session key is no longer available") from None
    secret = Ciphertext(connection.session, vector, ciphertext, _choose_content_type(connection.daemon, value))
    if len(secret.value) > _MAX_ARRAY_SIZE:
        raise TooLongError(
            "value too long: D-Bus allows at most 64 MiB",
            hint="keep the data in an encrypted file and store only its key",
            store=STORE,
        )
    return secret


def _choose_content_type(daemon: KeyringDaemon, value: Secret) -> str:
    """Plain text, as Bun writes it, unless the daemon would change that. Bun reads bytes too."""
    with value.bytes as view:
        # KWallet and KeePassXC decode what is called text, and replace every byte that is not UTF-8.
        if not is_utf8(view):
            return _BYTES
        if daemon.strips_bom and view[:3] == "\ufeff".encode():
            return _BYTES
        if daemon.expands_placeholders:
            if re.search(_PLACEHOLDER, view):
                return _BYTES
    return _TEXT


def has_field_reference(ref: Ref, value: Secret) -> bool:
    """Whether KeePassXC rejects an entry, because its label or its value could refer to another entry's field."""
    with value.bytes as view:
        return any(re.search(_FIELD_REFERENCE, text) for text in (str(ref).encode(), view))


def create_item(collection: str, ref: Ref, secret: Ciphertext) -> MethodCall:
    """Creates an entry's item, or replaces the item that has the same attributes."""
    return _create_item_template(collection).with_body(_marshal_properties(ref) + _marshal_secret(secret) + _TRUE)


@lru_cache(maxsize=8)
def _create_item_template(collection: str) -> MethodCall:
    body: tuple[object, ...] = ({}, ("/", b"", b"", ""), True)
    return MethodCall(
        collection, api.BUS_NAME, "org.freedesktop.Secret.Collection", "CreateItem", "a{sv}(oayays)b", body
    )


@lru_cache(maxsize=64)
def _marshal_properties(ref: Ref) -> bytes:
    """An item's ``a{sv}``, with the zeros that align a struct behind it.

    It saves about 20% of the instructions of storing a new entry, over `marshal_body`.
    """
    label = _pad(_LABEL_KEY, 4) + marshal_text(str(ref))
    # This array's length ends at a multiple of 8 here, so the four zeros behind it are left out.
    attributes = marshal_attributes(api.attributes(ref))
    entries = _pad(label, 8) + _pad(_ATTRIBUTES_KEY, 4) + attributes[:4] + attributes[8:]
    return _pad(UINT32.pack(len(entries)) + bytes(4) + entries, 8)


def _pad(data: bytes, alignment: int) -> bytes:
    return data + bytes(-len(data) % alignment)


def _marshal_secret(secret: Ciphertext) -> bytes:
    """A struct ``(oayays)``, little-endian, with the zeros that align a truth value behind it."""
    session, iv, value, content_type = secret
    return marshal_text(session) + marshal_bytes(iv) + marshal_bytes(value) + marshal_text(content_type)


def set_secret(item: str, secret: Ciphertext) -> MethodCall:
    """Replaces an item's value."""
    return MethodCall(item, api.BUS_NAME, _ITEM, "SetSecret", "(oayays)", (tuple(secret),))
