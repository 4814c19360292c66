"""Read the migration records of version 1.3.8 in the current format.

They are in the same vault, under other names and without items.  A command that only reads converts them in memory; the
first one that takes the lock converts them permanently, in one transaction, so that each run is in one of the two
forms.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Final

from ..flow import Flow
from ..ledger.journal import Journal, Stage, encoded
from ..ledger.records import EARLIER_KEY, KEY, SERVICE
from ..model import Ref, Secret
from .notes import EARLIER, MIGRATIONS, EntryNote, FileNote
from .plan import Treatment

if TYPE_CHECKING:
    from ..model import Info
    from ..stores.store import Terms
    from ..stores.vault.entries import Entries
    from ..stores.vault.store import VaultStore

_JOURNAL: Final = "journal/"
_STAGES: Final = {"writing": Stage.ACTING, "done": Stage.DONE, "undoing": Stage.UNDOING}


class MigrationRecords:
    """A view of the records' vault in which legacy records appear converted.

    Each record is looked for under its earlier name first: another process may convert it at this moment.
    """

    def __init__(self, vault: VaultStore) -> None:
        self._vault = vault

    def list(self, service: str, terms: Terms) -> Flow[list[Info]]:
        earlier = yield from self._vault.list(EARLIER, terms)
        found = {info.name: info for info in (yield from self._vault.list(service, terms))}
        return [
            *({_name_now(info.name): info._replace(name=_name_now(info.name)) for info in earlier} | found).values()
        ]

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]:
        return (yield from self.get_many(ref.service, [ref.name], terms)).get(ref.name)

    def get_many(self, service: str, names: Sequence[str], terms: Terms) -> Flow[dict[str, Secret]]:
        earlier = yield from self._vault.get_many(EARLIER, [_name_then(name) for name in names], terms)
        found = yield from self._vault.get_many(service, names, terms)
        for name in names:
            if name not in found and _name_then(name) in earlier:
                found[name] = _converted(name, earlier[_name_then(name)])
        return found

    def convert(self, terms: Terms) -> Flow[None]:
        """See `EarlierRecords`."""
        yield from self._vault.access.write(_convert, terms)


def _convert(entries: Entries) -> None:
    # The key stays as well: if the earlier version is used again, its fingerprints are under a key that is known here.
    key = entries.get(Ref(EARLIER, KEY.name))
    if key is not None:
        now = entries.get(KEY)
        if now != key:
            entries.set(KEY if now is None else EARLIER_KEY, key, None)
    for info in entries.list(EARLIER):
        if info.name != KEY.name and (value := entries.get(Ref(EARLIER, info.name))) is not None:
            name = _name_now(info.name)
            entries.set(Ref(SERVICE, name), _converted(name, value), None)
            entries.delete(Ref(EARLIER, info.name))


def _name_now(name: str) -> str:
    if name == KEY.name or name.startswith(_JOURNAL):
        return name
    identity, _, kept = name.partition("/")
    return f"{identity}/kept/{kept}"


def _name_then(name: str) -> str:
    return KEY.name if name == EARLIER_KEY.name else name.replace("/kept/", "/", 1)


def _converted(name: str, value: Secret) -> Secret:
    """A record's value; only journals have another form."""
    if not name.startswith(_JOURNAL):
        return value
    from json import loads

    with value.lease() as view:
        return Secret(encoded(_journal(loads(bytes(view))), MIGRATIONS.codec))


def _journal(said: dict[str, Any]) -> Journal[FileNote]:
    entries: list[list[EntryNote]] = [[] for _ in said["files"]]
    for each in said["entries"]:
        entries[each.pop("file")].append(EntryNote(**each))
    files = tuple(
        FileNote(
            **file,
            service=said["service"],
            treatment=Treatment(said["treatment"]),
            entries=tuple(own),
            begun=None if file["after"] else False,
        )
        for file, own in zip(said["files"], entries, strict=True)
    )
    return Journal(said["identity"], said["begun"], said["undo_until"], _STAGES[said["stage"]], files)
