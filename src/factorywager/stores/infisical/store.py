"""`InfisicalStore`: entries in a folder of Infisical.

It uses API version 4, and falls back to the deprecated version 3 (`deprecated-secret-router.ts`) on older servers.
"""

from __future__ import annotations

import builtins
from collections.abc import Container, Mapping, Sequence
from typing import Any, Final, Literal
from urllib.parse import urlencode

from ...errors import AccessDeniedError, ArgumentValueError, StoreError
from ...flow import Flow
from ...model import Info, Ref, Secret
from ...model.several import Several
from ..abilities import revised
from ..computed import references_of_infisical as references
from ..computed import refers_in_doppler
from ..google.names import ref_of, secret_of  # Infisical allows these names, too
from ..remote import AllAtOnce, each, kept
from ..rest import Answer, Rest, RestStore
from ..store import PLAIN, Terms
from .identity import InfisicalIdentity
from .translate import NO_ROUTE, STORE, hidden, parsed, translate

_TRIMMED: Final = "\t\n\v\f\r \xa0\u1680\u2028\u2029\u202f\u205f\u3000\ufeff" + "".join(map(chr, range(0x2000, 0x200B)))
_OF_VERSION_3: Final = {"projectId": "workspaceId", "includeImports": "include_imports"}
_AS_WRITTEN: Final = {"expandSecretReferences": "false"}
_COMPUTED: Final = {"expandSecretReferences": "true"}
_NAMES: Final = {"expandSecretReferences": "false", "viewSecretValue": "false"}


class InfisicalStore(RestStore, AllAtOnce):
    """Secrets of one folder.

    Args:
        place: the part after ``infisical://`` in the store's name; empty for the project that the environment names.

    .. versionadded:: 1.4
    """

    name = STORE
    text_only: Literal[True] = True

    def __init__(self, place: str = "") -> None:
        self._identity = InfisicalIdentity(place)
        self._api = Rest(self._identity, parsed, translate)
        self._has_version_4 = True

    # --- one entry ----------------------------------------------------------------------------

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]:
        secret = secret_of(ref)
        entry = yield from self._entry(secret, _AS_WRITTEN, terms)
        if entry is not None and references(entry.get("secretValue") or ""):
            entry = yield from self._entry(secret, _COMPUTED, terms)
        if entry is None:
            yield from self._entries(_NAMES, terms)  # fails if it is the project that is not there
            return None
        return _value(entry)

    # --- several ------------------------------------------------------------------------------

    def list(self, service: str | None, terms: Terms) -> Flow[builtins.list[Info]]:
        return self._infos(map(ref_of, (yield from self._entries(_NAMES, terms))), service)

    def get_many(self, service: str, names: Sequence[str] | None, terms: Terms) -> Flow[dict[str, Secret]]:
        """One request for the whole folder, and another one if values refer to others.

        Infisical refuses both if there is a single value that the identity may not read.
        """
        try:
            return (yield from self._together(service, names, terms))
        except AccessDeniedError:
            if names is None:
                names = [info.name for info in (yield from self.list(service, terms))]
        found: Several[Secret] = Several()

        def one(name: str) -> Flow[Secret | None]:
            try:
                return (yield from self.get(Ref(service, name), terms))
            except AccessDeniedError as error:
                found.unreadable[name] = error
                return None

        values = yield from each(names, one, terms, reads=True)
        found.update((name, value) for name, value in values.items() if value is not None)
        return found

    def _together(self, service: str, names: Sequence[str] | None, terms: Terms) -> Flow[Several[Secret]]:
        entries = yield from self._entries(_AS_WRITTEN, terms)
        wanted = {}
        for secret, entry in entries.items():
            ref = ref_of(secret)
            if ref is not None and ref.service == service and (names is None or ref.name in names):
                wanted[secret] = (ref.name, entry)
        computed = {}
        if any(references(entry.get("secretValue") or "") for _, entry in wanted.values()):
            computed = yield from self._entries(_COMPUTED, terms)
        found: Several[Secret] = Several()
        for secret, (name, entry) in wanted.items():
            try:
                found[name] = _value(
                    computed.get(secret, entry) if references(entry.get("secretValue") or "") else entry
                )
            except AccessDeniedError as error:
                found.unreadable[name] = error
        return found

    def write(self, values: Mapping[Ref, Secret], terms: Terms) -> Flow[Mapping[Ref, StoreError]]:
        """Infisical answers 200 as well where it keeps its own value, such as that of a secret that it rotates."""
        written = {secret_of(ref): value.reveal() for ref, value in values.items()}
        there = set(written)
        if any(map(references, written.values())):
            there.update((yield from self._entries(_NAMES, terms)))
        for text in written.values():
            _check(text, there)
        changes = [{"secretKey": secret, "secretValue": text} for secret, text in written.items()]
        answer = yield from self._change("PATCH", {"mode": "upsert", "secrets": changes}, terms)
        if not answer.done:
            raise translate(answer)
        now = {
            entry["secretKey"]: entry["secretValue"]
            for entry in answer.body.get("secrets") or ()
            if not entry.get("secretValueHidden") and isinstance(entry.get("secretValue"), str)
        }
        return kept({secret_of(ref): ref for ref in values}, written, now, "Infisical")

    def remove(self, refs: Sequence[Ref], terms: Terms) -> Flow[builtins.set[str]]:
        there = {secret_of(ref) for ref in refs}.intersection((yield from self._entries(_NAMES, terms)))
        if there:
            changes = [{"secretKey": secret, "type": "shared"} for secret in sorted(there)]
            answer = yield from self._change("DELETE", {"secrets": changes}, terms)
            # If an answer gets lost, the same request is refused the second time.
            if not answer.done and there.intersection((yield from self._entries(_NAMES, terms))):
                raise translate(answer)
        return there

    # --- changes from a known state -----------------------------------------------------------

    def revisions(self, service: str, terms: Terms) -> Flow[dict[str, str]]:
        entries = yield from self._entries(_NAMES, terms)
        found = {ref_of(secret): _state(entry) for secret, entry in entries.items()}
        return {ref.name: state for ref, state in found.items() if ref is not None and ref.service == service}

    def revision(self, ref: Ref, since: str | None, terms: Terms) -> Flow[str | None]:
        """See `remote.LooksUp`."""
        entry = yield from self._entry(secret_of(ref), _NAMES, terms)
        return None if entry is None else _state(entry)

    def revise(self, ref: Ref, value: Secret | None, revision: str | None, terms: Terms) -> Flow[str | None]:
        """Infisical has no conditional write, so the revision is checked first. A value that another program writes in
        between becomes the previous version.
        """
        secret = secret_of(ref)
        text = None if value is None else value.reveal()
        entry = yield from self._entry(secret, _NAMES, terms)
        if (None if entry is None else _state(entry)) != revision:
            raise revised(STORE, ref)
        if value is None:
            yield from self.remove([ref], terms)
            return None
        yield from self.set(ref, value, terms, PLAIN)
        entry = yield from self._entry(secret, _AS_WRITTEN, terms)
        if entry is None or entry.get("secretValue") != text:
            raise revised(STORE, ref)
        return _state(entry)

    # --- the service --------------------------------------------------------------------------

    def _entries(self, how: Mapping[str, str], terms: Terms) -> Flow[dict[str, dict[str, Any]]]:
        """The secrets of the folder itself, without those of imported folders or folders below, and without personal
        values."""
        answer = yield from self._read("", how, terms)
        if not answer.done:
            raise translate(answer)
        found = answer.body.get("secrets") or ()
        return {entry["secretKey"]: entry for entry in found if entry.get("type") != "personal"}

    def _entry(self, secret: str, how: Mapping[str, str], terms: Terms) -> Flow[dict[str, Any] | None]:
        answer = yield from self._read(f"/{secret}", how, terms)
        if answer.status == 404:
            return None
        if answer.status == 403 and how is not _NAMES:
            yield from self._entry(secret, _NAMES, terms)  # is allowed if it is the value that is refused
            raise hidden()
        if not answer.done:
            raise translate(answer)
        return answer.body.get("secret") or {}

    def _read(self, path: str, how: Mapping[str, str], terms: Terms) -> Flow[Answer]:
        return self._ask("GET", path, {"includeImports": "false", **how}, terms)

    def _change(self, method: str, what: Mapping[str, Any], terms: Terms) -> Flow[Answer]:
        answer = yield from self._ask(method, "/batch", what, terms)
        if "approval" in answer.body:
            raise AccessDeniedError(
                "the change requires approval and has not been applied yet",
                hint="approve the change request in Infisical",
                store=STORE,
            )
        return answer

    def _ask(self, method: str, path: str, what: Mapping[str, Any], terms: Terms) -> Flow[Answer]:
        asked = {**self._identity.folder(), **what}
        if self._has_version_4:
            answer = yield from self._send(method, f"/v4/secrets{path}", asked, terms)
            if answer.kind != NO_ROUTE:
                return answer
            self._has_version_4 = False
        path = f"{path}/raw" if path == "/batch" else f"/raw{path}"
        asked = {_OF_VERSION_3.get(name, name): value for name, value in asked.items()}
        return (yield from self._send(method, f"/v3/secrets{path}", asked, terms))

    def _send(self, method: str, path: str, asked: Mapping[str, Any], terms: Terms) -> Flow[Answer]:
        if method == "GET":
            return self._api.ask(method, f"{path}?{urlencode(asked)}", terms)
        return self._api.ask(method, path, terms, asked)


def _state(entry: Mapping[str, Any]) -> str:
    """A text that identifies the last version; a secret that was deleted and made again has a new identifier."""
    return f"{entry.get('id')}/{entry.get('version')}"


def _value(entry: Mapping[str, Any]) -> Secret:
    value = entry.get("secretValue")
    if entry.get("secretValueHidden") or not isinstance(value, str):
        raise hidden()
    return Secret(value)


def _check(text: str, there: Container[str]) -> None:
    """
    Args:
        there: the folder's secrets.

    Raises:
        ArgumentValueError: it would be read as another value, now or as soon as there is a secret of that name.
    """
    if any("." in name or name in there or refers_in_doppler(f"${{{name}}}") for name in references(text)):
        raise ArgumentValueError(
            "the value contains ${NAME}, which Infisical treats as a reference to another secret",
            hint="use `infisical secrets set` to create a reference; to keep the text literally, use another store",
        )
    if text.strip(_TRIMMED) + "\n" * text.endswith("\n") != text:
        raise ArgumentValueError(
            "Infisical would strip the whitespace around this value (it keeps only one trailing newline)",
            hint="remove the whitespace, or encode the value, for example with base64",
        )
