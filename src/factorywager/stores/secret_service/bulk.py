"""Bulk operations on a service's entries. A read takes one round trip if the item paths are known, and a delete two."""

from collections.abc import Sequence

from factorywager.errors import AmbiguousError, CorruptError, StoreError
from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.model.partial_values import PartialValues

from . import messages as api
from .conversation import Conversation
from .items import (
    SearchResult,
    choose_items,
    decrypt_all,
    delete_item,
    fetch_ciphertexts,
    identify_items,
    identify_new,
    read_entry,
    read_many,
    search_service,
    unlock_candidate_collections,
    unlock_default_for_search,
)
from .states import MAX_LISTINGS
from .translate import VanishedError, check_reply

_MANY_NAMES = 16  # from here on, one more search that turns out to be useless adds little


def read_service(conversation: Conversation, service: str, names: Sequence[str] | None) -> Flow[PartialValues[Secret]]:
    """Values by name, of these names or of all; absent ones are left out."""
    paths = conversation.connection.paths
    if names is None:
        for _ in range(MAX_LISTINGS):
            since = paths.position
            results = yield from _search_all(conversation, service)
            if paths.is_unchanged(since):  # otherwise an entry may have moved to an item that was already listed
                break
        return (yield from _read(conversation, service, results, since))

    yield from conversation.connection.recall_paths(service, len(names), conversation.deadline)
    known = yield from _read_by_cached_paths(conversation, service, names)
    values = PartialValues(known)

    rest = [name for name in names if name not in known]
    if rest:
        since = paths.position
        listed = yield from _search_small_service(conversation, service, rest)
        results = (yield from search_names(conversation, service, rest)) if listed is None else listed
        others = yield from _read(conversation, service, results, since)
        values.update(others)
        values.unreadable = others.unreadable
    return values


def _read_by_cached_paths(conversation: Conversation, service: str, names: Sequence[str]) -> Flow[dict[str, Secret]]:
    """Read the values whose item paths are cached. A value is used only if its path is still valid at the reply."""
    connection = conversation.connection
    paths = connection.paths
    if paths.unidentified:
        yield from identify_new(connection, conversation.deadline)

    since = paths.position
    known = paths.find_all(service, names)
    encrypted = yield from fetch_ciphertexts(connection, list(known.values()), conversation.deadline)
    if paths.unidentified:
        return {}

    is_unchanged, still_known = paths.is_unchanged(since), paths.find_all(service, known)
    certain = {
        name: encrypted[path]
        for name, path in known.items()
        if path in encrypted and still_known.get(name) == path and (is_unchanged or not paths.has_changed(path, since))
    }
    values = zip(certain, decrypt_all(connection, certain.values()), strict=True)
    return {name: value for name, value in values if not value.empty}  # `read_many` reports why one is empty


def _read(
    conversation: Conversation, service: str, results: dict[str, SearchResult], since: int
) -> Flow[PartialValues[Secret]]:
    """Read the values of the items that a search found after ``since``, and cache the paths of unique ones."""
    connection = conversation.connection
    chosen: dict[str, Sequence[str]] = {}
    for name, matches in results.items():
        chosen[name] = yield from choose_items(conversation, matches)
    yield from conversation.unlock(
        [path for name, paths in chosen.items() for path in paths if path in results[name].locked]
    )

    single = {name: paths[0] for name, paths in chosen.items() if len(paths) == 1}
    items = {path: Ref(service, name) for name, path in single.items()}
    unreadable: dict[str, StoreError] = {}
    secrets = yield from read_many(conversation, items, since, unreadable)
    values: PartialValues[Secret] = PartialValues()
    for name, path in single.items():
        if path in unreadable:
            values.unreadable[name] = unreadable[path]
        else:
            values[name] = secrets[path]

    for name, paths in chosen.items():
        if name not in single:
            try:
                values[name] = yield from read_entry(conversation, Ref(service, name), paths, since)
            except (AmbiguousError, CorruptError) as error:
                values.unreadable[name] = error

    for name, path in single.items():
        if len(results[name].all) == 1:
            connection.cache_path(Ref(service, name), path, since)
    return values


def _search_small_service(
    conversation: Conversation, service: str, names: Sequence[str]
) -> Flow[dict[str, SearchResult] | None]:
    """As `search_names`, with one search for the whole service; ``None`` if that does not save calls or is uncertain.

    A profile's service is asked for all of a project's names, and usually has few of them.
    """
    connection = conversation.connection
    if len(names) < _MANY_NAMES or not connection.daemon.signals_before_reply:
        return None

    since = connection.paths.position
    reply = yield from conversation.request(api.search(api.service_attributes(service)))
    matches = SearchResult(*api.parse_search_result(reply))
    if matches.locked:  # a locked item may show only hashes of its names
        return None

    # Identifying an unknown item takes one call, as does searching for a name.
    unknown_count = sum(connection.paths.ref(path) is None for path in matches.unlocked)
    if unknown_count >= len(names):
        return None

    wanted = set(names)
    results: dict[str, SearchResult] = {}
    refs_by_path = yield from identify_items(connection, matches.unlocked, conversation.deadline)
    for path, ref in refs_by_path.items():
        if ref.service == service and ref.name in wanted:
            results.setdefault(ref.name, SearchResult([], [])).unlocked.append(path)

    # The search is out of date if a collection has been unlocked since, or if an item has changed.
    missing = [api.attributes(Ref(service, name)) for name in names if name not in results]
    if missing and (yield from unlock_candidate_collections(conversation, *missing)):
        return None
    return results if connection.paths.is_unchanged(since) else None


def search_names(conversation: Conversation, service: str, names: Sequence[str]) -> Flow[dict[str, SearchResult]]:
    """The items of these entries, all searched for in one round trip; absent names are left out."""
    yield from unlock_default_for_search(conversation)
    names = [name for name in names if conversation.connection.daemon.can_store_name(Ref(service, name))]
    searches = [api.search(api.attributes(Ref(service, name))) for name in names]
    while True:
        replies = yield from conversation.request_all(searches)
        results = {
            name: SearchResult(*api.parse_search_result(check_reply(reply)))
            for name, reply in zip(names, replies, strict=True)
        }
        missing = [api.attributes(Ref(service, name)) for name, matches in results.items() if not matches.all]
        if not missing or not (yield from unlock_candidate_collections(conversation, *missing)):
            return {name: matches for name, matches in results.items() if matches.all}


def _search_all(conversation: Conversation, service: str) -> Flow[dict[str, SearchResult]]:
    paths = yield from search_service(conversation, service)
    results: dict[str, SearchResult] = {}
    for path, ref in (yield from identify_items(conversation.connection, paths, conversation.deadline)).items():
        if ref.service == service:
            results.setdefault(ref.name, SearchResult([], [])).unlocked.append(path)
    return results


def delete_names(conversation: Conversation, service: str, names: Sequence[str]) -> Flow[None]:
    """Remove every item of these entries, in every collection, as `SecretServiceStore.delete` does for one.

    Raises:
        StoreError: an item could not be removed; the others are gone.
    """
    results = yield from search_names(conversation, service, list(dict.fromkeys(names)))
    yield from conversation.unlock([path for matches in results.values() for path in matches.locked])
    owners = {path: name for name, matches in results.items() for path in matches.all}

    if conversation.connection.daemon.writes_by_prompt:
        # Each deletion shows a dialog, so they run one after the other.
        for path in owners:
            try:
                yield from delete_item(conversation, path)
            except VanishedError:
                continue
        return

    replies = yield from conversation.request_all([api.delete_item(path) for path in owners])
    failure: StoreError | None = None
    for name, reply in zip(owners.values(), replies, strict=True):
        try:
            prompt = api.parse_path(check_reply(reply))
            if prompt != api.NO_PATH:
                yield from conversation.run_prompt(prompt)
        except VanishedError:
            continue
        except StoreError as error:
            if failure is None:
                error.service, error.name = service, name
                failure = error

    yield from conversation.save(owners)
    if failure is not None:
        raise failure
