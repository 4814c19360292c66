"""Entries of other programs in the Secret Service, recognised by an item's attributes and label.

============== =============================================== ================================
writer         attributes                                      label
============== =============================================== ================================
python-keyring ``application=Python keyring library``, and     not looked at
               ``service``, ``username`` (or the scheme for
               KeePassXC: ``Title``, ``UserName``)
keyring-rs     ``service``, ``username``; up to version 3 also ``keyring:NAME@SERVICE``
               ``application=rust-keyring``
go-keyring     ``service``, ``username``                       ``Password for 'NAME' on 'SERVICE'``
keytar         ``xdg:schema=org.freedesktop.Secret.Generic``,  ``SERVICE/NAME``
               ``service``, ``account``
============== =============================================== ================================

Sources: python-keyring 25, keytar 7.10 and keyring-rs 4 when run, go-keyring's ``keyring_unix.go``.
Items in any other form are never listed.
"""

from collections.abc import Mapping
from contextlib import suppress
from typing import Final

from factorywager.errors import LockedError
from factorywager.flow import Flow
from factorywager.model import Foreign, Ref, Secret

from . import messages as api
from .conversation import Conversation
from .items import (
    SearchResult,
    convert_timestamp,
    decrypt,
    delete_item,
    describe_items,
    find_locked_collections,
    unlock_candidate_collections,
    unlock_default_for_search,
)
from .translate import STORE, VanishedError, check_reply

_GENERIC_SCHEMA: Final = "org.freedesktop.Secret.Generic"
_SCHEMA_ATTRIBUTE: Final = "xdg:schema"
_SERVICES: Final = ("service", "Title")  # the attributes that hold a service


def recognize_entry(attributes: Mapping[str, str], label: str) -> tuple[str, str, str] | None:
    """Writer, service and name of an item in one of the forms above; ``None`` for any other item.

    The name may be empty: gh, for example, stores its active token without a user.
    """
    known = _match_form(attributes, label)
    if known is None:
        return None

    writer, service, name = known
    return known if Ref.possible(service, name or writer) else None


def _match_form(attributes: Mapping[str, str], label: str) -> tuple[str, str, str] | None:
    application = attributes.get("application")
    service = attributes.get("service", "")
    user = attributes.get("username", "")

    if application == "Python keyring library":
        # Its scheme for KeePassXC has other attributes.
        return "python-keyring", service or attributes.get("Title", ""), user or attributes.get("UserName", "")
    if application == "rust-keyring":  # up to version 3
        return "keyring-rs", service, user

    # These two have the same attributes, so only the label tells them apart.
    if application is None:
        if label == f"keyring:{user}@{service}":
            return "keyring-rs", service, user
        if label == f"Password for '{user}' on '{service}'":
            return "go-keyring", service, user

    account = attributes.get("account", "")
    if attributes.get(_SCHEMA_ATTRIBUTE) == _GENERIC_SCHEMA and label == f"{service}/{account}":
        return "keytar", service, account
    return None


def list_foreign(conversation: Conversation, service: str | None) -> Flow[list[Foreign]]:
    """Every recognised item, of a service or of all; unlocks them first, because a locked item only has hashes."""
    paths = yield from (
        _list_all_items(conversation) if service is None else _list_service_items(conversation, service)
    )
    entries = []
    for item in (yield from describe_items(conversation.connection, paths, conversation.deadline)):
        known = recognize_entry(item.attributes, item.label)
        if known is not None and service in (None, known[1]):
            entries.append(
                Foreign(*known, STORE, item.path, convert_timestamp(item.created), convert_timestamp(item.modified))
            )
    return sorted(entries, key=lambda entry: (entry.service, entry.name, entry.writer, entry.handle))


def _list_all_items(conversation: Conversation) -> Flow[list[str]]:
    collections = yield from conversation.connection.collections(conversation.deadline)
    yield from conversation.unlock((yield from find_locked_collections(conversation, collections)))
    replies = yield from conversation.request_all([api.collection_items(path) for path in collections])
    paths: list[str] = []
    for reply in replies:
        with suppress(VanishedError):  # deleted, or new and empty; see `writes.is_default_locked`
            paths += api.parse_property(check_reply(reply), "ao")
    return paths


def _list_service_items(conversation: Conversation, service: str) -> Flow[list[str]]:
    """The items of a service: every writer has it in one of two attributes."""
    yield from unlock_default_for_search(conversation)
    yield from unlock_candidate_collections(conversation)
    replies = yield from conversation.request_all([api.search({attribute: service}) for attribute in _SERVICES])
    matches = [SearchResult(*api.parse_search_result(check_reply(reply))) for reply in replies]
    yield from conversation.unlock([path for result in matches for path in result.locked])
    return list(dict.fromkeys(path for result in matches for path in result.all))


def read_foreign(conversation: Conversation, entry: Foreign) -> Flow[Secret | None]:
    """The value's bytes, unchanged: all of these writers use UTF-8.  ``None`` if the entry is gone."""
    if not (yield from _is_unchanged(conversation, entry)):
        return None
    call = api.get_secret(entry.handle, conversation.connection.session)
    try:
        try:
            reply = yield from conversation.request(call)
        except LockedError:  # KeePassXC locks items one by one
            yield from conversation.unlock([entry.handle])
            reply = yield from conversation.request(call)
    except VanishedError:
        return None
    return decrypt(conversation.connection, api.parse_secret(reply))


def delete_foreign(conversation: Conversation, entry: Foreign) -> Flow[bool]:
    """Remove the item; returns false if the entry is gone."""
    if not (yield from _is_unchanged(conversation, entry)):
        return False
    try:
        yield from delete_item(conversation, entry.handle)
    except VanishedError:
        return False
    yield from conversation.save([entry.handle])
    return True


def _is_unchanged(conversation: Conversation, entry: Foreign) -> Flow[bool]:
    """Whether the item is what was listed: its path may be another program's item by now."""
    items = yield from describe_items(conversation.connection, [entry.handle], conversation.deadline)
    return any(recognize_entry(item.attributes, item.label) == entry[:3] for item in items)
