"""Records which versions of an entry were the user's choice, so that a restored one is personal again.

A version is known by the time at which it was written, because a rename or `fw protect` gives it another number.
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.errors import FactoryWagerError
from factorywager.model import Ref

from .overrides import has_choice, read_record, write_record

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.model.info import Version
    from factorywager.operations import Operations


def record_current_version(own: Operations, ref: Ref) -> Flow[None]:
    """Record whether an entry's current version is a choice. Call this after the entry or its choice has changed."""
    times = _read_times(own.name, ref)
    is_chosen = has_choice(own.name, ref)
    if times or is_chosen:
        current = {str(version.written) for version in (yield from _list_versions(own, ref)) if version.current}
        _write_times(own.name, ref, times | current if is_chosen else times - current)


def was_chosen(own: Operations, ref: Ref, number: int) -> Flow[bool]:
    """Whether a version was the user's choice."""
    times = _read_times(own.name, ref)
    versions = (yield from _list_versions(own, ref)) if times else []
    latest = {str(version.written): version.number for version in versions}  # a keyring has only whole seconds
    return any(latest.get(time) == number for time in times)


def copy_chosen_versions(store: str, old: Ref, new: Ref) -> None:
    """Call this when an entry's history has moved."""
    if times := _read_times(store, old):
        _write_times(store, new, times)


def _list_versions(own: Operations, ref: Ref) -> Flow[list[Version]]:
    with suppress(FactoryWagerError):  # such as for a store without history
        return (yield from own.internally("finding personal versions").versions(ref))
    return []


def _read_times(store: str, ref: Ref) -> set[str]:
    return set(read_record(store, ref, "versions").splitlines())


def _write_times(store: str, ref: Ref, times: set[str]) -> None:
    write_record(store, ref, "versions", "\n".join(sorted(times)))
