"""`Responder`: answers one request from a `ForwardedSecrets`, and records the read in the audit log."""

from base64 import b64encode
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any, Final

from factorywager.errors import AccessDeniedError, FactoryWagerError
from factorywager.flow import Flow, blocking
from factorywager.model import Ref, Secret
from factorywager.model.operation import Verb
from factorywager.model.partial_values import PartialValues
from factorywager.operations import Operations
from factorywager.stores.forwarded.protocol import VARIABLES_PREFIX, decode_message, encode_message
from factorywager.stores.store import Store, Terms

from .snapshot import ForwardedSecrets

_MAX_REJECTED: Final = 20  # names in one audit record; the other side chooses them


class Responder:
    """Answers the other side's requests, and records them in the audit log.

    Args:
        operations: the store that the values came from. Only its audit log is used.
    """

    def __init__(self, snapshot: ForwardedSecrets, operations: Operations) -> None:
        self._snapshot = snapshot
        self._audited = Operations(operations.store, timeout=operations.timeout, caller=operations.caller)

    def answer_request(self, line: bytes) -> bytes:
        try:
            return encode_message(self._dispatch_request(decode_message(line)))
        except FactoryWagerError as error:
            problem = f"the read could not be recorded in the audit log ({error.code})"
        except ValueError:  # the other side recognizes a different version by the one in this response
            problem = "invalid request"
        return encode_message({"error": problem})

    def _dispatch_request(self, request: dict[str, Any]) -> dict[str, Any]:
        match request:
            case {"op": "list", "service": str() | None as service}:
                return {"entries": self._list_entries(service)}
            case {"op": "get", "service": str(service), "names": None}:
                if service not in self._snapshot.stored and not self._snapshot.list_entries(service):
                    return {"error": "this service was not forwarded"}
                return self._read_values(self._snapshot.list_entries(service))
            case {"op": "get", "service": str(service), "names": list(names)}:
                if all(isinstance(name, str) for name in names):
                    return self._read_values([Ref(service, name) for name in dict.fromkeys(names)])
        raise ValueError

    def _list_entries(self, service: str | None) -> list[dict[str, str | None]]:
        return [
            {"service": ref.service, "name": ref.name, "expires": _format_expiry(self._snapshot.values[ref])}
            for ref in self._snapshot.list_entries(service)
        ]

    def _read_values(self, refs: Sequence[Ref]) -> dict[str, Any]:
        snapshot = self._snapshot
        values = {ref: snapshot.values[ref] for ref in refs if ref in snapshot.values}
        rejected = [ref for ref in refs if snapshot.is_rejected(ref)]

        # If the audit log cannot be written, these raise, and no value is sent.
        for service, service_values in self._group_by_origin(values).items():
            self._record_read(service, service_values)
        self._record_rejection([ref for ref in rejected[:_MAX_REJECTED] if Ref.possible(*ref)])

        encoded = {}
        for ref, value in values.items():
            with value.bytes as view:
                encoded[ref.name] = {"value": b64encode(view).decode(), "expires": _format_expiry(value)}
        held_back = [ref.name for ref in refs if ref in snapshot.held_back]
        return {"values": encoded, "refused": [ref.name for ref in rejected], "held_back": held_back}

    def _group_by_origin(self, values: Mapping[Ref, Secret]) -> dict[str, dict[str, Secret]]:
        """Group values by service and name for the audit log, which lists a variable under its entry in the store."""
        by_service: dict[str, dict[str, Secret]] = {}
        for ref, value in values.items():
            service, name = self._snapshot.origins.get(ref, ref)
            by_service.setdefault(service, {})[name] = value
        return by_service

    def _record_read(self, service: str, values: Mapping[str, Secret]) -> None:
        def copy_values(store: Store, terms: Terms) -> Flow[PartialValues[Secret]]:
            yield from ()
            # Return copies, because a failed audit wipes them.
            return PartialValues({name: Secret(value.bytes) for name, value in values.items()})

        for copy in blocking.run(self._audited.administer(Verb.GET_MANY, copy_values, service, *values)).values():
            copy.wipe()

    def _record_rejection(self, refs: Sequence[Ref]) -> None:
        def reject(store: Store, terms: Terms) -> Flow[None]:
            yield from ()
            raise AccessDeniedError("not forwarded")

        if refs and not refs[0].service.startswith(VARIABLES_PREFIX):  # the other side goes on to ask for the entries
            with suppress(AccessDeniedError):
                names = [ref.name for ref in refs]
                blocking.run(self._audited.administer(Verb.GET_MANY, reject, refs[0].service, *names))


def _format_expiry(value: Secret) -> str | None:
    return None if value.expires is None else value.expires.isoformat()
