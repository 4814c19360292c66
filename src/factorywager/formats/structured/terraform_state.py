"""Terraform state files: values marked sensitive are secrets, but cannot be replaced with references.

Terraform compares a state with the real resources.  With a reference in it, Terraform would plan to replace resources,
or could not read the state at all.
"""

from collections.abc import Iterator
from typing import Any, Final

from factorywager.formats.document import Document, KeyPath, join_key_path
from factorywager.formats.found import FoundValue
from factorywager.formats.nested import get_dict, get_list

from .json_text import parse_json

_MARK: Final = '"lineage"'  # a member of every state
_MEMBERS: Final = {"version", "serial", "lineage", "resources"}
_TYPED: Final = {"value", "type"}  # an attribute that may be of any type is written with its type


def read(document: Document, found_values: list[FoundValue]) -> list[FoundValue]:
    """For a state file, mark the sensitive values as secrets and make all values read-only. Other JSON is unchanged."""
    root = parse_json(document)[0] if _MARK in document.text else None
    if not isinstance(root, dict) or not root.keys() >= _MEMBERS:
        return found_values
    sensitive_keys = tuple({join_key_path(path) for path in _list_sensitive_paths(root)})
    prefixes = tuple(f"{begin}{sign}" for begin in sensitive_keys for sign in ".[")
    return [
        found_value._replace(
            slots=(),
            remarks=(),
            secret=found_value.secret
            or found_value.key in sensitive_keys
            or found_value.key.startswith(prefixes)
            or None,
        )
        for found_value in found_values
    ]


def _list_sensitive_paths(root: dict[str, Any]) -> Iterator[KeyPath]:
    """The paths in `sensitive_attributes`, as in Terraform's internal/states/statefile/version4.go.

    An output has its mark beside it, as `nested.find_field_labels` knows it.
    """
    for index, resource in enumerate(get_list(root, "resources")):
        for number, instance in enumerate(get_list(resource, "instances")):
            for steps in get_list(instance, "sensitive_attributes"):
                followed = _follow_steps(get_dict(instance, "attributes"), steps if isinstance(steps, list) else [])
                yield ("resources", index, "instances", number, "attributes", *followed)


def _follow_steps(node: Any, steps: list[Any]) -> KeyPath:
    """The path to an attribute, or to the set that it is in, whose elements have no numbers."""
    path: KeyPath = ()
    for step in (*steps, None):
        if isinstance(node, dict) and node.keys() == _TYPED:
            path, node = (*path, "value"), node["value"]
        name = step.get("value") if isinstance(step, dict) else None
        member = _member(node, name.get("value") if isinstance(name, dict) else name)  # an index has its type beside it
        if member is None:
            break
        path, node = (*path, member), node[member]
    return path


def _member(node: Any, name: Any) -> str | int | None:
    """The name or the number of a member; `parse_json` has numbers as text."""
    if not isinstance(name, str):
        return None
    if isinstance(node, list):
        return int(name) if name.isdecimal() and len(name) < 10 and int(name) < len(node) else None
    return name if isinstance(node, dict) and name in node else None
