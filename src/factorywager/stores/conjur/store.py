"""`ConjurStore`: entries that are variables of CyberArk Conjur."""

import builtins
import json
from typing import Any, Final
from urllib.parse import quote

from factorywager.errors import ArgumentValueError, CorruptError
from factorywager.flow import Flow
from factorywager.model import Info, Ref, Secret
from factorywager.model.info import Version
from factorywager.stores.remote import ConcurrentBulkMixin, RestoreByRewriteMixin
from factorywager.stores.rest import RestClient, RestResponse, RestStore
from factorywager.stores.store import Options, Terms

from .identity import ConjurIdentity
from .names import decode_ref, encode_variable_id
from .translate import RAW_BODY_KEY, STORE, is_absent_or_hidden, parse_response, translate

_PAGE: Final = 1000  # variables of one request


class ConjurStore(RestStore, RestoreByRewriteMixin, ConcurrentBulkMixin):
    """The variables of one account. Written from Conjur's documentation, and tested only against a mock.

    Policies declare variables; this store gives them values, and neither makes nor deletes them.
    """

    name = STORE

    def __init__(self) -> None:
        self._identity = ConjurIdentity()
        self._api = RestClient(self._identity, parse_response, translate)

    # --- one entry ----------------------------------------------------------------------------

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]:
        return self._read(ref, "", terms)

    def _read(self, ref: Ref, query: str, terms: Terms) -> Flow[Secret | None]:
        """Return ``None`` if the variable exists but has no such value. Raises if the variable is not visible."""
        variable = encode_variable_id(ref)
        if variable is None:
            return None
        response = yield from self._request("GET", "secrets", f"/{quote(variable, safe='')}{query}", terms)
        if response.ok:
            return Secret(response.body[RAW_BODY_KEY])
        yield from self._describe(variable, terms)
        return None

    def set(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[None]:
        variable = encode_variable_id(ref)
        if variable is None:
            raise ArgumentValueError(
                "Conjur names cannot contain a slash", hint="use the part before the last slash as the service"
            )
        with value.bytes as view:
            body = bytes(view)
        response = yield from self._request("POST", "secrets", f"/{quote(variable, safe='')}", terms, body)
        if not response.ok:
            raise translate(response)

    def delete(self, ref: Ref, terms: Terms) -> Flow[bool]:
        """Raise an error if the variable has a value, because only a policy can delete it."""
        if (yield from self.get(ref, terms)) is None:
            return False
        raise ArgumentValueError(
            "Conjur variables and their values can only be deleted by a policy",
            hint="load a policy with a `!delete` statement whose `record` is the variable",
        )

    # --- several ------------------------------------------------------------------------------

    def list(self, service: str | None, terms: Terms) -> Flow[builtins.list[Info]]:
        """Variables that have a value, as far as the login may see them."""
        refs: set[Ref | None] = set()
        offset, size = 0, _PAGE
        while True:
            query = f"?limit={size}&offset={offset}" if size else ""
            response = yield from self._api.request(
                "GET", f"/resources/{self._identity.account()}/variable{query}", terms
            )
            if response.status == 422 and size == _PAGE:  # the server's limit is lower; use its default
                size = 0
                continue
            if not response.ok:
                raise translate(response)

            page = _parse_document(response, builtins.list)
            size = size or len(page)
            if not page:  # a server may give fewer than it was asked for
                return self._build_infos(refs, service)
            refs.update(decode_ref(variable["id"].split(":", 2)[2]) for variable in page if variable.get("secrets"))
            offset += len(page)

    # --- history ------------------------------------------------------------------------------

    def versions(self, ref: Ref, terms: Terms) -> Flow[builtins.list[Version]]:
        """Conjur keeps twenty, without their dates."""
        variable = encode_variable_id(ref)
        if variable is None:
            return []
        description = yield from self._describe(variable, terms)
        numbers = sorted(int(secret["version"]) for secret in description.get("secrets") or ())
        return [Version(number, None, number == numbers[-1]) for number in numbers]

    def get_version(self, ref: Ref, number: int, terms: Terms) -> Flow[Secret | None]:
        return self._read(ref, f"?version={number}", terms)

    # --- the server ---------------------------------------------------------------------------

    def _describe(self, variable: str, terms: Terms) -> Flow[dict[str, Any]]:
        """Conjur's description of a variable.

        Raises:
            AccessDeniedError: it is not declared, or the login may not see it.
        """
        response = yield from self._request("GET", "resources", f"/{quote(variable, safe='')}", terms)
        if not response.ok:
            raise translate(response)
        description: dict[str, Any] = _parse_document(response, dict)
        return description

    def _request(
        self, method: str, kind: str, rest: str, terms: Terms, body: bytes | None = None
    ) -> Flow[RestResponse]:
        """Send a request. Raises for every error except "not found", which may also mean "not visible"."""
        path = f"/{kind}/{self._identity.account()}/variable{rest}"
        response = yield from self._api.request(method, path, terms, body)
        if response.ok or is_absent_or_hidden(response):
            return response
        raise translate(response)


def _parse_document(response: RestResponse, kind: type) -> Any:
    try:
        document = json.loads(response.body[RAW_BODY_KEY])
    except ValueError:
        document = None
    if not isinstance(document, kind):
        raise CorruptError("unexpected response: the server does not look like Conjur", store=STORE)
    return document
