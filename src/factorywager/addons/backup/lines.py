"""Encodes and decodes the plaintext of a backup: one line of JSON per value. No I/O."""

import json
from base64 import b64decode, b64encode
from collections.abc import Iterable, Iterator
from datetime import datetime
from typing import Any, Final, NamedTuple

from factorywager.errors import ArgumentTypeError, ArgumentValueError, CorruptError
from factorywager.model import Ref, Secret
from factorywager.model.ref import is_reserved
from factorywager.model.stored_format import StoredFormat
from factorywager.stores.abilities import Former
from factorywager.stores.full_entry import FullEntry
from factorywager.stores.team.identity import IDENTITY_REF

FORMAT: Final = StoredFormat("the backup", 1)

_FORMAT_KEY: Final = "factorywager-backup"


class BackupHeader(NamedTuple):
    """The first line of a backup.

    Attributes:
        store: the name of the store that it was made of.
        made: aware.
        program: the version of this program.
    """

    store: str
    made: datetime
    program: str


def is_user_entry(ref: Ref) -> bool:
    """Whether an entry belongs to the user (the team key does), and is not an internal record."""
    return ref == IDENTITY_REF or not is_reserved(ref.service)


class BackupEntry(NamedTuple):
    """An entry of the store, or a record that the program keeps beside it.

    Attributes:
        room: the kind of record, such as ``rotations``; empty for an entry.
        is_personal: whether the user has chosen its current value in place of a team's.
        overrides: for such a value, which of the team's it has replaced; see `read_override`.
    """

    whole: FullEntry
    room: str = ""
    is_personal: bool = False
    overrides: str = ""


class BackupFolder(NamedTuple):
    """The service assigned to a folder that has no manifest.

    Attributes:
        path: begins with ``~`` if the folder is in the user's home.
    """

    path: str
    service: str


type BackupItem = BackupEntry | BackupFolder


def encode_backup(header: BackupHeader, items: Iterable[BackupItem]) -> Iterator[bytes]:
    """The lines of a backup."""
    yield _encode_line(
        {_FORMAT_KEY: FORMAT.number, **header._asdict(), "made": header.made.isoformat(timespec="microseconds")}
    )
    number = 1
    for item in items:
        for record in _serialize_item(item):
            yield _encode_line(record)
            number += 1
    yield _encode_line({"lines": number})


def _serialize_item(item: BackupItem) -> Iterator[dict[str, Any]]:
    if isinstance(item, BackupFolder):
        yield {"folder": item.path, "service": item.service}
        return
    entry, record_kind, is_personal, overrides = item
    names = {"room": record_kind} if record_kind else {}
    names |= entry.ref._asdict()
    for version in entry.former:
        yield names | _encode_dates(written=version.written) | _encode_value(version.value)
    if entry.current is not None:
        dates = _encode_dates(written=entry.current.written, created=entry.created, expires=entry.expires)
        marks = {"current": True, "personal": True, "overrides": overrides} if is_personal else {"current": True}
        yield names | marks | dates | _encode_value(entry.current.value)


def _encode_dates(**dates: datetime | None) -> dict[str, str]:
    return {name: date.isoformat(timespec="microseconds") for name, date in dates.items() if date is not None}


def _encode_value(value: Secret) -> dict[str, str]:
    with value.lease() as view:
        try:
            return {"value": str(view, "utf-8")}
        except UnicodeDecodeError:  # it carries the bytes, and must not be the next one's context
            return {"base64": b64encode(view).decode()}


def _encode_line(record: dict[str, Any]) -> bytes:
    # A path that is not UTF-8 has lone surrogates. Python escapes those as JSON does.
    return json.dumps(record, ensure_ascii=False, separators=(",", ":")).encode(errors="backslashreplace") + b"\n"


def decode_backup(lines: Iterable[bytes]) -> Iterator[BackupHeader | BackupItem]:
    """Yield the backup's header, then its items.

    Raises:
        CorruptError: the lines are not a backup, or some are missing.
        UnavailableError: a later version wrote it.
    """
    number, former, is_complete = 0, list[Former](), False
    for number, line in enumerate(lines):
        try:
            record: dict[str, Any] = json.loads(line)
            if not number:
                FORMAT.check_version(record[_FORMAT_KEY])
                yield BackupHeader(str(record["store"]), datetime.fromisoformat(record["made"]), str(record["program"]))
            elif "lines" in record:
                is_complete = record["lines"] == number
            elif "folder" in record:
                yield BackupFolder(str(record["folder"]), str(record["service"]))
            else:
                value = Secret(record["value"] if "value" in record else b64decode(record["base64"], validate=True))
                former.append(Former(value, _decode_date(record, "written")))
                if record.get("current"):
                    present, ref = former.pop(), Ref.of(record["service"], record["name"])
                    entry = FullEntry(
                        ref, present, tuple(former), _decode_date(record, "created"), _decode_date(record, "expires")
                    )
                    former.clear()
                    yield BackupEntry(
                        entry,
                        str(record.get("room", "")),
                        bool(record.get("personal")),
                        str(record.get("overrides", "")),
                    )
        except ValueError, KeyError, TypeError, AttributeError, RecursionError, ArgumentTypeError, ArgumentValueError:
            raise CorruptError("not a FactoryWager backup" if not number else "the file is damaged") from None

    if not is_complete:
        raise CorruptError("the file is truncated")


def _decode_date(record: dict[str, Any], name: str) -> datetime | None:
    return datetime.fromisoformat(record[name]) if name in record else None
