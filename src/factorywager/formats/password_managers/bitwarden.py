"""Bitwarden's unencrypted JSON export, and the output of `bw list items`.

Reads logins, cards, identities, SSH keys, notes and custom fields. Items in the trash are reported but not moved.
"""

import re
from collections.abc import Mapping
from typing import Any, Final

from factorywager.formats.document import Document, drop_unsafe_slots, join_key_path
from factorywager.formats.found import FoundValue, ValueOrigin
from factorywager.formats.nested import equals_one, get_dict, get_list, get_str, make_unique_paths
from factorywager.formats.structured import json
from factorywager.formats.structured.json_text import parse_json

from .items import MISSING_ATTACHMENT, add_accounts_to_titles, mark_seed

name = "bitwarden"

_ITEM: Final = re.compile(r"(?:items)?\[([0-9]+)\](?:\.fields\[([0-9]+)\](?=\.value\Z))?")

_TYPE: Final = re.compile(r"\.fields\[[0-9]+\]\.type\Z")
_ATTACHMENT: Final = re.compile(r"(?:items)?\[[0-9]+\]\.attachments\[")
_TRASHED: Final = ValueOrigin("in the trash", is_external=True)


def recognizes(file: str) -> bool:
    """The names that Bitwarden gives its exports."""
    last = file.replace("\\", "/").rpartition("/")[2].lower()
    return last.startswith("bitwarden") and last.endswith(".json")


def read(raw: bytes, file: str, environment: Mapping[str, str]) -> list[FoundValue]:
    """Every text, as ``GitHub.login.password`` and ``GitHub.FIELD.value``; an item's name is part of the other keys.

    Raises:
        CorruptError: the file is not JSON, has no items, or is an encrypted export.
    """
    document = Document(raw, file)
    leaves = json.read_leaves(document, is_export=True)
    names = _make_key_namer(document)

    # a hidden field has the type 1 (bitwarden/clients, FieldType)
    types = [leaf.key for leaf in leaves if _TYPE.search(leaf.key) and equals_one(leaf.value)]
    hidden = {key.removesuffix("type") + "value" for key in types}
    trashed = {leaf.key.rpartition(".")[0] for leaf in leaves if leaf.key.endswith("].deletedDate") and leaf.value}

    found_values = []
    for leaf in leaves:
        if key := names(leaf.key):
            is_secret = leaf.is_exported or leaf.key in hidden
            if _ATTACHMENT.match(leaf.key):  # the export only describes the file
                is_secret = leaf.key.endswith(".fileName")
            found_value = leaf._replace(
                key=key, title=None, short_title=None, secret=is_secret or None, is_exported=is_secret
            )
            if leaf.key.partition(".")[0] in trashed:
                found_value = found_value._replace(origin=_TRASHED)
            elif _ATTACHMENT.match(leaf.key):
                found_value = found_value._replace(origin=MISSING_ATTACHMENT)
            found_values.append(mark_seed(found_value) if leaf.key.endswith("].login.totp") else found_value)

    found_values = add_accounts_to_titles(found_values, names.accounts)
    return drop_unsafe_slots(raw, found_values, lambda changed: read_values(changed, file, environment))


def read_values(raw: bytes, file: str, environment: Mapping[str, str]) -> Mapping[str, str]:
    """See `Format.read_values`."""
    return _values(Document(raw, file))


def _values(document: Document) -> dict[str, str]:
    values = json.read_scalars(document)
    names = _make_key_namer(document)
    return {key: value for path, value in values.items() if (key := names(path))}


class _KeyNamer:
    """Builds readable keys by replacing each list index in a path with the item's or field's name."""

    def __init__(self, items: list[Any]) -> None:
        self._items = make_unique_paths(get_str(item, "name") for item in items)
        self.accounts = {
            path: get_str(get_dict(item, "login"), "username") for path, item in zip(self._items, items, strict=True)
        }
        self._fields = {
            f"{index}": make_unique_paths(get_str(field, "name") for field in get_list(item, "fields"))
            for index, item in enumerate(items)
        }

    def __call__(self, key: str) -> str:
        """The key for a path; empty if the value is itself such a name."""
        match = _ITEM.match(key)
        if match is None:
            return key
        item, field = match.groups()
        rest = key[match.end() :]
        title = self._items[int(item)]
        if re.fullmatch(r"\.name|\.fields\[[0-9]+\]\.name", rest):
            return ""
        return join_key_path(title if field is None else (*title, *self._fields[item][int(field)])) + rest


def _make_key_namer(document: Document) -> _KeyNamer:
    """The names in a document that is known to be JSON."""
    root, _ = parse_json(document)
    items = root if isinstance(root, list) else get_list(root, "items")
    if isinstance(root, dict) and root.get("encrypted") is True:
        document.reject(
            0,
            "encrypted Bitwarden exports are not supported",
            "export again as unencrypted .json, and delete that file after migrating",
        )
    if not items:
        document.reject(0, "not a Bitwarden export (no items found)")
    return _KeyNamer(items)
