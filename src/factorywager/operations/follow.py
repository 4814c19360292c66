"""Resolve stored values that are ``fw://`` references to the values that they refer to."""

from collections.abc import Collection, Mapping

from factorywager.errors import AccessDeniedError, ConflictError, CorruptError
from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.model.ref import is_reserved
from factorywager.model.reference import MAX_REFERENCE_LENGTH, SCHEME, Reference, parse
lazy from factorywager.model.embedded_references import find_references, replace_references
lazy from factorywager.model.fields import InvalidValueError, extract_field
lazy from factorywager.stores.abilities import no_version
lazy from factorywager.stores.registry import open_store_by_name

from . import Operations

_SCHEME = SCHEME.encode()


def read(operations: Operations, reference: Reference) -> Flow[Secret]:
    """The value that a reference names, or its part; it may be a reference in its turn.

    Raises:
        NotFoundError: there is no such entry, or not this version of it.
        ArgumentValueError: the store keeps no versions, or there is no such provider.
        CorruptError: the value is not JSON, or has no such field.
    """
    if reference.provider is not None:
        other = operations.on(open_store_by_name(reference.provider))
        try:
            return (yield from _read(other, reference))
        finally:
            other.close()
    return (yield from _read(operations, reference))


def _read(operations: Operations, reference: Reference) -> Flow[Secret]:
    ref, _, field, version = reference
    if version is None:
        value = yield from operations.require(ref)
    else:
        previous = yield from operations.get_version(ref, version)
        if previous is None:
            is_stored = yield from operations.exists(ref)
            raise no_version(operations.name, ref, version) if is_stored else operations.missing(ref)
        value = previous
    return value if field is None else select_field(operations, ref, value, field)


def select_field(operations: Operations, ref: Ref, value: Secret, field: str) -> Secret:
    """Return the field of a value that a JSON pointer selects, and wipe the value.

    Raises:
        CorruptError: the value is not JSON, or has no such part.
    """
    try:
        with value.bytes as view:
            return Secret(extract_field(bytes(view), field))
    except InvalidValueError as error:
        raise operations.error(CorruptError, f"the value {error}", ref) from None
    finally:
        value.wipe()


def follow(operations: Operations, value: Secret, within: Collection[str] | None = None) -> Flow[Secret]:
    """The value itself, or that of the entry it refers to, which may refer to another one.

    A reference that was followed is wiped.

    Args:
        within: the services that the value itself may refer to, if it is not from the store: a file or a variable must
            not choose which of the user's entries this program reads.  ``None`` is every service, for values that the
            user has stored.

    Raises:
        NotFoundError: it refers to an entry that does not exist.
        ConflictError: the references lead in a circle.
        CorruptError: it begins like a reference and is not one.
        AccessDeniedError: it refers to an entry that belongs to this program itself, or of a service not ``within``.
    """
    seen: list[Reference] = []
    while (text := get_reference_text(value)) is not None:
        value.wipe()
        reference = parse(text)
        if reference in seen:
            raise operations.error(
                ConflictError,
                "circular reference",
                reference.ref,
                hint="store the actual value in one of these secrets: "
                + ", ".join(str(visited.ref) for visited in seen),
            )
        seen.append(reference)

        reject_reserved_service(operations, reference.ref.service)
        if within is not None and reference.ref.service not in within:
            raise operations.error(
                AccessDeniedError,
                "a reference from outside the store points to a service that is not allowed",
                reference.ref,
                hint="if you trust the variable, add the service to `HybridConfig(services=…)`",
            )

        within = None
        value = yield from read(operations, reference)
    return value


def resolve_references[K](operations: Operations, texts: Mapping[K, str]) -> Flow[dict[K, str]]:
    """Texts with values in the place of their references, which `migrate --replace` leaves in the files of tools.

    Raises:
        NotFoundError, ConflictError, CorruptError, AccessDeniedError: as `follow`.
    """
    resolved = dict(texts)
    for key, text in texts.items():
        if SCHEME in text:
            values = {}
            for reference in find_references(text):
                reject_reserved_service(operations, reference.ref.service)
                value = yield from follow(operations, (yield from read(operations, reference)))
                values[reference] = operations.text(reference.ref, value)
            resolved[key] = replace_references(text, values)
    return resolved


def reject_reserved_service(operations: Operations, service: str) -> None:
    """Reject reserved services: an untrusted file must not be able to reach a vault's key.

    Raises:
        AccessDeniedError: the service belongs to this program itself.
    """
    if is_reserved(service):
        raise operations.error(
            AccessDeniedError,
            "this service is reserved for FactoryWager's internal use "
            "and cannot be read through a reference or a project",
            service,
        )


def get_reference_text(value: Secret) -> str | None:
    """The text of a value that is a reference.  Of any other value nothing leaves locked memory."""
    with value.bytes as view:
        if len(view) > MAX_REFERENCE_LENGTH or view[: len(_SCHEME)] != _SCHEME:
            return None
    return value.reveal()
