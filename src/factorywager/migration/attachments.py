"""The data that a migration stores, encrypted, beside its journal.

Keeping it out of the journal leaves the journal's format readable for earlier versions.
"""

from __future__ import annotations

import json
import os
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from ..model import Secret
from . import notes

if TYPE_CHECKING:
    from ..flow import Flow
    from ..records.journal import Journal
    from ..records.reader import JournalReader
    from ..records.writer import JournalWriter
    from .notes import FileNote
    from .plan import MigrationPlan

_BATCH: Final = "batch"  # `FileNote.batch`
_VALUES: Final = "values"  # of a `PrecomputedEdit`, as its files need not have them
_MOVED: Final = "moved"  # `FileNote.moved`
_INODE: Final = "inode"  # of the first file's folder: it survives a move, but not a copy

PUBLIC_NAMES: Final = (_BATCH, _INODE)  # of `encode_attachments`: they hold no value, and are read without a prompt


def encode_attachments(plan: MigrationPlan, files: Sequence[FileNote]) -> dict[str, bytes]:
    """The plan's `PrecomputedEdit` and the identity of its folder, by the names under which they are kept."""
    attachments = {} if (inode := _read_inode(files[0])) is None else {_INODE: inode}
    if plan.edit is None:
        return attachments
    numbers = {file.path: number for number, file in enumerate(files)}
    values = {name: step.found.value.encode() for name, step in plan.moves.items()}
    sizes = json.dumps({name: len(value) for name, value in values.items()}).encode()
    return attachments | {
        _BATCH: plan.edit.batch.encode(),
        _VALUES: b"".join([sizes, b"\n", *values.values()]),  # not escaped, so that `purge` finds them
        **{notes.edited_name(numbers[rewrite.path]): rewrite.after for rewrite in plan.rewrites},
    }


def read_edit_values(records: JournalReader[FileNote], journal: Journal[FileNote]) -> Flow[dict[str, str] | None]:
    """The values of a migration's `PrecomputedEdit`, by entry; ``None`` if it has none."""
    raw = yield from notes.read_attachment(records, journal, _VALUES)
    if raw is None:
        return None
    sizes, _, rest = raw.partition(b"\n")
    values, at = {}, 0
    for name, size in json.loads(sizes).items():
        values[name], at = rest[at : at + size].decode(), at + size
    return values


def complete_journals(
    records: JournalReader[FileNote], journals: Sequence[Journal[FileNote]]
) -> Flow[list[Journal[FileNote]]]:
    """The same journals, with the fields of `FileNote` that are kept beside them."""
    completed = []
    for journal in journals:
        completed.append((yield from _complete_journal(records, journal)))
    return completed


def _complete_journal(records: JournalReader[FileNote], journal: Journal[FileNote]) -> Flow[Journal[FileNote]]:
    found = yield from records.read_saved_many(journal, [_BATCH, _MOVED, notes.FOLDER_NAME])
    raw = {name: bytes(value.bytes) for name, value in found.items()}
    folder = None
    if notes.FOLDER_NAME in raw:
        folder = (yield from records.read_relocation(journal))(os.fsdecode(raw[notes.FOLDER_NAME]))
    batch = raw[_BATCH].decode() if _BATCH in raw else None
    manifests = tuple(file.path for file in (yield from notes.read_side_files(records, journal)) if not file.private)
    items = tuple(file._replace(folder=folder, batch=batch, manifests=manifests) for file in journal.items)
    return apply_move(journal._replace(items=items), json.loads(raw.get(_MOVED, b"{}")))


def apply_move(journal: Journal[FileNote], move: Mapping[str, str]) -> Journal[FileNote]:
    """Return the journal with its files at their new paths; `save_move` records that."""
    if not move:
        return journal
    first = journal.items[0]
    moved = tuple(({old: move.get(new, new) for old, new in first.moved} | dict(move)).items())
    manifests = tuple(move.get(path, path) for path in first.manifests)
    items = (
        file._replace(
            path=file.path and move.get(file.path, file.path),
            given=file.given and move.get(file.given, file.given),
            moved=moved,
            manifests=manifests,
        )
        for file in journal.items
    )
    return journal._replace(items=tuple(items))


def save_move(writer: JournalWriter[FileNote], journal: Journal[FileNote]) -> Flow[None]:
    """Write down where the files have moved: once the manifest is gone, nothing else leads there."""
    if moved := journal.items[0].moved:
        yield from writer.save_value(journal, _MOVED, Secret(json.dumps(dict(moved))), is_secret=False)


def is_copied_folder(records: JournalReader[FileNote], journal: Journal[FileNote]) -> Flow[bool]:
    """Whether the files' new folder is known not to be the original one, which may still be in use elsewhere."""
    if not journal.items[0].moved:
        return False
    inode = yield from notes.read_attachment(records, journal, _INODE)
    return inode not in (None, _read_inode(journal.items[0]))


def _read_inode(file: FileNote) -> bytes | None:
    with suppress(OSError):
        return None if file.path is None else b"%d" % os.stat(os.path.dirname(file.path)).st_ino
    return None
