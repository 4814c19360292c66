"""Find, store or erase the entry for a credential request, in the same way for every tool.

An entry is named after its place (``git:https://alice@example.com``), in a service of their own, so that no variable of
a project's makes git use another account.
"""

from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.errors import ArgumentValueError, CorruptError, LockedError, NotFoundError, StoreError
from factorywager.flow import Deadline, Flow
from factorywager.model import Ref, Secret
from factorywager.model.credential_request import CredentialRequest, FoundCredential, format_credential_name
from factorywager.model.settings import has_broker_address, is_sandboxed
from factorywager.operations import Operations
from factorywager.operations.tool_credentials import ToolEntry, find_candidates, rank_entries, read_first
lazy from factorywager.addons.integrations.passwords import reject_deletion
lazy from factorywager.addons.integrations.placeholders import swap_for_placeholder
lazy from factorywager.addons.integrations.sandboxed import find_placeholder

if TYPE_CHECKING:
    from factorywager.addons.integrations.interfaces import Tool
    from factorywager.model.credential_request import ToolReply


def respond(operations: Operations, service: str, tool: Tool, question: CredentialRequest) -> Flow[ToolReply]:
    """The reply to a tool's question.

    Raises:
        StoreError: the store could not be asked, or holds a value that the tool cannot take: answer with `Tool.failed`.
    """
    if question.action == "get" and is_sandboxed():
        placeholder = find_placeholder(question.places, format_credential_name(question.tool, question.places[-1]))
        return tool.answer(question, FoundCredential(question.user or "", Secret(placeholder)))
    credential = yield from look_up(operations, service, question)
    if credential is not None and has_broker_address():
        credential = yield from swap_for_placeholder(question, credential, Deadline(operations.timeout))
    try:
        return tool.answer(question, credential)
    except StoreError as error:
        if error.name is None:
            user = credential.user if credential else ""
            error.store, error.service = operations.name, service
            error.name = format_credential_name(question.tool, question.places[0], user)
        raise


def look_up(operations: Operations, service: str, question: CredentialRequest) -> Flow[FoundCredential | None]:
    """Carry out a tool's request. ``None`` only if the store was queried and has no such entry.

    Raises:
        StoreError: the store could not be asked, or did not do it.
    """
    if question.action == "list":
        entries = rank_entries(question.tool, (yield from operations.list(service)))
        return FoundCredential(users={entry.place: entry.user for entry in entries})
    entries = yield from find_candidates(operations, service, question)
    if question.is_user_secret:  # as for any other user, its own entry comes before that for all
        entries.sort(key=lambda entry: (question.places.index(entry.place), not entry.user))
    if question.action == "get":
        return (yield from _get(operations, service, question, entries))
    if question.action == "store":
        return (yield from _store(operations, service, question, entries))
    return (yield from _erase(operations, service, question, entries))


def has_credentials(operations: Operations, service: str, question: CredentialRequest) -> Flow[bool]:
    """Return whether a store lists an entry that may answer a question."""
    return bool(
        (yield from find_candidates(operations, service, question._replace(is_user_secret=question.user is not None)))
    )


def _is_same(question: CredentialRequest, entry: ToolEntry, stored: Secret) -> bool:
    """Whether the entry already has the request's value. A credential for any user is valid for all."""
    try:
        if question.single_user and question.user is not None and entry.user != question.user:
            return False
        return stored == question.value if question.matches_value is None else question.matches_value(stored)
    finally:
        stored.wipe()


def _get(
    operations: Operations, service: str, question: CredentialRequest, entries: Sequence[ToolEntry]
) -> Flow[FoundCredential | None]:
    stored = yield from read_first(operations, service, entries)
    if stored is not None:
        entry, value = stored
        return FoundCredential(entry.user, value)
    if question.required:
        user = "" if question.is_user_secret else question.user or ""
        raise operations.missing(Ref(service, format_credential_name(question.tool, question.places[0], user)))
    return None


def _store(
    operations: Operations, service: str, question: CredentialRequest, entries: Sequence[ToolEntry]
) -> Flow[FoundCredential]:
    """Write only what the store does not have already: git asks for it after every success."""
    if question.value is None:
        raise ArgumentValueError("there is no value to store")

    try:
        stored = yield from read_first(operations.locked(), service, entries)
    except LockedError as error:
        if not error.is_protected:
            raise
        if question.tool == "git":  # it hands back what `get` has just given it
            return FoundCredential()
        stored, operations = None, operations.protecting()  # also under another user's name
    if stored is not None and _is_same(question, *stored):
        return FoundCredential()

    place = question.places[0]
    name = format_credential_name(question.tool, place, _choose_user(question, question.value))
    replaced = [entry for entry in entries if question.single_user and entry.place == place and entry.name != name]
    if (yield from operations.find_protected(service, [entry.name for entry in replaced])):
        operations = operations.protecting()
    yield from operations.set(Ref(service, name), question.value)
    yield from _delete(operations, service, replaced)
    return FoundCredential()


def _choose_user(question: CredentialRequest, value: Secret) -> str:
    """Return the user for a new entry's name. A token in the user's place is stored as the password for any user."""
    user = question.user or ""
    if not question.is_user_secret:
        return user
    with value.bytes as view:
        password = bytes(view).partition(b"\n")[0]
    return "" if password == user.encode("utf-8", "surrogateescape") else user


def _erase(
    operations: Operations, service: str, question: CredentialRequest, entries: Sequence[ToolEntry]
) -> Flow[FoundCredential | None]:
    """Erase only the value that the tool specifies, because a long-running program may send an old one."""
    if question.value is None:
        matching = [entry for entry in entries if question.user is None or entry.user == question.user]
        for entry in matching:
            with suppress(CorruptError, NotFoundError):  # a damaged value, or a reference to nothing
                if stored := (yield from _read_erasable(operations, service, [entry])):
                    stored[1].wipe()
        return (yield from _delete(operations, service, matching))
    stored = yield from _read_erasable(operations, service, entries)
    if stored is not None and _is_same(question, *stored):
        return (yield from _delete(operations, service, [stored[0]]))
    return None


def _read_erasable(
    operations: Operations, service: str, entries: Sequence[ToolEntry]
) -> Flow[tuple[ToolEntry, Secret] | None]:
    """`read_first` without a prompt.

    Raises:
        ConflictError: the entry is protected, or refers to one that is.
    """
    try:
        return (yield from read_first(operations.locked(), service, entries))
    except LockedError as error:
        if not error.is_protected:
            raise
        raise reject_deletion(operations, Ref(error.service or service, error.name or entries[0].name)) from None


def _delete(operations: Operations, service: str, entries: Sequence[ToolEntry]) -> Flow[FoundCredential | None]:
    """Delete the entries. Return ``None`` if none of them existed."""
    erased = None
    for entry in entries:
        if (yield from operations.delete(Ref(service, entry.name))):
            erased = FoundCredential()
    return erased
