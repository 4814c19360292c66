"""The JSON Schema of a project's values, from which other tools make types (draft 2020-12).

It describes the values after `kinds` has converted them: a port is a number, a list an array.
"""

from collections.abc import Mapping
from typing import Any, Final

from factorywager.project.kinds.registry import DeclaredType, parse_type

from .compiled import Declaration, Manifest

_TYPES: Final = {"int": "integer", "port": "integer", "float": "number", "bool": "boolean"}  # all others are texts

# JSON Schema, Validation, section 7.3: the formats that are equal to our types.
_FORMATS: Final = {"url": "uri", "email": "email", "uuid": "uuid", "regex": "regex"}


def build_values_schema(manifest: Manifest) -> dict[str, Any]:
    """The schema of all values by their variables; optional values without a default may be missing."""
    declarations = manifest.declarations.values()
    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": manifest.project,
        "type": "object",
        "properties": {declaration.variable: _build_value_schema(declaration) for declaration in declarations},
        "required": [declaration.variable for declaration in declarations if declaration.required],
        "additionalProperties": False,
    }


def _build_value_schema(declaration: Declaration) -> dict[str, Any]:
    schema: dict[str, Any] = {} if declaration.about is None else {"description": declaration.about}
    schema |= _build_type_schema(parse_type(declaration.type))
    if schema.get("type") == "string":
        schema |= {
            name: value
            for name, value in (
                ("minLength", declaration.min_length),
                ("maxLength", declaration.max_length),
            )
            if value is not None
        }

    if declaration.deprecated is not None:
        schema["deprecated"] = True
    if declaration.secret:
        schema["writeOnly"] = True  # OpenAPI 3.1's sign of a password, and JSON Schema's since draft 7
    return schema


def _build_type_schema(declared_type: DeclaredType) -> dict[str, Any]:
    name, options = declared_type.kind.name, declared_type.options
    if name == "json":
        return {}
    if name == "list":
        return {"type": "array", "items": _build_type_schema(parse_type(options.get("of", "string")))}
    schema: dict[str, Any] = {"type": _TYPES.get(name, "string")}
    if name in _FORMATS:
        schema["format"] = _FORMATS[name]
    return schema | _build_limits(name, options)


def _build_limits(name: str, options: Mapping[str, Any]) -> dict[str, Any]:
    match name:
        case "port":
            return {"minimum": 1, "maximum": 65_535}
        case "int" | "float":
            return {
                keyword: options[key] for keyword, key in (("minimum", "min"), ("maximum", "max")) if key in options
            }
        case "enum":
            return {"enum": list(options["values"])}
        case "string":
            min_length, max_length = (options.get("length", options.get(key)) for key in ("min_length", "max_length"))
            return {
                keyword: limit
                for keyword, limit in (("minLength", min_length), ("maxLength", max_length))
                if limit is not None
            }
    return {}
