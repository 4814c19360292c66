"""Write an entry, read it back, and compare: after a success, the store holds exactly this value."""

from collections.abc import Callable, Mapping

from factorywager.errors import ConflictError, PlatformError
from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.stores.store import PLAIN, Options

from . import Operations


def create(operations: Operations, ref: Ref, value: Secret) -> Flow[None]:
    """Store a copy of the value if the entry is absent, read the entry and compare.

    Raises:
        ConflictError: the entry holds a different value.
    """
    # get_or_create wipes what it stores, so it takes a copy
    stored = yield from operations.stored().get_or_create(ref, lambda: Secret(value.bytes))
    if not _is_same(operations, ref, stored, value):
        raise operations.error(
            ConflictError,
            "another process just stored a different value",
            ref,
            hint="check the current value, then try again",
        )


def get_or_create(operations: Operations, ref: Ref, make: Callable[[], Secret]) -> Flow[Secret]:
    """The entry's value; if there is none, one is made and stored first.

    It is what the store returns after writing: of two programs that make it at the same time, both get one value.

    Raises:
        PlatformError: the store lost it, or returns a different value at a second look.
    """
    stored = yield from operations.get_or_create(ref, make)
    reread = yield from operations.require(ref)
    if not _is_same(operations, ref, reread, stored):
        stored.wipe()
        raise operations.error(
            PlatformError, "verification failed: the store returned a different value from the one written", ref
        )
    return stored


def overwrite(operations: Operations, ref: Ref, value: Secret, options: Options = PLAIN) -> Flow[None]:
    """Store a copy of the value, read it back and compare.

    Raises:
        PlatformError: the store returns a different value.
    """
    yield from operations.set(ref, Secret(value.bytes), options)  # set wipes what it stores
    stored = yield from operations.stored().require(ref)
    if not _is_same(operations, ref, stored, value):
        raise operations.error(
            PlatformError, "verification failed: the store returned a different value from the one written", ref
        )


def overwrite_many(
    operations: Operations, service: str, values: Mapping[str, Secret], options: Options = PLAIN
) -> Flow[None]:
    """Like `overwrite`, with one write and one read for all."""
    yield from operations.set_many(service, {name: Secret(value.bytes) for name, value in values.items()}, options)
    stored = yield from operations.stored().get_many(service, list(values))
    wrong = [
        name
        for name, value in values.items()
        if name not in stored or not _is_same(operations, Ref(service, name), stored[name], value)
    ]
    if wrong:
        message = "verification failed: the store returned a different value from the one written"
        raise operations.error(PlatformError, message, Ref(service, wrong[0]))


def _is_same(operations: Operations, ref: Ref, stored: Secret, value: Secret) -> bool:
    """Compare, and wipe what was read back."""
    try:
        return operations.is_same(ref, stored, value)
    finally:
        stored.wipe()
