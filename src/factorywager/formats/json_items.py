"""`find_items`: the items of a password manager's JSON export, with a title for each of their secrets."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final, NamedTuple

from .columns import is_password_name
from .document import KeyPath, join_key_path
from .items import NOTE_LABELS, find_account, fold_label, list_secret_labels
from .names import may_be_secret
from .nested import UNLABELLED_FIELD, NestedField, make_unique_paths

_TITLES: Final = ("title", "name")
_SITE: Final = re.compile(r"(?!fw:)[a-z][a-z0-9+.-]*://(?:[^\s/?#@:]*@)?(?P<host>[^\s/?#@]+)")
_MAX_TITLE_LENGTH: Final = 200  # characters; a longer text is no title


class ExportItems(NamedTuple):
    """The result of `find_items`.

    Attributes:
        titles: by the path of each secret, such as ``GitHub.password``.
        secrets: the paths of the passwords, notes, seeds and card numbers of an export.
        accounts: see `items.add_accounts_to_titles`.
    """

    titles: Mapping[KeyPath, str]
    secrets: frozenset[KeyPath]
    accounts: Mapping[KeyPath, str]


def find_items(values: Mapping[KeyPath, str], fields: Mapping[KeyPath, NestedField]) -> ExportItems:
    """Name each secret in a list by the title of its item, else by its site.

    A key such as ``items[3].fields[1].value`` does not show whose password it is.  A value counts if the file marks it
    as a secret, if it is a password in an element of a list that has a site, or if it is any secret of an export.

    Args:
        values: every text and number of a document.
        fields: the fields beside them; see `nested.find_field_labels`.
    """
    # the nearest element of a marked value is its field, and the item is around that
    owners = {
        path: _find_item(_find_item(path[:-1])[:-1]) for path in values if fields.get(path, UNLABELLED_FIELD).secret
    }
    passwords = {
        path: _find_item(path[:-1])
        for path in values
        if path and path not in owners and is_password_name(str(path[-1]))
    }
    if not (owners or passwords or any(map(_is_proton_pass, values))):
        return ExportItems({}, frozenset(), {})
    item_titles: dict[KeyPath, str] = {}
    sites: dict[KeyPath, str] = {}
    members: dict[KeyPath, dict[KeyPath, str]] = {}  # the labels of each item's values
    for path, text in values.items():
        item = _find_item(path[:-1])
        members.setdefault(item, {})[path] = fold_label(path[-1]) if path else ""
        if path and path[-1] in _TITLES and text and len(text) <= _MAX_TITLE_LENGTH:
            item_titles.setdefault(item, text)
        elif "://" in text and (site := _SITE.match(text)) is not None:
            sites.setdefault(item, site["host"])
    owners |= {path: item for path, item in passwords.items() if item and item in sites}
    # a list of logins is an export, and not a program's configuration, if they have notes
    exports = {
        item[:-1] for item in owners.values() if item and not NOTE_LABELS.isdisjoint(members.get(item, {}).values())
    }
    secrets = {
        path: item
        for item, labels in members.items()
        if item and (item[:-1] in exports or (len(item) == 4 and _is_proton_pass(item)))
        for known in [list_secret_labels(labels.values()) | {"privatekey"}]
        for path, label in labels.items()
        if values[path] and (label in known or path in passwords)
    }
    secrets |= {  # a Proton Pass item has further seeds among its extra fields
        path: path[:4] for path in values if _is_proton_pass(path) and path[-1] == "totpUri" and values[path]
    }
    owners |= secrets
    ordered = (owners[path] for path in values if path in owners)
    names = {item: item_titles.get(item) or sites.get(item) or "" for item in ordered}
    names = {item: name for item, name in names.items() if name and not may_be_secret(name)}
    numbered = dict(zip(names, make_unique_paths(names.values()), strict=True))
    labels = {
        path: fields.get(path, UNLABELLED_FIELD).name or str(path[-1]) for path, item in owners.items() if item in names
    }
    # `az keyvault secret show` has the name of the secret beside its value, and no other title
    titles = {
        path: join_key_path(
            numbered[item] if labels[path] == item_titles.get(item) else (*numbered[item], labels[path])
        )
        for path, item in owners.items()
        if item in names
    }
    accounts = {
        numbered[item]: find_account({label: values[path] for path, label in members.get(item, {}).items()})
        for item in names
    }
    return ExportItems(titles, frozenset(secrets), accounts)


def _is_proton_pass(path: KeyPath) -> bool:
    """Whether this is ``vaults.ID.items[N]``, or lies below it."""
    return len(path) > 3 and (path[0], path[2]) == ("vaults", "items") and isinstance(path[3], int)


def _find_item(path: KeyPath) -> KeyPath:
    """The element of a list that holds this, or the document."""
    end = next((end for end in range(len(path), 0, -1) if isinstance(path[end - 1], int)), 0)
    return path[:end]
