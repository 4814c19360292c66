"""Undo a migration's changes to a file that was edited afterwards, keeping those edits."""

import os
from collections.abc import Container, Iterator, Sequence
from typing import TYPE_CHECKING

from factorywager.errors import FactoryWagerError
from factorywager.formats import registry
from factorywager.model import Secret
from factorywager.model.reference import is_reference
from factorywager.project.value_files import ValueFile

from .plan import FileRewrite, MigrationStep, build_plan_from_steps

if TYPE_CHECKING:
    from factorywager.project.migrated.file_records import FileRecord
    from factorywager.records.fingerprints import Fingerprints


def merge_original_lines(
    fingerprints: Fingerprints, file: FileRecord, before: bytes, now: bytes, declared: frozenset[str]
) -> bytes | None:
    """The file's current bytes with the values that left it; ``None`` if these would change its current values.

    A line of the migration that is gone comes back at its place among the others.

    Args:
        before: the file's bytes before the migration.
        declared: as `MigrationPlan.declared`.
    """
    rewrite = recompute_rewrite(fingerprints, file, before, declared)
    if rewrite is None:
        return None

    lines, result, position = now.split(b"\n"), list[bytes](), 0
    numbers: dict[bytes, list[int]] = {}
    for number, line in enumerate(lines):
        numbers.setdefault(line, []).append(number)

    for old, new in _list_changed_lines(rewrite, {entry.key for entry in file.entries}):
        starts = numbers.get(new[0], ()) if new else (position,)
        start = next((n for n in starts if n >= position and lines[n : n + len(new)] == new), None)
        if start is not None:
            result += lines[position:start]
            position = start + len(new)
        result += old

    text = b"\n".join([*result, *lines[position:]])
    return text if _has_all_values(file, before, now, text) else None


def _has_all_values(file: FileRecord, before: bytes, now: bytes, text: bytes) -> bool:
    """Whether a text has each value that is in the file now, and those of the migration that are not."""
    try:
        file_format = registry.by_name(file.format or "")
        original, current_values, combined = (
            file_format.read_values(content, file.given or "", os.environ) for content in (before, now, text)
        )
    except FactoryWagerError:
        return False
    current = {name: value for name, value in current_values.items() if value and not is_reference(value)}
    restored = {entry.key: original[entry.key] for entry in file.entries if entry.key in original}
    return {**combined, **restored, **current} == combined


def recompute_rewrite(
    fingerprints: Fingerprints, file: FileRecord, before: bytes, declared: frozenset[str]
) -> FileRewrite | None:
    """The file as the migration changed it; only its fingerprint was kept."""
    try:
        file_format = registry.by_name(file.format or "")
        source = ValueFile(
            file.given, file.path, file_format, before, file_format.read(before, file.given or "", os.environ)
        )
        values_by_key = source.by_key()

        steps = [
            MigrationStep(
                source, values_by_key[entry.key], entry.name, Secret(""), state="unchanged", fingerprint=entry.hash
            )
            for entry in file.entries
        ]
        plan = build_plan_from_steps(
            file.service, file.treatment, steps, fingerprints, file.provider, declared=declared
        )
    except FactoryWagerError, KeyError:
        return None
    return next((rewrite for rewrite in plan.rewrites if fingerprints.matches(file.after, "file", rewrite.after)), None)


def _list_changed_lines(
    rewrite: FileRewrite, keys: Container[str]
) -> Iterator[tuple[Sequence[bytes], Sequence[bytes]]]:
    """The lines of each value, before and after; values that share a line stay together."""
    raw = rewrite.source.raw
    before, after = raw.split(b"\n"), rewrite.after.split(b"\n")
    places = sorted(place[:2] for value in rewrite.source.values if value.key in keys for place in value.slots)

    groups: list[list[int]] = []  # the first line, the last one, and how many lines fewer there are after
    first = counted = 0
    for begin, end in places:
        first, fewer, counted = first + raw.count(b"\n", counted, begin), raw.count(b"\n", begin, end), begin
        if groups and first <= groups[-1][1]:
            groups[-1][1:] = first + fewer, groups[-1][2] + fewer
        else:
            groups.append([first, first + fewer, fewer])

    removed_count = 0
    for first, last, fewer in groups:
        yield before[first : last + 1], after[first - removed_count : last + 1 - removed_count - fewer]
        removed_count += fewer
