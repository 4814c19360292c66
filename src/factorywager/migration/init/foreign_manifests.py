"""Read other tools' manifests: ``secretspec.toml`` and ``fnox.toml``.

Values, ciphertexts and defaults are never copied.  A default only makes its variable optional.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple

from factorywager.errors import CorruptError
from factorywager.project.manifest.tree import ManifestTree, parse_manifest
from factorywager.project.survey.env_reads.env_read import VARIABLE_NAME

SECRETSPEC: Final = "secretspec.toml"
FNOX: Final = "fnox.toml"

# the kinds of values that secretspec generates, and their names in our manifest
_GENERATED_KINDS: Final = {
    "password": "password",
    "hex": "hex",
    "base64": "base64",
    "uuid": "uuid",
    "rsa_private_key": "rsa",
}


class IncludedFile(NamedTuple):
    """Another file whose declarations a file takes over.

    Attributes:
        path: as it is written; a folder stands for the file in it that has the tool's usual name.
        only: the variables that are taken; empty for all.
    """

    path: str
    only: Sequence[str] = ()


class ForeignDeclaration(NamedTuple):
    """A variable from another tool's manifest, translated to the keys of `factorywager.toml`.

    Attributes:
        groups: the groups that it belongs to, each with its rule.
    """

    variable: str
    line: int
    keys: dict[str, Any]
    groups: Sequence[tuple[str, str]] = ()


def read_secretspec(raw: bytes, file: str) -> Iterator[ForeignDeclaration]:
    """``[profiles.NAME]`` tables, of which ``default`` is the base of the others (secretspec.dev, "Declarative")."""
    tree = _parse_toml(raw, file)
    profiles = {
        name: _read_profile(_select_tables(table))
        for name, table in _select_tables(tree.values.get("profiles")).items()
    }
    base = profiles.get("default", {})

    for name in dict.fromkeys(variable for table in profiles.values() for variable in table):
        if not VARIABLE_NAME.fullmatch(name):
            continue
        keys: dict[str, Any] = _convert_secretspec(base[name]) if name in base else {"required": False}
        others: dict[str, Any] = {
            profile: {"required": _is_required(entry)}
            for profile, table in profiles.items()
            if profile != "default" and (entry := table.get(name)) is not None
            if _is_required(entry) != keys.get("required", True)
        }

        descriptions = [table.get(name, {}).get("description") for table in profiles.values()]
        about = next((text for text in descriptions if isinstance(text, str)), None)
        if about is not None:
            keys["about"] = about
        if others:
            keys["profile"] = others

        groups = _read_groups(base.get(name, {}))
        if groups:
            keys.pop("required", None)  # the rule decides
        first_profile = next(profile for profile, table in profiles.items() if name in table)
        yield ForeignDeclaration(name, tree.place(("profiles", first_profile, name)).line, keys, groups)


def list_secretspec_extends(raw: bytes, file: str) -> list[IncludedFile]:
    """The files that ``extends`` names (secretspec.dev, "Configuration inheritance")."""
    return _parse_includes(_select_tables(_parse_toml(raw, file).values).get("project", {}).get("extends"))


def _read_profile(table: Mapping[str, Any]) -> dict[str, dict[str, Any]]:
    """A profile's secrets; each has the keys of the table ``defaults``, unless it sets its own."""
    shared = {key: value for key, value in table.get("defaults", {}).items() if key in ("required", "default")}
    return {name: {**shared, **entry} for name, entry in table.items() if name != "defaults"}


def _convert_secretspec(entry: Mapping[str, Any]) -> dict[str, Any]:
    keys: dict[str, Any] = {} if _is_required(entry) else {"required": False}
    if entry.get("as_path") is True:
        keys["as"] = {}
    if entry.get("generate") and entry.get("type") in _GENERATED_KINDS:
        keys["generate"] = {"kind": _GENERATED_KINDS[entry["type"]]}
    return keys


def _is_required(entry: Mapping[str, Any]) -> bool:
    """Whether a value is required by itself; a table names groups."""
    return entry.get("required", True) is True and "default" not in entry


def _read_groups(entry: Mapping[str, Any]) -> list[tuple[str, str]]:
    """``required = { exactly_one = "NAME" }``, or several names (secretspec 0.17)."""
    required = entry.get("required")
    if not isinstance(required, Mapping):
        return []
    groups = []
    for rule, names in required.items():
        if rule in ("exactly_one", "at_least_one"):
            groups += [(rule, str(name)) for name in _make_list(names)]
    return groups


def _make_list(one_or_several: object) -> list[Any]:
    return one_or_several if isinstance(one_or_several, list) else [one_or_several]


def read_fnox(raw: bytes, file: str) -> Iterator[ForeignDeclaration]:
    """``[secrets]`` and ``[profiles.NAME.secrets]`` (fnox.jdx.dev, "Configuration")."""
    tree = _parse_toml(raw, file)
    seen: set[str] = set()
    tables: list[tuple[tuple[str, ...], Any]] = [((), tree.values.get("secrets"))]
    for profile, inner in _select_tables(tree.values.get("profiles")).items():
        tables.append((("profiles", profile), inner.get("secrets")))

    for parents, table in tables:
        if not isinstance(table, Mapping):
            continue
        for name, entry in table.items():
            if name in seen or not VARIABLE_NAME.fullmatch(name):
                continue
            seen.add(name)
            keys = _convert_fnox(entry if isinstance(entry, Mapping) else {})
            if parents:
                keys["required"] = False  # in the other profiles
            yield ForeignDeclaration(name, tree.place((*parents, "secrets", name)).line, keys)


def list_fnox_imports(raw: bytes, file: str) -> list[IncludedFile]:
    """The files that ``import`` names (fnox.jdx.dev, "Configuration")."""
    return _parse_includes(_parse_toml(raw, file).values.get("import"))


def list_profiles(raw: bytes, file: str) -> list[str]:
    """The names of the ``[profiles.NAME]`` tables, which fnox and secretspec both have."""
    return [name for name in _select_tables(_parse_toml(raw, file).values.get("profiles")) if name != "default"]


def _parse_includes(paths: object) -> list[IncludedFile]:
    return [IncludedFile(path) for path in _make_list(paths) if isinstance(path, str)]


def _convert_fnox(entry: Mapping[str, Any]) -> dict[str, Any]:
    keys: dict[str, Any] = {}
    if isinstance(entry.get("description"), str):
        keys["about"] = entry["description"]
    if "default" in entry or entry.get("if_missing") in ("warn", "ignore"):
        keys["required"] = False
    if entry.get("env") is False:
        keys["deliver"] = "get"
    if entry.get("as_file") is True:
        keys["as"] = {}
    return keys


def _parse_toml(raw: bytes, file: str) -> ManifestTree:
    tree = parse_manifest(raw, file)
    if not isinstance(tree, ManifestTree):
        raise CorruptError(str(tree), hint="fix the file, or choose which files to read (sources=)")
    return tree


def _select_tables(value: object) -> dict[str, Any]:
    """Those of a table's values that are tables."""
    if not isinstance(value, Mapping):
        return {}
    return {str(name): child for name, child in value.items() if isinstance(child, Mapping)}
