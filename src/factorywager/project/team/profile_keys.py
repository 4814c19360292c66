"""Recognize a key that was added to a restricted profile, and not to the team."""

from typing import TYPE_CHECKING, cast

from factorywager.errors import FactoryWagerError
from factorywager.model.operation import Verb
from factorywager.project.manifest.deployed_profiles import is_deployed_profile
lazy from factorywager.stores.team.profiles import ProfileKeyError

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.project.resolver import Resolver
    from factorywager.project.sources.store_source import StoreSource
    from factorywager.stores.store import Store, Terms
    from factorywager.stores.team.store import TeamStore


def has_profile_key(resolver: Resolver) -> Flow[bool]:
    """Whether the user's key opens a restricted profile, but not the team's main file."""
    return (yield from _try_main_file(resolver)) is not None


def reject_profile_key(resolver: Resolver) -> Flow[None]:
    """Stop a server that has forgotten its profile.

    Raises:
        ProfileKeyError: no deployment's profile is selected, and the key opens only restricted ones.
    """
    profiles = resolver.manifest.profiles
    if any(map(is_deployed_profile, profiles)):
        return
    error = yield from _try_main_file(resolver)
    if error is not None and profiles[-1] not in error.own_profiles:  # a profile such as `ci` may be restricted too
        raise error


def _try_main_file(resolver: Resolver) -> Flow[ProfileKeyError | None]:
    """Return the error that a profile key gets. It never prompts, and reading the values reports any other error."""
    name = next((name for name, keys in resolver.manifest.sources.items() if keys["kind"] == "team"), None)
    if name is None:
        return None

    def check(store: Store, terms: Terms) -> Flow[None]:
        return cast("TeamStore", store).admin.check_key(terms)

    try:
        team = cast("StoreSource", resolver.open_sources()[name]).operations.unprompted()
        team.interactive = False
        yield from team.internally("checked which team files the key opens").administer(Verb.STATUS, check)
    except FactoryWagerError as error:
        return error if isinstance(error, ProfileKeyError) else None
    return None
