"""What each kind of operation (a *verb*) does with a store. Most are in `entries`.

A module is imported when one of its verbs is first used: all together would add 4 % to a `get`.
"""

from importlib import import_module
from typing import TYPE_CHECKING, Any

from factorywager.errors import ArgumentValueError

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.model import Info, Ref
    from factorywager.stores.store import Store, Terms

    from . import entries, making, reading

__all__ = ["entries", "making", "reading"]


def list_entries(store: Store, terms: Terms, service: str | None) -> Flow[list[Info]]:
    """The action of ``list``, which several of the modules need."""
    from factorywager.stores.abilities import Lists

    if not isinstance(store, Lists):
        raise ArgumentValueError(f"the {store.name} store does not support listing secrets")
    return (yield from store.list(service, terms))


def exists(store: Store, terms: Terms, ref: Ref) -> Flow[bool]:
    """The action of ``exists``, which `get` needs in a project."""
    if hasattr(store, "exists") and store.exists is not None:  # `abilities.Probes`, without the import
        return bool((yield from store.exists(ref, terms)))
    value = yield from store.get(ref, terms)
    if value is not None:
        value.wipe()
    return value is not None


def __getattr__(name: str) -> Any:
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return import_module(f".{name}", __name__)  # which also makes it an attribute: this runs once for each
