"""Find the variables that must not be deployed or pruned, because the user has seen something newer."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ..flow import Flow
    from .local_values import LocalValue
    from .resolver import Resolver


def find_older_variables(
    resolver: Resolver, values: Mapping[str, LocalValue], expected: Collection[str]
) -> Flow[dict[str, str]]:
    """Return the advice for each such variable. It replaces all advice to push or prune.

    Args:
        values: those that a target may get.
        expected: the variables that it has, or that the user has named, whether they are declared or not.
    """
    yield from ()
    found: dict[str, str] = {}
    if undeclared := [name for name in expected if name not in resolver.manifest.declarations]:
        from .newer_declarations import find_newer_declarations

        found |= find_newer_declarations(resolver.project, undeclared)
    return found
