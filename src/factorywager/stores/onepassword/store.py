"""`OnePasswordStore`: entries in a vault of 1Password, through its Connect server."""

import builtins
import json
from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any, Final, Literal
from urllib.parse import quote

from factorywager.errors import ConflictError, UnavailableError
from factorywager.flow import Flow
from factorywager.model import Info, Ref, Secret
from factorywager.stores.abilities import revised
from factorywager.stores.remote import CachedLogin, ConcurrentBulkMixin
from factorywager.stores.rest import RestClient, RestResponse, RestStore
from factorywager.stores.store import Options, Terms

from .identity import OnePasswordIdentity
from .names import ROOT_SERVICE, decode_ref, encode_title
from .translate import STORE, find_secret_field, is_absent, is_entry, parse_response, translate

_VAULT_ID_TTL: Final = 3600.0  # seconds for which a vault's identifier is not looked up again
_MAX_ATTEMPTS: Final = 10  # attempts, in case another client deletes the item that was just found


class OnePasswordStore(RestStore, ConcurrentBulkMixin):
    """The items of one vault. Written from 1Password's documentation, and tested only against a mock.

    1Password has neither unique titles nor conditional writes, so two clients that create an entry at the same time
    create two items. Reads use the older one, and the next `set` deletes the other.

    Args:
        vault: the part after ``onepassword://`` in the store's name, a title or an identifier; empty for ``OP_VAULT``,
            or the only one that the token may see.
    """

    name = STORE
    text_only: Literal[True] = True

    def __init__(self, vault: str = "") -> None:
        self._identity = OnePasswordIdentity(vault)
        self._api = RestClient(self._identity, parse_response, translate)
        self._vault = CachedLogin("the 1Password vault lookup", _VAULT_ID_TTL, self._find_vault)

    def locate(self, service: str, terms: Terms) -> Flow[builtins.list[str]]:
        """See `remote.Locates`: the vault's identifier."""
        return [(yield from self._vault.get(terms))]

    def close(self) -> None:
        super().close()
        self._vault.forget()

    # --- one entry ----------------------------------------------------------------------------

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]:
        item, _ = yield from self._find(ref, terms)
        value = (find_secret_field(item) or {}).get("value") if item else None
        return Secret(value) if value else None

    def set(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[None]:
        yield from self._write(ref, value, terms)

    def delete(self, ref: Ref, terms: Terms) -> Flow[bool]:
        return (yield from self._delete_items((yield from self._find_by_title(ref, terms)), terms))

    # --- several ------------------------------------------------------------------------------

    def list(self, service: str | None, terms: Terms) -> Flow[builtins.list[Info]]:
        infos: dict[Ref, Info] = {}
        for item in (yield from self._items("", terms)):
            ref = decode_ref(item["title"])
            if ref is not None and service in (None, ref.service):
                infos.setdefault(
                    ref, Info(*ref, self.name, _read_date(item, "createdAt"), _read_date(item, "updatedAt"))
                )
        return [infos[ref] for ref in sorted(infos)]

    # --- changes from a known state -----------------------------------------------------------

    def revisions(self, service: str, terms: Terms) -> Flow[dict[str, str]]:
        revisions: dict[str, str] = {}
        for item in (yield from self._items("", terms)):
            ref = decode_ref(item["title"])
            if ref is not None and ref.service == service:
                revisions.setdefault(ref.name, _format_revision(item))
        return revisions

    def revision(self, ref: Ref, since: str | None, terms: Terms) -> Flow[str | None]:
        """See `remote.LooksUpRevision`."""
        items = yield from self._find_by_title(ref, terms)
        return _format_revision(items[0]) if items else None

    def revise(self, ref: Ref, value: Secret | None, revision: str | None, terms: Terms) -> Flow[str | None]:
        """Connect has no conditional write, so the revision is checked first.

        If two writes race, the later one wins.
        """
        items = yield from self._find_by_title(ref, terms)
        if (_format_revision(items[0]) if items else None) != revision:
            raise revised(STORE, ref)
        if value is None:
            yield from self._delete_items(items, terms)
            return None
        return _format_revision((yield from self._write(ref, value, terms)))

    # --- items --------------------------------------------------------------------------------

    def _write(self, ref: Ref, value: Secret, terms: Terms) -> Flow[dict[str, Any]]:
        """Change the one field of the entry's item, or make an item; returns it."""
        for _ in range(_MAX_ATTEMPTS):
            item, others = yield from self._find(ref, terms)
            new_field = {"id": "password", "type": "CONCEALED", "purpose": "PASSWORD", "label": "password"}
            new_field["value"] = value.reveal()

            if item is None:
                vault = yield from self._vault.get(terms)
                new_item = {
                    "vault": {"id": vault},
                    "category": "PASSWORD",
                    "title": encode_title(ref),
                    "fields": [new_field],
                }
                response = yield from self._request("POST", "/items", terms, new_item)
            else:
                field = find_secret_field(item)
                change = {"op": "add", "path": "/fields", "value": new_field}
                if field is not None:  # RFC 6902 §4.1: "add" replaces an existing value
                    change |= {"path": f"/fields/{field['id']}/value", "value": new_field["value"]}
                response = yield from self._request(
                    "PATCH", f"/items/{item['id']}", terms, json.dumps([change]).encode()
                )

            if response.ok:
                yield from self._delete_items(others, terms)
                return response.body
        raise translate(response)

    def _find(self, ref: Ref, terms: Terms) -> Flow[tuple[dict[str, Any] | None, builtins.list[dict[str, Any]]]]:
        """The entry's item with its fields, and newer ones of the same title."""
        for _ in range(_MAX_ATTEMPTS):
            items = yield from self._find_by_title(ref, terms)
            if not items:
                return None, []
            response = yield from self._request("GET", f"/items/{items[0]['id']}", terms)
            if response.ok:
                return response.body, items[1:]
        raise translate(response)

    def _find_by_title(self, ref: Ref, terms: Terms) -> Flow[builtins.list[dict[str, Any]]]:
        """The items that have the entry's title, the oldest first.

        Raises:
            ConflictError: they are different items that users created, and not duplicates of one entry.
        """
        title = encode_title(ref)
        # how a quotation mark is written in a filter is not documented
        query = "" if set(title) & {'"', "\\"} else "?filter=" + quote(f'title eq "{title}"', safe="")
        items = [item for item in (yield from self._items(query, terms)) if item["title"] == title]
        if ref.service == ROOT_SERVICE and len(items) > 1:
            raise ConflictError(
                f"{len(items)} items have this title", hint="give each item a unique title in 1Password", store=STORE
            )
        return items

    def _items(self, query: str, terms: Terms) -> Flow[builtins.list[dict[str, Any]]]:
        """Descriptions without fields, the oldest first."""
        response = yield from self._request("GET", f"/items{query}", terms)
        if not response.ok:
            raise translate(response)
        items = [item for item in response.body.get("all") or () if is_entry(item)]
        return sorted(items, key=lambda item: (item.get("createdAt") or "", item["id"]))

    def _delete_items(self, items: builtins.list[dict[str, Any]], terms: Terms) -> Flow[bool]:
        """Delete items; whether one of them was still there."""
        deleted = False
        for item in items:
            deleted |= (yield from self._request("DELETE", f"/items/{item['id']}", terms)).ok
        return deleted

    # --- the server ---------------------------------------------------------------------------

    def _find_vault(self, terms: Terms) -> Flow[str]:
        response = yield from self._api.request("GET", "/vaults", terms)
        if not response.ok:
            raise translate(response)

        vaults = response.body.get("all") or ()
        named = self._identity.vault
        vault_ids = [vault["id"] for vault in vaults if not named or named in (vault["id"], vault.get("name"))]
        if len(vault_ids) != 1:
            what = (
                "no 1Password vault with this name" if named and not vault_ids else f"{len(vault_ids)} 1Password vaults"
            )
            raise UnavailableError(
                f"the token has access to {what}",
                hint="specify one by name or ID: onepassword://VAULT",
                store=STORE,
                native=None if vault_ids else "NoVault",
            )
        return str(vault_ids[0])

    def _request(
        self, method: str, path: str, terms: Terms, body: Mapping[str, Any] | bytes | None = None
    ) -> Flow[RestResponse]:
        """Send a request about the vault. Raises for every error except "not found"."""
        vault = yield from self._vault.get(terms)
        response = yield from self._api.request(method, f"/vaults/{vault}{path}", terms, body)
        if response.ok or is_absent(response):
            return response
        raise translate(response)


def _read_date(item: Mapping[str, Any], field: str) -> datetime | None:
    text = item.get(field)
    return datetime.fromisoformat(text).astimezone(UTC) if text else None


def _format_revision(item: Mapping[str, Any]) -> str:
    """A text that identifies an item's present content."""
    return f"{item['id']}@{item.get('version')}"
