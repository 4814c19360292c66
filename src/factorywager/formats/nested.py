"""Flatten nested values into one mapping, and access them without assuming their types."""

import re
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import chain, repeat
from typing import Any, Final, NamedTuple

from factorywager.detection.names import classify_name as says_secret
from factorywager.errors import CorruptError

from .columns import is_password_name
from .document import MAX_DEPTH, Document, KeyPath, check_value_limits, has_surrogate, join_key_path
from .names import make_display_key

# A name as of an environment variable; base64 ends in = and has no more after it.
_ASSIGNMENT: Final = re.compile(r"([A-Za-z_][A-Za-z0-9_.-]{1,100})=(?!=?\Z)(.+)", re.DOTALL)
# Members that name a value in a list of fields: in environments; and elsewhere, if they tell its kind.
_NAMES: Final = ("name", "Name", "key", "Key", "variable", "parameterKey", "ParameterKey", "option_name", "OptionName")
_LABEL_MEMBERS: Final = ("label", "title", "fieldName", "field", "id")
_OPTION: Final = re.compile(r"--?([A-Za-z][A-Za-z0-9_-]{1,60})")
_VALUES: Final = frozenset({"value", "parametervalue", "stringdata", "secretvalue", "option_value", "val"})
_CONTENTS: Final = _VALUES | {"content", "data", "text"}  # Proton Pass has them one in the other
# Marks of a secret, from 1Password's command, Enpass, Proton Pass, Postman, Terraform, GitLab, AWS's parameters.
_KINDS: Final = frozenset({"type", "kind", "fieldtype", "field_type", "valuetype"})
_SECRET_KINDS: Final = frozenset({"concealed", "hidden", "password", "secret", "sensitive", "masked", "securestring"})
_SECRET_SWITCHES: Final = frozenset({"sensitive", "issecret", "is_secret", "secret", "secure", "concealed", "masked"})
_ONE: Final = re.compile(r"1(?:\.0*)?(?:[eE][+-]?0+)?")
_KEY_VAULT_ID: Final = re.compile(r"https://[^/\s]+/secrets/")  # as `az keyvault secret show` names one
_MAX_NAME_LENGTH: Final = 200  # characters; no source but judgement


def flatten_values(root: Any, document: Document) -> dict[str, str]:
    """Every text and number in nested lists and dictionaries, by its path and in order; numbers as Python writes them.

    Raises:
        CorruptError: the nesting depth, the number of values or the length of a key exceeds its limit.
    """
    values: dict[str, str] = {}
    stack: list[tuple[KeyPath, Any]] = [((), root)]
    while stack:
        path, node = stack.pop()
        if isinstance(node, (dict, list)):
            if len(path) >= MAX_DEPTH:
                raise CorruptError(f"{document.file}: values are nested too deeply")
            children: list[tuple[Any, Any]] = list(node.items() if isinstance(node, dict) else enumerate(node))
            stack += [((*path, name), child) for name, child in reversed(children)]
        elif isinstance(node, (str, int, float)) and not isinstance(node, bool):
            text = str(node)
            check_value_limits(path, len(values), document)
            if has_surrogate(text):
                raise CorruptError(
                    f"{document.file}: {make_display_key(join_key_path(path))} is not valid Unicode "
                    "(unpaired surrogate)"
                )
            pair = split_assignment(path, text)
            values[join_key_path(path)] = text if pair is None else pair[1]
    return values


def split_assignment(path: KeyPath, text: str) -> tuple[str, str] | None:
    """The name and the value of ``- NAME=value`` in a list, as docker has its environments; ``None`` if it is none."""
    match = _ASSIGNMENT.fullmatch(text) if is_list_element(path) else None
    return None if match is None else (match[1], match[2])


def is_list_element(path: Sequence[str | int]) -> bool:
    """Whether the path is that of a list element, the only place where `split_assignment` applies."""
    return bool(path) and isinstance(path[-1], int)


def make_assignment_writer(name: str | None, write: Callable[[str], bytes]) -> Callable[[str], bytes]:
    """Return a writer for ``NAME=value``, or for the bare value if there is no name."""
    return write if name is None else lambda text: write(f"{name}={text}")


class NestedField(NamedTuple):
    """What a value's sibling fields say about it, as in ``{name: NAME, type: secret, value: VALUE}``.

    Attributes:
        name: the name that a sibling field gives it.
        secret: whether the file marks it as a secret; ``None`` if it does not.
    """

    name: str | None
    secret: bool | None


UNLABELLED_FIELD: Final = NestedField(None, None)


def find_field_labels(values: Mapping[KeyPath, str], true_paths: Iterable[KeyPath] = ()) -> dict[KeyPath, NestedField]:
    """The values whose names or marks stand beside them: ``{name: NAME, value: VALUE}``, and ``[--NAME, VALUE]``.

    The former is how Kubernetes and Amazon ECS have environments, and password managers their fields; the latter is a
    command.

    Args:
        true_paths: the paths of ``true``, which is no value.
    """
    siblings: dict[KeyPath, dict[str | int, str]] = {}
    for path, text in chain(values.items(), zip(true_paths, repeat("true"))):
        if path and len(text) <= _MAX_NAME_LENGTH:
            siblings.setdefault(path[:-1], {})[path[-1]] = text
    fields: dict[KeyPath, NestedField] = {}
    for path, text in values.items():
        member = path[-1] if path else None
        if isinstance(member, str) and member.lower() in _CONTENTS:
            fields[path] = _field(path, siblings)
        elif isinstance(member, int) and not text.startswith("-"):
            option = _OPTION.fullmatch(values.get((*path[:-1], member - 1), ""))
            if option is not None:
                fields[path] = NestedField(option[1], None)
    return fields


def _field(path: KeyPath, siblings: Mapping[KeyPath, Mapping[str | int, str]]) -> NestedField:
    """The field beside the value at this path, or beside a member that holds only the value."""
    texts = _find_sibling_texts(path, siblings)

    # The file marks the value as a secret, as in `{label: spare, type: CONCEALED, value: …}`, so any label names it.
    if any(_marks_secret(str(member), text) for member, text in texts.items()):
        name = _find_first_text(texts, (*_NAMES, *_LABEL_MEMBERS)) or _find_password_name(texts)
        return NestedField(name, secret=True)

    # Without such a mark, `content`, `data` and `text` do not count as the value of a field.
    if str(path[-1]).lower() not in _VALUES:
        return UNLABELLED_FIELD

    # An environment has variables such as `{name: DB_HOST, value: …}`.
    if name := _find_first_text(texts, _NAMES):
        return NestedField(name, secret=None)

    # Any other text names the value only if it shows whether that is a secret, as `{label: API token}` does.
    name = _find_conclusive_label(texts) or _find_password_name(texts)
    if name is None:
        return UNLABELLED_FIELD
    # The later check of the name would miss `Contraseña`, so such a password is marked here.
    if is_password_name(name) and not says_secret(name, ""):
        return NestedField(name, secret=True)
    return NestedField(name, secret=None)


def _find_sibling_texts(path: KeyPath, siblings: Mapping[KeyPath, Mapping[str | int, str]]) -> dict[str | int, str]:
    """The other members of the field that has the value at this path."""
    holder = path[:-1]
    # Proton Pass has the value one level below its name: `{fieldName: spare, data: {content: …}}`.
    if holder and isinstance(holder[-1], str) and holder[-1].lower() in _CONTENTS:
        holder = holder[:-1]
    return {member: text for member, text in siblings.get(holder, {}).items() if (*holder, member) != path}


def _find_first_text(texts: Mapping[str | int, str], members: Iterable[str]) -> str | None:
    """The text of the first of these members that is present and not empty."""
    return next((texts[member] for member in members if texts.get(member)), None)


def _find_conclusive_label(texts: Mapping[str | int, str]) -> str | None:
    """The first label that is recognizably the name of a secret, or of a setting."""
    for member in _LABEL_MEMBERS:
        label = texts.get(member, "")
        if says_secret(label, "") is not None:
            return label
    return None


def _find_password_name(texts: Mapping[str | int, str]) -> str | None:
    """A word for "password" in any member, as in ``{etiqueta: Contraseña}``."""
    return next(filter(is_password_name, texts.values()), None)


def _marks_secret(member: str, text: str) -> bool:
    """Whether a member of a field tells that the field is a secret."""
    if member == "id" and _KEY_VAULT_ID.match(text):
        return True
    if member.lower() in _KINDS:
        return text.strip().lower() in _SECRET_KINDS
    return member.lower() in _SECRET_SWITCHES and (text.strip().lower() == "true" or equals_one(text))


def equals_one(text: str) -> bool:
    """Whether a number is 1, also as a program may write it again: spreadsheets and some parsers make 1.0 of it."""
    return _ONE.fullmatch(text.strip()) is not None


def find_true_paths(root: Any) -> list[KeyPath]:
    """The paths of ``True`` in nested lists and dictionaries."""
    true_paths: list[KeyPath] = []
    stack: list[tuple[KeyPath, Any]] = [((), root)]
    while stack:
        path, node = stack.pop()
        if isinstance(node, (dict, list)):
            children: Iterable[tuple[Any, Any]] = node.items() if isinstance(node, dict) else enumerate(node)
            stack += [((*path, name), child) for name, child in children]
        elif node is True:
            true_paths.append(path)
    return true_paths


def get_dict(node: Any, member: str) -> dict[str, Any]:
    """The member, or an empty dictionary if it is missing or something else."""
    child = node.get(member) if isinstance(node, dict) else None
    return child if isinstance(child, dict) else {}


def get_list(node: Any, member: str) -> list[Any]:
    """The member, or an empty list if it is missing or something else."""
    child = node.get(member) if isinstance(node, dict) else None
    return child if isinstance(child, list) else []


def get_str(node: Any, member: str) -> str:
    """The member, or an empty text if it is missing or something else."""
    child = node.get(member) if isinstance(node, dict) else None
    return child if isinstance(child, str) else ""


def make_unique_paths(names: Iterable[str]) -> list[KeyPath]:
    """A path for each of several things: its name, plus a number if it shares the name, or the number alone."""
    all_names = list(names)
    counts, seen = Counter(all_names), Counter[str]()
    paths: list[KeyPath] = []
    for index, name in enumerate(all_names):
        seen[name] += 1
        paths.append((index,) if not name else (name,) if counts[name] == 1 else (name, seen[name] - 1))
    return paths
