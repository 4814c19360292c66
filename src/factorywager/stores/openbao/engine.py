"""`OpenBaoEngine`: the common part of the stores for both versions of the KV engine."""

import builtins
import json
import os
from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping
from datetime import datetime
from typing import Any, ClassVar, Final, Literal

from factorywager.errors import ConflictError
from factorywager.flow import Flow
from factorywager.model import Info, Secret
from factorywager.model.ref import looks_like_variable
from factorywager.stores.abilities import Diagnosis
from factorywager.stores.remote import ConcurrentBulkMixin
from factorywager.stores.store import Terms

from .paths import decode_ref, encode_folder
from .responses import VALUE_FIELD, OpenBaoResponse, parse_names
from .session import OpenBaoSession
from .translate import STORE, make_too_long_error, translate
lazy from .examine import examine

# The server's default limit, in bytes. It rejects a longer request before reading it, so the response may be lost.
_MAX_REQUEST_SIZE: Final = 32 << 20


class OpenBaoEngine(ConcurrentBulkMixin, ABC):
    """The base class of the stores for KV versions 1 and 2.

    Args:
        place: the part of the store's name after ``openbao://``; if empty, the environment selects the server.
        environment, login: see `OpenBaoSession`.

    Attributes:
        version: the version of the KV engine.
    """

    name = STORE
    text_only: Literal[True] = True
    lasting = True
    version: ClassVar[Literal["1", "2"]]

    def __init__(
        self,
        place: str = "",
        environment: Mapping[str, str] = os.environ,
        login: Callable[[Terms], Flow[Mapping[str, str]]] | None = None,
    ) -> None:
        self._place = place
        self._session = OpenBaoSession(place, environment, login)

    def where(self) -> str:
        access = self._session.access
        return " ".join([*sorted(access.location.nodes), access.location.mount, access.namespace or ""])

    def locate(self, service: str, terms: Terms) -> Flow[builtins.list[str]]:
        """See `remote.Locates`. A cluster has several addresses, and a tunnel's may lead to several clusters."""
        # One try, because a proxy may pass on only the engine's paths.
        status = yield from self._session.send("GET", "sys/seal-status", terms, token=None)
        cluster, access = status.body.get("cluster_id"), self._session.access
        return [f"{cluster} {access.location.mount} {(access.namespace or '').strip('/')}"] if cluster else []

    def close(self) -> None:
        self._session.close()

    def examine(self, terms: Terms) -> Flow[builtins.list[Diagnosis]]:
        return (yield from examine(self._session, self._place, self.version, terms))

    def list(self, service: str | None, terms: Terms) -> Flow[builtins.list[Info]]:
        infos: list[Info] = []
        folders = ["" if service is None else encode_folder(service)]
        while folders:
            folder = folders.pop()
            for name, metadata in (yield from self._list_folder(folder, terms)).items():
                if name.endswith("/"):
                    if service is None:
                        folders.append(folder + name)
                    continue
                ref = decode_ref(folder + name)
                if ref is not None and (dates := self._parse_dates(metadata)) is not None:
                    infos.append(Info(*ref, self.name, *dates))
        return sorted(infos)

    def is_service(self, fields: Mapping[str, Any]) -> bool:
        """See `fields.FieldAccess`.  A secret with a ``value`` is one entry, unless it also has variables."""
        return VALUE_FIELD not in fields or any(map(looks_like_variable, fields))

    @abstractmethod
    def _list_folder(self, folder: str, terms: Terms) -> Flow[dict[str, Any]]:
        """The contents of a folder: the metadata of each entry, by name, and folders, whose names end with a slash."""

    @abstractmethod
    def _parse_dates(self, metadata: Any) -> tuple[datetime | None, datetime | None] | None:
        """The dates of an entry's creation and last write; ``None`` if it is deleted."""

    def _list_names(self, path: str, terms: Terms) -> Flow[builtins.list[str]]:
        """The names in the folder at a URL."""
        return parse_names((yield from self._request(f"{path}?list=true", terms)))

    def _request(self, path: str, terms: Terms) -> Flow[OpenBaoResponse]:
        """Send a GET request. Raises for every error except "not found"."""
        response = yield from self._session.request("GET", path, terms)
        if response.absent:
            yield from self._session.check_engine(self.version, terms)
        elif not response.ok:
            if (yield from self._session.find_version(terms)):  # a policy does not cover the other version's paths
                yield from self._session.check_engine(self.version, terms)
            raise translate(response)
        return response


def replace_value(fields: Mapping[str, Any] | None, value: Secret) -> Mapping[str, Any]:
    """Return an entry's fields with a new ``value`` field.

    Raises:
        ConflictError: the entry has fields, but none named ``value``.
    """
    if fields and VALUE_FIELD not in fields:
        raise ConflictError(
            f"the secret has custom fields but no field named {VALUE_FIELD!r}",
            hint="change a field with `bao kv patch`, or read one with the reference "
            "fw://openbao@SERVICE/NAME?field=/FIELD",
        )
    return {**(fields or {}), VALUE_FIELD: value.reveal()}


def encode_body(document: Mapping[str, Any]) -> bytes:
    """A request's body.

    Raises:
        TooLongError: no server would read it.
    """
    body = json.dumps(document).encode()
    if len(body) > _MAX_REQUEST_SIZE:
        raise make_too_long_error()
    return body
