"""`DryRunStore`: a store wrapper that passes reads through, and checks writes without making them."""

from collections.abc import Mapping, Sequence
from typing import Any, Protocol, cast, runtime_checkable

from factorywager.errors import ConflictError, CorruptError
from factorywager.flow import Flow
from factorywager.model import Foreign, Ref, Secret

from .abilities import KeepsVersions, KnowsWriters, no_version
from .limits import check_limits
from .store import Options, Store, Terms

# what `check_options` and `check_value` ask a store for
_TRAITS = ("options", "keeps_expiry", "text_only")


@runtime_checkable
class ChecksWrites(Protocol):
    """Can check whether a write would succeed, without writing."""

    def check_writable(self, service: str, values: Mapping[str, Secret], terms: Terms) -> Flow[None]:
        """Raise the error that writing these values would raise, as far as that can be predicted.

        Without values, raise the error that deleting an existing entry would raise. A locked store is unlocked, as for
        a read; nothing else changes.
        """
        ...


class DryRunStore:
    """Replaces a store for one operation of a dry run.

    It has only the methods that the known write operations need, so an unknown operation fails and writes nothing.
    Pending writes are visible when the operation reads them back.
    """

    def __init__(self, store: Store) -> None:
        self._store = store
        self._pending: dict[Ref, Secret] = {}
        # Instance attributes, so that `isinstance` finds a capability only if the wrapped store has it.
        attributes = vars(self)
        attributes.update({trait: getattr(store, trait) for trait in _TRAITS if hasattr(store, trait)})
        if isinstance(store, KeepsVersions):
            attributes.update(versions=store.versions, get_version=store.get_version, restore=self._restore)
        if isinstance(store, KnowsWriters):
            attributes.update(list_foreign=store.list_foreign, get_foreign=store.get_foreign)
            attributes.update(delete_foreign=self._delete_foreign)

    @property
    def name(self) -> str:
        return self._store.name

    @property
    def admin(self) -> Any:
        """The dry-run version of the vault's administrative operations."""
        return cast("Any", self._store).dry_run_admin

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]:
        pending = self._pending.get(ref)
        return (yield from self._store.get(ref, terms)) if pending is None else Secret(pending.bytes)

    def set(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[None]:
        return self.set_many(ref.service, {ref.name: value}, terms, options)

    def set_many(self, service: str, values: Mapping[str, Secret], terms: Terms, options: Options) -> Flow[None]:
        for name, value in values.items():
            check_limits(self._store, Ref(service, name), value)
        if isinstance(self._store, ChecksWrites):
            yield from self._store.check_writable(service, values, terms)
        else:
            for name in values:
                yield from self._exists(Ref(service, name), terms)
        self._pending |= {Ref(service, name): Secret(value.bytes) for name, value in values.items()}

    def create(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[bool]:
        existing = yield from self.create_many(ref.service, {ref.name: value}, terms, options)
        return not existing

    def create_many(
        self, service: str, values: Mapping[str, Secret], terms: Terms, options: Options
    ) -> Flow[Sequence[str]]:
        existing = []
        for name in values:
            if (yield from self._exists(Ref(service, name), terms)):
                existing.append(name)
        yield from self.set_many(
            service, {name: values[name] for name in values if name not in existing}, terms, options
        )
        return existing

    def delete(self, ref: Ref, terms: Terms) -> Flow[bool]:
        existing = yield from self._exists(ref, terms)
        if existing and isinstance(self._store, ChecksWrites):
            yield from self._store.check_writable(ref.service, {}, terms)
        return existing

    def close(self) -> None:
        self._store.close()

    # --- internals ----------------------------------------------------------------------------

    def _exists(self, ref: Ref, terms: Terms) -> Flow[bool]:
        """Whether there is such an entry.  Reads it, which fails if the store is locked, as writing does."""
        try:
            value = yield from self._store.get(ref, terms)
        except ConflictError, CorruptError:
            return True  # writing would replace it, and deleting would remove it, all the same
        if value is None:
            return False
        value.wipe()
        return True

    def _restore(self, ref: Ref, number: int, terms: Terms) -> Flow[None]:
        value = yield from cast("KeepsVersions", self._store).get_version(ref, number, terms)
        if value is None:
            raise no_version(self.name, ref, number)
        try:
            yield from self.set(ref, value, terms, Options())
        finally:
            value.wipe()

    def _delete_foreign(self, wanted: Foreign, terms: Terms) -> Flow[bool]:
        value = yield from cast("KnowsWriters", self._store).get_foreign(wanted, terms)
        if value is None:
            return False
        value.wipe()
        return True
