"""`AnyVersionStore`: the store for a mount whose KV version the user has not specified."""

import builtins

from factorywager.flow import Flow
from factorywager.model import Info, Ref, Secret
from factorywager.stores.fields import Fields
from factorywager.stores.store import Terms

from .store import OpenBaoStore
from .unversioned import UnversionedStore


class AnyVersionStore(OpenBaoStore):
    """Reads from both versions of the engine, as ``vault kv get`` does, and writes to version 2.

    Callers count on this store to keep previous versions.  Version 1 keeps none, so a change there fails until the
    user adds ``?version=1``.
    """

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]:
        reader = yield from self._find_unversioned(terms)
        return (yield from (reader.get if reader else super().get)(ref, terms))

    def list(self, service: str | None, terms: Terms) -> Flow[builtins.list[Info]]:
        reader = yield from self._find_unversioned(terms)
        return (yield from (reader.list if reader else super().list)(service, terms))

    def read_fields(self, ref: Ref, terms: Terms, version: int = 0) -> Flow[Fields | None]:
        reader = yield from self._find_unversioned(terms)
        return (yield from (reader.read_fields if reader else super().read_fields)(ref, terms, version))

    def _find_unversioned(self, terms: Terms) -> Flow[UnversionedStore | None]:
        version = yield from self._session.find_version(terms)
        return UnversionedStore(self._place, self._session) if version == "1" else None
