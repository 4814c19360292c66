"""Listing the entries of a service: all of them with their dates, or only those whose names match."""

from collections.abc import Callable, Iterable, Sequence
from typing import Final

from factorywager.errors import PlatformError
from factorywager.flow import Flow
from factorywager.model import Info, Ref

from . import messages as api
from .conversation import Conversation
from .items import convert_timestamp, describe_items, identify_items, search, search_service
from .translate import STORE, VanishedError, check_reply

_FEW_ITEMS: Final = 200  # GNOME Keyring describes these in a fraction of a second; its time grows with the square


def list_service(conversation: Conversation, service: str | None) -> Flow[list[Info]]:
    """List the entries of a service, or of all services, sorted by name."""
    return (yield from _describe_entries(conversation, (yield from search_service(conversation, service))))


def list_undated(conversation: Conversation) -> Flow[list[Info]]:
    """List all entries, without dates. Reading the entries afterwards needs no second search."""
    entries = yield from _identify_entries(conversation, None)
    return [Info(*ref, STORE) for ref in sorted(entries)]


def list_selected(conversation: Conversation, accepts: Callable[[str], bool], names: Iterable[str]) -> Flow[list[Info]]:
    """See `operations.named_listing.list_selected`. A service that is only counted takes two calls."""
    connection = conversation.connection
    paths = yield from search_service(conversation, None)
    if len(paths) <= _FEW_ITEMS or not connection.daemon.signals_before_reply:
        return (yield from _describe_entries(conversation, paths))

    selected: set[str] = set()
    for name in names:
        matches = yield from search(conversation, {**api.service_attributes(None), "account": name})
        selected.update(matches.all)

    services: dict[str, str] = {}
    for path in paths:
        if path in services:
            continue
        refs = yield from identify_items(connection, [path], conversation.deadline)
        for service, _ in refs.values():
            matches = yield from search(conversation, api.service_attributes(service))
            services |= dict.fromkeys(matches.all, service)
            may_have_copies = len(set(map(api.collection_of, matches.all))) > 1
            if accepts(service) or may_have_copies:
                selected.update(matches.all)

    infos = yield from _describe_entries(conversation, [path for path in paths if path in selected])
    infos += [Info(service, "", STORE) for path, service in services.items() if path not in selected]
    return sorted(infos, key=lambda info: info.service)


def list_named(conversation: Conversation, service: str, names: Iterable[str]) -> Flow[list[Info]]:
    """List the entries with these names, with one search for each."""
    paths = []
    for name in names:
        ref = Ref(service, name)
        if conversation.connection.daemon.can_store_name(ref):
            matches = yield from search(conversation, api.attributes(ref))
            yield from conversation.unlock(matches.locked)
            paths += matches.all
    return (yield from _describe_entries(conversation, paths))


def list_modified(conversation: Conversation, service: str) -> Flow[list[Info]]:
    """Like `list_service`, but the dates of creation may be missing.

    GNOME Keyring looks an item up again for each of its properties, so this asks for one. Whenever the answers might
    not belong to the same state of the items, all properties are read together instead.
    """
    connection = conversation.connection
    since = connection.paths.position
    paths = yield from search_service(conversation, service)
    if not connection.daemon.signals_before_reply:
        return (yield from _describe_entries(conversation, paths))

    refs = yield from identify_items(connection, paths, conversation.deadline)
    replies = yield from connection.request_all([api.item_modified(path) for path in refs], conversation.deadline)
    try:
        times: list[int] = [api.parse_property(check_reply(reply), "t") for reply in replies]
    except VanishedError, PlatformError:
        return (yield from _describe_entries(conversation, paths))
    if not connection.paths.is_unchanged(since):
        return (yield from _describe_entries(conversation, paths))

    latest = dict(sorted(zip(refs.values(), times, strict=True)))  # if several items are one entry, the last one stays
    return [Info(*ref, STORE, None, convert_timestamp(seconds)) for ref, seconds in latest.items()]


def list_matching(conversation: Conversation, service: str, accepts: Callable[[str], bool]) -> Flow[list[Info]]:
    """List the entries with accepted names, and remember their items, so that reading them needs no second search.

    The API only searches for whole names, so every item of the service is asked for its name.  Dates are read only if
    several entries match: GNOME Keyring looks an item up again for each of its properties.
    """
    entries = yield from _identify_entries(conversation, service)
    matching = {ref: items for ref, items in entries.items() if accepts(ref.name)}
    if len(matching) <= 1:
        return [Info(ref.service, ref.name, STORE) for ref in matching]
    infos = yield from _describe_entries(conversation, [path for items in matching.values() for path in items])
    # An item may have been renamed meanwhile.
    return [info for info in infos if Ref(info.service, info.name) in matching]


def _identify_entries(conversation: Conversation, service: str | None) -> Flow[dict[Ref, list[str]]]:
    """Return the items of each entry, and cache the paths of unique ones."""
    connection = conversation.connection
    since = connection.paths.position
    paths = yield from search_service(conversation, service)
    if service is not None:
        yield from connection.recall_paths(service, len(paths), conversation.deadline)
    entries: dict[Ref, list[str]] = {}
    for path, ref in (yield from identify_items(connection, paths, conversation.deadline)).items():
        if service in (None, ref.service):
            entries.setdefault(ref, []).append(path)
    for ref, items in entries.items():
        if len(items) == 1:
            connection.cache_path(ref, items[0], since)
    return entries


def _describe_entries(conversation: Conversation, paths: Sequence[str]) -> Flow[list[Info]]:
    items = yield from describe_items(conversation.connection, paths, conversation.deadline)
    infos: dict[Ref, Info] = {}
    for item in sorted(items, key=lambda item: item.modified):
        if item.ref is not None:  # if several items are one entry, the latest describes it
            created, modified = convert_timestamp(item.created), convert_timestamp(item.modified)
            infos[item.ref] = Info(item.ref.service, item.ref.name, STORE, created, modified)
    return [infos[ref] for ref in sorted(infos)]
