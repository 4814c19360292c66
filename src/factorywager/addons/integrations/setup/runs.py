"""The journal of one `fw integrate`: which files it changed and which entries it stored, but no content of either.

An undo works without it.  With it, the undo also finds files that an environment variable named at the time, and
returns an untouched file byte for byte.
"""

import json
from collections.abc import Sequence
from typing import Final, NamedTuple

from factorywager.flow import Flow
from factorywager.model import Secret
from factorywager.model.paths import identify_path
from factorywager.model.stored_format import StoredFormat
from factorywager.records.journal import Codec, Journal
from factorywager.records.reader import JournalKind, JournalReader

from .logins import Entry


class IntegrationRecord(NamedTuple):
    """One of the tool's files.  The journals of 1.4.0 and earlier list only those that changed.

    Attributes:
        new: whether there was none before.
    """

    tool: str
    path: str
    new: bool


FORMAT: Final = StoredFormat("an integration record", 1)
INTEGRATIONS: Final = JournalKind(
    "integrations",
    "integration",
    Codec(FORMAT, IntegrationRecord._asdict, lambda fields: IntegrationRecord(**fields)),
    relocate=lambda record, way: record._replace(path=way(record.path)),
)

_RUN: Final = "run"  # kept beside the items, because 1.4.0 fails on an item with another key; see `records.undo_copies`


class FileLayout(NamedTuple):
    """How to get a changed file back exactly.

    Attributes:
        number: of the file among the journal's items.
        fingerprint: of the layout's sources; ``None`` if the file cannot be rebuilt from them.
        layout: see `layout.record_layout`.
    """

    number: int
    fingerprint: str | None
    layout: Sequence[int]


class IntegrationRun(NamedTuple):
    """One recorded run of `fw integrate`.

    Attributes:
        entries: those that it stored.
        layouts: of the files that it changed; ``None`` in a journal of 1.4.0 or earlier.
        originals: the copies of the files that such a journal has instead, by path.
    """

    journal: Journal[IntegrationRecord]
    entries: Sequence[Entry]
    layouts: Sequence[FileLayout] | None
    originals: dict[str, str]

    @property
    def tool(self) -> str:
        return self.journal.items[0].tool

    @property
    def paths(self) -> tuple[str, ...]:
        return tuple(item.path for item in self.journal.items)

    @property
    def changed(self) -> Sequence[str]:
        return self.paths if self.layouts is None else [self.paths[layout.number] for layout in self.layouts]


def encode_run(entries: Sequence[Entry], layouts: Sequence[FileLayout]) -> dict[str, Secret]:
    """Return what to keep with a new journal."""
    return {_RUN: Secret(json.dumps({"entries": entries, "layouts": layouts}))}


def read_run(records: JournalReader[IntegrationRecord], journal: Journal[IntegrationRecord]) -> Flow[IntegrationRun]:
    items = [item._replace(path=identify_path(item.path)) for item in journal.items]  # a file may have become a link
    journal = journal._replace(items=tuple(items))
    copies = {f"{number}/before": item.path for number, item in enumerate(journal.items)}
    kept = {}
    for name, value in (yield from records.read_saved_many(journal, [_RUN, *copies])).items():
        with value.lease() as view:
            kept[name] = bytes(view).decode("utf-8", "surrogateescape")
    if _RUN not in kept:
        return IntegrationRun(journal, (), None, {copies[name]: text for name, text in kept.items()})
    run = json.loads(kept[_RUN])
    return IntegrationRun(
        journal, [*map(tuple, run["entries"])], [FileLayout(*fields) for fields in run["layouts"]], {}
    )
