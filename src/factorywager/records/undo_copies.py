"""Decide whether undo data holds a readable copy of an entry, for `protect`, `purge` and backups.

A migration, rotation, sync or integration that stored the entry always counts, however its files encode the value.
Others may have kept the same file, or know the entry by an old name, so their data is searched for the value, in the
encodings that `fw run --mask` recognizes.
"""

import json
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from factorywager.matching.masked_forms import list_masked_forms
from factorywager.matching.masker import Masker, PurePythonFinder
from factorywager.model import Ref
from factorywager.model.ref import HELPERS_SERVICE

MIN_SEARCH_LENGTH: Final = 6  # bytes; a shorter value occurs in unrelated files


def journal_names_entry(kind: str, items: Iterable[Mapping[str, Any]], ref: Ref) -> bool:
    """Return whether the encoded items of a migration, rotation or sync name an entry."""
    if kind == "syncs":
        return any(
            ref.name in (item["name"], item.get("key")) and item["pairing"].endswith(f"/{ref.service}")
            for item in items
        )
    return any(
        ref.name in (item["names"] if kind == "rotations" else [entry["name"] for entry in item["entries"]])
        for item in items
        if kind != "integrations" and item["service"] == ref.service
    )


def may_have_stored_entry(items: Sequence[Mapping[str, Any]], saved: Mapping[str, bytes], ref: Ref) -> bool:
    """Return whether an integration may have stored an entry. Its ``--undo`` also works without a journal."""
    if "run" in saved:
        return [*ref] in json.loads(saved["run"])["entries"]
    # Up to 1.4.0, journals kept whole files and listed no entries. Those are named after the tool, or after the host.
    tools = {item["tool"].replace("pnpm", "npm") for item in items}
    if tools & {"pip", "uv"}:
        host = ref.service.split("://")[-1].partition("/")[0]
        return any(f"@{host}".encode() in text.lower() for text in saved.values())
    return ref.service == HELPERS_SERVICE and ref.name.partition(":")[0] in tools


class ValueSearch:
    """Recognizes some values, and the passwords within them, in the encodings that files use."""

    def __init__(self, values: Iterable[bytes]) -> None:
        self._values = [value for value in values if len(value) >= MIN_SEARCH_LENGTH]
        self._forms = list_masked_forms({str(number): value for number, value in enumerate(self._values)})

    def occurs_in(self, texts: Iterable[bytes]) -> bool:
        data = b"\n".join(texts)
        if any(value in data for value in self._values):
            return True
        masker = Masker(self._forms, PurePythonFinder)
        masker.mask_text(data)
        return bool(masker.masked_counts)
