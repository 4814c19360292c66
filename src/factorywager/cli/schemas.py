"""`build_documents_schema`: the JSON Schema of each command's ``--json`` document, derived from the type of its
`Result`.

The types are in the ``documents`` module beside the commands; `Schema` adds what Python's types cannot express.
"""

from annotationlib import Format, ForwardRef, get_annotations
from functools import cache
from importlib import import_module
from importlib.util import find_spec
from types import ModuleType, NoneType, UnionType
from typing import (
    Annotated,
    Any,
    Final,
    Literal,
    NotRequired,
    TypeAliasType,
    Union,
    evaluate_forward_ref,
    get_args,
    get_origin,
    get_type_hints,
    is_typeddict,
)

from .registry import NAMES, find_module_name, load


class Schema:
    """Keywords of JSON Schema for a field, besides its type: ``Annotated[str, Schema(pattern="^[0-9a-f]{64}$")]``."""

    def __init__(self, **words: object) -> None:
        self.keywords = words


DryRun = Annotated[bool, Schema(description="true if this was a dry run and nothing was changed")]
Timestamp = Annotated[str, Schema(format="date-time")]

_SCALARS: Final = {str: "string", int: "integer", float: "number", bool: "boolean", NoneType: "null"}


def build_documents_schema() -> dict[str, Any]:
    """One definition for each command that prints a document: ``vault-init`` is that of ``vault init``.

    A document that several commands print is defined at the first one; the others refer to it.
    """
    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "$defs": {_key(name): _definition(name) for name in NAMES if find_document_type(name) is not NoneType},
    }


@cache
def find_document_type(name: str) -> Any:
    """The type of the document in what the command's ``run`` returns."""
    command = load(name)
    known = {name: member for module in [*_import_document_modules(), command] for name, member in vars(module).items()}
    # The commands import their documents only for type checkers.
    returns = get_annotations(command.run, format=Format.STRING)["return"]
    (kind,) = get_args(evaluate_forward_ref(ForwardRef(returns), globals=known))
    return kind


@cache
def _import_document_modules() -> list[ModuleType]:
    """The modules of documents, one beside the commands of each capability, and the shared one of this package."""
    packages = {__package__} | {find_module_name(name).rpartition(".")[0] for name in NAMES}
    return [import_module(f"{package}.documents") for package in sorted(packages) if find_spec(f"{package}.documents")]


def _definition(name: str) -> dict[str, Any]:
    kind = find_document_type(name)
    return _build_schema(kind, top=True) if _first_command(kind) == name else _reference(kind)


@cache
def _first_command(kind: Any) -> str | None:
    """The first command that prints this document alone; ``None`` if it is only a part of documents."""
    return next((name for name in NAMES if find_document_type(name) == kind), None)


def _reference(kind: Any) -> dict[str, Any]:
    return {"$ref": f"#/$defs/{_key(str(_first_command(kind)))}"}


def _key(name: str) -> str:
    return name.replace(" ", "-")


def _build_schema(kind: Any, *, top: bool = False) -> dict[str, Any]:
    if isinstance(kind, TypeAliasType):
        kind = kind.__value__
    origin, arguments = get_origin(kind), get_args(kind)
    if kind is object:
        schema: dict[str, Any] = {}
    elif kind in _SCALARS:
        schema = {"type": _SCALARS[kind]}
    elif is_typeddict(kind):
        schema = _object(kind) if top or _first_command(kind) is None else _reference(kind)
    elif origin is Annotated:
        schema = {**_build_schema(arguments[0]), **arguments[1].keywords}
    elif origin is NotRequired:
        schema = _build_schema(arguments[0])
    elif origin is Literal:
        schema = {"const": arguments[0]} if len(arguments) == 1 else {"enum": list(arguments)}
    elif origin in (Union, UnionType):
        schema = _union([_build_titled_schema(member) for member in arguments])
    elif origin in (list, tuple):
        schema = {"type": "array", "items": _build_schema(arguments[0])}
    elif origin is dict:
        schema = {"type": "object", "additionalProperties": _build_schema(arguments[1])}
    else:
        raise TypeError(f"{kind!r} has no schema")
    return schema


def _build_titled_schema(kind: Any) -> dict[str, Any]:
    """One member of a union, with the first line of its docstring as its title."""
    schema = _build_schema(kind)
    if is_typeddict(kind) and kind.__doc__ and "$ref" not in schema:
        schema = {"title": kind.__doc__.partition("\n")[0].rstrip("."), **schema}
    return schema


def _union(parts: list[dict[str, Any]]) -> dict[str, Any]:
    """``type`` as a list for scalars, ``enum`` with ``null`` for constants, else ``anyOf``."""
    null = {"type": "null"}
    others = [part for part in parts if part != null]
    if null in parts and len(others) == 1:
        (other,) = others
        if "enum" in other:
            return {**other, "enum": [*other["enum"], None]}
        if isinstance(other.get("type"), str) and "properties" not in other:
            return {**other, "type": [other["type"], "null"]}
    return {"anyOf": parts}


def _object(kind: Any) -> dict[str, Any]:
    hints = get_type_hints(kind, include_extras=True)
    return {
        "type": "object",
        "properties": {name: _build_schema(hint) for name, hint in hints.items()},
        "required": [name for name in hints if name in kind.__required_keys__],
        "additionalProperties": False,
    }
