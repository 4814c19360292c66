"""Find the variables that settings classes read: pydantic's ``BaseSettings``, and this library's `Settings`.

A variable's name is the prefix plus the field's name.  With a nested delimiter, the fields of nested models are
appended (pydantic-settings, "Parsing environment variable values").
"""

from __future__ import annotations

import ast
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from .env_read import EnvRead

if TYPE_CHECKING:
    from .python import PythonModule

# The manifest's name for each type to which pydantic converts a text.
TYPES: Final = {
    "int": "int",
    "PositiveInt": "int",
    "float": "float",
    "bool": "bool",
    "UUID": "uuid",
    "EmailStr": "email",
    **dict.fromkeys(
        ("AnyUrl", "AnyHttpUrl", "HttpUrl", "PostgresDsn", "RedisDsn", "MySQLDsn", "MongoDsn", "AmqpDsn"), "url"
    ),
    "Json": "json",
    "Path": "path",
    "FilePath": "path",
}
_SCALAR_TYPES: Final = frozenset(  # further types that one text fills
    ("Any", "Literal", "Enum", "Decimal", "datetime", "date", "time", "timedelta", "IPv4Address", "IPv6Address", "List")
).union(("Dict", "Set", "Tuple", "FrozenSet", "Sequence", "Mapping", "Pattern", "Secret", "DirectoryPath"))
_OPTIONS: Final = {"prefix": "env_prefix", "delimiter": "env_nested_delimiter", "exact": "case_sensitive"}
_MAX_DEPTH: Final = 5  # models in models


class _NamingOptions(NamedTuple):
    """The options by which a class composes names.

    Attributes:
        prefix: stands before each field without an alias.
        delimiter: stands between a field and one of its model; empty if there is none.
        exact: whether names keep their case.
    """

    prefix: str = ""
    delimiter: str = ""
    exact: bool = False


class SettingsClasses:
    """The settings classes in one Python file.

    Args:
        module: knows what the file imports, and its constants.
        nodes: all of the file.
    """

    def __init__(self, module: PythonModule, nodes: Sequence[ast.AST]) -> None:
        self._module = module
        self._classes = {node.name: node for node in nodes if isinstance(node, ast.ClassDef)}
        self._settings: set[str] = {"BaseSettings"}
        for name, node in self._classes.items():  # in their order, so that a base comes first
            if any(base.rpartition(".")[2] in self._settings for base in self._bases(node)):
                self._settings.add(name)
        self._inner = {
            _get_annotation_name(each.annotation)
            for name in self._settings & self._classes.keys()
            if self._read_naming_options(self._classes[name]).delimiter
            for each in self._classes[name].body
            if isinstance(each, ast.AnnAssign)
        }

    def find_reads(self, node: ast.ClassDef) -> Iterator[EnvRead]:
        """The variables that are read into a class; none if it is no class of settings."""
        if node.name in self._settings or "factorywager.Settings" in self._bases(node):
            # a nested settings class may get all of its fields through the outer one
            yield from self._find_field_reads(
                node, self._read_naming_options(node), (), optional=node.name in self._inner
            )

    def _bases(self, node: ast.ClassDef) -> list[str]:
        return [self._module.resolve_name(base) for base in node.bases]

    def _find_field_reads(
        self, node: ast.ClassDef, naming: _NamingOptions, parents: tuple[str, ...], *, optional: bool
    ) -> Iterator[EnvRead]:
        for each in node.body:
            if not isinstance(each, ast.AnnAssign) or not isinstance(each.target, ast.Name):
                continue
            name, kind = each.target.id, _get_annotation_name(each.annotation)
            if name.startswith("_") or name == "model_config" or kind == "ClassVar":
                continue
            is_field = isinstance(each.value, ast.Call) and self._module.resolve_name(each.value.func).endswith(
                ("Field", "field")
            )
            field = each.value if is_field and isinstance(each.value, ast.Call) else None
            is_optional = optional or _is_optional(each, field) or kind in self._settings
            prefixes: list[tuple[str, ...]] = (
                [(*parents, name)]
                if parents
                else [(item,) for item in self._aliases(field)] or [(naming.prefix + name,)]
            )
            model = self._classes.get(kind)
            if kind in self._settings and not naming.delimiter:
                continue  # it is read by itself
            if model is not None and naming.delimiter and _has_fields(model):
                for prefix in prefixes if len(parents) < _MAX_DEPTH else ():
                    yield from self._find_field_reads(model, naming, prefix, optional=is_optional)
                continue
            if naming.delimiter and kind in self._module.imported and kind not in TYPES and not _is_scalar_type(kind):
                continue  # a model of another file, perhaps, whose fields are not seen here
            has_alias = field is not None and not parents and bool(self._aliases(field))
            for prefix in prefixes:
                text = naming.delimiter.join(prefix)
                text = text if naming.exact or has_alias else text.upper()
                yield EnvRead(text, each.lineno, each.col_offset + 1, is_optional or len(prefixes) > 1, TYPES.get(kind))

    def _read_naming_options(self, node: ast.ClassDef, depth: int = 0) -> _NamingOptions:
        """The options of a class, which override those of its bases."""
        options: dict[str, Any] = {}
        for base in reversed(self._bases(node)):
            parent = self._classes.get(base.rpartition(".")[2])
            if parent is not None and parent is not node and depth < _MAX_DEPTH:
                options |= self._read_naming_options(parent, depth + 1)._asdict()
        class_options = {**_read_config_options(node), **{each.arg: each.value for each in node.keywords if each.arg}}
        for key, option in _OPTIONS.items():
            if option in class_options:
                value = class_options[option]
                is_on = isinstance(value, ast.Constant) and value.value is True
                options[key] = is_on if key == "exact" else self._module.resolve_text(value) or ""
        return _NamingOptions(**options)

    def _aliases(self, field: ast.Call | None) -> list[str]:
        text = self._module.resolve_text
        for each in field.keywords if field is not None else ():
            if each.arg in ("validation_alias", "alias", "env"):
                choices = each.value.args if isinstance(each.value, ast.Call) else [each.value]
                return [name for item in choices if (name := text(item)) is not None]
            if each.arg == "metadata" and isinstance(each.value, ast.Dict):  # of a dataclass
                options = zip(each.value.keys, each.value.values, strict=True)
                return [name for key, item in options if text(key) == "variable" and (name := text(item))]
        return []


def _read_config_options(node: ast.ClassDef) -> Mapping[str, ast.expr]:
    """The options in ``model_config``, or in the class ``Config`` of pydantic 1."""
    for each in node.body:
        if isinstance(each, ast.ClassDef) and each.name == "Config":
            return {
                target.id: inner.value
                for inner in each.body
                if isinstance(inner, ast.Assign) and isinstance(target := inner.targets[0], ast.Name)
            }
        if isinstance(each, ast.Assign | ast.AnnAssign):
            target = each.target if isinstance(each, ast.AnnAssign) else each.targets[0]
            if getattr(target, "id", "") == "model_config":
                if isinstance(each.value, ast.Call):
                    return {item.arg: item.value for item in each.value.keywords if item.arg}
                if isinstance(each.value, ast.Dict):
                    pairs = zip(each.value.keys, each.value.values, strict=True)
                    return {str(key.value): item for key, item in pairs if isinstance(key, ast.Constant)}
    return {}


def _has_fields(node: ast.ClassDef) -> bool:
    """Whether it is a model, and no enumeration."""
    return any(isinstance(each, ast.AnnAssign) for each in node.body)


def _is_scalar_type(kind: str) -> bool:
    """Return whether a library's type is parsed from a single string."""
    return kind in _SCALAR_TYPES or kind.endswith(("Str", "Url", "Dsn", "Int", "Float", "Bytes"))


def _get_annotation_name(node: ast.expr) -> str:
    """The name of a type; of ``Optional[X]``, ``X | None`` and ``Annotated[X, …]`` that of X."""
    if isinstance(node, ast.BinOp):
        return _get_annotation_name(node.right if _get_annotation_name(node.left) == "None" else node.left)
    if isinstance(node, ast.Subscript):
        outer = _get_annotation_name(node.value)
        if outer in ("Optional", "Annotated"):
            inner = node.slice.elts[0] if isinstance(node.slice, ast.Tuple) else node.slice
            return _get_annotation_name(inner)
        return outer
    if isinstance(node, ast.Constant):
        return str(node.value)
    return node.attr if isinstance(node, ast.Attribute) else getattr(node, "id", "")


def _is_optional(each: ast.AnnAssign, field: ast.Call | None) -> bool:
    if field is None:
        return each.value is not None and not (isinstance(each.value, ast.Constant) and each.value.value is Ellipsis)
    if field.args:
        return not (isinstance(field.args[0], ast.Constant) and field.args[0].value is Ellipsis)
    return any(item.arg in ("default", "default_factory") for item in field.keywords)
