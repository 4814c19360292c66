"""`find_items`: the items of a password manager's JSON export, with a title for each of their secrets."""

import re
from collections.abc import Container, Iterable, Mapping
from itertools import chain, count
from typing import Final, NamedTuple

from factorywager.formats.columns import is_password_name
from factorywager.formats.document import KeyPath, join_key_path
from factorywager.formats.names import may_be_secret
from factorywager.formats.nested import UNLABELLED_FIELD, NestedField, make_unique_paths

from .items import NOTE_LABELS, find_account, fold_label, list_secret_labels
from .nested_exports import ExportSecret, find_element, find_export_items

_TITLES: Final = ("title", "name")
_SITE: Final = re.compile(r"(?!fw:)[a-z][a-z0-9+.-]*://(?:[^\s/?#@:]*@)?(?P<host>[^\s/?#@]+)")
_MAX_TITLE_LENGTH: Final = 200  # characters; a longer text is no title


class ExportItems(NamedTuple):
    """The result of `find_items`.

    Attributes:
        titles: by the path of each secret, such as ``GitHub.password``.
        secrets: the paths of the passwords, notes, seeds and card numbers of an export.
        accounts: see `items.add_accounts_to_titles`.
        names: the start of those titles, by the path of their item.
    """

    titles: Mapping[KeyPath, str]
    secrets: frozenset[KeyPath]
    accounts: Mapping[KeyPath, str]
    names: Mapping[KeyPath, KeyPath]


def find_items(values: Mapping[KeyPath, str], fields: Mapping[KeyPath, NestedField]) -> ExportItems:
    """Name each secret in a list by the title of its item, else by its site.

    A key such as ``items[3].fields[1].value`` does not show whose password it is.  A value counts if the file marks it
    as a secret, if it is a password in an element of a list that has a site, or if it is any secret of an export.

    Args:
        values: every text and number of a document.
        fields: the fields beside them; see `nested.find_field_labels`.
    """
    # Both map the path of a value to the path of its item.
    marked: dict[KeyPath, KeyPath] = {}
    passwords: dict[KeyPath, KeyPath] = {}
    for path in values:
        if fields.get(path, UNLABELLED_FIELD).secret:
            # In `items[3].fields[1].value`, the nearest list element is the field, and the item is the one around it.
            field = find_element(path[:-1])
            marked[path] = find_element(field[:-1])
        elif path and is_password_name(str(path[-1])):
            passwords[path] = find_element(path[:-1])
    if not (marked or passwords or any(map(_is_proton_pass, values))):
        return ExportItems({}, frozenset(), {}, {})

    index = _ItemIndex(values)
    site_passwords = {path: item for path, item in passwords.items() if item and item in index.sites}
    login_secrets = marked | site_passwords
    exported_items = index.list_exported_items(logins=login_secrets.values())
    export_secrets = index.find_secrets(exported_items, passwords) | _find_proton_pass_seeds(values)

    item_by_secret = login_secrets | export_secrets
    item_names = index.name_items(item_by_secret[path] for path in values if path in item_by_secret)
    titles: dict[KeyPath, str] = {}
    for path, item in item_by_secret.items():
        if item not in item_names:
            continue
        label = fields.get(path, UNLABELLED_FIELD).name or str(path[-1])
        if label == index.titles.get(item):
            # In the output of `az keyvault secret show`, one name is both title and label: `db`, and not `db.db`.
            titles[path] = join_key_path(item_names[item])
        else:
            titles[path] = join_key_path((*item_names[item], label))

    accounts = {name: index.find_user_name(item) for item, name in item_names.items()}
    return ExportItems(titles, frozenset(export_secrets), accounts, item_names)


def title_other_secrets(
    values: Mapping[KeyPath, str], items: ExportItems, secrets: Mapping[KeyPath, ExportSecret]
) -> dict[KeyPath, str]:
    """Name further secrets of an export after their items, without changing the titles that `find_items` gave."""
    if not secrets:
        return {}
    index = _ItemIndex(values)
    paths_by_item: dict[KeyPath, list[KeyPath]] = {}
    for path, secret in secrets.items():
        paths_by_item.setdefault(secret.item, []).append(path)

    taken_names = {join_key_path(name).casefold() for name in items.names.values()}
    taken_names |= {join_key_path(name[:1]).casefold() for name in items.names.values()}
    taken_titles = {title.casefold() for title in items.titles.values()}
    titles = {}
    for item, paths in paths_by_item.items():
        name = items.names.get(item)
        if name is None and (new_name := index.name_items([item]).get(item)) is not None:
            name = _claim_path(new_name, taken_names)
        if name is None:
            continue
        for path in paths:
            label = secrets[path].label
            if label and len(label) <= _MAX_TITLE_LENGTH and not may_be_secret(label):
                titles[path] = join_key_path(_claim_path((*name, label), taken_titles))
    return titles


def name_export_items(values: Mapping[KeyPath, str], secrets: Mapping[KeyPath, ExportSecret]) -> dict[KeyPath, str]:
    """Return `FoundValue.item` by the path of each value; see `find_export_items`."""
    items = find_export_items(values, secrets)
    if not items:
        return {}
    names = _ItemIndex(values).name_items(items.values())
    return {path: join_key_path(names.get(item, item)) for path, item in items.items()}


def _claim_path(path: KeyPath, taken: set[str]) -> KeyPath:
    """Reserve a path, with a number after it if it is taken."""
    numbered = ((*path, number) for number in count(1))
    free = next(other for other in chain([path], numbered) if join_key_path(other).casefold() not in taken)
    taken.add(join_key_path(free).casefold())
    return free


class _ItemIndex:
    """A document's values, grouped by item. An item is the path of a list element, or ``()`` for the document itself.

    Attributes:
        titles: the first title of each item that has one.
        sites: the host of the first URL of each item that has one.
    """

    def __init__(self, values: Mapping[KeyPath, str]) -> None:
        self.titles: dict[KeyPath, str] = {}
        self.sites: dict[KeyPath, str] = {}
        self._values = values
        self._labels: dict[KeyPath, dict[KeyPath, str]] = {}  # by item, and then by the path of the value

        for path, text in values.items():
            item = find_element(path[:-1])
            member = path[-1] if path else ""
            self._labels.setdefault(item, {})[path] = fold_label(member)
            if member in _TITLES and 0 < len(text) <= _MAX_TITLE_LENGTH:
                self.titles.setdefault(item, text)
            elif "://" in text and (site := _SITE.match(text)) is not None:
                self.sites.setdefault(item, site["host"])

    def list_exported_items(self, logins: Iterable[KeyPath]) -> list[KeyPath]:
        """Return the items that belong to a password manager's export, and not to a program's configuration."""
        # A whole list counts as an export if one of its logins has a field for notes.
        exported_lists = set()
        for login in logins:
            labels = self._labels.get(login, {}).values()
            if login and not NOTE_LABELS.isdisjoint(labels):
                exported_lists.add(login[:-1])

        exported_items = []
        for item in self._labels:
            is_in_exported_list = bool(item) and item[:-1] in exported_lists
            is_proton_pass_item = len(item) == 4 and _is_proton_pass(item)
            if is_in_exported_list or is_proton_pass_item:
                exported_items.append(item)
        return exported_items

    def find_secrets(self, items: Iterable[KeyPath], passwords: Container[KeyPath]) -> dict[KeyPath, KeyPath]:
        """Return the paths of these items' passwords, notes, seeds, card numbers and keys, each with its item."""
        secrets = {}
        for item in items:
            labels = self._labels[item]
            secret_labels = list_secret_labels(labels.values()) | {"privatekey"}
            for path, label in labels.items():
                if self._values[path] and (label in secret_labels or path in passwords):
                    secrets[path] = item
        return secrets

    def name_items(self, items: Iterable[KeyPath]) -> dict[KeyPath, KeyPath]:
        """Return the name of each item that has one which is safe to show. Equal names are numbered in this order."""
        names = {}
        for item in dict.fromkeys(items):
            name = self.titles.get(item) or self.sites.get(item)
            if name and not may_be_secret(name):
                names[item] = name
        return dict(zip(names, make_unique_paths(names.values()), strict=True))

    def find_user_name(self, item: KeyPath) -> str:
        """Return an item's user name, which is empty if it has none."""
        labels = self._labels.get(item, {})
        return find_account({label: self._values[path] for path, label in labels.items()})


def _find_proton_pass_seeds(values: Mapping[KeyPath, str]) -> dict[KeyPath, KeyPath]:
    """Return the path of each seed with its item, including the seeds in an item's list of extra fields."""
    return {path: path[:4] for path, text in values.items() if _is_proton_pass(path) and path[-1] == "totpUri" and text}


def _is_proton_pass(path: KeyPath) -> bool:
    """Whether this is ``vaults.ID.items[N]``, or lies below it."""
    return len(path) > 3 and (path[0], path[2]) == ("vaults", "items") and isinstance(path[3], int)
