"""Find, store or erase the entry for a credential request, in the same way for every tool.

An entry is named after its place (``git:https://alice@example.com``), in a service of their own, so that no variable of
a project's makes git use another account.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from ....errors import AmbiguousError, ArgumentValueError, CorruptError, LockedError, NotFoundError, StoreError
from ....flow import Deadline, Flow
from ....middleware import verbs
from ....model import Ref, Secret
from ....model.named_tuple import NamedTuple
from ....model.operation import Verb
from ....model.ref import HELPERS
from ....model.settings import has_broker_address, is_sandboxed
from ....operations import Operations
from ..registry import HELPER_TOOLS
from .request import CredentialRequest, FoundCredential, entry_name, parse_entry_name

if TYPE_CHECKING:
    from ....model import Info
    from ....stores.store import Store, Terms
    from ..interfaces import Tool
    from .request import ToolReply


_SCHEME: Final[bytes] = b"fw://"  # of `model.reference`, which no other value needs


class _Entry(NamedTuple):
    name: str
    place: str
    user: str


def respond(operations: Operations, service: str, tool: Tool, question: CredentialRequest) -> Flow[ToolReply]:
    """The reply to a tool's question.

    Raises:
        StoreError: the store could not be asked, or holds a value that the tool cannot take: answer with `Tool.failed`.
    """
    if question.act == "get" and is_sandboxed():
        from ..sandboxed import find_placeholder

        placeholder = find_placeholder(question.places, entry_name(question.tool, question.places[-1]))
        return tool.answer(question, FoundCredential(question.user or "", Secret(placeholder)))
    found = yield from look_up(operations, service, question)
    if found is not None and has_broker_address():
        from ..placeholders import swap_for_placeholder

        found = yield from swap_for_placeholder(question, found, Deadline(operations.timeout))
    try:
        return tool.answer(question, found)
    except StoreError as error:
        if error.name is None:
            user = found.user if found else ""
            error.store, error.service = operations.name, service
            error.name = entry_name(question.tool, question.places[0], user)
        raise


def read_password(operations: Operations, name: str) -> Flow[Secret | None]:
    """The password of a tool's entry, by a name such as ``git:https://github.com``, without user and attributes.

    ``None`` if there is no such entry, or no such tool.
    """
    tool = name.partition(":")[0]
    read = parse_entry_name(tool, name) if tool in HELPER_TOOLS else None
    if read is None:
        return None
    place, user = read
    found = yield from look_up(operations, HELPERS, CredentialRequest(tool, "get", (place,), user or None))
    if found is None or found.value is None:
        return None
    try:
        with found.value.bytes as view:
            return Secret(bytes(view).partition(b"\n")[0])  # attributes stand below the password
    finally:
        found.value.wipe()


def look_up(operations: Operations, service: str, question: CredentialRequest) -> Flow[FoundCredential | None]:
    """Do what a question wants; ``None`` only if the store was asked, and there is no such entry.

    Raises:
        StoreError: the store could not be asked, or did not do it.
    """
    if question.act == "list":
        entries = _rank_entries(question.tool, (yield from operations.list(service)))
        return FoundCredential(users={entry.place: entry.user for entry in entries})
    entries = yield from _find_candidates(operations, service, question)
    if question.act == "get":
        return (yield from _get(operations, service, question, entries))
    if question.act == "store":
        return (yield from _store(operations, service, question, entries))
    return (yield from _erase(operations, service, question, entries))


def has_credentials(operations: Operations, service: str, question: CredentialRequest) -> Flow[bool]:
    """Return whether a store lists an entry that may answer a question."""
    return bool((yield from _find_candidates(operations, service, question._replace(hidden=question.user is not None))))


def _is_same(question: CredentialRequest, entry: _Entry, stored: Secret) -> bool:
    """Whether the store has this already.  A credential for any user is valid for all."""
    try:
        if question.sole and question.user is not None and entry.user != question.user:
            return False
        return stored == question.value if question.same is None else question.same(stored)
    finally:
        stored.wipe()


def _find_candidates(operations: Operations, service: str, question: CredentialRequest) -> Flow[list[_Entry]]:
    """The entries that may answer, the best first: the most exact place, there the user's own, then one for any user.

    Where the user is not known, entries must be listed: those for any user first, then the one that was written last.
    """
    if question.cut:
        return (yield from _find_by_prefix(operations, service, question))
    if question.user is not None and not question.sole and not question.hidden:
        users = dict.fromkeys((question.user, ""))
        return [
            _Entry(entry_name(question.tool, place, user), place, user) for place in question.places for user in users
        ]
    entries = yield from _find_entries(operations, service, question.tool, lambda place: place in question.places)
    if question.hidden:
        entries = [entry for entry in entries if entry.user in (question.user, "")]
    return [entry for place in question.places for entry in entries if entry.place == place]


def _find_by_prefix(operations: Operations, service: str, question: CredentialRequest) -> Flow[list[_Entry]]:
    """The only entry whose place begins as the question does.

    Raises:
        AmbiguousError: there are several.
    """
    begin = question.places[0].encode(errors="surrogateescape")  # the tool cuts between bytes
    found = yield from _find_entries(operations, service, question.tool, lambda place: place.encode().startswith(begin))
    if len(found) > 1:
        raise operations.error(
            AmbiguousError,
            f"the prompt was truncated and matches {len(found)} secrets",
            Ref(service, found[0].name),
            hint="move one of the keys to a shorter path",
        )
    return found


def _find_entries(
    operations: Operations, service: str, tool: str, accepts_place: Callable[[str], bool]
) -> Flow[list[_Entry]]:
    """Return a tool's entries for the accepted places, ranked."""

    def accepts(name: str) -> bool:
        read = parse_entry_name(tool, name)
        return read is not None and accepts_place(read[0])

    def list_matching(store: Store, terms: Terms) -> Flow[list[Info]]:
        infos: list[Info]
        if hasattr(store, "list_matching"):
            infos = yield from store.list_matching(service, accepts, terms)
            return infos
        infos = yield from verbs.entries.list_entries(store, terms, service)
        return [info for info in infos if accepts(info.name)]

    return _rank_entries(tool, (yield from operations.administer(Verb.LIST, list_matching, service)))


def _rank_entries(tool: str, infos: list[Info]) -> list[_Entry]:
    """Return a tool's entries: those for any user first, then the most recently written."""
    infos.sort(key=lambda info: info.modified.timestamp() if info.modified else 0.0, reverse=True)
    entries = []
    for info in infos:
        read = parse_entry_name(tool, info.name)
        if read is not None:
            entries.append(_Entry(info.name, *read))
    entries.sort(key=lambda entry: entry.user != "")
    return entries


def _read_first(operations: Operations, service: str, entries: Sequence[_Entry]) -> Flow[tuple[_Entry, Secret] | None]:
    """The first of these entries that is there, and its value; names that may not exist are read in one step."""
    if len(entries) == 1:
        value = yield from operations.get(Ref(service, entries[0].name))
        return None if value is None else (entries[0], (yield from _resolve_reference(operations, value)))
    if not entries:
        return None
    found = yield from operations.locked().get_readable(service, [entry.name for entry in entries])
    try:
        for entry in entries:
            if entry.name in found.unreadable and found.unreadable[entry.name].is_protected:
                return (yield from _read_first(operations, service, [entry]))  # prompts only for the one that is used
            if entry.name in found:
                value = found[entry.name]  # raises the error of one that cannot be read
                del found[entry.name]
                return entry, (yield from _resolve_reference(operations, value))
        return None
    finally:
        for value in found.values():
            value.wipe()


def _resolve_reference(operations: Operations, value: Secret) -> Flow[Secret]:
    """The value that an entry stands for, which may be another one's, as for `get`."""
    with value.bytes as view:
        if view[: len(_SCHEME)] != _SCHEME:
            return value
    from ....operations.follow import follow

    return (yield from follow(operations, value))


def _get(
    operations: Operations, service: str, question: CredentialRequest, entries: Sequence[_Entry]
) -> Flow[FoundCredential | None]:
    found = yield from _read_first(operations, service, entries)
    if found is not None:
        entry, value = found
        return FoundCredential(entry.user, value)
    if question.required:
        user = "" if question.hidden else question.user or ""
        raise operations.missing(Ref(service, entry_name(question.tool, question.places[0], user)))
    return None


def _store(
    operations: Operations, service: str, question: CredentialRequest, entries: Sequence[_Entry]
) -> Flow[FoundCredential]:
    """Write only what the store does not have already: git asks for it after every success."""
    if question.value is None:
        raise ArgumentValueError("there is no value to store")
    try:
        found = yield from _read_first(operations.locked(), service, entries)
    except LockedError as error:
        if not error.is_protected:
            raise
        if question.tool == "git":  # it hands back what `get` has just given it
            return FoundCredential()
        found, operations = None, operations.protecting()  # also under another user's name
    if found is not None and _is_same(question, *found):
        return FoundCredential()
    place = question.places[0]
    name = entry_name(question.tool, place, question.user or "")
    replaced = [entry for entry in entries if question.sole and entry.place == place and entry.name != name]
    if (yield from operations.find_protected(service, [entry.name for entry in replaced])):
        operations = operations.protecting()
    yield from operations.set(Ref(service, name), question.value)
    yield from _delete(operations, service, replaced)
    return FoundCredential()


def _erase(
    operations: Operations, service: str, question: CredentialRequest, entries: Sequence[_Entry]
) -> Flow[FoundCredential | None]:
    """Erase the value that the tool names and no other: a program that has been open for long may name an old one."""
    if question.value is None:
        own = [entry for entry in entries if question.user is None or entry.user == question.user]
        for entry in own:
            with suppress(CorruptError, NotFoundError):  # a damaged value, or a reference to nothing
                if found := (yield from _read_erasable(operations, service, [entry])):
                    found[1].wipe()
        return (yield from _delete(operations, service, own))
    found = yield from _read_erasable(operations, service, entries)
    if found is not None and _is_same(question, *found):
        return (yield from _delete(operations, service, [found[0]]))
    return None


def _read_erasable(
    operations: Operations, service: str, entries: Sequence[_Entry]
) -> Flow[tuple[_Entry, Secret] | None]:
    """`_read_first` without a prompt.

    Raises:
        ConflictError: the entry is protected, or refers to one that is.
    """
    try:
        return (yield from _read_first(operations.locked(), service, entries))
    except LockedError as error:
        if not error.is_protected:
            raise
        from ..passwords import reject_deletion

        raise reject_deletion(operations, Ref(error.service or service, error.name or entries[0].name)) from None


def _delete(operations: Operations, service: str, entries: Sequence[_Entry]) -> Flow[FoundCredential | None]:
    """Returns ``None`` if none of them was there."""
    erased = None
    for entry in entries:
        if (yield from operations.delete(Ref(service, entry.name))):
            erased = FoundCredential()
    return erased
