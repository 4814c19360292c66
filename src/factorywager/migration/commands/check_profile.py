"""The part of `fw check` that names the secrets that the selected profile only inherits."""

from __future__ import annotations

from typing import TYPE_CHECKING

from factorywager.model.plurals import join_first

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from factorywager.cli.session import Session
    from factorywager.project.outcome import ValueOutcome
    from factorywager.project.resolver import Resolver


def find_inherited(session: Session, resolver: Resolver, outcomes: Mapping[str, ValueOutcome]) -> dict[str, str]:
    """The secrets whose stored value belongs to a profile that the selected one inherits from, each with its name."""
    manifest = resolver.manifest
    selected = session.settings.profiles
    parents = [profile for profile in manifest.profiles[:-1] if profile not in selected]
    if not parents or any(outcome.is_restricted for outcome in outcomes.values()):
        return {}
    from factorywager.project.inventory import take_inventory

    secrets = [name for name, outcome in outcomes.items() if outcome.is_present and outcome.declaration.secret]
    inherited = {}
    for place in session.run(take_inventory(resolver, secrets, everywhere=False)).places:
        if place.is_used and place.ref is not None and place.ref.service in manifest.services:
            profile = manifest.find_profile(place.ref.service)
            if profile in parents:
                inherited[place.variable] = profile
    return inherited


def describe_inherited(inherited: Mapping[str, str], app: str | None = None) -> Iterator[str]:
    """Yield a line for each profile in a result of `find_inherited`."""
    place = f" in {app}" if app else ""
    for profile in dict.fromkeys(inherited.values()):
        names = [name for name, parent in inherited.items() if parent == profile]
        yield f"Inherited from the profile {profile}{place}: {join_first(names)}."
