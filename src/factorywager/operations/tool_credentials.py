"""Find and read the credentials that tools have stored, by names such as ``git:https://github.com``."""

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Final

from factorywager.errors import AmbiguousError
from factorywager.flow import Flow
from factorywager.middleware import verbs
from factorywager.model import Ref, Secret
from factorywager.model.credential_request import (
    HELPER_TOOLS,
    CredentialRequest,
    format_credential_name,
    parse_credential_name,
)
from factorywager.model.named_tuple import NamedTuple
from factorywager.model.operation import Verb
from factorywager.model.ref import HELPERS_SERVICE

from . import Operations
lazy from .follow import follow

if TYPE_CHECKING:
    from factorywager.model import Info
    from factorywager.stores.store import Store, Terms

_SCHEME: Final[bytes] = b"fw://"  # of `model.reference`, which no other value needs


class ToolEntry(NamedTuple):
    name: str
    place: str
    user: str


def read_password(operations: Operations, name: str) -> Flow[Secret | None]:
    """The password of a tool's entry, by a name such as ``git:https://github.com``, without user and attributes.

    ``None`` if there is no such entry, or no such tool.
    """
    tool = name.partition(":")[0]
    read = parse_credential_name(tool, name) if tool in HELPER_TOOLS else None
    if read is None:
        return None

    place, user = read
    entries = yield from find_candidates(
        operations, HELPERS_SERVICE, CredentialRequest(tool, "get", (place,), user or None)
    )
    first = yield from read_first(operations, HELPERS_SERVICE, entries)
    if first is None:
        return None

    _, value = first
    try:
        with value.bytes as view:
            return Secret(bytes(view).partition(b"\n")[0])  # attributes follow on the next lines
    finally:
        value.wipe()


def find_candidates(operations: Operations, service: str, request: CredentialRequest) -> Flow[list[ToolEntry]]:
    """The entries that may answer, the best first: the most exact place, there the user's own, then one for any user.

    Where the user is not known, entries must be listed: those for any user first, then the one that was written last.
    """
    if request.is_place_truncated:
        return (yield from _find_by_prefix(operations, service, request))

    # With a known user, the entries' names follow from the request, and the store need not be listed. But a place with
    # a single user may have stored another one, and a user name that may be a secret must not be looked up.
    if request.user is not None and not request.single_user and not request.is_user_secret:
        users = dict.fromkeys((request.user, ""))
        return [
            ToolEntry(format_credential_name(request.tool, place, user), place, user)
            for place in request.places
            for user in users
        ]

    entries = yield from _find_entries(operations, service, request.tool, lambda place: place in request.places)
    if request.is_user_secret:
        entries = [entry for entry in entries if entry.user in (request.user, "")]
    return [entry for place in request.places for entry in entries if entry.place == place]


def _find_by_prefix(operations: Operations, service: str, request: CredentialRequest) -> Flow[list[ToolEntry]]:
    """The only entry whose place begins as the question does.

    Raises:
        AmbiguousError: there are several.
    """
    begin = request.places[0].encode(errors="surrogateescape")  # the tool cuts between bytes
    entries = yield from _find_entries(
        operations, service, request.tool, lambda place: place.encode().startswith(begin)
    )
    if len(entries) > 1:
        raise operations.error(
            AmbiguousError,
            f"the prompt was truncated and matches {len(entries)} secrets",
            Ref(service, entries[0].name),
            hint="move one of the keys to a shorter path",
        )
    return entries


def _find_entries(
    operations: Operations, service: str, tool: str, accepts_place: Callable[[str], bool]
) -> Flow[list[ToolEntry]]:
    """Return a tool's entries for the accepted places, ranked."""

    def accepts(name: str) -> bool:
        read = parse_credential_name(tool, name)
        return read is not None and accepts_place(read[0])

    def list_matching(store: Store, terms: Terms) -> Flow[list[Info]]:
        infos: list[Info]
        if hasattr(store, "list_matching"):
            infos = yield from store.list_matching(service, accepts, terms)
            return infos
        infos = yield from verbs.list_entries(store, terms, service)
        return [info for info in infos if accepts(info.name)]

    return rank_entries(tool, (yield from operations.administer(Verb.LIST, list_matching, service)))


def rank_entries(tool: str, infos: list[Info]) -> list[ToolEntry]:
    """Return a tool's entries: those for any user first, then the most recently written."""
    infos.sort(key=lambda info: info.modified.timestamp() if info.modified else 0.0, reverse=True)
    entries = []
    for info in infos:
        read = parse_credential_name(tool, info.name)
        if read is not None:
            entries.append(ToolEntry(info.name, *read))
    entries.sort(key=lambda entry: entry.user != "")
    return entries


def read_first(
    operations: Operations, service: str, entries: Sequence[ToolEntry]
) -> Flow[tuple[ToolEntry, Secret] | None]:
    """Return the first of these entries that exists, and its value. Several candidates are read in one step."""
    if len(entries) == 1:
        value = yield from operations.get(Ref(service, entries[0].name))
        return None if value is None else (entries[0], (yield from _resolve_reference(operations, value)))
    if not entries:
        return None

    values = yield from operations.locked().get_readable(service, [entry.name for entry in entries])
    try:
        for entry in entries:
            if entry.name in values.unreadable and values.unreadable[entry.name].is_protected:
                return (yield from read_first(operations, service, [entry]))  # prompts only for the one that is used
            if entry.name in values:
                value = values[entry.name]  # raises the error of one that cannot be read
                del values[entry.name]
                return entry, (yield from _resolve_reference(operations, value))
        return None
    finally:
        for value in values.values():
            value.wipe()


def _resolve_reference(operations: Operations, value: Secret) -> Flow[Secret]:
    """The value that an entry stands for, which may be another one's, as for `get`."""
    with value.bytes as view:
        if view[: len(_SCHEME)] != _SCHEME:
            return value
    return (yield from follow(operations, value))


def find_login(operations: Operations, name: str) -> Flow[Ref | None]:
    """Return the entry of a tool's credentials, such as ``git:https://github.com``; ``None`` for any other name.

    Raises:
        AmbiguousError: the name has no user, and several users have credentials for that place.
    """
    tool = name.partition(":")[0]
    if tool not in (*HELPER_TOOLS, "npm"):
        return None
    wanted = parse_credential_name(tool, name)
    if wanted is None:
        return None

    infos = yield from operations.list(HELPERS_SERVICE)
    logins = {info.name: parse_credential_name(tool, info.name) for info in infos}
    if name in logins:
        return Ref(HELPERS_SERVICE, name)

    # A name without a user, such as git:https://github.com, matches the login of any user at that place.
    wanted_place, wanted_user = wanted
    matches = []
    for stored_name, login in logins.items():
        if login is None:
            continue
        place, user = login
        if place == wanted_place and wanted_user in ("", user):
            matches.append(stored_name)

    if len(matches) > 1:
        raise AmbiguousError(f"{name} matches {len(matches)} secrets", hint=f"specify one of: {', '.join(matches)}")
    if matches:
        return Ref(HELPERS_SERVICE, matches[0])

    # Nothing is stored under this name. With "npm:", the caller then looks for an ordinary secret; with the prefix
    # of a tool that has a credential helper, the name still means a login.
    return None if tool == "npm" else Ref(HELPERS_SERVICE, name)
