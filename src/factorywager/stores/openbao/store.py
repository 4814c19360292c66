"""`OpenBaoStore`: entries in a KV engine (version 2) of an OpenBao or HashiCorp Vault server.

An entry ``SERVICE/NAME`` is what ``bao kv get MOUNT/SERVICE/NAME`` shows; its value is the field ``value``.  Every
write names the version that it replaces, so other fields stay, and no change is lost.
"""

import builtins
import json
from collections.abc import Callable, Mapping, Sequence
from datetime import datetime
from itertools import batched
from typing import Any, Final

from factorywager.errors import NotFoundError, StoreError
from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.model.info import Version
from factorywager.stores.abilities import revised
from factorywager.stores.fields import Fields, FieldsChange
from factorywager.stores.remote import request_each
from factorywager.stores.store import Options, Terms

from .engine import OpenBaoEngine, encode_body, replace_value
from .paths import decode_ref, encode_folder, encode_path, quote_path
from .responses import (
    VALUE_FIELD,
    EntryState,
    extract_text,
    list_readable_versions,
    parse_dates,
    parse_entry,
    parse_revision,
)
from .translate import translate

_OWNER_KEY: Final = "factorywager"  # the custom metadata key that names an entry's owner
_PAGE: Final = 200  # entries; each has some hundred bytes for each of its versions


class OpenBaoStore(OpenBaoEngine):
    """The store for a KV engine of version 2."""

    version = "2"

    # --- one entry ----------------------------------------------------------------------------

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]:
        state = yield from self._read(ref, terms)
        return None if state.fields is None else Secret(extract_text(state.fields))

    def set(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[None]:
        yield from self._change(ref, terms, lambda state: replace_value(state.fields, value))

    def create(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[bool]:
        return (
            yield from self._change(
                ref, terms, lambda state: {VALUE_FIELD: value.reveal()} if state.fields is None else None
            )
        )

    def delete(self, ref: Ref, terms: Terms) -> Flow[bool]:
        """Deletes the last version, as ``bao kv delete`` does; ``bao kv undelete`` brings it back."""
        sent_version = attempt = 0
        while True:
            state = yield from self._read(ref, terms)
            if state.fields is None or state.version != (sent_version or state.version):  # or there was a write since
                return sent_version > 0
            response = yield from self._session.send("DELETE", self._url("data", encode_path(ref)), terms)
            if response.ok:
                return True
            if response.availability == "yes":
                raise translate(response)
            sent_version, attempt = state.version, attempt + 1
            yield from self._session.pause(attempt, terms)

    # --- changes from a known state -----------------------------------------------------------

    def revisions(self, service: str, terms: Terms) -> Flow[dict[str, str]]:
        revisions = {
            name: parse_revision(metadata) for name, metadata in (yield from self._entries(service, terms)).items()
        }
        return {name: revision for name, revision in revisions.items() if revision is not None}

    def revise(self, ref: Ref, value: Secret | None, revision: str | None, terms: Terms) -> Flow[str | None]:
        """The engine has no conditional delete. A write between the check and the deletion survives as a version."""

        def build_fields(state: EntryState) -> Mapping[str, Any]:
            if state.revision != revision:
                raise revised(self.name, ref)
            return {} if value is None else replace_value(state.fields, value)

        if value is None:
            build_fields((yield from self._read(ref, terms)))
            yield from self.delete(ref, terms)
            return None
        yield from self._change(ref, terms, build_fields)
        state = yield from self._read(ref, terms)
        if state.fields is None or extract_text(state.fields) != value.reveal():
            raise revised(self.name, ref)
        return state.revision

    def owners(self, service: str, terms: Terms) -> Flow[dict[str, str]]:
        entries = yield from self._entries(service, terms)
        owners = {name: (metadata.get("custom_metadata") or {}).get(_OWNER_KEY) for name, metadata in entries.items()}
        return {name: owner for name, owner in owners.items() if owner is not None}

    def own(self, ref: Ref, owner: str, terms: Terms) -> Flow[None]:
        path = self._url("metadata", encode_path(ref))
        others = (yield from self._request(path, terms)).data.get("custom_metadata") or {}
        body = json.dumps({"custom_metadata": {**others, _OWNER_KEY: owner}}).encode()
        response = yield from self._session.request("POST", path, terms, body)
        if not response.ok:
            raise translate(response)

    def refused(self, service: str, names: Sequence[str], terms: Terms, *, deletes: bool) -> Flow[builtins.set[str]]:
        """A write also needs permission on the metadata, for the owner. Empty if the token cannot query its rights."""
        parts, wanted = (("data",), {"delete"}) if deletes else (("data", "metadata"), {"create", "update"})
        mount = self._session.access.location.mount
        denied = []
        for page in batched(names, _PAGE, strict=False):
            encoded = {name: encode_path(Ref(service, name)) for name in page}
            paths = {f"{mount}/{part}/{path}": name for name, path in encoded.items() for part in parts}
            body = json.dumps({"paths": list(paths)}).encode()
            response = yield from self._session.request("POST", "sys/capabilities-self", terms, body)
            allowed = response.data if response.ok else {}
            denied += [name for path, name in paths.items() if not {"root", *wanted} & {*allowed.get(path, wanted)}]
        return {*denied}

    # --- the fields of a secret (`fields.FieldAccess`) ------------------------------------------

    def read_fields(self, ref: Ref, terms: Terms, version: int = 0) -> Flow[Fields | None]:
        return (yield from self._read(ref, terms, version)).fields

    def change_fields(self, ref: Ref, terms: Terms, make: FieldsChange) -> Flow[bool]:
        def change(state: EntryState) -> Fields | None:
            if state.fields is None:  # it was deleted meanwhile
                raise revised(self.name, ref)
            return make(state.fields)

        return self._change(ref, terms, change)

    # --- history ------------------------------------------------------------------------------

    def versions(self, ref: Ref, terms: Terms) -> Flow[list[Version]]:
        """The readable versions; of a deleted entry, those before the deleted one."""
        response = yield from self._request(self._url("metadata", encode_path(ref)), terms)
        return [] if response.absent else list_readable_versions(response.data)

    def get_version(self, ref: Ref, number: int, terms: Terms) -> Flow[Secret | None]:
        state = yield from self._read(ref, terms, number)
        return None if state.fields is None else Secret(extract_text(state.fields))

    def restore(self, ref: Ref, number: int, terms: Terms) -> Flow[None]:
        previous = yield from self._read(ref, terms, number)
        if previous.fields is None:
            raise NotFoundError(
                f"version {number} not found", hint="if it was deleted, restore it with `bao kv undelete`"
            )
        yield from self._change(ref, terms, lambda _: previous.fields)

    def purge(self, ref: Ref, terms: Terms) -> Flow[None]:
        response = yield from self._session.request("DELETE", self._url("metadata", encode_path(ref)), terms)
        if not response.ok:
            raise translate(response)

    # --- the engine ---------------------------------------------------------------------------

    def _read(self, ref: Ref, terms: Terms, version: int = 0) -> Flow[EntryState]:
        """An entry, or one of its versions.  The last one is number 0, as the engine has it."""
        return parse_entry(
            (yield from self._request(f"{self._url('data', encode_path(ref))}?version={version}", terms))
        )

    def _change(
        self, ref: Ref, terms: Terms, build_fields: Callable[[EntryState], Mapping[str, Any] | None]
    ) -> Flow[bool]:
        """Read, modify and write with compare-and-set, until a write succeeds.

        Neither a rejection (the server may be stale) nor a failure (the write may have been applied) is conclusive, so
        the entry is read again to decide.

        Args:
            build_fields: returns the new fields, or ``None`` to leave the entry as it is.

        Returns:
            Whether it was changed.
        """
        unconfirmed: EntryState | None = None
        rejected_version = -1
        attempt = 0
        try:
            while True:
                yield from self._session.pause(attempt, terms)
                attempt += 1

                state = yield from self._read(ref, terms)
                if unconfirmed is not None and state.version >= unconfirmed.version:
                    if unconfirmed[:2] == (yield from self._read(ref, terms, unconfirmed.version))[:2]:
                        return True
                    unconfirmed = None
                if rejected_version == state.version:
                    # The rejection was spurious or the server is stale; the leader has neither problem.
                    self._session.switch_node()

                fields = build_fields(state)
                if fields is None:
                    return False
                body = encode_body({"data": fields, "options": {"cas": state.version}})
                response = yield from self._session.send("POST", self._url("data", encode_path(ref)), terms, body)

                if response.ok:
                    return True
                if response.is_cas_mismatch:
                    rejected_version = state.version
                elif response.availability != "yes":
                    unconfirmed = EntryState(state.version + 1, fields)
                else:
                    raise translate(response)
        except StoreError as error:
            if unconfirmed is not None:
                error.message += "; the value may or may not have been stored"
            raise

    def _entries(self, service: str, terms: Terms) -> Flow[dict[str, Any]]:
        """The metadata of a service's entries, by name."""
        folder = encode_folder(service)
        listing = yield from self._list_folder(folder, terms)
        refs = {name: decode_ref(folder + name) for name in listing if not name.endswith("/")}
        return {ref.name: listing[name] for name, ref in refs.items() if ref is not None}

    def _list_folder(self, folder: str, terms: Terms) -> Flow[dict[str, Any]]:
        listing: dict[str, Any] = {}
        last = ""
        while True:
            query = f"?list=true&limit={_PAGE}&after={quote_path(last)}"
            response = yield from self._session.request("GET", self._url("detailed-metadata", folder) + query, terms)
            page = response.data.get("key_info") if response.ok else None
            if not isinstance(page, dict):
                break
            fresh = page.keys() - listing.keys()
            listing.update(page)
            if len(page) < _PAGE or not fresh:
                return listing
            last = max(page)
        if listing and response.absent:  # the last page was full
            return listing
        # Vault has no such list, and a policy may not allow it
        existing = yield from self._list_names(self._url("metadata", folder), terms)

        def read_metadata(name: str) -> Flow[Any]:
            return (yield from self._request(self._url("metadata", folder + name), terms)).data

        entries = yield from request_each(
            [name for name in existing if not name.endswith("/")], read_metadata, terms, is_read_only=True
        )
        return {name: entries.get(name, {}) for name in existing}

    def _parse_dates(self, metadata: Any) -> tuple[datetime, datetime | None] | None:
        return parse_dates(metadata)

    def _url(self, part: str, path: str) -> str:
        return f"{self._session.access.location.mount}/{part}/{quote_path(path)}"
