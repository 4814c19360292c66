"""Replace an entry's value in collections other than the default one.

The default collection can change: in KeePassXC, it is the active tab. A replaced value that stayed in another
collection would then be read again. A different value there stays, because no history would keep it.
"""

from collections.abc import Sequence

from factorywager.errors import InteractionNotAllowedError, LockedError
from factorywager.flow import Flow
from factorywager.model import Ref, Secret

from . import messages as api
from .conversation import Conversation
from .items import SearchResult, choose_items, read_many
from .passwordless import is_passwordless
from .write_calls import encrypt_value, set_secret


def find_current_items(conversation: Conversation, ref: Ref, matches: SearchResult) -> Flow[list[str]]:
    """Return the items that have the value that a read gives. It unlocks only what that read would."""
    chosen = yield from choose_items(conversation, matches)
    try:
        yield from conversation.unlock([path for path in chosen if path in matches.locked])
    except InteractionNotAllowedError, LockedError:  # a read gives no value, but the default collection may take one
        return []
    if len(matches.all) == 1:
        return chosen

    items = dict.fromkeys([*chosen, *matches.unlocked], ref)
    values = yield from read_many(conversation, items, conversation.connection.paths.position, unreadable={})
    current = [path for path, value in values.items() if value == values.get(chosen[0])]
    for value in values.values():
        value.wipe()

    # If the chosen items differ, a read fails.
    return current if set(chosen) <= set(current) else []


def replace_copies(conversation: Conversation, copies: Sequence[str], value: Secret) -> Flow[None]:
    """Put a value that was just stored in the default collection into items of other collections."""
    connection = conversation.connection
    # The user may have changed the default in order to leave a collection that is not encrypted.
    if connection.daemon.has_plaintext_format:
        copies = [path for path in copies if not is_passwordless(api.collection_of(path))]

    for path in copies:
        yield from conversation.request(set_secret(path, encrypt_value(connection, value)))
    yield from conversation.save(copies)
