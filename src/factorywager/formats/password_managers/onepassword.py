"""1Password's unencrypted export (1PUX): a ZIP archive with ``export.data``, which is JSON.

Its CSV export is read like any CSV file.
"""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from io import BytesIO
from typing import TYPE_CHECKING, Any, Final
lazy import json
lazy import zipfile
lazy import zlib

from factorywager.errors import CorruptError, TooLongError
from factorywager.formats.document import Document, KeyPath, check_value_limits, has_surrogate, join_key_path
from factorywager.formats.found import FoundValue, ValueOrigin
from factorywager.formats.names import make_display_key
from factorywager.formats.nested import get_dict, get_list, get_str, make_unique_paths

from .items import (
    MAX_ATTACHMENT_SIZE,
    add_accounts_to_titles,
    find_account,
    fold_label,
    mark_exported,
    mark_seed,
    read_attachment,
)
from .metadata import is_metadata

if TYPE_CHECKING:
    from zipfile import ZipFile

name = "1password"

# Bytes of export.data; more than any vault has. Without a limit, an archive could expand to any size.
_MAX_EXPORT_SIZE: Final = 64 << 20

_ACTIVE: Final = "active"
_ARCHIVED: Final = "archived"
_IDENTITY: Final = "004"  # a category, as in Bitwarden's importer
_FORMER: Final = "former"
_CONTROLS: Final = ("B", "C", "I")  # the buttons and checkboxes of a saved web form
_KNOWN_DETAILS: Final = frozenset(
    {"loginFields", "password", "notesPlain", "sections", "passwordHistory", "documentAttributes", "htmlForm"}
)
_OLD: Final = ValueOrigin("a previous password", is_external=True)


def recognizes(file: str) -> bool:
    """``.1pux``."""
    return file.lower().endswith(".1pux")


def read(raw: bytes, file: str, environment: Mapping[str, str]) -> list[FoundValue]:
    """Every field of every item, as ``GitHub.password`` or ``GitHub.SECTION.FIELD``, and its attachments.

    The keys of archived items begin with ``archived.``.  Former passwords and deleted items are found too, and stay.

    Raises:
        CorruptError: the file is not such an archive.
        TooLongError: it is larger than any export.
    """
    document = Document(_export(raw, file), file)
    items_by_state = _parse_items(document)
    reader = _ItemReader(document, _read_files(raw, file))

    found_values: list[FoundValue] = []
    for state, items in items_by_state.items():
        found_values += reader.read_items(state, items)
    return found_values


def read_values(raw: bytes, file: str, environment: Mapping[str, str]) -> Mapping[str, str]:
    """See `Format.read_values`."""
    return {found_value.key: found_value.value for found_value in read(raw, file, environment)}


def _parse_items(document: Document) -> dict[str, list[Any]]:
    """The items of all accounts and vaults, by their state; the active ones come first."""
    try:
        root = json.loads(document.text, parse_int=str, parse_float=str)
    except json.JSONDecodeError:
        raise CorruptError(f"{document.file}: export.data in this archive is not valid JSON") from None
    except RecursionError:
        raise CorruptError(f"{document.file}: values are nested too deeply") from None

    items: dict[str, list[Any]] = {_ACTIVE: []}
    for account in get_list(root, "accounts"):
        for vault in get_list(account, "vaults"):
            for element in get_list(vault, "items"):
                item = get_dict(element, "item") or element  # early exports wrap each item
                items.setdefault(get_str(item, "state") or _ACTIVE, []).append(item)
    return items


class _ItemReader:
    """Reads the items of one export, and gives each value a key that no other has."""

    def __init__(self, document: Document, files: Mapping[str, bytes]) -> None:
        self._document = document
        self._files = files
        self._keys: set[str] = set()

    def read_items(self, state: str, items: Sequence[Any]) -> list[FoundValue]:
        """The fields and attachments of the items that have this state."""
        prefix = () if state == _ACTIVE else (state,)
        # The origin makes an import report the values of a deleted item, instead of storing them.
        origin = None if state in (_ACTIVE, _ARCHIVED) else ValueOrigin(f"the item is {state}", is_external=True)
        titles = make_unique_paths(get_str(get_dict(item, "overview"), "title") for item in items)

        found_values: list[FoundValue] = []
        accounts: dict[KeyPath, str] = {}
        for title, item in zip(titles, items, strict=True):
            details = get_dict(item, "details")
            item_path = (*prefix, *title)
            in_identity = get_str(item, "categoryUuid") == _IDENTITY
            contents = [
                *self._read_fields(item_path, details, origin, in_identity=in_identity),
                *self._read_attachments(item_path, details, origin),
            ]
            found_values += [found_value._replace(item=join_key_path(item_path)) for found_value in contents]
            # The account may become part of a title, so it must not come from a secret field.
            plain_fields = {fold_label(path[-1]): value for path, value, secret in _fields(details) if not secret}
            accounts[title] = find_account(plain_fields)
        return add_accounts_to_titles(found_values, accounts, f"{join_key_path(prefix)}." if prefix else "")

    def _read_fields(
        self, item: KeyPath, details: dict[str, Any], origin: ValueOrigin | None, *, in_identity: bool
    ) -> Iterator[FoundValue]:
        seeds = {get_str(value, "totp") for value in _list_values(details)}
        for path, value, secret in _fields(details):
            key = self._claim_key((*item, *path))
            if has_surrogate(value):
                raise CorruptError(
                    f"{self._document.file}: {make_display_key(key)} is not valid Unicode (unpaired surrogate)"
                )
            is_former = path[0] == _FORMER and isinstance(path[-1], int)
            field = FoundValue(key, value, origin=_OLD if is_former else origin)
            if value in seeds:
                yield mark_seed(field)
            elif secret or not is_metadata(str(path[-1]), value, is_custom=True, in_identity=in_identity):
                yield mark_exported(field)
            else:
                yield field

    def _read_attachments(
        self, item: KeyPath, details: dict[str, Any], origin: ValueOrigin | None
    ) -> Iterator[FoundValue]:
        document_file = get_dict(details, "documentAttributes")
        field_files = [get_dict(value, "file") for value in _list_values(details)]
        for attachment in filter(None, [document_file, *field_files]):
            key = self._claim_key((*item, "attachments", get_str(attachment, "fileName") or "file"))
            yield read_attachment(key, self._files.get(get_str(attachment, "documentId")), origin)

    def _claim_key(self, path: KeyPath) -> str:
        """Reserve the key of one value. A second field named ``Bank.pin`` gets ``Bank.pin'``."""
        check_value_limits(path, len(self._keys), self._document)
        key = join_key_path(path)
        while key in self._keys:
            key += "'"
        self._keys.add(key)
        return key


def _export(raw: bytes, file: str) -> bytes:
    """The bytes of ``export.data``."""
    with _open_archive(raw, file) as archive, archive.open("export.data") as member:
        export = member.read(_MAX_EXPORT_SIZE + 1)
    if len(export) > _MAX_EXPORT_SIZE:
        raise TooLongError(f"{file}: export.data in this archive is larger than {_MAX_EXPORT_SIZE:,} bytes")
    return export


def _read_files(raw: bytes, file: str) -> dict[str, bytes]:
    """The beginning of each attachment (``files/ID__NAME``), by its ID; enough to see whether it is too long."""
    files: dict[str, bytes] = {}
    size = 0
    with _open_archive(raw, file) as archive:
        for info in archive.infolist():
            if info.filename.startswith("files/") and not info.is_dir() and size <= _MAX_EXPORT_SIZE:
                with archive.open(info) as member:
                    content = member.read(MAX_ATTACHMENT_SIZE + 1)
                files[info.filename.removeprefix("files/").partition("__")[0]] = content
                size += len(content)
    if size > _MAX_EXPORT_SIZE:
        raise TooLongError(f"{file}: this archive has too many attachments")
    return files


@contextmanager
def _open_archive(raw: bytes, file: str) -> Iterator[ZipFile]:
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
        # ZipFile documents the first only, but damaged archives raise all of them (see test_keepers.py)
        raise CorruptError(f"{file}: not a 1Password export") from None


def _list_values(details: dict[str, Any]) -> list[dict[str, Any]]:
    """The value of each field in an item's sections, as ``{KIND: CONTENT}``."""
    return [
        get_dict(field, "value") for section in get_list(details, "sections") for field in get_list(section, "fields")
    ]


def _fields(details: dict[str, Any]) -> Iterator[tuple[KeyPath, str, bool]]:
    for field in get_list(details, "loginFields"):
        label = get_str(field, "designation") or get_str(field, "name") or get_str(field, "id") or "field"
        if get_str(field, "fieldType") in _CONTROLS:
            continue
        is_secret = label == "password" or get_str(field, "fieldType") == "P"
        yield from _value((label,), get_str(field, "value"), secret=is_secret)
    yield from _value(("password",), get_str(details, "password"), secret=True)
    yield from _value(("notes",), get_str(details, "notesPlain"), secret=True)
    for section in get_list(details, "sections"):
        heading = get_str(section, "title")
        for field in get_list(section, "fields"):
            label = get_str(field, "title") or get_str(field, "id") or "field"
            path = (heading, label) if heading else (label,)
            for kind, value in get_dict(field, "value").items():
                # {"concealed": "…"}, {"string": "…"}; an SSH key and an address are dictionaries in turn
                if isinstance(value, str):
                    yield from _value(path, value, secret=kind in ("concealed", "totp", "creditCardNumber"))
                elif kind != "file":
                    yield from _nested_values((*path, str(kind)), value)

    for index, previous in enumerate(get_list(details, "passwordHistory")):
        yield from _value((_FORMER, index), get_str(previous, "value"), secret=True)
    for member, value in details.items():
        if member not in _KNOWN_DETAILS:
            yield from _nested_values((member,), value)


def _nested_values(path: KeyPath, root: Any) -> Iterator[tuple[KeyPath, str, bool]]:
    stack = [(path, root)]
    while stack:
        path, node = stack.pop()
        if isinstance(node, str):
            yield from _value(path, node, secret=path[-1] == "privateKey")
        elif isinstance(node, (dict, list)) and path[-2:] != ("sshKey", "metadata"):  # which is derived from the key
            children: list[tuple[Any, Any]] = list(node.items() if isinstance(node, dict) else enumerate(node))
            stack += [((*path, name), child) for name, child in reversed(children)]


def _value(path: KeyPath, value: str, *, secret: bool = False) -> Iterator[tuple[KeyPath, str, bool]]:
    if value:
        yield path, value, secret
