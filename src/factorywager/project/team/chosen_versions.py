"""Records which versions of an entry were the user's choice, so that a restored one is personal again.

The current version's line has only its number, because a keyring changes its time when it is replaced. A previous
one's has its time too, because a rename or `fw protect` changes the numbers.
"""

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
    lines = _read_lines(own.name, ref)
    is_chosen = has_choice(own.name, ref)
    if not lines and not is_chosen:
        return

    updated = _select_dated(lines)
    for version in (yield from _list_versions(own, ref)):
        if version.current and is_chosen:
            updated.add(str(version.number))
        if not version.current and str(version.number) in lines:
            updated.add(_format_line(version))
    _write_lines(own.name, ref, updated)


def was_chosen(own: Operations, ref: Ref, number: int) -> Flow[bool]:
    """Whether a version was the user's choice."""
    lines = _read_lines(own.name, ref)
    versions = (yield from _list_versions(own, ref)) if lines else []
    version = next((version for version in versions if version.number == number), None)
    if version is None:
        return False
    if str(number) in lines:
        return True
    if [other.written for other in versions].count(version.written) > 1:
        return _format_line(version) in lines
    return str(version.written) in {line.rpartition(" ")[0] for line in lines}


def copy_chosen_versions(store: str, old: Ref, new: Ref) -> None:
    """Call this when an entry's history has moved."""
    if lines := _select_dated(_read_lines(store, old)):
        _write_lines(store, new, lines)


def _list_versions(own: Operations, ref: Ref) -> Flow[list[Version]]:
    with suppress(FactoryWagerError):  # such as for a store without history
        return (yield from own.internally("finding personal versions").versions(ref))
    return []


def _format_line(version: Version) -> str:
    return f"{version.written} {version.number}"


def _select_dated(lines: set[str]) -> set[str]:
    return {line for line in lines if not line.isdecimal()}


def _read_lines(store: str, ref: Ref) -> set[str]:
    return set(read_record(store, ref, "versions").splitlines())


def _write_lines(store: str, ref: Ref, lines: set[str]) -> None:
    write_record(store, ref, "versions", "\n".join(sorted(lines)))
