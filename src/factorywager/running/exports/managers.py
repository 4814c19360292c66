"""Files that password managers import, with every entry of a store: Bitwarden, 1Password and KeePass.

Each is as complete as its reader allows: an entry that the reader would reject, or change, is named with the reason.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Mapping, Sequence
from types import MappingProxyType
from typing import Any, Final

from ...formats.keepass_placeholders import has_placeholder
from ...model.named_tuple import NamedTuple
from .seeds import ExportedSeed, find_seed

# Bitwarden's server counts the characters of encrypted texts: 5,000 for a password and 10,000 for a note
# (bitwarden/server, CipherLoginModel and CipherRequestModel).  These are the bytes that come to as many: AES-CBC in
# blocks of 16, as Base64, with 72 characters beside it.
_LONGEST_PASSWORD: Final = 3695
_LONGEST_NOTE: Final = 7439
_LONGEST_NAME: Final = 687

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


class Manager(NamedTuple):
    """A password manager's import format.

    Attributes:
        title: the program's name.
        suffix: of the files that it imports.
        write: the file's text.
        refuses: why it cannot have an entry, as a clause; ``None`` if it can.
        alters: how it would show an entry differently, as a clause; ``None`` if it shows the entry as it is.
    """

    title: str
    suffix: str
    write: Callable[[Sequence[ExportedEntry]], str]
    refuses: Callable[[ExportedEntry], str | None]
    alters: Callable[[ExportedEntry], str | None]


def _services(entries: Sequence[ExportedEntry]) -> Mapping[str, list[ExportedEntry]]:
    found: dict[str, list[ExportedEntry]] = {}
    for entry in entries:
        found.setdefault(entry.service, []).append(entry)
    return found


def _bitwarden(entries: Sequence[ExportedEntry]) -> str:
    """Logins in a folder for each service; a value that is too long for a password becomes a note."""
    from uuid import uuid4

    folders = {service: str(uuid4()) for service in _services(entries)}
    items = []
    for entry in entries:
        item = {"folderId": folders[entry.service], "name": entry.name, "favorite": False, "collectionIds": None}
        password, seed, notes = entry.split_fields()
        if len(password.encode()) <= _LONGEST_PASSWORD:
            totp = None if seed is None else f"steam://{seed.codes.setup_key}" if seed.codes.steam else seed.url
            login: dict[str, Any] = {"uris": [], "username": None, "password": password or None, "totp": totp}
            items.append(item | {"type": 1, "notes": _add_expiry(notes, entry) or None, "login": login})
        else:
            items.append(item | {"type": 2, "notes": entry.value, "secureNote": {"type": 0}})
    named = [{"id": identity, "name": service} for service, identity in folders.items()]
    return json.dumps({"encrypted": False, "folders": named, "items": items}, indent=2, ensure_ascii=False) + "\n"


def _not_in_bitwarden(entry: ExportedEntry) -> str | None:
    if len(entry.value.encode()) > _LONGEST_NOTE:
        return f"the value exceeds Bitwarden's limit of {_LONGEST_NOTE:,} bytes"
    return "the name is too long for Bitwarden" if len(entry.name.encode()) > _LONGEST_NAME else None


def _altered_by_bitwarden(entry: ExportedEntry) -> str | None:
    is_long = len(entry.split_fields()[0].encode()) > _LONGEST_PASSWORD
    return "too long for a Bitwarden password, so it becomes a secure note" if is_long else None


def describe_steam_seed(entry: ExportedEntry) -> str | None:
    """The warning for programs that only know the codes of RFC 6238."""
    seed = entry.split_fields()[1]
    is_steam = seed is not None and seed.codes.steam
    return "a Steam seed, whose codes only work if the program supports Steam Guard" if is_steam else None


def _onepassword(entries: Sequence[ExportedEntry]) -> str:
    """A table of logins, whose columns the importer finds by their names."""
    import csv
    from io import StringIO

    text = StringIO()
    table = csv.writer(text)
    table.writerow(("Title", "Website", "Username", "Password", "Notes", "OTPAuth"))
    for entry in entries:
        password, seed, notes = entry.split_fields()
        title, url = f"{entry.service}/{entry.name}", "" if seed is None else seed.url
        table.writerow((title, "", entry.name, password, _add_expiry(notes, entry), url))
    return text.getvalue()


def _keepass(entries: Sequence[ExportedEntry]) -> str:
    """KeePass 2's XML, which `keepassxc-cli import` makes a database of."""
    lines = ['<?xml version="1.0" encoding="UTF-8"?>', "<KeePassFile><Root><Group><Name>factorywager</Name>"]
    for service, own in _services(entries).items():
        lines.append(f"<Group><Name>{_xml(service)}</Name>")
        for entry in own:
            expiry = "" if entry.expires is None else f"<ExpiryTime>{entry.expires}</ExpiryTime><Expires>True</Expires>"
            password, seed, notes = entry.split_fields()
            fields = {"Password": password, "Notes": notes, "otp": "" if seed is None else seed.url}
            protected = "".join(
                f'<String><Key>{key}</Key><Value ProtectInMemory="True">{_xml(value)}</Value></String>'
                for key, value in fields.items()
                if value
            )
            lines.append(
                f"<Entry><Times>{expiry}</Times>"
                f"<String><Key>Title</Key><Value>{_xml(entry.name)}</Value></String>{protected}</Entry>"
            )
        lines.append("</Group>")
    return "\n".join([*lines, "</Group></Root></KeePassFile>", ""])


def _not_in_xml(entry: ExportedEntry) -> str | None:
    has_one = any(_NOT_XML.search(text) for text in (entry.service, entry.name, entry.value))
    return "contains control characters, which XML does not allow" if has_one else None


def _altered_by_keepass(entry: ExportedEntry) -> str | None:
    if has_placeholder(entry.value):
        return "contains a KeePass placeholder such as {TITLE}, which KeePass replaces when it shows or copies it"
    return None


def _xml(text: str) -> str:
    from html import escape

    return escape(text, quote=False).replace("\r", "&#13;")


def _add_expiry(notes: str, entry: ExportedEntry) -> str:
    return notes if entry.expires is None else f"{notes}\nexpires {entry.expires}".removeprefix("\n")


MANAGERS: Final[Mapping[str, Manager]] = MappingProxyType(
    {
        "bitwarden": Manager("Bitwarden", ".json", _bitwarden, _not_in_bitwarden, _altered_by_bitwarden),
        "1password": Manager("1Password", ".csv", _onepassword, lambda entry: None, describe_steam_seed),
        "keepass": Manager("KeePass", ".xml", _keepass, _not_in_xml, _altered_by_keepass),
    }
)

FORMS: Final = (*MANAGERS, "pass")
"""With `pass`, which has no file to import: `running.pass_folders` has it store each entry."""
