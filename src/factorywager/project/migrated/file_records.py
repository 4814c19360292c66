"""The schema of a migration's journal: a record for each file and each value, and the journal's attachments."""

import json
import os
from collections.abc import Sequence
from enum import StrEnum
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from factorywager.model.stored_format import StoredFormat
from factorywager.project.manifest_file import ManifestChange
from factorywager.records.journal import Codec, Journal
from factorywager.records.reader import JournalKind, LegacyJournalKind
from factorywager.system.files.exchange import Permissions

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.records.reader import JournalReader, LegacyRecords
    from factorywager.stores.vault.store import VaultStore


class EntryRecord(NamedTuple):
    """The journal's record of one migrated value.

    Attributes:
        key: its name in the file.
        name: the entry to which it goes.
        state: `MigrationStep.state` when the migration began.
        hash: the value's fingerprint.
        expires: the expiry of the entry's previous value (ISO 8601).
    """

    key: str
    name: str
    state: str
    hash: str
    expires: str | None = None


class FileRecord(NamedTuple):
    """The journal's record of one migrated file.

    Attributes:
        given: as the user named it; ``None`` for the environment.
        path: as `ValueFile.path`.
        format: its name.
        service: the one to which its values go.
        treatment: the treatment of the values in it.
        before, after: fingerprints of its bytes; ``after`` is ``None`` if they stay as they are.
        mode: its permissions; undoing never makes the values readable to more users than before.
        entries: the values that leave it.
        begun: whether the migration has begun to change it; undoing leaves a file that was not begun as it is.
            ``None`` if that is not known, because version 1.3.8 did not record it.
        owner: its owner and group, by number.
        provider: as `MigrationPlan.provider`.
        folder: the one in which the migration was begun, if the file's name does not show it.
        batch: `PrecomputedEdit.batch`, if the migration is part of an import.
        manifests: the paths of those that the migration wrote.
        moved: the old and new paths of the migration's files, if their folder has moved.

    The fields from ``folder`` on are stored as attachments of the journal; see `migration.attachments`.
    """

    given: str | None
    path: str | None
    format: str | None
    service: str
    treatment: FileTreatment
    before: str
    after: str | None
    mode: int | None
    entries: tuple[EntryRecord, ...]
    begun: bool | None = False
    owner: tuple[int, int] | None = None  # not in records of earlier versions
    provider: str | None = None
    folder: str | None = None
    batch: str | None = None
    manifests: tuple[str, ...] = ()
    moved: tuple[tuple[str, str], ...] = ()

    @property
    def permissions(self) -> Permissions:
        """The permissions before the migration."""
        return Permissions(self.mode or 0o600, *(self.owner or ()))

    @property
    def is_mcp_config(self) -> bool:
        """Whether this is an MCP configuration file: `import` edits no other JSON or TOML file."""
        return self.batch is not None and self.after is not None and self.format in ("json", "toml")

    @property
    def title(self) -> str:
        """The file in a message."""
        return self.given or "the environment"


def _encode(note: FileRecord) -> dict[str, Any]:
    document = note._asdict() | {"entries": [entry._asdict() for entry in note.entries]}
    del document["folder"], document["batch"], document["manifests"], document["moved"]
    return document


def _decode(document: dict[str, Any]) -> FileRecord:
    entries = tuple(EntryRecord(**entry) for entry in document["entries"])
    document.setdefault("begun", document["after"] is not None)  # not in records of earlier versions
    owner = document.get("owner")
    decoded: dict[str, Any] = {
        "treatment": FileTreatment(document["treatment"]),
        "owner": None if owner is None else tuple(owner),
        "entries": entries,
    }
    return FileRecord(**document | decoded)


def _open_legacy_records(vault: VaultStore) -> LegacyRecords:
    from .legacy_records import LegacyMigrationRecords  # noqa: PLC0415 - a circle

    return LegacyMigrationRecords(vault)


FORMAT: Final = StoredFormat("the migration record", 1)
LEGACY_SERVICE: Final = "migrations"
"""The service of all records of version 1.3.8 in the records' vault."""

MIGRATION_JOURNALS: Final = JournalKind(
    "migrations",
    "migration",
    Codec(FORMAT, _encode, _decode),
    LegacyJournalKind(LEGACY_SERVICE, _open_legacy_records),
    relocate=lambda note, relocate: note._replace(
        path=None if note.path is None else relocate(note.path),
        given=None if note.given is None else relocate(note.given),
    ),
)


def names_imply_folder(files: Sequence[FileRecord]) -> bool:
    """Whether a migration's files were all named from the folder in which it was begun."""
    return all(file.path is not None and not os.path.isabs(file.given or "") for file in files)


def list_paths(journal: Journal[FileRecord]) -> set[str]:
    """The files of a migration."""
    return {file.path for file in journal.items if file.path is not None}


FOLDER_ATTACHMENT: Final = "folder"
"""The name under which a journal keeps `FileRecord.folder`."""


SIDE_FILES_ATTACHMENT: Final = "beside"
"""The name under which a journal keeps the files that the migration writes beside its own; see `encode_side_files`."""


DECLARED_ATTACHMENT: Final = "declared"
"""The name under which a journal keeps `MigrationPlan.declared`, with spaces between the variables."""


def read_attachment(records: JournalReader[FileRecord], journal: Journal[FileRecord], name: str) -> Flow[bytes | None]:
    """The bytes that a journal keeps under a name."""
    attachment = yield from records.read_saved(journal, name)
    if attachment is None:
        return None
    with attachment.lease() as view:
        raw = bytes(view)
    attachment.wipe()
    return raw


def read_declared(records: JournalReader[FileRecord], journal: Journal[FileRecord]) -> Flow[frozenset[str]]:
    """`MigrationPlan.declared` of a migration."""
    attachment = yield from records.read_saved(journal, DECLARED_ATTACHMENT)
    if attachment is None:
        return frozenset()
    with attachment.lease() as view:
        return frozenset(bytes(view).decode().split())


def read_side_files(records: JournalReader[FileRecord], journal: Journal[FileRecord]) -> Flow[list[ManifestChange]]:
    """The files that a migration writes beside its own."""
    attachment = yield from records.read_saved(journal, SIDE_FILES_ATTACHMENT)
    if attachment is None:
        return []
    relocate = yield from records.read_relocation(journal)
    moved = dict(journal.items[0].moved)
    with attachment.lease() as view:
        return [
            file._replace(path=moved.get(path := relocate(file.path), path)) for file in decode_side_files(bytes(view))
        ]


def encode_side_files(files: Sequence[ManifestChange]) -> bytes:
    """The files that a migration writes beside its own, as its journal keeps them."""
    return json.dumps(
        [[file.path, _to_text(file.before), _to_text(file.after), file.private] for file in files]
    ).encode()


def decode_side_files(raw: bytes) -> list[ManifestChange]:
    """The files that `encode_side_files` wrote."""
    return [
        ManifestChange(path, None if before is None else _to_bytes(before), _to_bytes(after), private)
        for path, before, after, private in json.loads(raw)
    ]


def _to_text(raw: bytes | None) -> str | None:
    return None if raw is None else raw.decode("utf-8", "surrogateescape")


def _to_bytes(text: str) -> bytes:
    return text.encode("utf-8", "surrogateescape")


def get_original_file_key(number: int) -> str:
    """The name under which a journal keeps its ``number``-th file as it was."""
    return f"file/{number}"


def get_edited_file_key(number: int) -> str:
    """The name under which a journal keeps its ``number``-th file as a `PrecomputedEdit` leaves it."""
    return f"edited/{number}"


def get_merged_file_key(number: int) -> str:
    """The name under which a journal keeps its ``number``-th file as undoing will leave it, if it was changed since."""
    return f"merged/{number}"


def get_previous_value_key(entry: str) -> str:
    """The name under which a journal keeps the value that an entry had before it was overwritten."""
    return f"former/{entry}"


class FileTreatment(StrEnum):
    """What happens to the migrated values in their files."""

    KEEP = "keep"
    BLANK = "blank"
    REPLACE = "replace"
