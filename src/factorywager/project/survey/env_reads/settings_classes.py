"""Find the variables that settings classes read: pydantic's ``BaseSettings``, and this library's `Settings`.

A variable's name is the prefix plus the field's name.  With a nested delimiter, the fields of nested models are
appended (pydantic-settings, "Parsing environment variable values").
"""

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
            _get_annotation_name(statement.annotation)
            for name in self._settings & self._classes.keys()
            if self._read_naming_options(self._classes[name]).delimiter
            for statement in self._classes[name].body
            if isinstance(statement, ast.AnnAssign)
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
        """Yield the variables of a class's fields. ``parents`` are the fields that lead to a nested model."""
        for name, kind, statement in _list_fields(node):
            # Without a delimiter, a nested settings class reads its variables by itself.
            is_settings_class = kind in self._settings
            if is_settings_class and not naming.delimiter:
                continue

            field = self._find_field_call(statement)
            is_optional = optional or _is_optional(statement, field) or is_settings_class
            if parents:
                aliases = []
                names = [name]
            else:
                aliases = self._aliases(field)
                names = aliases or [naming.prefix + name]

            # With the delimiter "__", the field `db: Database` is read from DB__HOST, DB__PORT and so on.
            if naming.delimiter:
                model = self._classes.get(kind)
                if model is not None and _has_fields(model):
                    if len(parents) < _MAX_DEPTH:
                        for parent in names:
                            yield from self._find_field_reads(model, naming, (*parents, parent), optional=is_optional)
                    continue
                if self._may_be_imported_model(kind):
                    continue

            keeps_case = naming.exact or bool(aliases)
            may_be_unset = is_optional or len(names) > 1  # one of several aliases is enough
            for last_part in names:
                text = naming.delimiter.join((*parents, last_part))
                variable = text if keeps_case else text.upper()
                yield EnvRead(variable, statement.lineno, statement.col_offset + 1, may_be_unset, TYPES.get(kind))

    def _find_field_call(self, statement: ast.AnnAssign) -> ast.Call | None:
        """Return the call in ``port: int = Field(…)``, or that of a dataclass's ``field``."""
        value = statement.value
        if isinstance(value, ast.Call) and self._module.resolve_name(value.func).endswith(("Field", "field")):
            return value
        return None

    def _may_be_imported_model(self, kind: str) -> bool:
        """Whether a type may be a model of another file, whose fields are not seen here."""
        return kind in self._module.imported and kind not in TYPES and not _is_scalar_type(kind)

    def _read_naming_options(self, node: ast.ClassDef, depth: int = 0) -> _NamingOptions:
        """The options of a class, which override those of its bases."""
        options: dict[str, Any] = {}
        for base in reversed(self._bases(node)):
            parent = self._classes.get(base.rpartition(".")[2])
            if parent is not None and parent is not node and depth < _MAX_DEPTH:
                options |= self._read_naming_options(parent, depth + 1)._asdict()
        class_options = {
            **_read_config_options(node),
            **{keyword.arg: keyword.value for keyword in node.keywords if keyword.arg},
        }
        for key, option in _OPTIONS.items():
            if option in class_options:
                value = class_options[option]
                is_on = isinstance(value, ast.Constant) and value.value is True
                options[key] = is_on if key == "exact" else self._module.resolve_text(value) or ""
        return _NamingOptions(**options)

    def _aliases(self, field: ast.Call | None) -> list[str]:
        if field is None:
            return []
        text = self._module.resolve_text
        for keyword in field.keywords:
            if keyword.arg in ("validation_alias", "alias", "env"):
                choices = keyword.value.args if isinstance(keyword.value, ast.Call) else [keyword.value]
                return [name for item in choices if (name := text(item)) is not None]
            if keyword.arg == "metadata" and isinstance(keyword.value, ast.Dict):  # of a dataclass
                options = zip(keyword.value.keys, keyword.value.values, strict=True)
                return [name for key, item in options if text(key) == "variable" and (name := text(item))]
        return []


def _read_config_options(node: ast.ClassDef) -> Mapping[str, ast.expr]:
    """The options in ``model_config``, or in the class ``Config`` of pydantic 1."""
    for statement in node.body:
        if isinstance(statement, ast.ClassDef) and statement.name == "Config":
            return _read_class_attributes(statement)

        config = _find_model_config(statement)
        # model_config = SettingsConfigDict(env_prefix="APP_")
        if isinstance(config, ast.Call):
            return {keyword.arg: keyword.value for keyword in config.keywords if keyword.arg}
        # model_config = {"env_prefix": "APP_"}
        if isinstance(config, ast.Dict):
            pairs = zip(config.keys, config.values, strict=True)
            return {str(key.value): value for key, value in pairs if isinstance(key, ast.Constant)}
    return {}


def _read_class_attributes(node: ast.ClassDef) -> dict[str, ast.expr]:
    attributes = {}
    for statement in node.body:
        if isinstance(statement, ast.Assign) and isinstance(statement.targets[0], ast.Name):
            attributes[statement.targets[0].id] = statement.value
    return attributes


def _find_model_config(statement: ast.stmt) -> ast.expr | None:
    """Return the value, if a statement assigns one to ``model_config``."""
    if not isinstance(statement, ast.Assign | ast.AnnAssign):
        return None
    target = statement.target if isinstance(statement, ast.AnnAssign) else statement.targets[0]
    return statement.value if getattr(target, "id", "") == "model_config" else None


def _list_fields(node: ast.ClassDef) -> Iterator[tuple[str, str, ast.AnnAssign]]:
    """Yield the name, the type's name and the statement of each field, such as ``port: int``."""
    for statement in node.body:
        if not isinstance(statement, ast.AnnAssign) or not isinstance(statement.target, ast.Name):
            continue
        name = statement.target.id
        kind = _get_annotation_name(statement.annotation)
        # Private attributes, the configuration and class variables are annotated too, but are no fields.
        if name.startswith("_") or name == "model_config" or kind == "ClassVar":
            continue
        yield name, kind, statement


def _has_fields(node: ast.ClassDef) -> bool:
    """Whether it is a model, and no enumeration."""
    return any(isinstance(statement, ast.AnnAssign) for statement in node.body)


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


def _is_optional(statement: ast.AnnAssign, field: ast.Call | None) -> bool:
    if field is None:
        return statement.value is not None and not (
            isinstance(statement.value, ast.Constant) and statement.value.value is Ellipsis
        )
    if field.args:
        return not (isinstance(field.args[0], ast.Constant) and field.args[0].value is Ellipsis)
    return any(item.arg in ("default", "default_factory") for item in field.keywords)
