"""Recognize a key that was added to a restricted profile, and not to the team."""

from __future__ import annotations

from contextlib import ExitStack
from typing import TYPE_CHECKING

from factorywager.errors import FactoryWagerError
from factorywager.stores.team.profiles import OutsiderError

from .older_checkout import _open_team

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.project.resolver import Resolver


def has_profile_key(resolver: Resolver) -> Flow[bool]:
    """Whether the user's key opens a restricted profile, but not the team's main file."""
    with ExitStack() as resources:
        try:
            if (team := _open_team(resolver, resources)) is not None:
                yield from team.list(resolver.manifest.services[-1])
        except FactoryWagerError as error:  # reading the values reports any other
            return isinstance(error, OutsiderError)
    return False
