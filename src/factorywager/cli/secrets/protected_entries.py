"""Find the protected secrets, to mark them in a listing."""

from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.errors import FactoryWagerError
from factorywager.middleware.verbs.protecting import can_protect
from factorywager.model import Ref
from factorywager.model.ref import PROTECTION_SERVICE

if TYPE_CHECKING:
    from collections.abc import Iterable

    from factorywager.flow import Flow
    from factorywager.operations import Operations


def has_protection_key(operations: Operations) -> Flow[bool]:
    """Whether the store can have protected secrets.  Unlike `find_protected_refs`, this loads no values."""
    store = yield from operations.serving(operations.terms())
    return can_protect(store.name) and bool((yield from operations.list(PROTECTION_SERVICE)))


def find_protected_refs(operations: Operations, services: Iterable[str]) -> Flow[set[Ref]]:
    """Return the protected secrets of these services, as far as the store tells without a prompt."""
    refs: set[Ref] = set()
    for service in sorted(set(services)):
        with suppress(FactoryWagerError):  # the Keychain may list an item that it only reads after a dialog
            names = yield from operations.find_protected(service)
            refs.update(Ref(service, name) for name in names)
    return refs
