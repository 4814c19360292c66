"""KeePass databases (``.kdbx``, versions 3 and 4), read with pykeepass. They cannot be rewritten in place.

The file specifies its own key derivation cost. An unrealistically high cost is rejected, because it could take hours or
exhaust memory.
"""

import re
from base64 import b64decode
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from io import BytesIO
from typing import Any, Final, NamedTuple
lazy from logging import LoggerAdapter

from factorywager.errors import AuthenticationError, CorruptError, TooLongError
from factorywager.formats.document import KeyPath, import_optional, join_key_path
from factorywager.formats.found import FoundValue, ValueOrigin
from factorywager.formats.names import redact_keys
from factorywager.formats.nested import make_unique_paths

from .items import add_accounts_to_titles, mark_exported, read_attachment
from .keepass_placeholders import EntryFields, KeePassPlaceholders, UnresolvedError
from .keepass_seeds import OTP_SETTING_FIELDS, convert_seed, is_seed
from .metadata import is_metadata

name = "keepass"

_MAX_MEMORY: Final = 1 << 30  # bytes for Argon2; KeePassXC proposes 64 MiB
_MAX_TOTAL_MEMORY: Final = 32 << 30  # bytes that Argon2 fills in all its passes; in a second it fills some GiB
_MIN_MEMORY: Final = 8 << 10  # bytes; the least that Argon2 uses (RFC 9106: 8 KiB per lane)
_MAX_ROUNDS: Final = 50_000_000  # of AES; a second is some millions
_SIGNATURE: Final = b"\x03\xd9\xa2\x9a\x67\xfb\x4b\xb5"  # 0x9AA2D903 0xB54BFB67, little-endian (KDBX's specification)

_RECYCLED: Final = ValueOrigin("in the recycle bin", is_external=True)
_OLD: Final = ValueOrigin("a previous version", is_external=True)
_EMPTY: Final = ValueOrigin("refers to an empty KeePass field", is_external=True)
_RESOLVED: Final = "KeePass references and placeholders are replaced by their current values"
_FORMER: Final = "former"

_STANDARD: Final = ("Title", "UserName", "Password", "URL", "Notes")
# What browser extensions and KeePassXC itself record about an entry.
_PLUGIN_SETTINGS: Final = frozenset(
    {"KeePassXC-Browser Settings", "KeePassHttp Settings", "BrowserRestrictKey", "_LAST_MODIFIED"}
)
_AUTO_TYPE_KEYS: Final = re.compile(r"\{[^{}]+\}|[\s+^%@~()]|(?<=[+^%@])\w")  # placeholders, special keys and shortcuts

_errors: ContextVar[list[str] | None] = ContextVar("_errors", default=None)


def recognizes(file: str) -> bool:
    """``.kdbx``."""
    return file.lower().endswith(".kdbx")


def is_database(raw: bytes) -> bool:
    """Whether a file begins like a KeePass database."""
    return raw.startswith(_SIGNATURE)


def read(raw: bytes, file: str, environment: Mapping[str, str]) -> list[FoundValue]:
    """Raise an `AuthenticationError`: a database needs its password; see `unlock`."""
    if not is_database(raw):
        raise CorruptError(f"{file}: not a KeePass database")
    raise AuthenticationError(f"{file}: a password is required to open this KeePass database")


def read_values(raw: bytes, file: str, environment: Mapping[str, str]) -> Mapping[str, str]:
    """See `Format.read_values`."""
    return {found_value.key: found_value.value for found_value in read(raw, file, environment)}


def unlock(
    raw: bytes,
    file: str,
    password: str | None,
    key_file: bytes | None = None,
    *,
    reserve_memory: Callable[[int], None] = lambda size: None,
) -> list[FoundValue]:
    """Every field of every entry, as ``group.title.Password``, and its attachments.

    Entries in the recycle bin are found too, and stay; so do values that only earlier versions of an entry have.

    Args:
        password: ``None`` for a database that only a key file opens.
        key_file: its content.
        reserve_memory: is called with the bytes of memory that deriving the key takes, before it takes them.

    Raises:
        AuthenticationError: the password, or the key file, is wrong.
        CorruptError: the database is damaged, or is not a KeePass database.
        TooLongError: it demands more work than is reasonable.
        UnavailableError: pykeepass is not installed.
    """
    if not is_database(raw):
        raise CorruptError(f"{file}: not a KeePass database")
    pykeepass = import_optional("pykeepass", "pykeepass", "keepass")
    from pykeepass.exceptions import CredentialsError  # noqa: PLC0415 - the `keepass` extra

    try:
        # With any key, pykeepass reads only the header; without one it would derive the key before the limits are
        # checked.
        reserve_memory(
            _check_kdf_cost(pykeepass.PyKeePass(BytesIO(raw), transformed_key=bytes(32), decrypt=False), file)
        )
        key = None if key_file is None else BytesIO(key_file)
        with _capture_logged_errors() as errors:
            database = pykeepass.PyKeePass(BytesIO(raw), password=password, keyfile=key)
        if errors:
            raise CorruptError(f"{file}: a protected value in this KeePass database is corrupt")
        return redact_keys(list(_read_database(database)))
    except CredentialsError:
        raise AuthenticationError(
            f"{file}: wrong password", hint="check the password; databases that also need a key file are not supported"
        ) from None
    except CorruptError, TooLongError:
        raise
    except MemoryError:
        raise TooLongError(f"{file}: opening this KeePass database requires too much memory") from None
    except Exception:  # noqa: BLE001 - pykeepass, construct and lxml raise classes of their own, and bare Exception
        raise CorruptError(f"{file}: this KeePass database is corrupt") from None


@contextmanager
def _capture_logged_errors() -> Iterator[list[str]]:
    """Capture the errors that pykeepass logs, which is its only report of a value that it cannot decrypt.

    They are taken where they are logged: a program's ``logging.config.dictConfig`` disables the loggers that exist.
    """
    from pykeepass.kdbx_parsing import common  # noqa: PLC0415 - the `keepass` extra

    class Listener(LoggerAdapter[Any]):
        def error(self, msg: object, *args: object, **options: Any) -> None:
            sink = _errors.get()
            if sink is None:
                super().error(msg, *args, **options)
            else:
                sink.append(str(msg))

    if not isinstance(common.log, LoggerAdapter):  # once: other threads may be reading too
        common.log = Listener(common.log)
    captured: list[str] = []
    token = _errors.set(captured)
    try:
        yield captured
    finally:
        _errors.reset(token)


def _check_kdf_cost(database: Any, file: str) -> int:
    """The memory that deriving the key takes, in bytes.

    Raises:
        TooLongError: opening it would take more time or memory than people choose.
    """
    header = database.kdbx.header.value.dynamic_header
    if "kdf_parameters" in header:
        parameters = header.kdf_parameters.data.dict
        work = {label: entry.value for label, entry in parameters.items() if isinstance(entry.value, int)}
        passes, memory, rounds = work.get("I", 1), work.get("M", 0), work.get("R", 1)
    else:
        passes, memory, rounds = 1, 0, header.transform_rounds.data
    total_memory = passes * max(memory, _MIN_MEMORY)
    if memory > _MAX_MEMORY or total_memory > _MAX_TOTAL_MEMORY or rounds > _MAX_ROUNDS:
        raise TooLongError(
            f"{file}: the key derivation settings of this KeePass database require too much time or memory"
        )
    return memory


def _read_database(database: Any) -> Iterator[FoundValue]:
    bin_ = database.recyclebin_group
    active, recycled = list[Any](), list[Any]()
    for entry in database.entries:
        (recycled if bin_ is not None and _is_within(entry, bin_) else active).append(entry)
    groups = list(database.tree.iterfind("Root//Group"))
    fields = {element: _read_fields(element) for group in groups for element in group.iterfind("Entry")}
    content = _Content(fields, KeePassPlaceholders(list(fields.values())), database.binaries)
    yield from _read_titled_entries(active, None, content)
    yield from map(_mark_discarded, _read_titled_entries(recycled, _RECYCLED, content))
    for path, group in zip(make_unique_paths(group.findtext("Name") or "" for group in groups), groups, strict=True):
        if notes := group.findtext("Notes"):
            yield mark_exported(FoundValue(join_key_path(("groups", *path, "Notes")), notes))


class _Content(NamedTuple):
    """What the entries of a database share.

    Attributes:
        entries: the fields of each entry, by its XML element.
        binaries: the content of the attachments, by number.
    """

    entries: Mapping[Any, EntryFields]
    placeholders: KeePassPlaceholders
    binaries: Sequence[bytes]


def _read_titled_entries(entries: Sequence[Any], origin: ValueOrigin | None, content: _Content) -> list[FoundValue]:
    paths = make_unique_paths(
        ".".join([*(part or "" for part in entry.path[:-1]), entry.title or ""]) for entry in entries
    )
    items = dict(zip(paths, entries, strict=True))
    accounts = {path: content.entries[entry._element].fields.get("UserName", "") for path, entry in items.items()}
    return add_accounts_to_titles(list(_read_entries(items, origin, content)), accounts)


def _read_entries(items: Mapping[KeyPath, Any], origin: ValueOrigin | None, content: _Content) -> Iterator[FoundValue]:
    for path, entry in items.items():
        element = entry._element  # pykeepass's accessors put a field's name into an XPath, where quotes break it
        current = [
            *_read_current_values(path, element, origin, content),
            *_read_hidden_settings(path, element, origin),
            *_read_attachments(path, element, origin, content),
        ]
        yield from (found_value._replace(item=join_key_path(path)) for found_value in current)
        yield from _read_former_values(path, element, origin or _OLD, content)


def _read_current_values(
    path: KeyPath, element: Any, origin: ValueOrigin | None, content: _Content
) -> Iterator[FoundValue]:
    entry = content.entries[element]
    protected = {string.findtext("Key") for string in element.iterfind("String/Value[@Protected='True']/..")}
    protected_custom_labels = protected.difference(_STANDARD)

    for label, value in _list_filled_fields(entry):
        field = FoundValue(join_key_path((*path, label)), value, origin=origin)
        if label in OTP_SETTING_FIELDS:
            field = field._replace(secret=False)
        elif _is_secret(label, value) or label in protected_custom_labels:
            field = mark_exported(field)
        # An entry with an origin is in the recycle bin. It is only reported, so its placeholders stay as they are.
        yield field if origin else _resolve(field, label, entry, content.placeholders)


def _read_hidden_settings(path: KeyPath, element: Any, origin: ValueOrigin | None) -> Iterator[FoundValue]:
    """The auto-type sequences that type a text of their own, such as a PIN, and the data of plugins."""
    sequences = element.xpath("AutoType/DefaultSequence/text() | AutoType/Association/KeystrokeSequence/text()")
    texts = [str(sequence) for sequence in dict.fromkeys(sequences) if _AUTO_TYPE_KEYS.sub("", sequence)]
    for number, text in zip(make_unique_paths("AutoType" for _ in texts), texts, strict=True):
        yield mark_exported(FoundValue(join_key_path((*path, "settings", *number)), text, origin=origin))

    for item in element.iterfind("CustomData/Item"):
        label, value = item.findtext("Key") or "", item.findtext("Value") or ""
        if _is_secret(label, value):
            key = join_key_path((*path, "settings", "CustomData", label))
            yield mark_exported(FoundValue(key, value, origin=origin))


def _read_attachments(
    path: KeyPath, element: Any, origin: ValueOrigin | None, content: _Content
) -> Iterator[FoundValue]:
    attachments = element.findall("Binary")
    names = make_unique_paths(attachment.findtext("Key") or "" for attachment in attachments)
    for file_name, attachment in zip(names, attachments, strict=True):
        number = attachment.xpath("string(Value/@Ref)")
        has_content = number.isdecimal() and int(number) < len(content.binaries)
        data = content.binaries[int(number)] if has_content else None
        yield read_attachment(join_key_path((*path, "attachments", *file_name)), data, origin)


def _read_former_values(path: KeyPath, element: Any, origin: ValueOrigin, content: _Content) -> Iterator[FoundValue]:
    """The values that only earlier versions of an entry have, each of them once."""
    seen_values = set(content.entries[element].fields.values())
    for number, version in enumerate(element.iterfind("History/Entry")):
        for label, value in _list_filled_fields(_read_fields(version)):
            if value not in seen_values:
                seen_values.add(value)
                key = join_key_path((*path, _FORMER, number, label))
                yield FoundValue(key, value, secret=_is_secret(label, value) or None, origin=origin)


def _mark_discarded(found_value: FoundValue) -> FoundValue:
    """Like a previous version, a deleted entry is only listed: KeePass keeps both unasked, and stays encrypted."""
    return found_value._replace(is_exported=False)


def _list_filled_fields(entry: EntryFields) -> list[tuple[str, str]]:
    """The label and value of each field that is not empty, except for the title, which is part of the keys."""
    return [(label, value) for label, value in entry.fields.items() if value and label != "Title"]


def _resolve(found_value: FoundValue, label: str, entry: EntryFields, placeholders: KeePassPlaceholders) -> FoundValue:
    """A field as KeePassXC shows it, and a seed with its settings."""
    try:
        resolved = found_value._replace(value=placeholders.resolve_field(entry, label))
    except UnresolvedError as error:
        return found_value._replace(origin=ValueOrigin(str(error), is_external=False))
    if not resolved.value:
        return found_value._replace(origin=_EMPTY, is_exported=False)
    if is_seed(label):
        return convert_seed(resolved, label, entry.fields, (entry.fields["Title"], entry.fields["UserName"]))
    return resolved if resolved.value == found_value.value else resolved._replace(remarks=(_RESOLVED,))


def _is_secret(label: str, value: str) -> bool:
    if label in (*OTP_SETTING_FIELDS, "TOTP Settings"):  # they become part of the seed's URL
        return False
    return label not in _PLUGIN_SETTINGS and not is_metadata(label, value, is_custom=True)


def _read_fields(element: Any) -> EntryFields:
    fields = {string.findtext("Key") or "": string.findtext("Value") or "" for string in element.iterfind("String")}
    return EntryFields(b64decode(element.findtext("UUID") or "").hex(), dict.fromkeys(_STANDARD, "") | fields)


def _is_within(entry: Any, group: Any) -> bool:
    parent = entry.parentgroup
    while parent is not None:
        if parent.uuid == group.uuid:
            return True
        parent = parent.parentgroup
    return False
