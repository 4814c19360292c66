"""Convert the migration records that version 1.3.8 wrote to the current format.

Legacy records share the vault with current ones, but have different names, and their journals have no ``items``.
Read-only commands convert them in memory.  The first command that takes the lock rewrites them all in one transaction,
so no migration is ever half converted.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Final
lazy from json import loads

from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.records.journal import (
    FINGERPRINT_KEY_REF,
    JOURNAL_SERVICE,
    PREVIOUS_FINGERPRINT_KEY_REF,
    Journal,
    Stage,
    encode_journal,
)

from .file_records import LEGACY_SERVICE, MIGRATION_JOURNALS, EntryRecord, FileRecord, FileTreatment

if TYPE_CHECKING:
    from factorywager.model import Info
    from factorywager.stores.store import Terms
    from factorywager.stores.vault.entries import VaultEntries
    from factorywager.stores.vault.store import VaultStore

_JOURNAL: Final = "journal/"
_STAGES: Final = {"writing": Stage.ACTING, "done": Stage.DONE, "undoing": Stage.UNDOING}


class LegacyMigrationRecords:
    """A view of the records' vault in which legacy records appear converted.

    Each record is looked for under its legacy name first: another process may convert it at this moment.
    """

    def __init__(self, vault: VaultStore) -> None:
        self._vault = vault

    def list(self, service: str, terms: Terms) -> Flow[list[Info]]:
        legacy = yield from self._vault.list(LEGACY_SERVICE, terms)
        current = {info.name: info for info in (yield from self._vault.list(service, terms))}
        return [
            *(
                {_to_current_name(info.name): info._replace(name=_to_current_name(info.name)) for info in legacy}
                | current
            ).values()
        ]

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]:
        return (yield from self.get_many(ref.service, [ref.name], terms)).get(ref.name)

    def get_many(self, service: str, names: Sequence[str], terms: Terms) -> Flow[dict[str, Secret]]:
        legacy = yield from self._vault.get_many(LEGACY_SERVICE, [_to_legacy_name(name) for name in names], terms)
        values = yield from self._vault.get_many(service, names, terms)
        for name in names:
            if name not in values and _to_legacy_name(name) in legacy:
                values[name] = _convert_record(name, legacy[_to_legacy_name(name)])
        return values

    def convert(self, terms: Terms) -> Flow[None]:
        """See `LegacyRecords`."""
        yield from self._vault.access.write(_convert, terms)


def _convert(entries: VaultEntries) -> None:
    # The key stays as well: if the earlier version is used again, its fingerprints are under a key that is known here.
    key = entries.get(Ref(LEGACY_SERVICE, FINGERPRINT_KEY_REF.name))
    if key is not None:
        current_key = entries.get(FINGERPRINT_KEY_REF)
        if current_key != key:
            entries.set(FINGERPRINT_KEY_REF if current_key is None else PREVIOUS_FINGERPRINT_KEY_REF, key, None)
    for info in entries.list(LEGACY_SERVICE):
        if info.name != FINGERPRINT_KEY_REF.name and (value := entries.get(Ref(LEGACY_SERVICE, info.name))) is not None:
            name = _to_current_name(info.name)
            entries.set(Ref(JOURNAL_SERVICE, name), _convert_record(name, value), None)
            entries.delete(Ref(LEGACY_SERVICE, info.name))


def _to_current_name(name: str) -> str:
    if name == FINGERPRINT_KEY_REF.name or name.startswith(_JOURNAL):
        return name
    identity, _, saved_name = name.partition("/")
    return f"{identity}/kept/{saved_name}"


def _to_legacy_name(name: str) -> str:
    return FINGERPRINT_KEY_REF.name if name == PREVIOUS_FINGERPRINT_KEY_REF.name else name.replace("/kept/", "/", 1)


def _convert_record(name: str, value: Secret) -> Secret:
    """A record's value; only journals have another form."""
    if not name.startswith(_JOURNAL):
        return value
    with value.lease() as view:
        return Secret(encode_journal(_convert_journal(loads(bytes(view))), MIGRATION_JOURNALS.codec))


def _convert_journal(document: dict[str, Any]) -> Journal[FileRecord]:
    entries: list[list[EntryRecord]] = [[] for _ in document["files"]]
    for fields in document["entries"]:
        entries[fields.pop("file")].append(EntryRecord(**fields))
    files = tuple(
        FileRecord(
            **file,
            service=document["service"],
            treatment=FileTreatment(document["treatment"]),
            entries=tuple(file_entries),
            begun=None if file["after"] else False,
        )
        for file, file_entries in zip(document["files"], entries, strict=True)
    )
    return Journal(document["identity"], document["begun"], document["undo_until"], _STAGES[document["stage"]], files)
