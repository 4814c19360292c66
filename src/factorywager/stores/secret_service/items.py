"""Find the keyring items that hold a secret, choose among duplicates, and read their values."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from itertools import batched
from typing import TYPE_CHECKING
lazy import datetime

from factorywager.errors import AmbiguousError, CorruptError, LockedError, PlatformError
from factorywager.flow import Deadline, Flow
from factorywager.model import Ref, Secret
from factorywager.model.named_tuple import NamedTuple
from factorywager.stores.store import LostValueError
from factorywager.system.bus.wire.received import IncomingMessage

from . import messages as api
from .connection import KeyringConnection
from .conversation import Conversation
from .prompts import UNLOCK_HINT
from .reads import MAX_SECRETS_PER_CALL, ReadItem
from .states import MAX_CACHED_PATH_ATTEMPTS
from .translate import STORE, StaleSessionError, VanishedError, check_reply

if TYPE_CHECKING:
    from factorywager.errors import StoreError


class SearchResult(NamedTuple):
    """Paths of the items that a search found."""

    unlocked: list[str]
    locked: list[str]

    @property
    def all(self) -> list[str]:
        return self.unlocked + self.locked


def search(conversation: Conversation, attributes: Mapping[str, str]) -> Flow[SearchResult]:
    """The matches in every collection.  Before it returns none, it calls `unlock_candidate_collections`."""
    yield from unlock_default_for_search(conversation)
    matches = SearchResult(*api.parse_search_result((yield from conversation.request(api.search(attributes)))))
    if not matches.all and (yield from unlock_candidate_collections(conversation, attributes)):
        matches = SearchResult(*api.parse_search_result((yield from conversation.request(api.search(attributes)))))
    return matches


def search_service(conversation: Conversation, service: str | None) -> Flow[list[str]]:
    """All items of a service, or all of Bun's; unlocks them first, because a locked item only has hashes."""
    wanted = api.service_attributes(service)
    yield from unlock_candidate_collections(conversation, wanted)
    matches = yield from search(conversation, wanted)
    yield from conversation.unlock(matches.locked)
    return matches.all


def unlock_default_for_search(conversation: Conversation) -> Flow[None]:
    """Unlock the default collection before a search, if a search of locked collections would show a dialog
    (`KeyringDaemon.prompts_on_locked_search`).

    Raises:
        AccessError: it stays locked.
    """
    connection = conversation.connection
    if connection.daemon.prompts_on_locked_search:
        default = yield from connection.default_collection(conversation.deadline)
        if default is not None and _is_locked((yield from conversation.request(api.collection_locked(default)))):
            yield from conversation.unlock([default])


def unlock_candidate_collections(conversation: Conversation, *wanted: Mapping[str, str]) -> Flow[bool]:
    """Unlock the collections that may hold what a search did not find; returns whether there were any.

    A locked default collection always counts, because new entries are stored there.  In KeePassXC, whose default is
    the database in front, all count.  Otherwise those count in which a search finds the wanted names.  It omits the
    schema, which GNOME Keyring knows only once a collection has been unlocked.

    Raises:
        AccessError: there are some, and they stay locked.
    """
    connection, deadline = conversation.connection, conversation.deadline
    locked = yield from find_locked_collections(conversation, (yield from connection.collections(deadline)))
    if not locked:
        return False

    default = yield from connection.default_collection(deadline)
    if not connection.daemon.hides_default:
        candidates = {default}
        if locked != [default]:
            for reply in (yield from conversation.request_all([api.search(names) for names in _strip_schema(wanted)])):
                candidates.update(map(api.collection_of, api.parse_search_result(check_reply(reply))[1]))
        locked = [path for path in locked if path in candidates]

    if locked:
        yield from conversation.unlock(locked)
        yield from _expect_unlocked(conversation, locked)
    return bool(locked)


def _strip_schema(wanted: Iterable[Mapping[str, str]]) -> list[dict[str, str]]:
    """The attributes without the schema; those that have no others are left out."""
    named = [{name: attributes[name] for name in ("service", "account") if name in attributes} for attributes in wanted]
    return [attributes for attributes in named if attributes]


def find_locked_collections(conversation: Conversation, collections: Sequence[str]) -> Flow[list[str]]:
    """The locked ones of some collections, in one round trip."""
    replies = yield from conversation.request_all([api.collection_locked(path) for path in collections])
    return [path for path, reply in zip(collections, replies, strict=True) if _is_locked(reply)]


def _expect_unlocked(conversation: Conversation, collections: Sequence[str]) -> Flow[None]:
    """Raise `LockedError` if the daemon claims to have unlocked what is locked: it would seem empty, or hold hashes."""
    if (yield from find_locked_collections(conversation, collections)):
        raise LockedError("the keyring is still locked after the unlock prompt", hint=UNLOCK_HINT, store=STORE)


def choose_items(conversation: Conversation, matches: SearchResult) -> Flow[list[str]]:
    """Choose which of an entry's duplicate items to read: the ones that ``set`` would write.

    These are the default collection's, even if they are locked and others are not: another item's value may have been
    replaced long ago.  If there are none, the unlocked ones come first, as in libsecret.
    """
    if len(matches.all) > 1:
        default = yield from conversation.connection.default_collection(conversation.deadline)
        in_default = [path for path in matches.all if api.collection_of(path) == default]
        if in_default:
            return in_default
    return matches.unlocked or matches.locked


def read_by_cached_path(connection: KeyringConnection, ref: Ref, deadline: Deadline) -> Flow[Secret | None]:
    """The value of an entry whose item is known, in one round trip; ``None`` if it has to be searched for.

    The reply counts only if the item is still known to be the entry when it arrives (see `KnownPaths`).
    """
    paths = connection.paths
    for _ in range(MAX_CACHED_PATH_ATTEMPTS):
        since = paths.position
        path = paths.find(ref)
        if path is None:
            return None

        unidentified = list(paths.unidentified)
        if unidentified:
            calls = [*map(api.item_attributes, unidentified), api.get_secret(path, connection.session)]
            *identities, reply = yield from connection.request_all(calls, deadline)
            paths.identify(unidentified, _parse_refs(identities), since)
            try:
                encrypted = api.parse_secret(check_reply(reply))
            except LockedError, VanishedError:
                encrypted = None
        else:
            encrypted = yield ReadItem(connection.reads, path, deadline)

        if encrypted is None:
            paths.forget(ref)
        elif paths.find(ref) == path and not paths.has_changed(path, since) and not paths.unidentified:
            secret = decrypt(connection, encrypted)
            # If the value is lost, `read_many` reports why.
            return None if secret.empty and connection.daemon.returns_empty_if_lost else secret
    return None


def read_entry(conversation: Conversation, ref: Ref, paths: Sequence[str], since: int) -> Flow[Secret]:
    """The value of one entry, from the items that were found to be it after ``since``.

    Raises:
        AmbiguousError: several items are that entry, with different values.
        LockedError, VanishedError: an item is locked, or no longer that entry, by now.
    """
    unreadable: dict[str, StoreError] = {}
    secrets = yield from read_many(conversation, dict.fromkeys(paths, ref), since, unreadable)
    for error in unreadable.values():
        raise error

    values = list(secrets.values())
    first, others = values[0], values[1:]
    agree = all(first == other for other in others)
    for value in others:
        value.wipe()
    if not agree:
        first.wipe()
        raise AmbiguousError(
            f"the keyring has {len(paths)} entries for this secret, with different values",
            hint="run `fw set` with the correct value; this removes the duplicates in the default collection",
            store=STORE,
        )
    return first


def read_many(
    conversation: Conversation, items: Mapping[str, Ref], since: int, unreadable: dict[str, StoreError]
) -> Flow[dict[str, Secret]]:
    """The values of many items by path, in one round trip if nothing has changed after ``since``.

    The daemon omits items that are locked or gone; each of these is asked for by itself, to learn its error.  So are
    the items that another program has changed since they were found, together with which entry they are now.

    Args:
        unreadable: the errors of items whose values are lost are added here, by path.
    """
    connection = conversation.connection
    encrypted = yield from fetch_ciphertexts(connection, list(items), conversation.deadline)
    uncertain = [path for path in items if path not in encrypted or connection.paths.has_changed(path, since)]
    if uncertain:
        calls = [
            call for path in uncertain for call in (api.get_secret(path, connection.session), api.item_attributes(path))
        ]
        replies = yield from conversation.request_all(calls)
        for path, reply, ref in zip(uncertain, replies[::2], _parse_refs(replies[1::2]), strict=True):
            encrypted[path] = api.parse_secret(check_reply(reply))
            if ref != items[path]:
                raise VanishedError(path)

    decrypted = decrypt_all(connection, [encrypted[path] for path in items])
    secrets = dict(zip(items, decrypted, strict=True))
    if connection.daemon.returns_empty_if_lost:
        for path in [path for path, secret in secrets.items() if secret.empty]:
            unreadable[path] = yield from _explain_empty_value(conversation, path)
            del secrets[path]
    return secrets


def _explain_empty_value(conversation: Conversation, path: str) -> Flow[CorruptError]:
    """The reason why a daemon returns an empty value, since no entry has one (semantics §1.2).

    KWallet returns one for each item of a wallet that was closed between our search and our read; and, for ever, for an
    item that it had not yet written to its file when it was killed.  GNOME Keyring writes a new item first without its
    value (42.1, ``CreateItem``).

    Raises:
        LockedError: the wallet is closed.
    """
    if _is_locked((yield from conversation.request(api.collection_locked(api.collection_of(path))))):
        raise LockedError(
            "the keyring was locked while it was being read",
            hint="unlock it in your keyring app (Passwords and Keys, KWalletManager or KeePassXC) and try again",
            store=STORE,
        )
    return LostValueError(
        f"the value was lost: {conversation.connection.daemon.product} exited before saving it to disk",
        hint="store the value again with `fw set`, or remove the secret with `fw delete`",
        store=STORE,
    )


def fetch_ciphertexts(
    connection: KeyringConnection, paths: Sequence[str], deadline: Deadline
) -> Flow[dict[str, api.EncryptedValue]]:
    """The ciphertexts that the daemon returns for many items, by path, in one round trip.

    A call that fails as a whole, because one item is gone (KWallet) or locked (KeePassXC), adds none.
    """
    calls = [api.get_secrets(batch, connection.session) for batch in batched(paths, MAX_SECRETS_PER_CALL, strict=False)]
    encrypted: dict[str, api.EncryptedValue] = {}
    for reply in (yield from connection.request_all(calls, deadline)):
        try:
            encrypted |= api.parse_secrets(check_reply(reply))
        except LockedError, VanishedError, PlatformError:
            continue
    return encrypted


def describe_items(
    connection: KeyringConnection, paths: Sequence[str], deadline: Deadline
) -> Flow[list[api.KeyringItem]]:
    """The items' properties; items that are gone by now are left out."""
    replies = yield from connection.request_all([api.item_properties(path) for path in paths], deadline)
    items = []
    for path, reply in zip(paths, replies, strict=True):
        try:
            items.append(api.parse_item(path, check_reply(reply)))
        except VanishedError:
            continue
    return items


def identify_items(connection: KeyringConnection, paths: Sequence[str], deadline: Deadline) -> Flow[dict[str, Ref]]:
    """Return the `Ref` of each item, by path. Omits items that are not in Bun's format or no longer exist."""
    refs = {path: connection.paths.ref(path) for path in paths}
    unknown = [path for path, ref in refs.items() if ref is None]
    replies = yield from connection.request_all([api.item_attributes(path) for path in unknown], deadline)
    refs |= zip(unknown, _parse_refs(replies), strict=True)
    return {path: ref for path, ref in refs.items() if ref is not None}


def identify_new(connection: KeyringConnection, deadline: Deadline) -> Flow[None]:
    """Look up the `Ref` of every item that was created or changed."""
    since = connection.paths.position
    unidentified = list(connection.paths.unidentified)
    replies = yield from connection.request_all([api.item_attributes(path) for path in unidentified], deadline)
    connection.paths.identify(unidentified, _parse_refs(replies), since)


def _parse_refs(replies: Sequence[IncomingMessage]) -> list[Ref | None]:
    refs: list[Ref | None] = []
    for reply in replies:
        try:
            refs.append(api.decode_ref(api.parse_property(check_reply(reply), "a{ss}")))
        except VanishedError:
            refs.append(None)
    return refs


def delete_item(conversation: Conversation, path: str) -> Flow[None]:
    """Remove one item, by a prompt if the daemon requires one (KeePassXC does for every item)."""
    prompt = api.parse_path((yield from conversation.request(api.delete_item(path))))
    if prompt != api.NO_PATH:
        try:
            yield from conversation.run_prompt(prompt)
        except VanishedError:  # the prompt is gone, which proves nothing about the item: the caller looks again
            raise StaleSessionError("the prompt disappeared") from None


def decrypt(connection: KeyringConnection, encrypted: api.EncryptedValue) -> Secret:
    """The value, in locked memory."""
    try:
        return connection.key.decrypt(*encrypted)
    except ValueError:
        # KWallet before 6.25 sometimes derives a different key from ours; and the collector may have wiped ours before
        # a `__del__` that still reads.  A new session is the remedy.
        raise StaleSessionError("session key mismatch") from None


def decrypt_all(connection: KeyringConnection, encrypted: Collection[api.EncryptedValue]) -> list[Secret]:
    """The values of many, in their order.  Raises as `decrypt`."""
    try:
        return connection.key.decrypt_many(encrypted)
    except ValueError:
        raise StaleSessionError("session key mismatch") from None


def _is_locked(reply: IncomingMessage) -> bool:
    """Whether a collection is locked, from a reply about that property; one that is gone is not."""
    try:
        return bool(api.parse_property(check_reply(reply), "b"))
    except VanishedError:
        return False


def convert_timestamp(seconds: int) -> datetime.datetime | None:
    """An item's time, aware and in UTC; ``None`` if the daemon keeps none.

    Args:
        seconds: since 1970.
    """
    if seconds == 0:
        return None
    try:
        return datetime.datetime.fromtimestamp(seconds, datetime.UTC)
    except ValueError, OverflowError, OSError:  # out of range
        return None
