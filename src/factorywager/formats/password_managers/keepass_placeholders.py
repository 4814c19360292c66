"""`KeePassPlaceholders`: resolves ``{REF:P@I:…}``, ``{USERNAME}`` and the like in KeePass entries, as KeePassXC does.

Other text in braces is part of the value.  A placeholder whose result changes over time, or differs between KeePass and
the versions of KeePassXC, is an error, and so is a reference to nothing, which KeePassXC shows as an empty text.
"""

import re
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple
from urllib.parse import unquote, urlsplit

_MAX_DEPTH: Final = 10  # references in a row, as in KeePassXC
_MAX_LENGTH: Final = 1 << 20  # characters of a result; references can multiply a text at each step

_FIELDS: Final = {"T": "Title", "U": "UserName", "P": "Password", "A": "URL", "N": "Notes"}
_OWN: Final = {label.upper(): label for label in _FIELDS.values()}
_PLACEHOLDER: Final = re.compile(
    r"(?i)\{(?:(?P<ref>REF):(?P<wanted>[TUPANI])@(?P<where>[TUPANIO]):(?P<text>(?:[^{}]|\{[^{}]*\}){1,1000})"
    r"|(?P<custom>S):(?P<label>[^{}]+)"
    r"|(?P<own>TITLE|USERNAME|PASSWORD|URL|NOTES)"
    r"|URL:(?P<part>RMVSCM|WITHOUTSCHEME|SCM|SCHEME|HOST|PORT|PATH|QUERY|FRAGMENT|USERINFO|USERNAME|PASSWORD)"
    r"|(?P<changing>TOTP|TIMEOTP|HMACOTP|DB_DIR|DT_(?:UTC_)?(?:SIMPLE|YEAR|MONTH|DAY|HOUR|MINUTE|SECOND))"
    r"|UUID)\}|\{T-(?:CONV|REPLACE-RX):"
)
_UNSUPPORTED: Final = "contains a KeePass placeholder that is not supported"


class UnresolvedError(Exception):
    """A placeholder has no fixed value. The message gives the reason, and never any part of the value."""


class EntryFields(NamedTuple):
    """An entry's UUID in hexadecimal, and its fields as they are written."""

    uuid: str
    fields: Mapping[str, str]

    def __repr__(self) -> str:
        return f"EntryFields({self.uuid})"


def has_placeholder(text: str) -> bool:
    """Whether KeePass would replace a part of this text."""
    return _PLACEHOLDER.search(text) is not None


class KeePassPlaceholders:
    """The placeholders of one database.

    Args:
        entries: in the order in which references search them: a group's own entries, then its subgroups.
    """

    def __init__(self, entries: Sequence[EntryFields]) -> None:
        self._first: dict[tuple[str, str], EntryFields] = {}
        self._resolved: dict[tuple[int, str], str] = {}
        for entry in reversed(entries):
            self._first["I", entry.uuid] = entry
            self._first.update({("O", value): entry for value in entry.fields.values()})
            self._first.update({(letter, entry.fields.get(label, "")): entry for letter, label in _FIELDS.items()})

    def resolve_field(self, entry: EntryFields, label: str, depth: int = 0) -> str:
        """A field's text, with its placeholders replaced.

        Raises:
            UnresolvedError: one of them has no fixed text.
        """
        key = id(entry.fields), label
        if key not in self._resolved:
            self._resolved[key] = self._resolve_text(entry, entry.fields.get(label, ""), depth)
        return self._resolved[key]

    def _resolve_text(self, entry: EntryFields, text: str, depth: int) -> str:
        size = 0

        def replace(match: re.Match[str]) -> str:
            nonlocal size
            if depth >= _MAX_DEPTH:
                raise UnresolvedError("its KeePass references are circular or nested too deeply")
            result = self._resolve_one(entry, match, depth + 1)
            size += len(result)
            if size > _MAX_LENGTH:
                raise UnresolvedError("its KeePass references expand to too much text")
            return result

        return _PLACEHOLDER.sub(replace, text)

    def _resolve_one(self, entry: EntryFields, match: re.Match[str], depth: int) -> str:
        if match["own"]:
            return self.resolve_field(entry, _OWN[match["own"].upper()], depth)
        if match["part"]:
            return _cut_url(self.resolve_field(entry, "URL", depth), match["part"].upper())

        if match["custom"] == "s" and match["label"] not in entry.fields:
            return match[0]  # text in every program
        if match["custom"] == "S":
            if match["label"] not in entry.fields:
                raise UnresolvedError("refers to a KeePass field that does not exist")
            return self.resolve_field(entry, match["label"], depth)

        if match["ref"] == "REF":
            search_field, text = match["where"].upper(), self._resolve_text(entry, match["text"], depth)
            other = self._first.get((search_field, text.lower().replace("-", "") if search_field == "I" else text))
            if other is None:
                raise UnresolvedError("refers to a KeePass entry that does not exist")
            wanted = match["wanted"].upper()
            return other.uuid if wanted == "I" else self.resolve_field(other, _FIELDS[wanted], depth)

        if match["changing"]:
            raise UnresolvedError("contains a KeePass placeholder whose value changes, such as {TOTP}")
        raise UnresolvedError(_UNSUPPORTED)


def _cut_url(url: str, part: str) -> str:
    """The part of a URL that ``{URL:PART}`` stands for."""
    if not url:
        return ""

    try:
        parts = urlsplit(url)
        port = parts.port
    except ValueError:
        raise UnresolvedError("refers to a part of an invalid URL") from None
    if "%" in url and part in ("RMVSCM", "WITHOUTSCHEME", "QUERY", "FRAGMENT", "USERINFO"):
        raise UnresolvedError(_UNSUPPORTED)  # Qt decodes only some of the escapes there

    rest = url[len(parts.scheme) + 1 :] if parts.scheme else url
    user, at_sign, host = parts.netloc.rpartition("@")
    rest = rest.replace(parts.netloc, user + at_sign + host.lower(), 1)
    return {
        "RMVSCM": rest,
        "WITHOUTSCHEME": rest,
        "SCM": parts.scheme,
        "SCHEME": parts.scheme,
        "HOST": parts.hostname or "",
        "PORT": str(-1 if port is None else port),
        "PATH": unquote(parts.path),
        "QUERY": parts.query,
        "FRAGMENT": parts.fragment,
        "USERINFO": user,
        "USERNAME": unquote(parts.username or ""),
        "PASSWORD": unquote(parts.password or ""),
    }[part]
