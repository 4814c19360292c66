"""`InfisicalStore`: entries in a folder of Infisical.

It uses API version 4, and falls back to the deprecated version 3 (`deprecated-secret-router.ts`) on older servers.
"""

import builtins
from collections.abc import Container, Mapping, Sequence
from typing import Any, Final, Literal
from urllib.parse import urlencode

from factorywager.errors import AccessDeniedError, ArgumentValueError, StoreError
from factorywager.flow import Flow
from factorywager.model import Info, Ref, Secret
from factorywager.model.partial_values import PartialValues
from factorywager.stores.abilities import revised
from factorywager.stores.google.names import decode_ref, encode_secret_name  # Infisical allows these names, too
from factorywager.stores.interpolation import find_infisical_references as references
from factorywager.stores.interpolation import has_doppler_reference
from factorywager.stores.remote import BatchWriteMixin, find_ignored_writes, request_each
from factorywager.stores.rest import RestClient, RestResponse, RestStore
from factorywager.stores.store import PLAIN, Terms

from .identity import InfisicalIdentity
from .translate import NO_ROUTE, STORE, make_hidden_value_error, parse_response, translate

_TRIMMED_WHITESPACE: Final = "\t\n\v\f\r \xa0\u1680\u2028\u2029\u202f\u205f\u3000\ufeff" + "".join(
    map(chr, range(0x2000, 0x200B))
)
_V3_PARAMETER_NAMES: Final = {"projectId": "workspaceId", "includeImports": "include_imports"}
_RAW_VALUES: Final = {"expandSecretReferences": "false"}
_EXPANDED_VALUES: Final = {"expandSecretReferences": "true"}
_NAMES_ONLY: Final = {"expandSecretReferences": "false", "viewSecretValue": "false"}


class InfisicalStore(RestStore, BatchWriteMixin):
    """Secrets of one folder.

    Args:
        address: the part after ``infisical://`` in the store's name; empty for the project that the environment names.
    """

    name = STORE
    text_only: Literal[True] = True

    def __init__(self, address: str = "") -> None:
        self._identity = InfisicalIdentity(address)
        self._api = RestClient(self._identity, parse_response, translate)
        self._has_version_4 = True

    # --- one entry ----------------------------------------------------------------------------

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]:
        secret = encode_secret_name(ref)
        entry = yield from self._entry(secret, _RAW_VALUES, terms)
        if entry is not None and references(entry.get("secretValue") or ""):
            entry = yield from self._entry(secret, _EXPANDED_VALUES, terms)
        if entry is None:
            yield from self._entries(_NAMES_ONLY, terms)  # raises if the project itself does not exist
            return None
        return _extract_value(entry)

    # --- several ------------------------------------------------------------------------------

    def list(self, service: str | None, terms: Terms) -> Flow[builtins.list[Info]]:
        return self._build_infos(map(decode_ref, (yield from self._entries(_NAMES_ONLY, terms))), service)

    def get_many(self, service: str, names: Sequence[str] | None, terms: Terms) -> Flow[dict[str, Secret]]:
        """One request for the whole folder, and another one if values refer to others.

        Infisical refuses both if there is a single value that the identity may not read.
        """
        try:
            return (yield from self._read_folder(service, names, terms))
        except AccessDeniedError:
            if names is None:
                names = [info.name for info in (yield from self.list(service, terms))]
        readable: PartialValues[Secret] = PartialValues()

        def read_one(name: str) -> Flow[Secret | None]:
            try:
                return (yield from self.get(Ref(service, name), terms))
            except AccessDeniedError as error:
                readable.unreadable[name] = error
                return None

        values = yield from request_each(names, read_one, terms, is_read_only=True)
        readable.update((name, value) for name, value in values.items() if value is not None)
        return readable

    def _read_folder(self, service: str, names: Sequence[str] | None, terms: Terms) -> Flow[PartialValues[Secret]]:
        entries = yield from self._entries(_RAW_VALUES, terms)
        wanted = {}
        for secret, entry in entries.items():
            ref = decode_ref(secret)
            if ref is not None and ref.service == service and (names is None or ref.name in names):
                wanted[secret] = (ref.name, entry)

        computed = {}
        if any(references(entry.get("secretValue") or "") for _, entry in wanted.values()):
            computed = yield from self._entries(_EXPANDED_VALUES, terms)

        values: PartialValues[Secret] = PartialValues()
        for secret, (name, entry) in wanted.items():
            try:
                values[name] = _extract_value(
                    computed.get(secret, entry) if references(entry.get("secretValue") or "") else entry
                )
            except AccessDeniedError as error:
                values.unreadable[name] = error
        return values

    def write(self, values: Mapping[Ref, Secret], terms: Terms) -> Flow[Mapping[Ref, StoreError]]:
        """Check the returned values: Infisical also responds 200 when it ignores a write, such as to a
        rotated secret.
        """
        written = {encode_secret_name(ref): value.reveal() for ref, value in values.items()}
        existing = set(written)
        if any(map(references, written.values())):
            existing.update((yield from self._entries(_NAMES_ONLY, terms)))
        for text in written.values():
            _check_round_trip(text, existing)

        changes = [{"secretKey": secret, "secretValue": text} for secret, text in written.items()]
        response = yield from self._change("PATCH", {"mode": "upsert", "secrets": changes}, terms)
        if not response.ok:
            raise translate(response)

        current = {
            entry["secretKey"]: entry["secretValue"]
            for entry in response.body.get("secrets") or ()
            if not entry.get("secretValueHidden") and isinstance(entry.get("secretValue"), str)
        }
        return find_ignored_writes({encode_secret_name(ref): ref for ref in values}, written, current, "Infisical")

    def remove(self, refs: Sequence[Ref], terms: Terms) -> Flow[builtins.set[str]]:
        existing = {encode_secret_name(ref) for ref in refs}.intersection(
            (yield from self._entries(_NAMES_ONLY, terms))
        )
        if existing:
            changes = [{"secretKey": secret, "type": "shared"} for secret in sorted(existing)]
            response = yield from self._change("DELETE", {"secrets": changes}, terms)
            # If a response is lost, the retry of the same request is rejected.
            if not response.ok and existing.intersection((yield from self._entries(_NAMES_ONLY, terms))):
                raise translate(response)
        return existing

    # --- changes from a known state -----------------------------------------------------------

    def revisions(self, service: str, terms: Terms) -> Flow[dict[str, str]]:
        entries = yield from self._entries(_NAMES_ONLY, terms)
        revisions = {decode_ref(secret): _format_revision(entry) for secret, entry in entries.items()}
        return {ref.name: state for ref, state in revisions.items() if ref is not None and ref.service == service}

    def revision(self, ref: Ref, since: str | None, terms: Terms) -> Flow[str | None]:
        """See `remote.LooksUpRevision`."""
        entry = yield from self._entry(encode_secret_name(ref), _NAMES_ONLY, terms)
        return None if entry is None else _format_revision(entry)

    def revise(self, ref: Ref, value: Secret | None, revision: str | None, terms: Terms) -> Flow[str | None]:
        """Infisical has no conditional write, so the revision is checked first. A value that another program writes in
        between becomes the previous version.
        """
        secret = encode_secret_name(ref)
        text = None if value is None else value.reveal()
        entry = yield from self._entry(secret, _NAMES_ONLY, terms)
        if (None if entry is None else _format_revision(entry)) != revision:
            raise revised(STORE, ref)
        if value is None:
            yield from self.remove([ref], terms)
            return None
        yield from self.set(ref, value, terms, PLAIN)
        entry = yield from self._entry(secret, _RAW_VALUES, terms)
        if entry is None or entry.get("secretValue") != text:
            raise revised(STORE, ref)
        return _format_revision(entry)

    # --- the service --------------------------------------------------------------------------

    def _entries(self, query: Mapping[str, str], terms: Terms) -> Flow[dict[str, dict[str, Any]]]:
        """The secrets of the folder itself, without those of imported folders or folders below, and without personal
        values."""
        response = yield from self._read("", query, terms)
        if not response.ok:
            raise translate(response)
        entries = response.body.get("secrets") or ()
        return {entry["secretKey"]: entry for entry in entries if entry.get("type") != "personal"}

    def _entry(self, secret: str, query: Mapping[str, str], terms: Terms) -> Flow[dict[str, Any] | None]:
        response = yield from self._read(f"/{secret}", query, terms)
        if response.status == 404:
            return None
        if response.status == 403 and query is not _NAMES_ONLY:
            yield from self._entry(secret, _NAMES_ONLY, terms)  # succeeds if only the value is hidden
            raise make_hidden_value_error()
        if not response.ok:
            raise translate(response)
        return response.body.get("secret") or {}

    def _read(self, path: str, query: Mapping[str, str], terms: Terms) -> Flow[RestResponse]:
        return self._request("GET", path, {"includeImports": "false", **query}, terms)

    def _change(self, method: str, params: Mapping[str, Any], terms: Terms) -> Flow[RestResponse]:
        response = yield from self._request(method, "/batch", params, terms)
        if "approval" in response.body:
            raise AccessDeniedError(
                "the change requires approval and has not been applied yet",
                hint="approve the change request in Infisical",
                store=STORE,
            )
        return response

    def _request(self, method: str, path: str, params: Mapping[str, Any], terms: Terms) -> Flow[RestResponse]:
        parameters = {**self._identity.folder_params(), **params}
        if self._has_version_4:
            response = yield from self._send(method, f"/v4/secrets{path}", parameters, terms)
            if response.kind != NO_ROUTE:
                return response
            self._has_version_4 = False
        path = f"{path}/raw" if path == "/batch" else f"/raw{path}"
        parameters = {_V3_PARAMETER_NAMES.get(name, name): value for name, value in parameters.items()}
        return (yield from self._send(method, f"/v3/secrets{path}", parameters, terms))

    def _send(self, method: str, path: str, parameters: Mapping[str, Any], terms: Terms) -> Flow[RestResponse]:
        if method == "GET":
            return self._api.request(method, f"{path}?{urlencode(parameters)}", terms)
        return self._api.request(method, path, terms, parameters)


def _format_revision(entry: Mapping[str, Any]) -> str:
    """A text that identifies the last version; a secret that was deleted and made again has a new identifier."""
    return f"{entry.get('id')}/{entry.get('version')}"


def _extract_value(entry: Mapping[str, Any]) -> Secret:
    value = entry.get("secretValue")
    if entry.get("secretValueHidden") or not isinstance(value, str):
        raise make_hidden_value_error()
    return Secret(value)


def _check_round_trip(text: str, existing: Container[str]) -> None:
    """Check that Infisical would return the text unchanged.

    Args:
        existing: the folder's secrets.

    Raises:
        ArgumentValueError: it would be read as another value, now or as soon as there is a secret of that name.
    """
    if any("." in name or name in existing or has_doppler_reference(f"${{{name}}}") for name in references(text)):
        raise ArgumentValueError(
            "the value contains ${NAME}, which Infisical treats as a reference to another secret",
            hint="use `infisical secrets set` to create a reference; to keep the text literally, use another store",
        )
    if text.strip(_TRIMMED_WHITESPACE) + "\n" * text.endswith("\n") != text:
        raise ArgumentValueError(
            "Infisical would strip the whitespace around this value (it keeps only one trailing newline)",
            hint="remove the whitespace, or encode the value, for example with base64",
        )
