"""The JSON Schema of a manifest, for editors (draft 2020-12)."""

from collections.abc import Mapping
from typing import Any, Final

from factorywager.project.kinds.kind import KindOption, ValueKind
from factorywager.project.kinds.registry import KINDS

from .check import DURATION_PATTERN
from .grammar import CHAIN_ITEM, ROOT, ManifestKey
from .requests import RULE_PATTERN

_TEXTS: Final = {"type": "array", "items": {"type": "string"}}
_REQUESTS: Final = {"type": "array", "items": {"type": "string", "pattern": f"^{RULE_PATTERN.pattern}$"}}

_SHAPES: Final[Mapping[str, dict[str, Any]]] = {
    "text": {"type": "string"},
    "texts": _TEXTS,
    "integer": {"type": "integer"},
    "boolean": {"type": "boolean"},
    "name": {"type": "string", "pattern": "^[A-Za-z_][A-Za-z0-9_]*$"},
    "span": {"type": "string", "pattern": f"^{DURATION_PATTERN.pattern}$"},
    "date": {"type": "string", "format": "date"},
    "mode": {"type": "string", "pattern": "^0?[0-7]{3}$"},
    "pattern": {"type": "string"},
    "type": {"$ref": "#/$defs/type"},
    "chain": {"$ref": "#/$defs/chain"},
    "required": {"oneOf": [{"type": "boolean"}, _TEXTS]},
    "requests": _REQUESTS,
    "hosts": {
        "type": "array",
        "items": {"type": "string", "pattern": rf"^(?:{RULE_PATTERN.pattern}|\[::1\](?::[0-9]{{1,5}})?)$"},
    },
    "any": {},
}


def build_manifest_schema() -> dict[str, Any]:
    """Return the JSON Schema of `factorywager.toml`."""
    document = _build_table_schema(ROOT, allows_extra_keys=False)
    scopes = document["properties"]["scopes"]["additionalProperties"]
    document["properties"]["scopes"]["additionalProperties"] = {"oneOf": [_TEXTS, scopes]}
    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "factorywager.toml",
        **document,
        "$defs": {"type": _build_type_schema(), "chain": _build_chain_schema()},
    }


def _build_table_schema(keys: Mapping[str, ManifestKey], *, allows_extra_keys: bool) -> dict[str, Any]:
    return {
        "type": "object",
        "properties": {name: _build_key_schema(key) for name, key in keys.items()},
        "additionalProperties": allows_extra_keys,
    }


def _build_key_schema(key: ManifestKey) -> dict[str, Any]:
    schema: dict[str, Any] = {"description": key.summary}
    if key.shape == "table":
        table = _build_table_schema(key.table or {}, allows_extra_keys=key.allows_extra_keys)
        return schema | ({"type": "object", "additionalProperties": table} if key.has_named_tables else table)
    schema |= _SHAPES[key.shape]
    if key.choices:
        schema["enum"] = list(key.choices)
    return schema


def _build_chain_schema() -> dict[str, Any]:
    item = _build_table_schema(CHAIN_ITEM, allows_extra_keys=False) | {"required": ["source"]}
    return {"type": "array", "minItems": 1, "items": {"oneOf": [{"type": "string"}, item]}}


def _build_type_schema() -> dict[str, Any]:
    named = {"enum": [name for name in KINDS if name != "enum"]}
    return {"oneOf": [named, *(_build_kind_schema(kind) for kind in KINDS.values())]}


def _build_kind_schema(kind: ValueKind) -> dict[str, Any]:
    options: dict[str, Any] = {
        "type": "object",
        "description": kind.summary,
        "properties": {name: _build_option_schema(option) for name, option in kind.options.items()},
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


def _build_option_schema(option: KindOption) -> dict[str, Any]:
    schema: dict[str, Any] = {"description": option.summary}
    match option.shape:
        case "type":
            return schema | {"$ref": "#/$defs/type"}
        case "texts":
            items = {"enum": list(option.choices)} if option.choices else {"type": "string"}
            return schema | {"type": "array", "items": items}
        case "text":
            return schema | ({"enum": list(option.choices)} if option.choices else {"type": "string"})
    return schema | {"type": option.shape}
