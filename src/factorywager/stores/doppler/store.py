"""`DopplerStore`: entries in a config of Doppler."""

import builtins
import hashlib
import hmac
from collections.abc import Mapping, Sequence
from typing import Any, Final, Literal
from urllib.parse import urlencode

from factorywager.errors import AccessDeniedError, ArgumentValueError, StoreError
from factorywager.flow import Flow
from factorywager.model import Info, Ref, Secret
from factorywager.model.partial_values import PartialValues
from factorywager.stores.abilities import revised
from factorywager.stores.interpolation import has_doppler_reference as refers
from factorywager.stores.remote import BatchWriteMixin, find_ignored_writes
from factorywager.stores.rest import RestClient, RestResponse, RestStore
from factorywager.stores.store import Terms

from .identity import SERVICE_TOKEN_PREFIX, DopplerIdentity
from .names import decode_ref, encode_secret_name
from .translate import STORE, parse_response, translate

_NO_DYNAMIC_SECRETS: Final = {"include_dynamic_secrets": "false"}  # reading a dynamic secret would create it
_CONFIG_NAMES: Final = ("DOPPLER_PROJECT", "DOPPLER_CONFIG")


class DopplerStore(RestStore, BatchWriteMixin):
    """Secrets of one config.

    Args:
        address: the part after ``doppler://`` in the store's name; empty for the config that the environment names.
    """

    name = STORE
    text_only: Literal[True] = True

    def __init__(self, address: str = "") -> None:
        self._identity = DopplerIdentity(address)
        self._api = RestClient(self._identity, parse_response, translate)

    def locate(self, service: str, terms: Terms) -> Flow[builtins.list[str]]:
        """See `remote.Locates`. A service token selects the config, whose names Doppler adds to its secrets."""
        entries = yield from self._values(terms, {"secrets": ",".join(_CONFIG_NAMES)})
        names = [entries.get(secret, {}).get("computed") or "" for secret in _CONFIG_NAMES]
        if not all(names):
            return []

        # The host is left out: Doppler has a single API, so another address is a proxy for it.
        locations = [" ".join(names)]
        # A service token stays with its config if that is renamed. Other tokens open several configs.
        access = yield from self._identity.access(terms)
        if access.token.startswith(SERVICE_TOKEN_PREFIX):
            locations.append(hashlib.sha256(access.token.encode()).hexdigest())
        return locations

    # --- one entry ----------------------------------------------------------------------------

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]:
        secret = encode_secret_name(ref)
        return _extract_value((yield from self._values(terms, {"secrets": secret})).get(secret))

    # --- several ------------------------------------------------------------------------------

    def list(self, service: str | None, terms: Terms) -> Flow[builtins.list[Info]]:
        return self._build_infos(map(decode_ref, (yield from self._names(terms))), service)

    def get_many(self, service: str, names: Sequence[str] | None, terms: Terms) -> Flow[dict[str, Secret]]:
        """One request, for the whole config."""
        values: PartialValues[Secret] = PartialValues()
        for secret, entry in (yield from self._values(terms)).items():
            ref = decode_ref(secret)
            if ref is None or ref.service != service or (names is not None and ref.name not in names):
                continue
            try:
                value = _extract_value(entry)
            except AccessDeniedError as error:
                values.unreadable[ref.name] = error
                continue
            if value is not None:
                values[ref.name] = value
        return values

    def write(self, values: Mapping[Ref, Secret], terms: Terms) -> Flow[Mapping[Ref, StoreError]]:
        written = {encode_secret_name(ref): _encode_value(value) for ref, value in values.items()}
        config_secrets = yield from self._change(written, terms)
        current = {secret: raw for secret, entry in config_secrets.items() if isinstance(raw := entry.get("raw"), str)}
        return find_ignored_writes({encode_secret_name(ref): ref for ref in values}, written, current, "Doppler")

    def remove(self, refs: Sequence[Ref], terms: Terms) -> Flow[builtins.set[str]]:
        existing = {encode_secret_name(ref) for ref in refs}.intersection((yield from self._names(terms)))
        if existing:
            yield from self._change(dict.fromkeys(existing), terms)
        return existing

    # --- changes from a known state -----------------------------------------------------------

    def revisions(self, service: str, terms: Terms) -> Flow[dict[str, str]]:
        """Doppler numbers a config's changes, and not those of a secret, so a secret's value identifies its state."""
        revisions = {}
        for secret, entry in (yield from self._values(terms)).items():
            ref = decode_ref(secret)
            if ref is not None and ref.service == service:
                revisions[ref.name] = yield from self._compute_revision(entry, terms)
        return {name: state for name, state in revisions.items() if state is not None}

    def revise(self, ref: Ref, value: Secret | None, revision: str | None, terms: Terms) -> Flow[str | None]:
        """Doppler makes a change only if the secret has the value that the request names."""
        secret, text = encode_secret_name(ref), None if value is None else _encode_value(value)
        before = (yield from self._values(terms, {"secrets": secret})).get(secret)
        known = yield from self._compute_revision(before, terms)
        if known != revision:
            raise revised(STORE, ref)

        change: dict[str, Any] = {"name": secret, "originalName": secret if known else None, "value": text}
        if before is not None and isinstance(before.get("raw"), str):
            change["originalValue"] = before["raw"]
        if text is None:
            change["shouldDelete"] = True
        response = yield from self._api.request("POST", self._path("/secrets"), terms, {"change_requests": [change]})

        current = (yield from self._values(terms, {"secrets": secret})).get(secret)
        state = yield from self._compute_revision(current, terms)
        if (None if state is None else (current or {}).get("raw")) == text:  # also if the response was lost
            return state
        if response.ok or state != revision:
            raise revised(STORE, ref)
        raise translate(response)

    def _compute_revision(self, entry: Mapping[str, Any] | None, terms: Terms) -> Flow[str | None]:
        """A text that identifies a secret's value, which cannot be guessed without the token."""
        if entry is None or not any(entry.values()):
            return None
        access = yield from self._identity.access(terms)
        return hmac.new(access.token.encode(), str(entry.get("raw")).encode(), "sha256").hexdigest()

    # --- the service --------------------------------------------------------------------------

    def _names(self, terms: Terms) -> Flow[builtins.list[str]]:
        response = yield from self._request("GET", "/secrets/names", terms, _NO_DYNAMIC_SECRETS)
        return response.body.get("names") or []

    def _values(self, terms: Terms, query: Mapping[str, str] | None = None) -> Flow[dict[str, dict[str, Any]]]:
        response = yield from self._request("GET", "/secrets", terms, {**_NO_DYNAMIC_SECRETS, **(query or {})})
        return response.body.get("secrets") or {}

    def _change(self, secrets: Mapping[str, str | None], terms: Terms) -> Flow[Mapping[str, Mapping[str, Any]]]:
        """Change secrets, of which ``None`` deletes one; returns the contents of the config after that."""
        response = yield from self._request("POST", "/secrets", terms, body={"secrets": secrets})
        return response.body.get("secrets") or {}

    def _request(
        self,
        method: str,
        path: str,
        terms: Terms,
        query: Mapping[str, str] | None = None,
        body: Mapping[str, Any] | None = None,
    ) -> Flow[RestResponse]:
        response = yield from self._api.request(method, self._path(path, query), terms, body)
        if not response.ok:
            raise translate(response)
        return response

    def _path(self, path: str, query: Mapping[str, str] | None = None) -> str:
        return f"{path}?{urlencode({**self._identity.config_params(), **(query or {})})}"


def _extract_value(entry: Mapping[str, Any] | None) -> Secret | None:
    """Return the value that an application would get; ``None`` if the entry is missing or all its fields are null."""
    if entry is None or not any(entry.values()):
        return None
    raw, computed = entry.get("raw"), entry.get("computed")
    if computed is None:
        raise AccessDeniedError(
            "the secret is restricted: only service tokens can read it",
            hint="create a service token for this config and set DOPPLER_TOKEN to it",
            store=STORE,
        )
    return Secret(computed if raw is None or refers(raw) else raw)


def _encode_value(value: Secret) -> str:
    """Return a value as the text to send to Doppler.

    Raises:
        ArgumentValueError: Doppler would return another value.
    """
    text = value.reveal()
    if refers(text):
        raise ArgumentValueError(
            "the value contains ${NAME}, which Doppler treats as a reference to another secret",
            hint="use `doppler secrets set` to create a reference; to keep the text literally, use another store",
        )
    return text
