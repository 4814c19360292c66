"""What each kind of operation (a *verb*) does with a store. Most are in `entries`.

A module is imported when one of its verbs is first used: all together would add 4 % to a `get`.
"""

from typing import TYPE_CHECKING

from factorywager.errors import ArgumentValueError
lazy from factorywager.stores.abilities import Lists

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.model import Info, Ref
    from factorywager.stores.store import Store, Terms


def list_entries(store: Store, terms: Terms, service: str | None) -> Flow[list[Info]]:
    """The action of ``list``, which several of the modules need."""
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
