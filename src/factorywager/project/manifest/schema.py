"""The JSON Schema of a manifest, for editors (draft 2020-12)."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from ..kinds.kind import Kind, Option
from ..kinds.registry import KINDS
from .check import SPAN
from .grammar import LINK, ROOT, ManifestKey
from .requests import FORM

_TEXTS: Final = {"type": "array", "items": {"type": "string"}}
_REQUESTS: Final = {"type": "array", "items": {"type": "string", "pattern": f"^{FORM.pattern}$"}}

_SHAPES: Final[Mapping[str, dict[str, Any]]] = {
    "text": {"type": "string"},
    "texts": _TEXTS,
    "integer": {"type": "integer"},
    "boolean": {"type": "boolean"},
    "name": {"type": "string", "pattern": "^[A-Za-z_][A-Za-z0-9_]*$"},
    "span": {"type": "string", "pattern": f"^{SPAN.pattern}$"},
    "date": {"type": "string", "format": "date"},
    "mode": {"type": "string", "pattern": "^0?[0-7]{3}$"},
    "pattern": {"type": "string"},
    "type": {"$ref": "#/$defs/type"},
    "chain": {"$ref": "#/$defs/chain"},
    "required": {"oneOf": [{"type": "boolean"}, _TEXTS]},
    "requests": _REQUESTS,
    "hosts": {
        "type": "array",
        "items": {"type": "string", "pattern": rf"^(?:{FORM.pattern}|\[::1\](?::[0-9]{{1,5}})?)$"},
    },
    "any": {},
}


def schema() -> dict[str, Any]:
    """Return the JSON Schema of `factorywager.toml`."""
    document = _table(ROOT, is_open=False)
    scopes = document["properties"]["scopes"]["additionalProperties"]
    document["properties"]["scopes"]["additionalProperties"] = {"oneOf": [_TEXTS, scopes]}
    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "factorywager.toml",
        **document,
        "$defs": {"type": _type(), "chain": _chain()},
    }


def _table(keys: Mapping[str, ManifestKey], *, is_open: bool) -> dict[str, Any]:
    return {
        "type": "object",
        "properties": {name: _key(key) for name, key in keys.items()},
        "additionalProperties": is_open,
    }


def _key(key: ManifestKey) -> dict[str, Any]:
    said: dict[str, Any] = {"description": key.summary}
    if key.shape == "table":
        table = _table(key.table or {}, is_open=key.is_open)
        return said | ({"type": "object", "additionalProperties": table} if key.each else table)
    said |= _SHAPES[key.shape]
    if key.choices:
        said["enum"] = list(key.choices)
    return said


def _chain() -> dict[str, Any]:
    link = _table(LINK, is_open=False) | {"required": ["source"]}
    return {"type": "array", "minItems": 1, "items": {"oneOf": [{"type": "string"}, link]}}


def _type() -> dict[str, Any]:
    named = {"enum": [name for name in KINDS if name != "enum"]}
    return {"oneOf": [named, *(_with_options(kind) for kind in KINDS.values())]}


def _with_options(kind: Kind) -> dict[str, Any]:
    options: dict[str, Any] = {
        "type": "object",
        "description": kind.summary,
        "properties": {name: _option(option) for name, option in kind.options.items()},
        "additionalProperties": False,
    }
    if kind.name == "enum":
        options = {"oneOf": [options | {"required": ["values"]}, _TEXTS]}
    elif kind.name == "token":
        options = {"oneOf": [options, {"enum": list(kind.options["issuer"].choices)}]}
    return {
        "type": "object",
        "properties": {kind.name: options},
        "required": [kind.name],
        "additionalProperties": False,
    }


def _option(option: Option) -> dict[str, Any]:
    said: dict[str, Any] = {"description": option.summary}
    match option.shape:
        case "type":
            return said | {"$ref": "#/$defs/type"}
        case "texts":
            items = {"enum": list(option.choices)} if option.choices else {"type": "string"}
            return said | {"type": "array", "items": items}
        case "text":
            return said | ({"enum": list(option.choices)} if option.choices else {"type": "string"})
    return said | {"type": option.shape}
