"""Detect a file's format from its path and content. There is no default format.

The path identifies the tool. The content decides if several tools share an extension (a kubeconfig named
``prod.yaml``), or if the path gives no clue. A file that matches no format, or two formats that read it differently, is
rejected with a hint to use ``--format``.
"""

import re
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any, Final

from factorywager.errors import ArgumentValueError, CorruptError
from factorywager.model.shell import redirect_input

from . import csv, registry
from .document import Document
from .nested import get_dict, get_str
from .password_managers import authenticator, keepass
from .structured.json_text import parse_json
lazy from .dotenv import iter_assignments
lazy from .structured.yaml import read_leaves

if TYPE_CHECKING:
    from .found import Format

_SET_EACH_HINT: Final = "store each secret with `fw set NAME`"
_HINT: Final = f"specify the format (format=NAME), or {_SET_EACH_HINT}. Formats: {', '.join(registry.NAMES)}"
_WHOLE_HINT: Final = f"store the whole file as one secret: {redirect_input('fw set NAME')}"

_SINGLE_SECRET_FILES: Final = {
    re.compile(r"\s*-----BEGIN "): "a PEM file",
    re.compile(r"PuTTY-User-Key-File-"): "a PuTTY key",
    re.compile(
        r"(?s).*^<(key|secret|tls-crypt(?:-v2)?|tls-auth|pkcs12)>$.*^</\1>$", re.MULTILINE
    ): "an OpenVPN profile",
}
_COMMENTS: Final = re.compile(r"(?m)^[ \t]*#.*$")
_ONE_VALUE: Final = re.compile(r"[^\s=:\[\]{}<>]{4,}=*")  # as in ~/.vault_pass
_UNSUPPORTED_EXTENSIONS: Final = {
    # java.util.Properties: `#` begins no comment within a line, and quotes are text
    "properties": "Java .properties files are not supported",
    **dict.fromkeys(("tf", "tfvars", "hcl"), "Terraform and other HCL files are not supported"),
    **dict.fromkeys(("xml", "config", "plist"), "XML files are not supported"),
    **dict.fromkeys(
        (
            *("py", "js", "mjs", "cjs", "ts", "rb", "php", "pl", "lua", "go", "rs"),
            *("java", "kt", "kts", "gradle", "groovy", "cs"),
        ),
        "source code files are not supported",
    ),
    **dict.fromkeys(("ps1", "bat", "cmd", "mk"), "this type of script is not supported"),
}
_UNSUPPORTED_FILE_HINT: Final = f"{_SET_EACH_HINT}, then pass them to your app as variables with `fw run -- COMMAND`"
# One of these is in the file of such a tool.
_TOOL_MARKERS: Final = (b'"auths"', b'"credHelpers"', b'"encrypted"', b'"object"', b"Config")
_AUTHENTICATOR_KEYS: Final = re.compile(rb'"(?:[Ss]ecret|entry_type|slots|servicesEncrypted|kdfParams|salt)"')
_ASSIGNMENT: Final = re.compile(r"[ \t]*(?:export[ \t]+)?(?P<name>[A-Za-z_][A-Za-z0-9_]*)(?P<space>[ \t]*)=")
_SHELL: Final = re.compile(r"#!\s*/\S*?(?:/env\s+(?:-\S+\s+)?|/)(?:ba|da|k|z|)sh\b")
_EXPORT: Final = re.compile(r"export[ \t]+[A-Za-z_][A-Za-z0-9_]*=")
_SUBSTITUTION: Final = re.compile(r"=[^'#\n]*(?:\$\(|`)")
_SECTION: Final = re.compile(r"\[[^\[\]\r\n]+\][ \t]*(?:[#;].*)?")
# the form of every line of such a file
_LINES: Final = {
    "git-credentials": re.compile(r"[a-z][a-z0-9+.-]*://[^/?#:@\s]*:[^/?#@\s]*@\S+"),
    "pgpass": re.compile(r"(?:[^:\s]|\\:)+:(?:[0-9]{1,5}|\*):(?:[^:]|\\:)+:(?:[^:]|\\:)+:(?!:).*"),
}
_REGISTRY: Final = re.compile(r"//[^\s=]+:_?[A-Za-z]+[ \t]*=|@[^\s=/]+:registry[ \t]*=")
_NETRC: Final = re.compile(r"(?:machine\s+\S+|default|macdef\s+\S+)(?:\s|\Z)")
_YAML_PAIR: Final = re.compile(r"(?:-[ \t]+)?(?::?[A-Za-z_][A-Za-z0-9_./-]*|\"[^\"\n]+\"|'[^'\n]+'):(?:[ \t]|\Z)")


def detect_format(raw: bytes, file: str) -> Format:
    """The format of a file.

    Raises:
        ArgumentValueError: neither its path nor its content shows it; the hint asks for its name.
        CorruptError: it is not text, and not a database or archive of a password manager.
    """
    file_format = registry.recognize(file)
    if file_format is not None:
        if file_format.name == csv.name and raw.strip() and _has_assignments(raw, file):
            return registry.by_name("dotenv")  # AWS calls the keys of an account rootkey.csv
        return _detect_tool_format(raw, file) or file_format if file_format.name in ("json", "yaml") else file_format
    if (by_signature := _match_signature(raw)) is not None:
        return registry.by_name(by_signature)
    if not raw.strip():
        return registry.by_name("dotenv")  # an empty file has no values in any format

    document = Document(raw, file)
    if (
        whole := next((what for pattern, what in _SINGLE_SECRET_FILES.items() if pattern.match(document.text)), None)
    ) is not None:
        raise ArgumentValueError(f"{file}: expected named values, found {whole}", hint=_WHOLE_HINT)
    if (unsupported := _UNSUPPORTED_EXTENSIONS.get(file.lower().rpartition(".")[2])) is not None:
        raise ArgumentValueError(f"{file}: {unsupported}", hint=_UNSUPPORTED_FILE_HINT)
    if _ONE_VALUE.fullmatch(_COMMENTS.sub("", document.text).strip()):
        raise ArgumentValueError(f"{file}: expected named values, found a single value", hint=_WHOLE_HINT)

    names = _guess_formats(document)
    if len(names) == 1:
        return registry.by_name(names[0])
    if not names:
        raise ArgumentValueError(f"{file}: cannot detect the file format", hint=_HINT)

    readings = [dict(_values(name, raw, file)) for name in names]
    which = " and ".join(names)
    raise ArgumentValueError(
        f"{file}: ambiguous format: the file is valid as {which}"
        + ("" if all(reading == readings[0] for reading in readings) else ", with different values"),
        hint=f"specify the format (format={' or '.join(names)})",
    )


def _match_signature(raw: bytes) -> str | None:
    """The format of a file that is not UTF-8 text, by its first bytes."""
    if keepass.is_database(raw):
        return "keepass"
    if raw.startswith(b"PK\3\4") and b"export.data" in raw:
        return "1password"
    is_urls = raw[:32].decode("utf-16", "replace").startswith(("otpauth", "QR-Code:"))  # PowerShell's redirection
    return authenticator.name if is_urls else None


def _detect_tool_format(raw: bytes, file: str) -> Format | None:
    """The format of the file's tool, if the content shows it and the name shows only JSON or YAML."""
    if not any(mark in raw for mark in _TOOL_MARKERS) and not _AUTHENTICATOR_KEYS.search(raw):
        return None
    try:
        document = Document(raw, file)
    except CorruptError:
        return None
    name = _detect_json_format(document) if document.text.lstrip()[:1] in ("{", "[") else _detect_yaml_format(document)
    return registry.by_name(name) if name in ("docker", "bitwarden", "kube", "authenticator") else None


def _has_assignments(raw: bytes, file: str) -> bool:
    """Whether a file is one of variables, and no table."""
    try:
        document = Document(raw, file)
    except CorruptError:
        return False
    return not csv.has_header(document.text) and _is_dotenv(document)


def _guess_formats(document: Document) -> list[str]:
    """The formats that a text looks like."""
    text = document.text
    lines = [line for line in map(str.strip, text.splitlines()) if line and line[0] not in "#;"]
    if not lines:
        return []

    # These formats show in how the text begins. A `[` may also begin an INI section, which is not valid JSON.
    if text.lstrip()[:1] in "{[" and (name := _detect_json_format(document)) is not None:
        return [name]
    if _SHELL.match(text):
        return ["shell"]
    if _NETRC.match(lines[0]):
        return ["netrc"]

    # These formats are lists of records, such as `otpauth://…` or `https://USER:PASSWORD@HOST`.
    if authenticator.is_url_list(lines):
        return [authenticator.name]
    for name, pattern in _LINES.items():
        if all(map(pattern.fullmatch, lines)):
            return [name]
    if csv.has_header(text) and len(lines) > 1:
        return ["csv"]
    return _guess_line_formats(document, lines)


def _guess_line_formats(document: Document, lines: list[str]) -> list[str]:
    """The formats that a text of settings, such as ``NAME=VALUE`` or ``NAME: VALUE``, looks like."""
    raw, file = document.text.encode(), document.file
    if any(map(_REGISTRY.match, lines)):
        return ["npmrc"]

    # `[[servers]]` is TOML's syntax, whereas both INI and TOML files can begin with `[client]`.
    if any(line.startswith("[[") for line in lines) and _values("toml", raw, file):
        return ["toml"]
    if _SECTION.fullmatch(lines[0]):
        return [name for name in ("ini", "toml") if _values(name, raw, file)]

    if _is_dotenv(document):
        return ["dotenv", *_guess_dotenv_alternatives(raw, file, lines)]

    # A script need not have a `#!` line: direnv's files mix `export A=b` with commands such as `source_up`.
    if any(map(_EXPORT.match, lines)) and _values("shell", raw, file):
        return ["shell"]

    names = []
    looks_like_yaml = any(map(_YAML_PAIR.match, lines)) and not any(map(_SECTION.fullmatch, lines))
    if looks_like_yaml and (yaml_format := _detect_yaml_format(document)) is not None:
        names.append(yaml_format)
    # A TOML file can have values such as `title = "x"` above its first section.
    if _ASSIGNMENT.match(lines[0]) and _values("toml", raw, file):
        names.append("toml")
    return names


def _guess_dotenv_alternatives(raw: bytes, file: str, lines: list[str]) -> Iterator[str]:
    """The other formats that a valid ``.env`` file may be meant as, so that the user has to choose."""
    # A shell drops the backslash of `export A=b\&c`, and python-dotenv keeps it.
    if any(map(_EXPORT.match, lines)) and _is_for_a_shell(raw, file):
        yield "shell"

    # `PASSWORD="a"` is valid TOML too, but only a style such as `password = "a"` suggests that it is meant so.
    assignments = filter(None, map(_ASSIGNMENT.match, lines))
    has_toml_style = any(assignment["space"] or not assignment["name"].isupper() for assignment in assignments)
    if has_toml_style and _values("toml", raw, file):
        yield "toml"


def _is_dotenv(document: Document) -> bool:
    """Whether every line assigns a value, and none asks a shell for it."""
    try:
        assignments = list(iter_assignments(document))
    except CorruptError:
        return False
    return bool(assignments) and all(
        _ASSIGNMENT.match(assignment) and not _SUBSTITUTION.search(assignment) for assignment in assignments
    )


def _is_for_a_shell(raw: bytes, file: str) -> bool:
    """Whether a shell and python-dotenv read a value differently; both replace ``${…}``."""
    dotenv_values = _values("dotenv", raw, file)
    shell_values = {key: value.rstrip("\r") for key, value in _values("shell", raw, file).items() if "$" not in value}
    return any(dotenv_values.get(key) != value for key, value in shell_values.items())


def _values(name: str, raw: bytes, file: str) -> dict[str, str]:
    try:
        return dict(registry.by_name(name).read_values(raw, file, {}))
    except CorruptError:
        return {}


def _detect_json_format(document: Document) -> str | None:
    try:
        root, _ = parse_json(document)
    except CorruptError:
        return None

    if isinstance(root, dict):
        if get_dict(root, "auths") or get_dict(root, "credHelpers"):
            return "docker"
        if "encrypted" in root and ("items" in root or "data" in root):
            return "bitwarden"
        if _is_kubeconfig(root):
            return "kube"
    elif isinstance(root, list):
        if not root:
            return "json"
        # Bitwarden's command lists items without the object that an export has around them.
        if all(get_dict(item, "login") or get_str(item, "object") == "item" for item in root):
            return "bitwarden"
    else:
        return None
    return authenticator.name if authenticator.is_export(root) else "json"


def _detect_yaml_format(document: Document) -> str | None:
    try:
        paths = {leaf.path: leaf.value for leaf in read_leaves(document)}
    except CorruptError:
        return None
    members = {path[0] for path in paths if path}
    if not members:
        return None  # one text
    return "kube" if paths.get(("kind",)) == "Config" and {"users", "clusters"} & members else "yaml"


def _is_kubeconfig(root: dict[str, Any]) -> bool:
    return root.get("kind") == "Config" and ("users" in root or "clusters" in root)
