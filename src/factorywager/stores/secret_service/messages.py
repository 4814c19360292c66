"""Build the Secret Service API's D-Bus calls, and parse their replies.

Source: Secret Service API draft (freedesktop.org), and libsecret's schema convention for Bun's entries
(``xdg:schema``).  ``system/bus`` sends the messages.
"""

import struct
from collections.abc import Mapping, Sequence
from functools import cache, lru_cache
from typing import Any, Final

from factorywager.errors import PlatformError
from factorywager.model import Ref
from factorywager.model.named_tuple import NamedTuple
from factorywager.system.bus.wire import conversation as dbus
from factorywager.system.bus.wire.message import (
    MethodCall,
    marshal_attributes,
    marshal_paths,
)
from factorywager.system.bus.wire.received import UINT32, IncomingMessage, make_protocol_error

from .session import ALGORITHM

BUS_NAME: Final = "org.freedesktop.secrets"
ROOT: Final = "/org/freedesktop/secrets"
NO_PATH: Final = "/"  # the API's "no object": no prompt is needed, there is no such alias

_ALIASES: Final = f"{ROOT}/aliases/"
SESSION_COLLECTION: Final = f"{ROOT}/collection/session"  # GNOME Keyring's, in memory: it ends with the login
DEFAULT_ALIAS: Final = f"{_ALIASES}default"  # libsecret's way to the default collection, without asking which that is

_SERVICE: Final = "org.freedesktop.Secret.Service"
_COLLECTION: Final = "org.freedesktop.Secret.Collection"
_ITEM: Final = "org.freedesktop.Secret.Item"
_PROMPT: Final = "org.freedesktop.Secret.Prompt"

# Bun's entries (semantics §2): libsecret stores a schema's name as one more attribute.
SCHEMA: Final = "com.oven-sh.bun.Secret"
_SCHEMA_ATTRIBUTE: Final = "xdg:schema"

ITEM_SIGNALS: Final = f"type='signal',sender='{BUS_NAME}',interface='{_COLLECTION}'"
# GNOME Keyring sends no signals for the items of a collection that is deleted.
COLLECTION_SIGNALS: Final = f"type='signal',sender='{BUS_NAME}',interface='{_SERVICE}'"
ALL_SIGNALS: Final = f"type='signal',sender='{BUS_NAME}'"
OWNER_CHANGED: Final = (
    "type='signal',sender='org.freedesktop.DBus',interface='org.freedesktop.DBus',"
    f"member='NameOwnerChanged',arg0='{BUS_NAME}'"
)


type EncryptedValue = tuple[bytes, bytes]
"""What is read of a struct ``(oayays)``: the initialisation vector and the encrypted value.  The session is the one
that was asked for, and a value is the same with any content type."""


class KeyringItem(NamedTuple):
    """An item's properties; times are Unix seconds, 0 if the daemon keeps none."""

    path: str
    attributes: Mapping[str, str]
    created: int
    modified: int
    label: str

    @property
    def ref(self) -> Ref | None:
        """The entry it is, or ``None`` if it is not one of Bun's."""
        return decode_ref(self.attributes)


def attributes(ref: Ref) -> dict[str, str]:
    """The attributes that Bun writes for an entry, and searches for."""
    return {_SCHEMA_ATTRIBUTE: SCHEMA, "service": ref.service, "account": ref.name}


def decode_ref(attributes: Mapping[str, str]) -> Ref | None:
    """The entry with these attributes, or ``None`` if they are not one of Bun's."""
    service, name = attributes.get("service"), attributes.get("account")
    if attributes.get(_SCHEMA_ATTRIBUTE) != SCHEMA or not service or not name:
        return None
    return Ref(service, name)


def service_attributes(service: str | None) -> dict[str, str]:
    """The attributes that find all of Bun's entries, or those of one service."""
    schema = {_SCHEMA_ATTRIBUTE: SCHEMA}
    return schema if service is None else schema | {"service": service}


# --- calls ------------------------------------------------------------------------------------


def greeting() -> MethodCall:
    """The first call to a daemon; no other is sent before it is answered.

    GNOME Keyring (42, and upstream in 2026) registers a new client in one task of its main loop and answers the
    client's calls in others.  A first call that arrives while the loop is looking for work may be answered before the
    client is registered, and an ``OpenSession`` from an unregistered client crashes the daemon.  This call needs no
    registration, and once it is answered, registering the client comes next.
    """
    return read_alias("")


def greet_owner(owner: str) -> MethodCall:
    """`greeting` for one daemon, by its unique name: it does not start another.

    Unlike ``Peer.Ping``, it is answered by the thread that changes items and sends the signals.
    """
    return MethodCall(
        path=ROOT, name=owner, interface=_SERVICE, method="ReadAlias", signature="s", arguments=("default",)
    )


def open_session(public_key: bytes) -> MethodCall:
    return _call(ROOT, _SERVICE, "OpenSession", "sv", (ALGORITHM, ("ay", public_key)))


def search(wanted: Mapping[str, str]) -> MethodCall:
    return _search_template().with_body(marshal_attributes(wanted))


@cache
def _search_template() -> MethodCall:
    return _call(ROOT, _SERVICE, "SearchItems", "a{ss}", ({},))


def get_secrets(items: Sequence[str], session: str) -> MethodCall:
    return _get_secrets_template(session).with_body(marshal_paths(items, session))


@lru_cache(maxsize=8)  # a session for each thread world and loop
def _get_secrets_template(session: str) -> MethodCall:
    return _call(ROOT, _SERVICE, "GetSecrets", "aoo", ([], session))


@lru_cache(maxsize=4096)
def get_secret(item: str, session: str) -> MethodCall:
    return _call(item, _ITEM, "GetSecret", "o", (session,))


def delete_item(item: str) -> MethodCall:
    return _call(item, _ITEM, "Delete")


def read_alias(alias: str) -> MethodCall:
    return _call(ROOT, _SERVICE, "ReadAlias", "s", (alias,))


def create_collection(label: str, alias: str) -> MethodCall:
    return _call(ROOT, _SERVICE, "CreateCollection", "a{sv}s", ({f"{_COLLECTION}.Label": ("s", label)}, alias))


def unlock(objects: Sequence[str]) -> MethodCall:
    return _call(ROOT, _SERVICE, "Unlock", "ao", (list(objects),))


def show_prompt(prompt: str) -> MethodCall:
    return _call(prompt, _PROMPT, "Prompt", "s", ("",))


def collections() -> MethodCall:
    return _call(ROOT, dbus.PROPERTIES, "Get", "ss", (_SERVICE, "Collections"))


def collection_locked(collection: str) -> MethodCall:
    return _call(collection, dbus.PROPERTIES, "Get", "ss", (_COLLECTION, "Locked"))


def collection_items(collection: str) -> MethodCall:
    return _call(collection, dbus.PROPERTIES, "Get", "ss", (_COLLECTION, "Items"))


def collection_label(collection: str) -> MethodCall:
    return _call(collection, dbus.PROPERTIES, "Get", "ss", (_COLLECTION, "Label"))


def item_attributes(item: str) -> MethodCall:
    return _call(item, dbus.PROPERTIES, "Get", "ss", (_ITEM, "Attributes"))


def item_modified(item: str) -> MethodCall:
    return _call(item, dbus.PROPERTIES, "Get", "ss", (_ITEM, "Modified"))


def item_properties(item: str) -> MethodCall:
    return _call(item, dbus.PROPERTIES, "GetAll", "s", (_ITEM,))


def owner_process() -> MethodCall:
    """Asks the bus for the daemon's process ID."""
    return dbus.make_bus_call("GetConnectionUnixProcessID", BUS_NAME)


def introspect() -> MethodCall:
    """Asks the daemon for its interface, in XML."""
    return _call(ROOT, "org.freedesktop.DBus.Introspectable", "Introspect")


def completed_rule(prompt: str) -> str:
    """The match rule for one prompt's end."""
    return f"type='signal',sender='{BUS_NAME}',interface='{_PROMPT}',member='Completed',path='{prompt}'"


# --- answers ----------------------------------------------------------------------------------


def parse_open_session(reply: IncomingMessage) -> tuple[str, bytes]:
    """Session path and the daemon's public key."""
    (kind, public_key), session = dbus.body(reply, "vo")
    if kind != "ay":
        raise PlatformError("the keyring service sent a public key of the wrong type")
    return session, bytes(public_key)


def parse_search_result(reply: IncomingMessage) -> tuple[list[str], list[str]]:
    """Paths of the unlocked and of the locked items."""
    unlocked, locked = dbus.body(reply, "aoao")
    return unlocked, locked


def parse_secrets(reply: IncomingMessage) -> dict[str, EncryptedValue]:
    """Encrypted secrets by item path; the daemon omits items that are locked or gone."""
    dbus.check_signature(reply, "a{o(oayays)}")
    if reply.little_endian:
        try:
            return _unpack_secrets(reply)
        except (struct.error, UnicodeDecodeError, IndexError) as error:
            raise make_protocol_error(error) from None
    return {item: _extract_encrypted(parts) for item, parts in reply.body[0].items()}


def parse_secret(reply: IncomingMessage) -> EncryptedValue:
    dbus.check_signature(reply, "(oayays)")
    if reply.little_endian:
        try:
            return _unpack_secret(reply)
        except struct.error as error:
            raise make_protocol_error(error) from None
    return _extract_encrypted(reply.body[0])


def parse_object_and_prompt(reply: IncomingMessage) -> tuple[str, str]:
    """The created object, and the prompt to run first, if there is one."""
    created, prompt = dbus.body(reply, "oo")
    return created, prompt


def parse_unlock_result(reply: IncomingMessage) -> tuple[list[str], str]:
    objects, prompt = dbus.body(reply, "aoo")
    return objects, prompt


def parse_path(reply: IncomingMessage) -> str:
    return str(dbus.body(reply, "o")[0])


def parse_property(reply: IncomingMessage, signature: str) -> Any:
    """The value of one property, checked to have this type."""
    ((kind, value),) = dbus.body(reply, "v")
    if kind != signature:
        raise PlatformError(f"the keyring service sent a property of type {kind!r}, expected {signature!r}")
    return value


def parse_item(path: str, reply: IncomingMessage) -> KeyringItem:
    """An item from its properties; times that are missing (KWallet) are 0."""
    (properties,) = dbus.body(reply, "a{sv}")
    kind, item_attributes = properties.get("Attributes", ("", {}))
    if kind != "a{ss}":
        raise PlatformError("the keyring service sent an entry without attributes")
    label = properties.get("Label", ("s", ""))[1]
    return KeyringItem(
        path,
        item_attributes,
        _parse_time(properties.get("Created")),
        _parse_time(properties.get("Modified")),
        str(label),
    )


def is_completed(message: IncomingMessage, prompt: str) -> bool:
    return dbus.path(message) == prompt and dbus.member(message) == "Completed"


def is_item_signal(message: IncomingMessage) -> bool:
    """Whether it reports a change of an item.  KWallet repeats every signal under the collection's aliases."""
    return (
        dbus.member(message) in ("ItemCreated", "ItemChanged", "ItemDeleted")
        and dbus.interface(message) == _COLLECTION
        and not (dbus.path(message) or "").startswith(_ALIASES)
    )


def is_collection_signal(message: IncomingMessage) -> bool:
    return dbus.interface(message) == _SERVICE


def is_owner_change(message: IncomingMessage) -> bool:
    return dbus.is_owner_change(message, BUS_NAME)


def is_dismissed(signal: IncomingMessage) -> bool:
    """Whether the user dismissed the prompt."""
    return bool(dbus.body(signal, "bv")[0])


def collection_of(path: str) -> str:
    """The collection that a path lies in, or is; the API fixes the forms ``…/collection/NAME`` and
    ``…/collection/NAME/ITEM``."""
    return "/".join(path.split("/")[:6])


def _unpack_secrets(reply: IncomingMessage) -> dict[str, EncryptedValue]:
    """The body ``a{o(oayays)}``, little-endian; no length may lead behind the array's end.

    By hand, because a general reader takes longer over fifty secrets than the daemon does, and written out,
    because a call for each of five pieces would take half of the time.
    Source: D-Bus Specification, "Marshaling": strings and arrays begin with their length at a multiple of 4, dict
    entries and structs at one of 8.
    """
    raw, position = reply.raw, reply.body_offset
    size = UINT32.unpack_from
    length = size(raw, position)[0]
    position += 4
    end = ((position + 7) & ~7) + length
    if end > len(raw):
        raise IndexError("array")
    reply.expect_end(end)

    secrets: dict[str, EncryptedValue] = {}
    while (position := (position + 7) & ~7) < end:
        item = position + 4
        item_end = item + size(raw, position)[0]
        position = (item_end + 8) & ~7  # behind the NUL, at the struct
        position = (position + size(raw, position)[0] + 8) & ~3  # behind the session and its NUL
        iv = position + 4
        iv_end = iv + size(raw, position)[0]
        position = (iv_end + 3) & ~3
        value = position + 4
        value_end = value + size(raw, position)[0]
        position = (value_end + 3) & ~3
        position += 5 + size(raw, position)[0]  # behind the content type and its NUL
        if position > end:  # each piece begins behind the one before, so the last one's end bounds them all
            raise IndexError("piece")
        secrets[raw[item:item_end].decode()] = raw[iv:iv_end], raw[value:value_end]
    return secrets


def _unpack_secret(reply: IncomingMessage) -> EncryptedValue:
    """The body ``(oayays)``, little-endian; as `_unpack_secrets`."""
    raw, position = reply.raw, reply.body_offset
    size = UINT32.unpack_from
    position = (position + size(raw, position)[0] + 8) & ~3  # behind the session and its NUL
    iv = position + 4
    iv_end = iv + size(raw, position)[0]
    position = (iv_end + 3) & ~3
    value = position + 4
    value_end = value + size(raw, position)[0]
    position = (value_end + 3) & ~3
    reply.expect_end(position + 5 + size(raw, position)[0])  # behind the content type and its NUL
    return raw[iv:iv_end], raw[value:value_end]


def _extract_encrypted(parts: Sequence[Any]) -> EncryptedValue:
    _, iv, value, _ = parts
    return bytes(iv), bytes(value)


def _parse_time(variant: tuple[str, Any] | None) -> int:
    return variant[1] if variant is not None and variant[0] in ("t", "x", "u", "i") else 0


def _call(path: str, interface: str, method: str, signature: str = "", arguments: Sequence[Any] = ()) -> MethodCall:
    return MethodCall(path, BUS_NAME, interface, method, signature, arguments)
