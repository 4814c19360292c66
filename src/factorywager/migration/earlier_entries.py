"""`find_earlier_entries`: find the entries in which an earlier migration stored a password manager's items.

An item's entry name depends on the export and on the release: ``Gmail.password`` becomes ``Gmail.alice.password`` once
there is a second account, and version 1.4 numbered the two instead.  Existing entries are never renamed, because
programs refer to them.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Set

from ..errors import AccessDeniedError, ArgumentValueError
from ..flow import Flow
from ..formats.found import FoundValue
from ..model import Secret
from ..model.ref import variable_to_entry_name
from ..model.reference import is_reference
from ..model.standard_names import name_for_variable
from ..operations import Operations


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
    try:
        stored = {info.name for info in (yield from operations.list(service))} if titled else set()
    except (ArgumentValueError, AccessDeniedError):
        return {}
    unclaimed = stored - taken
    groups: dict[str, list[str]] = {}
    for name in sorted(unclaimed):
        groups.setdefault(_strip_numbers(name), []).append(name)
    old_names = {
        name: [name_for_variable(service, each) for each in (found.short_title, found.key) if each]
        for name, found in titled.items()
        if name not in stored and not is_reference(found.value)
    }
    stems = {_strip_numbers(each) for names in old_names.values() for each in names}
    wanted = [each for stem in stems for each in groups.get(stem, ())]
    if not wanted:
        return {}
    stored_values = yield from operations.stored().get_readable(service, wanted)
    earlier: dict[str, str] = {}
    for name, names in old_names.items():
        value = Secret(titled[name].value.encode(errors="surrogatepass"))
        similar = (each for candidate in names for each in (candidate, *groups.get(_strip_numbers(candidate), ())))
        if same := next((each for each in similar if each in unclaimed and stored_values.get(each) == value), None):
            earlier[name] = same
            unclaimed.remove(same)
    for secret in stored_values.values():
        secret.wipe()
    for name, names in old_names.items():
        if name not in earlier and (candidate := next((each for each in names if each in unclaimed), None)):
            earlier[name] = candidate
            unclaimed.remove(candidate)
    return earlier


def _strip_numbers(name: str) -> str:
    return re.sub(r"\[[0-9]+\]", "", variable_to_entry_name(name))
