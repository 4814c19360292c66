"""Parse a server's responses: its availability, the fields of an entry, and the entry's versions.

In a three-node cluster of OpenBao 2.7, a standby serves reads itself, rejects a compare-and-set if it has not
replicated the latest version, and returns 307 or 500 during an election. A write that returned 5xx may have been
applied.
"""

import base64
import json
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from typing import Any, Final, Literal

from factorywager.errors import CorruptError, StoreError
from factorywager.model.info import Version
from factorywager.model.named_tuple import NamedTuple

VALUE_FIELD: Final = "value"
"""The field that holds an entry's value: ``bao kv get -field=value``."""

_RETRY_STATUSES: Final = frozenset({307, 412, 429, 472, 473})
_UPGRADING: Final = ("Upgrading from non-versioned", "Waiting for the primary to upgrade")  # a moment after a mount
_MALFORMED_ERRORS: Final = (AttributeError, KeyError, OverflowError, TypeError, ValueError)
_CAS_MISMATCH: Final = "check-and-set parameter did not match"
_UNREACHABLE_INDEX: Final = str(1 << 62)  # changes; a cluster counts them in 64 bits


class OpenBaoResponse(NamedTuple):
    """One response from one server, or the reason why there was none.

    Attributes:
        status: the HTTP status; 0 if the server was unreachable, and 504 if it timed out.
        body: the JSON document; empty if there was none.
        failure: why there was no response.
        retry_after: the seconds in ``Retry-After``; ``None`` if the header is missing.
    """

    status: int
    body: Mapping[str, Any]
    failure: StoreError | None = None
    retry_after: float | None = None

    @property
    def errors(self) -> Sequence[str]:
        """The server's error messages.  They may quote what was sent, so they are compared and never shown."""
        errors = self.body.get("errors")
        return [error for error in errors if isinstance(error, str)] if isinstance(errors, list) else []

    @property
    def data(self) -> Mapping[str, Any]:
        """The data that was asked for."""
        data = self.body.get("data")
        return data if isinstance(data, dict) else {}

    @property
    def ok(self) -> bool:
        """Whether the server did what it was asked to."""
        return 200 <= self.status < 300

    @property
    def availability(self) -> Literal["yes", "later", "no"]:
        """``yes``: this response is final; ``later``: retry here or on another server; ``no``: try another server."""
        if self.status in (0, 501) or (self.status == 503 and any("sealed" in error for error in self.errors)):
            return "no"
        if self.too_long:
            return "yes"
        if self.status in _RETRY_STATUSES or self.status >= 500:
            return "later"
        return "later" if self.status == 400 and self.has_error(*_UPGRADING) else "yes"

    @property
    def is_cas_mismatch(self) -> bool:
        """Whether a compare-and-set was refused, rightly or not."""
        return self.status == 400 and self.has_error(_CAS_MISMATCH)

    @property
    def unauthorized(self) -> bool:
        """Whether a policy does not allow this, or the token is not valid, or there is none."""
        return self.status == 403 or (self.status == 400 and self.has_error("missing client token"))

    @property
    def too_long(self) -> bool:
        """Whether the value is more than the server can keep.  Raft's limit is reported with 500."""
        return self.status == 413 or self.has_error("value being too large")

    @property
    def absent(self) -> bool:
        """Whether there is no such thing.  A 404 with a text means that there is no such engine or namespace."""
        return self.status == 404 and not self.errors

    def has_error(self, *texts: str) -> bool:
        """Whether one of these texts is among the errors."""
        return any(text in error for error in self.errors for text in texts)


class EntryState(NamedTuple):
    """The state of an entry.

    Attributes:
        version: the number of its last version, deleted or not, which a compare-and-set names; 0 if there is none.
        fields: what it holds; ``None`` if it is absent or deleted.
        written: when that version was written, as the server has it.
    """

    version: int
    fields: Mapping[str, Any] | None
    written: str = ""

    @property
    def revision(self) -> str | None:
        """The revision, as in `parse_revision`.

        It includes the time, because deleting the metadata resets the version.
        """
        return None if self.fields is None else f"{self.version}@{self.written}"


def parse_response(status: int, body: bytes | bytearray) -> OpenBaoResponse:
    """The response with that status and body; a body that is no JSON object (a proxy's page) counts as none."""
    try:
        document = json.loads(body) if body else {}
    except ValueError, RecursionError:
        document = None
    if not isinstance(document, dict):
        return OpenBaoResponse(502 if 200 <= status < 300 else status, {})
    return OpenBaoResponse(status, document)


def parse_entry(response: OpenBaoResponse) -> EntryState:
    """The entry in a response to ``GET data/PATH`` with status 200 or 404.

    Raises (as all that follow):
        CorruptError: the response is not in the KV engine's format.
    """
    metadata, fields = response.data.get("metadata"), response.data.get("data")
    version = metadata.get("version") if isinstance(metadata, dict) else None
    if response.ok and not (isinstance(fields, dict) and isinstance(version, int)):
        raise _make_malformed_error("entry")
    written = metadata.get("created_time") if isinstance(metadata, dict) else None
    return EntryState(
        version if isinstance(version, int) else 0, fields if isinstance(fields, dict) else None, str(written)
    )


def extract_text(fields: Mapping[str, Any]) -> str:
    """An entry's value: the field ``value``, or else all fields, as a JSON object."""
    value = fields.get(VALUE_FIELD, fields)
    return value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)


def list_readable_versions(metadata: Mapping[str, Any]) -> list[Version]:
    """Return the versions that can still be read, oldest first, from a response to ``GET metadata/PATH``."""
    try:
        now = _now()
        return [
            Version(int(number), parse_time(version["created_time"]), int(number) == metadata["current_version"])
            for number, version in sorted(metadata["versions"].items(), key=lambda item: int(item[0]))
            if not version["destroyed"] and (not version["deletion_time"] or parse_time(version["deletion_time"]) > now)
        ]
    except _MALFORMED_ERRORS:
        raise _make_malformed_error("secret metadata") from None


def parse_dates(metadata: Mapping[str, Any]) -> tuple[datetime, datetime | None] | None:
    """The dates of an entry's creation and last write, from its metadata; ``None`` if it is deleted."""
    versions = list_readable_versions(metadata)
    try:
        return (
            (parse_time(metadata["created_time"]), versions[-1].written) if versions and versions[-1].current else None
        )
    except _MALFORMED_ERRORS:
        raise _make_malformed_error("secret metadata") from None


def parse_revision(metadata: Mapping[str, Any]) -> str | None:
    """The state of an entry, of its metadata; ``None`` if it is deleted."""
    try:
        number = metadata["current_version"]
        last = metadata["versions"].get(str(number))  # an entry may have metadata only
        if last is None or last["destroyed"] or (last["deletion_time"] and parse_time(last["deletion_time"]) <= _now()):
            return None
        return f"{number}@{last['created_time']}"
    except _MALFORMED_ERRORS:
        raise _make_malformed_error("secret metadata") from None


def parse_names(response: OpenBaoResponse) -> list[str]:
    """The names in a folder, from a response to ``LIST metadata/PATH``; none if there is no such folder."""
    names = [] if response.absent else response.data.get("keys")
    if not isinstance(names, list) or not all(isinstance(name, str) for name in names):
        raise _make_malformed_error("list of secrets")
    return names


def parse_time(text: str) -> datetime:
    """A time as the server writes it (RFC 3339, nanoseconds), in UTC."""
    return datetime.fromisoformat(text).astimezone(UTC)


def _now() -> datetime:
    return datetime.now(UTC)


def _make_malformed_error(what: str) -> CorruptError:
    return CorruptError(
        f"unexpected response from the server: invalid {what} for a KV engine",
        hint="check BAO_ADDR and any proxy in front of the server",
    )


def make_future_index(index: str) -> str:
    """Turn an ``X-Vault-Index`` into one that the cluster will never reach.

    A standby that receives it forwards the request to the leader. OpenBao 2.7 writes the index as a Base64-encoded JSON
    object. An index in another format is returned unchanged, and then only rules out older states.
    """
    try:
        decoded = json.loads(base64.b64decode(index, validate=True))
        if not isinstance(decoded["cluster"], str) or not decoded["value"].isdecimal():
            return index
    except AttributeError, KeyError, TypeError, ValueError:
        return index
    return base64.b64encode(json.dumps({**decoded, "value": _UNREACHABLE_INDEX}).encode()).decode()
