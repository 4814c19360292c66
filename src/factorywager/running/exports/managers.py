"""Files that password managers import, with every entry of a store: Bitwarden, 1Password and KeePass.

An entry that the importing program would reject or alter is reported, with the reason.
"""

import json
import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final
lazy import csv
lazy from html import escape
lazy from io import StringIO
lazy from uuid import uuid4

from factorywager.formats.password_managers.keepass_placeholders import has_placeholder
from factorywager.model.named_tuple import NamedTuple

from .seeds import ExportedSeed, find_seed

# Bitwarden's server counts the characters of encrypted texts: 5,000 for a password and 10,000 for a note
# (bitwarden/server, CipherLoginModel and CipherRequestModel).  These are the bytes that come to as many: AES-CBC in
# blocks of 16, as Base64, with 72 characters beside it.
_MAX_PASSWORD_BYTES: Final = 3695
_MAX_NOTE_BYTES: Final = 7439
_MAX_NAME_BYTES: Final = 687

_NOT_XML: Final = re.compile("[^\t\n\r\x20-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")  # XML 1.0, section 2.2


class ExportedEntry(NamedTuple):
    """An entry with its value.

    Attributes:
        expires: ISO 8601, in UTC; ``None`` if there is no such date.
    """

    service: str
    name: str
    value: str
    expires: str | None = None

    def split_fields(self) -> tuple[str, ExportedSeed | None, str]:
        """Its password, its seed of one-time codes, and its notes; only a value with a seed is split."""
        seed = find_seed(self.name, self.value)
        return (self.value, None, "") if seed is None else (seed.password, seed, seed.notes)


class PasswordManager(NamedTuple):
    """A password manager's import format.

    Attributes:
        title: the program's name.
        suffix: of the files that it imports.
        write: the file's text.
        explain_rejection: why it cannot have an entry, as a clause; ``None`` if it can.
        explain_change: how it would show an entry differently, as a clause; ``None`` if it shows the entry as it is.
    """

    title: str
    suffix: str
    write: Callable[[Sequence[ExportedEntry]], str]
    explain_rejection: Callable[[ExportedEntry], str | None]
    explain_change: Callable[[ExportedEntry], str | None]


def _group_by_service(entries: Sequence[ExportedEntry]) -> Mapping[str, list[ExportedEntry]]:
    by_service: dict[str, list[ExportedEntry]] = {}
    for entry in entries:
        by_service.setdefault(entry.service, []).append(entry)
    return by_service


def _write_bitwarden(entries: Sequence[ExportedEntry]) -> str:
    """Logins in a folder for each service; a value that is too long for a password becomes a note."""
    folders = {service: str(uuid4()) for service in _group_by_service(entries)}
    items = []
    for entry in entries:
        item = {"folderId": folders[entry.service], "name": entry.name, "favorite": False, "collectionIds": None}
        password, seed, notes = entry.split_fields()
        if len(password.encode()) <= _MAX_PASSWORD_BYTES:
            totp = None if seed is None else f"steam://{seed.codes.setup_key}" if seed.codes.steam else seed.url
            login: dict[str, Any] = {"uris": [], "username": None, "password": password or None, "totp": totp}
            items.append(item | {"type": 1, "notes": _add_expiry(notes, entry) or None, "login": login})
        else:
            items.append(item | {"type": 2, "notes": entry.value, "secureNote": {"type": 0}})
    named = [{"id": identity, "name": service} for service, identity in folders.items()]
    return json.dumps({"encrypted": False, "folders": named, "items": items}, indent=2, ensure_ascii=False) + "\n"


def _check_bitwarden_limits(entry: ExportedEntry) -> str | None:
    if len(entry.value.encode()) > _MAX_NOTE_BYTES:
        return f"the value exceeds Bitwarden's limit of {_MAX_NOTE_BYTES:,} bytes"
    return "the name is too long for Bitwarden" if len(entry.name.encode()) > _MAX_NAME_BYTES else None


def _describe_bitwarden_change(entry: ExportedEntry) -> str | None:
    is_long = len(entry.split_fields()[0].encode()) > _MAX_PASSWORD_BYTES
    return "too long for a Bitwarden password, so it becomes a secure note" if is_long else None


def describe_steam_seed(entry: ExportedEntry) -> str | None:
    """The warning for programs that only know the codes of RFC 6238."""
    seed = entry.split_fields()[1]
    is_steam = seed is not None and seed.codes.steam
    return "a Steam seed, whose codes only work if the program supports Steam Guard" if is_steam else None


def _write_onepassword(entries: Sequence[ExportedEntry]) -> str:
    """A table of logins, whose columns the importer finds by their names."""
    text = StringIO()
    table = csv.writer(text)
    table.writerow(("Title", "Website", "Username", "Password", "Notes", "OTPAuth"))
    for entry in entries:
        password, seed, notes = entry.split_fields()
        title, url = f"{entry.service}/{entry.name}", "" if seed is None else seed.url
        table.writerow((title, "", entry.name, password, _add_expiry(notes, entry), url))
    return text.getvalue()


def _write_keepass(entries: Sequence[ExportedEntry]) -> str:
    """KeePass 2's XML, which `keepassxc-cli import` makes a database of."""
    lines = ['<?xml version="1.0" encoding="UTF-8"?>', "<KeePassFile><Root><Group><Name>factorywager</Name>"]
    for service, service_entries in _group_by_service(entries).items():
        lines.append(f"<Group><Name>{_escape_xml(service)}</Name>")
        for entry in service_entries:
            expiry = "" if entry.expires is None else f"<ExpiryTime>{entry.expires}</ExpiryTime><Expires>True</Expires>"
            password, seed, notes = entry.split_fields()
            fields = {"Password": password, "Notes": notes, "otp": "" if seed is None else seed.url}

            protected = "".join(
                f'<String><Key>{key}</Key><Value ProtectInMemory="True">{_escape_xml(value)}</Value></String>'
                for key, value in fields.items()
                if value
            )

            lines.append(
                f"<Entry><Times>{expiry}</Times>"
                f"<String><Key>Title</Key><Value>{_escape_xml(entry.name)}</Value></String>{protected}</Entry>"
            )
        lines.append("</Group>")
    return "\n".join([*lines, "</Group></Root></KeePassFile>", ""])


def _check_xml_characters(entry: ExportedEntry) -> str | None:
    has_invalid = any(_NOT_XML.search(text) for text in (entry.service, entry.name, entry.value))
    return "contains control characters, which XML does not allow" if has_invalid else None


def _describe_keepass_change(entry: ExportedEntry) -> str | None:
    if has_placeholder(entry.value):
        return "contains a KeePass placeholder such as {TITLE}, which KeePass replaces when it shows or copies it"
    return None


def _escape_xml(text: str) -> str:
    return escape(text, quote=False).replace("\r", "&#13;")


def _add_expiry(notes: str, entry: ExportedEntry) -> str:
    return notes if entry.expires is None else f"{notes}\nexpires {entry.expires}".removeprefix("\n")


MANAGERS: Final[Mapping[str, PasswordManager]] = frozendict(
    {
        "bitwarden": PasswordManager(
            "Bitwarden", ".json", _write_bitwarden, _check_bitwarden_limits, _describe_bitwarden_change
        ),
        "1password": PasswordManager("1Password", ".csv", _write_onepassword, lambda entry: None, describe_steam_seed),
        "keepass": PasswordManager("KeePass", ".xml", _write_keepass, _check_xml_characters, _describe_keepass_change),
    }
)

MANAGER_FORMATS: Final = (*MANAGERS, "pass")
"""With `pass`, which has no file to import: `running.pass_export` has it store each entry."""
