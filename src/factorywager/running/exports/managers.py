"""Files that password managers import, with every entry of a store: Bitwarden, 1Password and KeePass.

Each is as complete as its reader allows: an entry that the reader would refuse, or change, is named with the reason.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Mapping, Sequence
from types import MappingProxyType
from typing import Any, Final

from ...model.named_tuple import NamedTuple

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


class Manager(NamedTuple):
    """One form.

    Attributes:
        title: the program's name.
        suffix: of the files that it imports.
        write: the file's text.
        refuses: why it cannot have an entry, as a clause; ``None`` if it can.
    """

    title: str
    suffix: str
    write: Callable[[Sequence[ExportedEntry]], str]
    refuses: Callable[[ExportedEntry], str | None]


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
        if len(entry.value.encode()) <= _LONGEST_PASSWORD:
            login: dict[str, Any] = {"uris": [], "username": None, "password": entry.value, "totp": None}
            items.append(item | {"type": 1, "notes": _expiry(entry) or None, "login": login})
        else:
            items.append(item | {"type": 2, "notes": entry.value, "secureNote": {"type": 0}})
    named = [{"id": identity, "name": service} for service, identity in folders.items()]
    return json.dumps({"encrypted": False, "folders": named, "items": items}, indent=2, ensure_ascii=False) + "\n"


def _not_in_bitwarden(entry: ExportedEntry) -> str | None:
    if len(entry.value.encode()) > _LONGEST_NOTE:
        return f"the value exceeds Bitwarden's limit of {_LONGEST_NOTE:,} bytes"
    return "the name is too long for Bitwarden" if len(entry.name.encode()) > _LONGEST_NAME else None


def _onepassword(entries: Sequence[ExportedEntry]) -> str:
    """A table of logins, whose columns the importer finds by their names."""
    import csv
    from io import StringIO

    text = StringIO()
    table = csv.writer(text)
    table.writerow(("Title", "Website", "Username", "Password", "Notes"))
    table.writerows((f"{each.service}/{each.name}", "", each.name, each.value, _expiry(each)) for each in entries)
    return text.getvalue()


def _keepass(entries: Sequence[ExportedEntry]) -> str:
    """KeePass 2's XML, which `keepassxc-cli import` makes a database of."""
    lines = ['<?xml version="1.0" encoding="UTF-8"?>', "<KeePassFile><Root><Group><Name>factorywager</Name>"]
    for service, own in _services(entries).items():
        lines.append(f"<Group><Name>{_xml(service)}</Name>")
        for entry in own:
            expiry = "" if entry.expires is None else f"<ExpiryTime>{entry.expires}</ExpiryTime><Expires>True</Expires>"
            lines.append(
                f"<Entry><Times>{expiry}</Times>"
                f"<String><Key>Title</Key><Value>{_xml(entry.name)}</Value></String>"
                f'<String><Key>Password</Key><Value ProtectInMemory="True">{_xml(entry.value)}</Value></String></Entry>'
            )
        lines.append("</Group>")
    return "\n".join([*lines, "</Group></Root></KeePassFile>", ""])


def _not_in_xml(entry: ExportedEntry) -> str | None:
    has_one = any(_NOT_XML.search(text) for text in (entry.service, entry.name, entry.value))
    return "contains control characters, which XML does not allow" if has_one else None


def _xml(text: str) -> str:
    from html import escape

    return escape(text, quote=False).replace("\r", "&#13;")


def _expiry(entry: ExportedEntry) -> str:
    return "" if entry.expires is None else f"expires {entry.expires}"


MANAGERS: Final[Mapping[str, Manager]] = MappingProxyType(
    {
        "bitwarden": Manager("Bitwarden", ".json", _bitwarden, _not_in_bitwarden),
        "1password": Manager("1Password", ".csv", _onepassword, lambda entry: None),
        "keepass": Manager("KeePass", ".xml", _keepass, _not_in_xml),
    }
)

FORMS: Final = (*MANAGERS, "pass")
"""With `pass`, which has no file to import: `running.pass_folders` has it store each entry."""
