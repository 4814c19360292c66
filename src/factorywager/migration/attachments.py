"""The data that a migration stores, encrypted, beside its journal.

Keeping it out of the journal leaves the journal's format readable for earlier versions.
"""

import json
import os
import stat
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from factorywager.model import Secret
from factorywager.project import value_files
from factorywager.project.migrated import file_records
from factorywager.project.migrated.file_records import EntryRecord, FileRecord
from factorywager.project.migrated.journals import BATCH_ATTACHMENT, MOVED_ATTACHMENT
from factorywager.system.files.exchange import Permissions
from factorywager.system.files.reading import stat_file

from . import drafts

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.records.journal import Journal
    from factorywager.records.reader import JournalReader
    from factorywager.records.writer import JournalWriter

    from .plan import MigrationPlan

_VALUES: Final = "values"  # of a `PrecomputedEdit`, as its files need not have them
_INODE: Final = "inode"  # of the first file's folder: it survives a move, but not a copy

# These attachments of `encode_attachments` hold no value, and are read without a prompt.
PUBLIC_NAMES: Final = (BATCH_ATTACHMENT, _INODE)


def encode_attachments(plan: MigrationPlan, files: Sequence[FileRecord]) -> dict[str, bytes]:
    """The plan's `PrecomputedEdit` and the identity of its folder, by the names under which they are kept."""
    attachments = {} if (inode := _read_inode(files[0])) is None else {_INODE: inode}
    if plan.edit is None:
        return attachments
    numbers = {file.path: number for number, file in enumerate(files)}
    values = {name: step.found.value.encode() for name, step in plan.moves.items()}
    sizes = json.dumps({name: len(value) for name, value in values.items()}).encode()
    return attachments | {
        BATCH_ATTACHMENT: plan.edit.batch.encode(),
        _VALUES: b"".join([sizes, b"\n", *values.values()]),  # not escaped, so that `purge` finds them
        **{file_records.get_edited_file_key(numbers[rewrite.path]): rewrite.after for rewrite in plan.rewrites},
    }


def read_edit_values(records: JournalReader[FileRecord], journal: Journal[FileRecord]) -> Flow[dict[str, str] | None]:
    """The values of a migration's `PrecomputedEdit`, by entry; ``None`` if it has none."""
    raw = yield from file_records.read_attachment(records, journal, _VALUES)
    if raw is None:
        return None
    sizes, _, rest = raw.partition(b"\n")
    values, offset = {}, 0
    for name, size in json.loads(sizes).items():
        values[name], offset = rest[offset : offset + size].decode(), offset + size
    return values


def save_move(writer: JournalWriter[FileRecord], journal: Journal[FileRecord]) -> Flow[None]:
    """Record where the files have moved, because only the manifest shows that, and it may be removed."""
    if moved := journal.items[0].moved:
        yield from writer.save_value(journal, MOVED_ATTACHMENT, Secret(json.dumps(dict(moved))), is_secret=False)


def is_copied_folder(records: JournalReader[FileRecord], journal: Journal[FileRecord]) -> Flow[bool]:
    """Whether the files' new folder is known not to be the original one, which may still be in use elsewhere."""
    if not journal.items[0].moved:
        return False
    inode = yield from file_records.read_attachment(records, journal, _INODE)
    return inode not in (None, _read_inode(journal.items[0]))


def _read_inode(file: FileRecord) -> bytes | None:
    with suppress(OSError):
        return None if file.path is None else b"%d" % os.stat(os.path.dirname(file.path)).st_ino
    return None


def build_file_records(plan: MigrationPlan, accesses: Mapping[str, Permissions]) -> list[FileRecord]:
    """A plan's files.

    Args:
        accesses: the files' permissions, by path.
    """
    sources = {id(step.source): step.source for step in plan.steps}
    entries: dict[int, list[EntryRecord]] = {source_id: [] for source_id in sources}
    for step in plan.steps:
        if step.ends_up_stored:
            expires = None if step.expires is None else step.expires.isoformat()
            state = "new" if step.name in plan.created_entries else step.state
            note = EntryRecord(step.found.key, step.name, state, step.fingerprint, expires)
            entries[id(step.source)].append(note)

    after = {rewrite.path: rewrite.after for rewrite in plan.rewrites}
    fingerprints = plan.fingerprints
    unknown_owner = Permissions(0o600)
    return [
        FileRecord(
            given=source.given_path,
            path=source.path,
            format=None if source.format is None else source.format.name,
            service=plan.service,
            treatment=plan.treatment,
            before=fingerprints.compute("file", source.raw),
            after=fingerprints.compute("file", after[source.path]) if source.path in after else None,
            mode=accesses[source.path].mode if source.path else None,
            entries=tuple(entries[source_id]),
            owner=_get_owner(accesses.get(source.path or "", unknown_owner)),
            provider=plan.provider,
        )
        for source_id, source in sources.items()
    ]


def _get_owner(access: Permissions) -> tuple[int, int] | None:
    return None if access.uid is None or access.gid is None else (access.uid, access.gid)


def read_permissions(plan: MigrationPlan) -> dict[str, Permissions]:
    """The permissions of a plan's files, by path; looks at the files.

    Raises:
        ConflictError: a file that is to be changed cannot be.
        NotFoundError, AccessDeniedError, PlatformError: a file cannot be examined.
    """
    for rewrite in plan.rewrites:
        drafts.stat_for_rewrite(rewrite.path)
    paths = {step.source.path for step in plan.steps if step.source.path is not None}
    statuses = {path: stat_file(path, value_files.CREDENTIALS_FILE.errors) for path in paths}
    return {
        path: Permissions(stat.S_IMODE(status.st_mode), status.st_uid, status.st_gid)
        for path, status in statuses.items()
    }
