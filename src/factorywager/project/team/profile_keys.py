"""Recognize a key that was added to a restricted profile, and not to the team."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, cast

from factorywager.errors import FactoryWagerError
from factorywager.model.operation import Verb

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.project.resolver import Resolver
    from factorywager.project.sources.store_source import StoreSource
    from factorywager.stores.store import Store, Terms
    from factorywager.stores.team.store import TeamStore


def has_profile_key(resolver: Resolver) -> Flow[bool]:
    """Whether the user's key opens a restricted profile, but not the team's main file."""
    name = next((name for name, keys in resolver.manifest.sources.items() if keys["kind"] == "team"), None)
    if name is None:
        return False

    def ask(store: Store, terms: Terms) -> Flow[bool]:
        return cast("TeamStore", store).admin.has_profile_key(terms)

    with suppress(FactoryWagerError):  # reading the values reports it
        team = cast("StoreSource", resolver.open_sources()[name]).operations
        return (yield from team.internally("checked which team files the key opens").administer(Verb.STATUS, ask))
    return False
