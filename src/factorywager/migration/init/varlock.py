"""Read varlock's ``.env.schema``: variables, and the decorators in their comments (varlock.dev, "@env-spec").

A variable is public only if the file says so literally.  If a condition, a function or a syntax error makes that
uncertain, it is treated as a secret.
"""

import re
from collections.abc import Iterator, Mapping
from typing import Any, Final, NamedTuple

from factorywager.formats.varlock import SCHEMA_NAME
from factorywager.project.survey.env_reads.env_read import VARIABLE_NAME
from factorywager.system.files.reading import decode_file_text

from .foreign_manifests import ForeignDeclaration, IncludedFile

VARLOCK: Final = SCHEMA_NAME

_ITEM: Final = re.compile(r"[ \t]*(?:export[ \t]+)?([A-Za-z_][A-Za-z0-9_.-]*)[ \t]*=[ \t]*")
_DIVIDER: Final = re.compile(r"#[ \t]*[-=*#]{3}")
_QUOTED: Final = re.compile(
    "|".join(rf"{mark}(?:\\.|(?!{mark})[^\\])*{mark}" for mark in ('"""', "```", '"', "'", "`")), re.DOTALL
)
_OPENS: Final = re.compile(r"(?:[A-Za-z][A-Za-z0-9_]*\(|[\[{])")
_UNQUOTED_VALUE: Final = re.compile(r"[^#\n]*")
_DECORATOR: Final = re.compile(
    r"@([A-Za-z][A-Za-z0-9_]*)(?:=(\"[^\"]*\"|'[^']*'|[A-Za-z]\w*\((?:[^()]|\([^()]*\))*\)|[^\s#]+)|\(((?:[^()]|\([^()]*\))*)\))?"
)
_REFERRED: Final = re.compile(r"\$\{?([A-Za-z_][A-Za-z0-9_]*)|\bref\(\s*[\"']?([A-Za-z_][A-Za-z0-9_]*)")
_FUNCTION: Final = re.compile(r"([A-Za-z]\w*)\(")
# These make a value from the file itself; every other one asks a program or a server.
_LOCAL_FUNCTIONS: Final = frozenset(("ref", "concat", "fallback", "remap", "forEnv", "eq", "if", "not", "isEmpty"))
_TYPES: Final = {
    "number": "float",
    "boolean": "bool",
    "url": "url",
    "email": "email",
    "port": "port",
    "ip": "host",
    "uuid": "uuid",
    "simple-object": "json",
    "duration": "duration",
}


class _Item(NamedTuple):
    """One variable of the schema.

    Attributes:
        comment_lines: the lines of the comment above it, without their marks.
        value: as it is written.
        decorators: its decorators.
    """

    name: str
    line: int
    comment_lines: list[str]
    value: str
    decorators: Mapping[str, str]


def read_varlock(raw: bytes, file: str) -> Iterator[ForeignDeclaration]:
    """The declaration of each item."""
    items, comments = _parse_schema(raw)
    header = _map_decorators(comments)
    secret = _find_secrets(items, header.get("defaultSensitive", "true"))
    all_required = header.get("defaultRequired", "true") == "true"
    for item in items:
        if VARIABLE_NAME.fullmatch(item.name):
            keys = _build_keys(item, all_required=all_required)
            yield ForeignDeclaration(item.name, item.line, keys if item.name in secret else {**keys, "secret": False})


def list_imports(raw: bytes, file: str) -> list[IncludedFile]:
    """The files and folders that ``@import`` names in the header, perhaps with some of their items."""
    imports = []
    for name, arguments in _parse_decorators(_parse_schema(raw)[1]):
        if name == "import":
            path, *others = map(_unquote, arguments.split(","))
            imports.append(IncludedFile(path, [other for other in others if other and "=" not in other]))
    return imports


def _parse_schema(raw: bytes) -> tuple[list[_Item], list[str]]:
    """The items, and the lines of the header: of every comment before the first item that does not touch it."""
    text = decode_file_text(raw).replace("\r\n", "\n")
    items: list[_Item] = []
    header: list[str] = []
    above: list[str] = []
    offset, line = 0, 1

    while offset < len(text):
        begin = offset
        item = _ITEM.match(text, offset)
        if item is not None:
            end = _find_value_end(text, item.end())
            offset = _find_line_end(text, end)
            comment = text[end:offset].strip().removeprefix("#").strip()
            value = text[item.end() : end].strip()
            items.append(_Item(item[1], line, above, value, _map_decorators([*above, comment])))
            above = []
        else:
            offset = _find_line_end(text, offset)
            written = text[begin:offset].strip()
            if written.startswith("#") and not _DIVIDER.match(written):
                above.append(written.removeprefix("#").strip())
            else:  # an empty line or a divider ends a comment
                header += [] if items else above
                above = []

        offset += 1
        line += text.count("\n", begin, offset)
    return items, header


def _find_line_end(text: str, offset: int) -> int:
    end = text.find("\n", offset)
    return len(text) if end < 0 else end


def _find_value_end(text: str, offset: int) -> int:
    """The end of a value, which may have several lines: in quotes, or in the parentheses of a function."""
    quoted = _QUOTED.match(text, offset)
    if quoted is not None:
        return quoted.end()
    opened = _OPENS.match(text, offset)
    if opened is None:
        plain = _UNQUOTED_VALUE.match(text, offset)
        return plain.end() if plain else offset
    depth, end = 1, opened.end()
    while end < len(text) and depth:
        inner = _QUOTED.match(text, end)
        depth += (text[end] in "([{") - (text[end] in ")]}")
        end = inner.end() if inner else end + 1
    return end


def _parse_decorators(lines: list[str]) -> Iterator[tuple[str, str]]:
    """Those of the lines that begin with one; a list of arguments may go on in the next lines."""
    text = ""
    for line in lines:
        text = f"{text} {line}" if text else line if line.startswith("@") else ""
        if text.count("(") <= text.count(")"):
            yield from ((match[1], match[2] or match[3] or "true") for match in _DECORATOR.finditer(text))
            text = ""


def _map_decorators(lines: list[str]) -> dict[str, str]:
    """The decorators by name; if two do not agree, neither counts."""
    decorators: dict[str, str] = {}
    for name, value in _parse_decorators(lines):
        decorators[name] = value if decorators.get(name, value) == value else ""
    return decorators


def _find_secrets(items: list[_Item], default: str) -> set[str]:
    """The secrets among the items, those included whose values are made of secrets."""
    prefix = re.fullmatch(r"inferFromPrefix\(([^()]*)\)", default)
    public = _unquote(prefix[1]) if prefix else ""
    secret = set()
    for item in items:
        by_default = default != "false" and not (public and item.name.startswith(public))
        if _is_secret(item, by_default=by_default):
            secret.add(item.name)

    while derived := {
        item.name
        for item in items
        if item.name not in secret
        if any((match[1] or match[2]) in secret for match in _REFERRED.finditer(item.value))
    }:
        secret |= derived
    return secret


def _is_secret(item: _Item, *, by_default: bool) -> bool:
    decorators = item.decorators
    if any(name.lower() == "sensitive" for name in decorators):
        return decorators.get("sensitive") != "false" or "public" in decorators
    if "public" in decorators:
        return decorators["public"] != "true"
    functions = set() if _QUOTED.match(item.value) else set(_FUNCTION.findall(item.value))
    return by_default or not functions <= _LOCAL_FUNCTIONS


def _build_keys(item: _Item, *, all_required: bool) -> dict[str, Any]:
    keys: dict[str, Any] = {}
    decorators = item.decorators
    about = " ".join(line for line in item.comment_lines if line and not line.startswith("@"))
    if about:
        keys["about"] = about
    docs = _unquote(decorators.get("docs", "").rpartition(",")[2])
    if re.fullmatch(r"https?://\S+", docs):
        keys["docs"] = docs

    profiles = re.fullmatch(r"forEnv\(([^()]+)\)", decorators.get("required", ""))
    if profiles and not item.value:
        keys["required"] = [_unquote(name) for name in profiles[1].split(",")]
    elif item.value or not _is_required(decorators, all_required):
        keys["required"] = False

    kind = _convert_type(decorators.get("type", ""))
    if kind is not None:
        keys["type"] = kind
    return keys


def _is_required(decorators: Mapping[str, str], by_default: bool) -> bool:
    """Whether a value is always required; the program itself handles conditions."""
    if "optional" in decorators:
        return decorators["optional"] == "false"
    return decorators["required"] == "true" if "required" in decorators else by_default


def _convert_type(text: str) -> Any:
    name, _, options = text.partition("(")
    if name == "enum":
        values = [_unquote(option) for option in options.rstrip(")").split(",") if option.strip()]
        return {"enum": values} if values else None
    return _TYPES.get(name)


def _unquote(text: str) -> str:
    return text.strip().strip("\"'")
