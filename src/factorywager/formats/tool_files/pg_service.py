"""``pg_service.conf``, parsed like libpq: no quoting, no space before ``=``, and the first duplicate wins."""

import re
from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from factorywager.formats.document import (
    REMOVE_BOM_HINT,
    Document,
    describe_duplicates,
    drop_unsafe_slots,
    group_by_key,
    join_key_path,
    make_unwritable_error,
)
from factorywager.formats.found import FoundValue, path_ends_with

name = "pg-service"

_LINE: Final = re.compile(r"[^\n]+")
_SPACE: Final = " \t\n\v\f\r"  # isspace(3) in the C locale
_SECRETS: Final = ("password", "sslpassword", "oauth_client_secret")


def recognizes(file: str) -> bool:
    """``~/.pg_service.conf``, and ``pg_service.conf`` of the system."""
    return path_ends_with(file, ".pg_service.conf", "pg_service.conf")


class _Setting(NamedTuple):
    key: str
    value: str
    begin: int


def read(raw: bytes, file: str, environment: Mapping[str, str]) -> list[FoundValue]:
    """Every setting, as ``service.setting``.

    Raises:
        CorruptError: libpq would refuse a line, or ignore it.
    """
    document = Document(raw, file)
    found_values = [
        _make_found(document, settings)
        for settings in group_by_key(_settings(document), lambda entry: entry.key).values()
    ]
    return drop_unsafe_slots(raw, found_values, lambda changed: read_values(changed, file, environment))


def read_values(raw: bytes, file: str, environment: Mapping[str, str]) -> Mapping[str, str]:
    """See `Format.read_values`."""
    settings = group_by_key(_settings(Document(raw, file)), lambda entry: entry.key)
    return {key: occurrences[0].value for key, occurrences in settings.items()}


def _make_found(document: Document, settings: list[_Setting]) -> FoundValue:
    first = settings[0]
    same = [entry for entry in settings if entry.value == first.value]
    places = tuple(document.make_slot(entry.begin, entry.begin + len(entry.value), _write) for entry in same)
    numbers = (document.line_number_at(entry.begin) for entry in settings)
    remarks = describe_duplicates(numbers, "the first one is used", same_value=len(same) == len(settings))
    is_secret = first.key.endswith(tuple(f".{secret_name}" for secret_name in _SECRETS)) or None
    others = tuple(entry.value for entry in settings if entry.value != first.value)

    return FoundValue(
        first.key,
        first.value,
        document.line_number_at(first.begin),
        places,
        remarks,
        secret=is_secret,
        overridden_values=others,
    )


def _settings(document: Document) -> Iterator[_Setting]:
    if document.has_bom:
        document.reject(0, "the file starts with a byte-order mark, which libpq rejects", REMOVE_BOM_HINT)
    document.reject_cr_line_endings()

    service: str | None = None
    seen: set[str] = set()
    for line in _LINE.finditer(document.text):
        text = line[0].strip(_SPACE)
        if not text or text.startswith("#"):
            continue
        if text.startswith("["):
            service = text[1:].partition("]")[0]
            if service in seen:
                document.reject(line.start(), "duplicate service (libpq reads only the first one)")
            seen.add(service)
            continue

        setting, equals, value = text.partition("=")
        if service is None or not equals or setting != setting.strip(_SPACE):
            document.reject(
                line.start(),
                "expected name=value inside a [service] section",
                "fix the line; libpq does not allow a space before =",
            )
        begin = line.start() + line[0].index(text) + len(setting) + 1
        yield _Setting(join_key_path((service, setting)), value, begin)


def _write(text: str) -> bytes:
    """Write a value; raise an `ArgumentValueError` for a line break, or white space at its end."""
    if "\n" in text or text != text.rstrip(_SPACE):
        raise make_unwritable_error("pg_service.conf", "with a newline or trailing whitespace")
    return text.encode()
