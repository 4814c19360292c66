"""`find_export_secrets`: recognize a password manager's export in JSON, YAML or TOML, and list what is not metadata."""

from collections.abc import Iterator, Mapping
from itertools import pairwise
from typing import Final, NamedTuple

from factorywager.detection.indirect_values import describe_indirect_value
from factorywager.formats.columns import is_password_name
from factorywager.formats.document import KeyPath
from factorywager.formats.found import FoundValue
from factorywager.formats.nested import UNLABELLED_FIELD, NestedField

from .items import (
    LARGE_ATTACHMENT,
    MAX_ATTACHMENT_SIZE,
    MISSING_ATTACHMENT,
    NOTE_LABELS,
    SEED_LABELS,
    fold_label,
    mark_exported,
)
from .metadata import has_site_label, is_identity, is_list_of_users, is_metadata, is_metadata_label

# Members that show a password manager's item: of Enpass, of `op item get`, of Passman, and of Keeper.
_ITEM_MEMBERS: Final = (
    frozenset({"title", "template_type"}),
    frozenset({"title", "category", "vault", "fields"}),
    frozenset({"credential_id", "guid", "label"}),
    frozenset({"title", "$type", "uid"}),
)
_DASHLANE_LOGINS: Final = "AUTHENTIFIANT"
# A program's configuration has logins too, but rarely with these fields, and not in lists with these names.
_EXPORT_LABELS: Final = NOTE_LABELS | SEED_LABELS | {"memo", "favorite", "isfavorite", "customfields", "extrafields"}
_EXPORT_LISTS: Final = frozenset({"logins", "records", "entries", "passwords"})
_GENERAL_LISTS: Final = frozenset({"", "items", "data", "accounts", "credentials", "secrets"})  # of either
_TITLES: Final = ("title", "name", "label")
_FIELD_LABELS: Final = ("label", "fieldName", "name", "title")
_FIELD_VALUES: Final = ("value", "content", "totpUri", "timestamp")
_LOGIN_TYPES: Final = frozenset({"username", "email", "url"})  # of Enpass's fields, whose labels are translated
_CUSTOM_CONTAINERS: Final = frozenset({"customfields", "fields"})
_METADATA_CONTAINERS: Final = frozenset(
    {"icon", "tags", "folders", "sharedfolders", "references", "platformspecific", "autofillurls"}
)


class ExportSecret(NamedTuple):
    """The path of a secret's item, and the label that it has there."""

    item: KeyPath
    label: str


def find_export_secrets(
    values: Mapping[KeyPath, str], fields: Mapping[KeyPath, NestedField], *, is_export: bool = False
) -> dict[KeyPath, ExportSecret]:
    """The secrets of an export by their paths; none for any other document.

    Args:
        values: every text and number of a document.
        fields: the fields beside them; see `nested.find_field_labels`.
        is_export: whether the document is known to be an export, whose items are in ``items`` or at the top.
    """
    members = _index_members(values)
    lists: set[KeyPath] = {(), ("items",)} if is_export else set(_find_item_lists(values, fields, members))
    is_one_item = _is_known_item(members.get((), []))
    if not lists and not is_one_item:
        return {}

    secrets = {}
    for path, text in values.items():
        item = () if is_one_item else _find_item(path, lists)
        if item is None or not text:
            continue
        label, is_custom = _find_label(path, item, values, members)
        is_marked = fields.get(path, UNLABELLED_FIELD).secret
        # Bitwarden numbers its types, and has a member for each.
        in_identity = "identity" in path[len(item) :] or is_identity("type", values.get((*item, "type"), ""))
        is_left_out = is_metadata(label, text, is_custom=is_custom, in_identity=in_identity)
        if is_marked or not (is_left_out or _describes_item(path, item, values)):
            secrets[path] = ExportSecret(item, label)
    return secrets


def find_export_items(values: Mapping[KeyPath, str], secrets: Mapping[KeyPath, ExportSecret]) -> dict[KeyPath, KeyPath]:
    """The item of each value in the export that has these secrets, also if the item has none of them."""
    lists = {_strip_indexes(secret.item) for secret in secrets.values() if secret.item}
    if not lists:
        return {}
    return {path: item for path in values if (item := _find_item(path, lists)) is not None}


def mark_export_secret(found_value: FoundValue, path: KeyPath) -> FoundValue:
    """A value that `find_export_secrets` has found, as a secret."""
    # Proton Pass and `op item get` only list an item's files, whereas Enpass writes them into its export.
    if any(part == "files" and isinstance(index, int) for part, index in pairwise(path)):
        return mark_exported(found_value)._replace(origin=MISSING_ATTACHMENT)
    is_large = len(found_value.value) * 3 // 4 > MAX_ATTACHMENT_SIZE  # it is in base64
    if is_large and "attachments" in path:
        return mark_exported(found_value)._replace(origin=LARGE_ATTACHMENT)
    return mark_exported(found_value)


def _index_members(values: Mapping[KeyPath, str]) -> dict[KeyPath, list[str]]:
    """The names in each object in their order, by its path."""
    members: dict[KeyPath, dict[str, None]] = {}
    for path in values:
        for depth, member in enumerate(path):
            if isinstance(member, str):
                members.setdefault(path[:depth], {})[member] = None
    return {path: list(names) for path, names in members.items()}


def _is_known_item(members: list[str]) -> bool:
    return any(signature.issubset(members) for signature in _ITEM_MEMBERS)


def _find_item_lists(
    values: Mapping[KeyPath, str], fields: Mapping[KeyPath, NestedField], members: Mapping[KeyPath, list[str]]
) -> Iterator[KeyPath]:
    """The paths of the lists that hold an export's items, without their indexes."""
    for path, names in members.items():
        if _is_item_of_known_program(path, names):
            yield _strip_indexes(path)

    for path, text in values.items():
        login = _find_login(path, fields)
        if not login:
            continue
        # A password such as `${DB_PASSWORD}` suggests a configuration.
        if describe_indirect_value(text.strip()) is not None:
            continue
        if _is_exported_login(login, values, members):
            yield _strip_indexes(login)


def _is_item_of_known_program(path: KeyPath, names: list[str]) -> bool:
    """Whether an object is in a list, and has the path or the members of some password manager's items."""
    if not path or not isinstance(path[-1], int):
        return False
    is_proton_pass = len(path) == 4 and (path[0], path[2]) == ("vaults", "items") and "data" in names
    return is_proton_pass or path[0] == _DASHLANE_LOGINS or _is_known_item(names)


def _find_login(path: KeyPath, fields: Mapping[KeyPath, NestedField]) -> KeyPath:
    """The element of a list whose password is at this path; empty if there is none."""
    # A marked field is itself in a list, that of the login's fields.
    if fields.get(path, UNLABELLED_FIELD).secret:
        return find_element(find_element(path)[:-1])
    if path and is_password_name(str(path[-1])):
        return find_element(path)
    return ()


def _is_exported_login(login: KeyPath, values: Mapping[KeyPath, str], members: Mapping[KeyPath, list[str]]) -> bool:
    names = members.get(login, [])
    list_name = str(login[-2]).lower() if len(login) > 1 else ""
    if list_name not in _EXPORT_LISTS | _GENERAL_LISTS:
        return False
    if is_list_of_users(names):
        return False

    has_title = any(name in _TITLES for name in names)
    urls = (name for name in names if values.get((*login, name), "").startswith(("http://", "https://")))
    has_site = has_site_label(urls)

    # A configuration rarely has a field such as a note, so one more sign is enough.
    if not _EXPORT_LABELS.isdisjoint(map(fold_label, names)):
        return has_title or has_site

    if not (has_title and has_site):
        return False
    if list_name in _EXPORT_LISTS:
        return True
    # A person has chosen a label with a space in it, so it is no setting.
    return any(" " in name for name in names)


def _find_item(path: KeyPath, lists: set[KeyPath]) -> KeyPath | None:
    """The item that has this value, if any."""
    elements = [path[: depth + 1] for depth, part in enumerate(path[:-1]) if isinstance(part, int)]
    for element in elements:
        if _strip_indexes(element) in lists:
            return element

    # Cards and notes may have lists of their own, beside the one of the logins.
    for element in elements:
        name = _strip_indexes(element)
        if name and not is_metadata_label(str(name[-1])) and any(other and other[:-1] == name[:-1] for other in lists):
            return element
    return None


def _find_label(
    path: KeyPath, item: KeyPath, values: Mapping[KeyPath, str], members: Mapping[KeyPath, list[str]]
) -> tuple[str, bool]:
    """A value's label, and whether the user chose it."""
    names = [part for part in path[len(item) :] if isinstance(part, str)]
    member = names[-1] if names else ""
    element = find_element(path)

    # A field is an object in a list: `{"label": "Code", "value": …}`.
    if len(element) > len(item) and not {*_FIELD_VALUES, *_FIELD_LABELS}.isdisjoint(members.get(element, [])):
        if member not in _FIELD_VALUES:
            return member, False
        labels = (values.get((*element, name)) for name in _FIELD_LABELS)
        return next(filter(None, labels), member), True

    # Keeper has the labels as keys: `"custom_fields": {"Code": …}`.
    return member, not _CUSTOM_CONTAINERS.isdisjoint(map(fold_label, names[:-1]))


def _describes_item(path: KeyPath, item: KeyPath, values: Mapping[KeyPath, str]) -> bool:
    """Whether a value's position shows that it is metadata, whatever its label."""
    is_enpass_field = path[-1] == "value" and (*path[:-1], "sensitive") in values
    if is_enpass_field:
        return values.get((*path[:-1], "type")) in _LOGIN_TYPES
    # Proton Pass numbers an item's state. Anywhere else, a state is part of an address.
    if path[len(item) :] == ("state",):
        return values[path].isdecimal()

    for part in path[len(item) : -1]:
        if fold_label(part) in _CUSTOM_CONTAINERS:
            return False
        if fold_label(part) in _METADATA_CONTAINERS:
            return True
    return False


def find_element(path: KeyPath) -> KeyPath:
    """The innermost element of a list on this path, or the document."""
    end = next((end for end in range(len(path), 0, -1) if isinstance(path[end - 1], int)), 0)
    return path[:end]


def _strip_indexes(path: KeyPath) -> KeyPath:
    return tuple(part for part in path if isinstance(part, str))
