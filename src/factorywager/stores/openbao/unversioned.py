"""`UnversionedStore`: entries in a version 1 KV engine, which has neither history nor conditional writes."""

from collections.abc import Mapping
from typing import Any

from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.stores.fields import Fields, FieldsChange
from factorywager.stores.store import Options, Terms

from .engine import OpenBaoEngine, encode_body, replace_value
from .location import KV_V1_SUFFIX
from .paths import encode_path, quote_path
from .responses import extract_text
from .session import OpenBaoSession
from .translate import translate


class UnversionedStore(OpenBaoEngine):
    """The store for a KV engine of version 1.

    Args:
        place: as for `OpenBaoEngine`, followed by `KV_V1_SUFFIX`.
        session: an open session to share.
    """

    version = "1"

    def __init__(self, place: str = "", session: OpenBaoSession | None = None) -> None:
        super().__init__(place.removesuffix(KV_V1_SUFFIX))
        self._session = session or self._session

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]:
        fields = yield from self._fields(ref, terms)
        return None if fields is None else Secret(extract_text(fields))

    def set(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[None]:
        """Keep other fields as they were a moment ago: the engine has no conditional write."""
        fields = yield from self._fields(ref, terms)
        yield from self._change("POST", ref, terms, encode_body(replace_value(fields, value)))

    def delete(self, ref: Ref, terms: Terms) -> Flow[bool]:
        """Delete the entry for good: the engine keeps nothing of it."""
        existed = (yield from self._fields(ref, terms)) is not None
        if existed:
            yield from self._change("DELETE", ref, terms)
        return existed

    def read_fields(self, ref: Ref, terms: Terms, version: int = 0) -> Flow[Fields | None]:
        return self._fields(ref, terms)

    def change_fields(self, ref: Ref, terms: Terms, change: FieldsChange) -> Flow[bool]:
        """As in `set`, the write has no condition.  The engine rejects a secret without fields, so that is deleted."""
        fields = change((yield from self._fields(ref, terms)) or {})
        if fields:
            yield from self._change("POST", ref, terms, encode_body(fields))
        elif fields is not None:
            yield from self._change("DELETE", ref, terms)
        return fields is not None

    def _fields(self, ref: Ref, terms: Terms) -> Flow[Mapping[str, Any] | None]:
        response = yield from self._request(self._url(encode_path(ref)), terms)
        return None if response.absent else response.data

    def _change(self, method: str, ref: Ref, terms: Terms, body: bytes | None = None) -> Flow[None]:
        response = yield from self._session.request(method, self._url(encode_path(ref)), terms, body)
        if not response.ok:
            raise translate(response)

    def _list_folder(self, folder: str, terms: Terms) -> Flow[dict[str, Any]]:
        return dict.fromkeys((yield from self._list_names(self._url(folder), terms)))

    def _parse_dates(self, metadata: Any) -> tuple[None, None]:
        return None, None

    def _url(self, path: str) -> str:
        return f"{self._session.access.location.mount}/{quote_path(path)}"
