"""1Password's unencrypted export (1PUX): a ZIP archive with ``export.data``, which is JSON.

Its CSV export is read like any CSV file.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from io import BytesIO
from typing import TYPE_CHECKING, Any, Final

from ..errors import CorruptError, TooLongError
from .document import Document, Path, bounded, has_surrogate, joined
from .found import Found, ValueOrigin
from .items import LONGEST_ATTACHMENT, find_account, fold_label, mark_seed, read_attachment, title_accounts
from .names import shown_alone
from .nested import a_dict, a_list, a_text, named

if TYPE_CHECKING:
    from zipfile import ZipFile

name = "1password"

_LARGEST: Final = 64 << 20  # bytes of export.data, because an archive may expand without limit; more than any vault

_ACTIVE: Final = "active"
_ARCHIVED: Final = "archived"
_FORMER: Final = "former"
_OLD: Final = ValueOrigin("a previous password", outside=True)


def recognizes(file: str) -> bool:
    """``.1pux``."""
    return file.lower().endswith(".1pux")


def read(raw: bytes, file: str, environment: Mapping[str, str]) -> list[Found]:
    """Every field of every item, as ``GitHub.password`` or ``GitHub.SECTION.FIELD``, and its attachments.

    The keys of archived items begin with ``archived.``.  Former passwords and deleted items are found too, and stay.

    Raises:
        CorruptError: the file is not such an archive.
        TooLongError: it is larger than any export.
    """
    import json

    document = Document(_export(raw, file), file)
    try:
        root = json.loads(document.text, parse_int=str)
    except json.JSONDecodeError:
        raise CorruptError(f"{file}: export.data in this archive is not valid JSON") from None
    except RecursionError:
        raise CorruptError(f"{file}: values are nested too deeply") from None
    items: dict[str, list[Any]] = {_ACTIVE: []}
    for account in a_list(root, "accounts"):
        for vault in a_list(account, "vaults"):
            for item in a_list(vault, "items"):
                items.setdefault(a_text(item, "state") or _ACTIVE, []).append(item)
    founds: list[Found] = []
    keys: set[str] = set()
    files = _read_files(raw, file)

    def claim_key(path: Path) -> str:
        bounded(path, len(founds), document)
        key = joined(path)
        while key in keys:  # two fields with one name
            key += "'"
        keys.add(key)
        return key

    for state, every in items.items():
        within = () if state == _ACTIVE else (state,)
        origin = None if state in (_ACTIVE, _ARCHIVED) else ValueOrigin(f"the item is {state}", outside=True)
        start, accounts = len(founds), dict[Path, str]()
        for title, item in zip(named(a_text(a_dict(item, "overview"), "title") for item in every), every, strict=True):
            details = a_dict(item, "details")
            seeds = {a_text(value, "totp") for value in _list_values(details)}
            fields = list(_fields(details))
            accounts[title] = find_account(
                {fold_label(path[-1]): value for path, value, secret in fields if not secret}
            )
            for path, value, secret in fields:
                key = claim_key((*within, *title, *path))
                if has_surrogate(value):
                    raise CorruptError(f"{file}: {shown_alone(key)} is not valid Unicode (unpaired surrogate)")
                found = Found(key, value, secret=secret or None, origin=_OLD if path[0] == _FORMER else origin)
                founds.append(mark_seed(found) if value in seeds else found)
            attached = [a_dict(details, "documentAttributes"), *(a_dict(one, "file") for one in _list_values(details))]
            for each in filter(None, attached):
                key = claim_key((*within, *title, "attachments", a_text(each, "fileName") or "file"))
                founds.append(read_attachment(key, files.get(a_text(each, "documentId")), origin))
        founds[start:] = title_accounts(founds[start:], accounts, f"{joined(within)}." if within else "")
    return founds


def read_values(raw: bytes, file: str, environment: Mapping[str, str]) -> Mapping[str, str]:
    """See `Format.read_values`."""
    return {found.key: found.value for found in read(raw, file, environment)}


def _export(raw: bytes, file: str) -> bytes:
    """The bytes of ``export.data``."""
    with _open_archive(raw, file) as archive, archive.open("export.data") as member:
        export = member.read(_LARGEST + 1)
    if len(export) > _LARGEST:
        raise TooLongError(f"{file}: export.data in this archive is larger than {_LARGEST:,} bytes")
    return export


def _read_files(raw: bytes, file: str) -> dict[str, bytes]:
    """The beginning of each attachment (``files/ID__NAME``), by its ID; enough to see whether it is too long."""
    files: dict[str, bytes] = {}
    size = 0
    with _open_archive(raw, file) as archive:
        for info in archive.infolist():
            if info.filename.startswith("files/") and not info.is_dir() and size <= _LARGEST:
                with archive.open(info) as member:
                    content = member.read(LONGEST_ATTACHMENT + 1)
                files[info.filename.removeprefix("files/").partition("__")[0]] = content
                size += len(content)
    if size > _LARGEST:
        raise TooLongError(f"{file}: this archive has too many attachments")
    return files


@contextmanager
def _open_archive(raw: bytes, file: str) -> Iterator[ZipFile]:
    import zipfile
    import zlib

    try:
        with zipfile.ZipFile(BytesIO(raw)) as archive:
            yield archive
    except (
        zipfile.BadZipFile,
        zlib.error,
        KeyError,
        EOFError,
        OSError,
        ValueError,
        OverflowError,
        RuntimeError,
        NotImplementedError,
    ):
        # ZipFile documents the first only, but damaged archives raise all of them (tests/formats/test_keepers.py)
        raise CorruptError(f"{file}: not a 1Password export") from None


def _list_values(details: dict[str, Any]) -> list[dict[str, Any]]:
    """The value of each field in an item's sections, as ``{KIND: CONTENT}``."""
    return [a_dict(field, "value") for section in a_list(details, "sections") for field in a_list(section, "fields")]


def _fields(details: dict[str, Any]) -> Iterator[tuple[Path, str, bool]]:
    for field in a_list(details, "loginFields"):
        called = a_text(field, "designation") or a_text(field, "name") or a_text(field, "id") or "field"
        is_secret = called == "password" or a_text(field, "fieldType") == "P"
        yield from _value((called,), a_text(field, "value"), secret=is_secret)
    yield from _value(("password",), a_text(details, "password"), secret=True)
    yield from _value(("notes",), a_text(details, "notesPlain"), secret=True)
    for section in a_list(details, "sections"):
        heading = a_text(section, "title")
        for field in a_list(section, "fields"):
            called = a_text(field, "title") or a_text(field, "id") or "field"
            path = (heading, called) if heading else (called,)
            for kind, value in a_dict(field, "value").items():
                # {"concealed": "…"}, {"string": "…"}; an SSH key and an address are dictionaries in turn
                if isinstance(value, str):
                    yield from _value(path, value, secret=kind in ("concealed", "totp", "creditCardNumber"))
                elif isinstance(value, dict):
                    for part in value:
                        yield from _value((*path, str(kind), part), a_text(value, part), secret=part == "privateKey")

    for at, former in enumerate(a_list(details, "passwordHistory")):
        yield from _value((_FORMER, at), a_text(former, "value"), secret=True)


def _value(path: Path, value: str, *, secret: bool = False) -> Iterator[tuple[Path, str, bool]]:
    if value:
        yield path, value, secret
