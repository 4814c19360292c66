"""`find_earlier_entries`: find the entries in which an earlier migration stored a password manager's items.

An item's entry name depends on the export and on the release: ``Gmail.password`` becomes ``Gmail.alice.password`` once
there is a second account, and version 1.4 numbered the two instead.  Existing entries are never renamed, because
programs refer to them.
"""

import re
from collections.abc import Iterator, Mapping, Sequence, Set
from itertools import chain

from factorywager.errors import AccessDeniedError, ArgumentValueError
from factorywager.flow import Flow
from factorywager.formats.found import FoundValue
from factorywager.model import Secret
from factorywager.model.ref import variable_to_entry_name
from factorywager.model.reference import is_reference
from factorywager.model.standard_names import name_for_variable
from factorywager.operations import Operations


def find_earlier_entries(
    operations: Operations, service: str, titled: Mapping[str, FoundValue], taken: Set[str]
) -> Flow[dict[str, str]]:
    """The existing entry for each value whose title names none; empty for a store that cannot be listed.

    Numbers shift between exports, so an entry with the same value comes first, whatever its number.  Otherwise the
    value gets its former name, if no other value has claimed that, so that a changed password is a conflict.

    Args:
        titled: the values, by the entries that their titles name.
        taken: the entries of all values in this migration.
    """
    if not titled:
        return {}
    try:
        stored = {info.name for info in (yield from operations.list(service))}
    except ArgumentValueError, AccessDeniedError:
        return {}

    former_names = {}
    for name, item in titled.items():
        if name not in stored and not is_reference(item.value):
            former_names[name] = _list_former_names(service, item)

    unclaimed = stored - taken
    entries_by_stem: dict[str, list[str]] = {}
    for entry in sorted(unclaimed):
        entries_by_stem.setdefault(_strip_numbers(entry), []).append(entry)

    # Only the entries that differ from a former name by their numbers at most are read.
    stems = set(map(_strip_numbers, chain.from_iterable(former_names.values())))
    names_to_read = [entry for stem in stems for entry in entries_by_stem.get(stem, ())]
    if not names_to_read:
        return {}
    stored_values = yield from operations.stored().get_readable(service, names_to_read)

    matched_by_value: dict[str, str] = {}
    for name, candidates in former_names.items():
        value = Secret(titled[name].value.encode(errors="surrogatepass"))
        for entry in _list_similar_entries(candidates, entries_by_stem):
            if entry in unclaimed and stored_values.get(entry) == value:
                matched_by_value[name] = entry
                unclaimed.remove(entry)
                break
    for secret in stored_values.values():
        secret.wipe()

    unmatched = {name: candidates for name, candidates in former_names.items() if name not in matched_by_value}
    return matched_by_value | _match_by_name(unmatched, unclaimed)


def _list_former_names(service: str, item: FoundValue) -> list[str]:
    """Return the entries that an item may have had: for ``Gmail.password``, then for ``items[3].login.password``."""
    return [name_for_variable(service, title) for title in (item.short_title, item.key) if title]


def _list_similar_entries(names: Sequence[str], entries_by_stem: Mapping[str, Sequence[str]]) -> Iterator[str]:
    """Yield each name, followed by the entries that have the same name with any other numbers."""
    for name in names:
        yield name
        yield from entries_by_stem.get(_strip_numbers(name), ())


def _match_by_name(former_names: Mapping[str, Sequence[str]], unclaimed: Set[str]) -> dict[str, str]:
    """Give each value the first of its former names that is an unclaimed entry. No two values get the same."""
    available = set(unclaimed)
    matches = {}
    for name, candidates in former_names.items():
        for entry in candidates:
            if entry in available:
                matches[name] = entry
                available.remove(entry)
                break
    return matches


def _strip_numbers(name: str) -> str:
    """Return the *stem* of a name, which has no positions such as ``[3]``."""
    return re.sub(r"\[[0-9]+\]", "", variable_to_entry_name(name))
