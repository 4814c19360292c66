"""`SecretServiceStore`: entries in GNOME Keyring, KWallet or KeePassXC, exactly as Bun writes them (semantics §2)."""

from collections.abc import Callable, Collection, Mapping, Sequence
from typing import TYPE_CHECKING

from factorywager.errors import StoreError, UnavailableError
from factorywager.flow import Flow, Work
from factorywager.model import Ref, Secret
from factorywager.stores.store import Options, Terms

from . import messages as api
from .connection import KeyringConnections
from .conversation import Conversation, drop_if_truncated, run_conversation
from .items import SearchResult, choose_items, delete_item, read_by_cached_path, read_entry, search
from .prompts import DaemonPrompts
from .translate import STORE, StaleSessionError, VanishedError
lazy from .bulk import delete_names, read_service
lazy from .changes import SignalStamps
lazy from .examine import examine
lazy from .foreign import delete_foreign, list_foreign, read_foreign
lazy from .kwallet import needs_autosave, wait_for_autosave
lazy from .listing import list_matching, list_modified, list_named, list_selected, list_service, list_undated
lazy from .watch import ItemWatch
lazy from .writes import check_writes, write_each

if TYPE_CHECKING:
    from factorywager.flow.progress import OnProgress
    from factorywager.model import Foreign, Info
    from factorywager.stores.abilities import Diagnosis, Stamps, Watch

    type Infos = list[Info]  # inside the class, `list` is a method
    type ForeignEntries = list[Foreign]


class SecretServiceStore:
    """A Secret Service client that speaks D-Bus directly, without libsecret.

    Connects when it is first used, and again when the daemon was replaced.  All stores of a process share one
    connection for its threads, and one for each asyncio loop.
    """

    name = STORE
    lasting = True

    def __init__(self) -> None:
        self._shared: KeyringConnections | None = None
        self._prompts = DaemonPrompts()

    @property
    def _connections(self) -> KeyringConnections:
        if self._shared is None:
            self._shared = KeyringConnections.shared(self)
        return self._shared

    # --- the store ----------------------------------------------------------------------------

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]:
        def act(conversation: Conversation) -> Flow[Secret | None]:
            connection = conversation.connection
            known = yield from read_by_cached_path(connection, ref, terms.deadline)
            if known is not None:
                return known
            since = connection.paths.position
            matches = yield from _search(conversation, ref)
            if not matches.all:
                return None
            paths = yield from choose_items(conversation, matches)
            yield from conversation.unlock([path for path in paths if path in matches.locked])
            secret = yield from read_entry(conversation, ref, paths, since)
            if len(matches.all) == 1:
                connection.cache_path(ref, paths[0], since)
            return secret

        return self._run(act, terms)

    def set(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[None]:
        outcomes = yield from self.set_each(ref.service, {ref.name: value}, terms, options)
        for error in outcomes.values():
            if error is not None:
                raise error

    def delete(self, ref: Ref, terms: Terms) -> Flow[bool]:
        """Remove every item that is this entry, in every collection: none may be found again."""
        removed = False

        def act(conversation: Conversation) -> Flow[bool]:
            nonlocal removed
            matches = yield from _search(conversation, ref)
            yield from conversation.unlock(matches.locked)

            for path in matches.all:
                try:
                    yield from delete_item(conversation, path)
                except VanishedError:
                    continue
                except StaleSessionError, UnavailableError:
                    # The daemon or the connection ended during the call.  If the next search finds no such item, this
                    # call deleted it.
                    removed = True
                    raise
                removed = True

            yield from conversation.save(matches.all)
            return removed

        return self._run(act, terms)

    def close(self) -> None:
        shared, self._shared = self._shared, None
        if shared is not None:
            shared.release(self)

    def reach(self, terms: Terms) -> Flow[str]:
        """Connect, and nothing else; raises `UnavailableError` if there is no secret service."""
        yield from self._connections.obtain(terms.deadline)
        return "a Secret Service keyring is running on the session bus"

    # --- abilities ----------------------------------------------------------------------------

    def exists(self, ref: Ref, terms: Terms) -> Flow[bool]:
        def act(conversation: Conversation) -> Flow[bool]:
            return bool((yield from _search(conversation, ref)).all)

        return self._run(act, terms)

    def get_many(self, service: str, names: Sequence[str] | None, terms: Terms) -> Flow[dict[str, Secret]]:
        return self._run(lambda conversation: read_service(conversation, service, names), terms)

    def set_each(
        self, service: str, values: Mapping[str, Secret], terms: Terms, options: Options
    ) -> Flow[dict[str, StoreError | None]]:
        def act(conversation: Conversation) -> Flow[dict[str, StoreError | None]]:
            outcomes = yield from write_each(conversation, service, values, acknowledged)
            if any(outcomes.values()):
                drop_if_truncated(self._connections, conversation.connection)
            return outcomes

        acknowledged: set[str] = set()
        try:
            outcomes = yield from self._run(act, terms)
        except StoreError as error:  # the connection, or the time, was lost midway
            if not acknowledged:
                raise
            error.stored = tuple(acknowledged)
            return dict.fromkeys(values, error)
        for name, failure in outcomes.items():
            if failure is not None and name in acknowledged:  # stored, and what should have followed failed
                failure.stored = (name,)
        return outcomes

    def delete_many(self, service: str, names: Sequence[str], terms: Terms) -> Flow[None]:
        return self._run(lambda conversation: delete_names(conversation, service, names), terms)

    def wait_until_saved(self, terms: Terms, progress: OnProgress) -> Flow[None]:
        """See `stores.saving`."""

        def act(conversation: Conversation) -> Flow[None]:
            if (yield from needs_autosave(conversation.connection, terms.deadline)):
                yield from wait_for_autosave(conversation.connection, terms.deadline, progress)

        return self._run(act, terms)

    def check_writable(self, service: str, values: Mapping[str, Secret], terms: Terms) -> Flow[None]:
        return self._run(lambda conversation: check_writes(conversation, service, values), terms)

    def watch(self, service: str | None, terms: Terms) -> Flow[Watch]:
        return self._run(lambda conversation: ItemWatch.start(conversation, service), terms)

    def stamps(self, terms: Terms) -> Flow[Stamps | None]:
        """``None`` if the daemon's signals cannot be relied on to report every change."""

        def act(conversation: Conversation) -> Flow[Stamps | None]:
            if not conversation.connection.daemon.signals_before_reply:
                return None
            stamps: Stamps = yield Work(lambda: SignalStamps.start(terms.deadline), terms.deadline)
            return stamps

        return self._run(act, terms)

    def examine(self, terms: Terms) -> Flow[list[Diagnosis]]:
        return (yield from examine(self._connections, terms))

    def list(self, service: str | None, terms: Terms) -> Flow[Infos]:
        return self._run(lambda conversation: list_service(conversation, service), terms)

    def list_undated(self, terms: Terms) -> Flow[Infos]:
        return self._run(list_undated, terms)

    def list_selected(self, accepts: Callable[[str], bool], names: Collection[str], terms: Terms) -> Flow[Infos]:
        return self._run(lambda conversation: list_selected(conversation, accepts, names), terms)

    def list_named(self, service: str, names: Collection[str], terms: Terms) -> Flow[Infos]:
        """Like `list`, for the entries with these names."""
        return self._run(lambda conversation: list_named(conversation, service, names), terms)

    def list_modified(self, service: str, terms: Terms) -> Flow[Infos]:
        """Like `list`, and faster, but the dates of creation may be missing."""
        return self._run(lambda conversation: list_modified(conversation, service), terms)

    def list_matching(self, service: str, accepts: Callable[[str], bool], terms: Terms) -> Flow[Infos]:
        """List the entries with accepted names, faster than `list`.  If there is only one, it has no dates."""
        return self._run(lambda conversation: list_matching(conversation, service, accepts), terms)

    def list_foreign(self, service: str | None, terms: Terms) -> Flow[ForeignEntries]:
        return self._run(lambda conversation: list_foreign(conversation, service), terms)

    def get_foreign(self, wanted: Foreign, terms: Terms) -> Flow[Secret | None]:
        return self._run(lambda conversation: read_foreign(conversation, wanted), terms)

    def delete_foreign(self, wanted: Foreign, terms: Terms) -> Flow[bool]:
        return self._run(lambda conversation: delete_foreign(conversation, wanted), terms)

    def _run[T](self, act: Callable[[Conversation], Flow[T]], terms: Terms) -> Flow[T]:
        return run_conversation(self._connections, self._prompts, terms, act)


def _search(conversation: Conversation, ref: Ref) -> Flow[SearchResult]:
    if not conversation.connection.daemon.can_store_name(ref):
        return SearchResult([], [])  # the daemon would search for a different name
    return (yield from search(conversation, api.attributes(ref)))
