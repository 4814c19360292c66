"""Merge the manifests of a project, weakest first, into one table for each declaration.

A later file wins, key by key.  A value that is a table replaces the one before it.  Within one file the keys of
``profile.NAME`` win over the declaration's own, for each active profile, in their order.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final, Literal

from factorywager.formats.structured.toml_text import TomlPath
from factorywager.model.named_tuple import NamedTuple

from .grammar import LOCAL_KEYS, SECRET, USER_TABLES
from .problem import FilePosition, ManifestProblem
from .tree import ManifestTree

type LayerRole = Literal["user", "project", "local"]

DECLARATION_START: Final = ""  # stands for a key: where a declaration itself begins
ALL_DECLARATIONS: Final = ""  # stands for a declaration: the defaults of all

_UNINHERITED_KEYS: Final = ("name", "expand", "required")  # keys that an app does not inherit for its own secret

_FILES: Final[Mapping[LayerRole, str]] = {"user": "your user-level manifest", "local": "a local file"}


class ManifestLayer(NamedTuple):
    """One manifest file, and what it may change.

    Attributes:
        role: ``user``: sources and defaults only; ``local``: personalises what the project declares.
        directory: the file's, absolute; its relative paths begin there.
    """

    tree: ManifestTree
    role: LayerRole = "project"
    directory: str = ""


class MergedManifest(NamedTuple):
    """All manifests of a project, merged.

    Attributes:
        tables: the top-level tables, each by name; of ``secrets`` without ``profile``.
        origins: the places that set each key of a secret, weakest first; the last one won.  `DECLARATION_START` is the
            secret's.
        services: those of the projects that the files name, weakest first: that of a repository, then that of one part.
        service_depths: for each secret, the length of ``services`` when it was first declared, or declared as an
            app's ``own``. The last service at that point is the secret's.
        directories: of the paths and programs that a file names: by ``sources.NAME`` and ``secrets.NAME``.
    """

    tables: dict[str, dict[str, Any]]
    origins: dict[tuple[str, str], list[FilePosition]]
    directories: dict[str, str]
    services: list[str]
    service_depths: dict[str, int]

    def add_service(self, project: Mapping[str, Any]) -> None:
        """Note the service of the project that a file names, or a new one for the project above."""
        service = project.get("service") or project.get("name")
        if service and service not in self.services:
            if "name" not in project:
                del self.services[-1:]
            self.services.append(service)


def merge_layers(
    layers: Sequence[ManifestLayer], profiles: Sequence[str]
) -> tuple[MergedManifest, list[ManifestProblem]]:
    """Return the merged manifest, and the problems of keys that a file may not set.

    Args:
        layers: weakest first; each is free of problems.
        profiles: the active ones, weakest first.
    """
    tables: dict[str, dict[str, Any]] = {
        name: {}
        for name in (
            "project",
            "profiles",
            "defaults",
            "sources",
            "secrets",
            "groups",
            "scopes",
            "sync",
            "commands",
            "agents",
        )
    }
    merged = MergedManifest(tables, {}, {}, [], {})
    problems: list[ManifestProblem] = []

    for layer in layers:
        problems += _check_user_tables(layer)
        for name, table in layer.tree.values.items():
            if name in ("secrets", "dotenv") or (layer.role == "user" and name not in USER_TABLES):
                continue
            if name == "project" and "name" in table:
                tables[name].pop("service", None)  # it followed from the name above
            if name in ("project", "defaults", "agents"):
                tables[name].update(table)
                if name == "defaults":
                    for key in table:
                        merged.origins.setdefault((ALL_DECLARATIONS, key), []).append(layer.tree.place((name, key)))
            else:
                for inner, value in table.items():
                    if name == "sources" and not value.keys().isdisjoint(("path", "command")):
                        merged.directories[f"sources.{inner}"] = layer.directory
                    tables[name][inner] = _merge_table(tables[name].get(inner, {}), value)

        merged.add_service(layer.tree.values.get("project", {}))
        if layer.role != "user":
            for secret, table in layer.tree.values.get("secrets", {}).items():
                problems += _merge_declaration(merged, layer, secret, table, profiles)
    return merged, problems


def is_imported(layer: ManifestLayer, name: str) -> bool:
    """Whether a file's ``[dotenv]`` table applies to one of its declarations.  That value is the folder's own."""
    table = layer.tree.values.get("dotenv")
    return table is not None and ("variables" not in table or name in table["variables"])


def _merge_table(earlier: Mapping[str, Any] | list[str], later: Mapping[str, Any] | list[str]) -> object:
    """Merge two tables key by key.  A list is a scope's short form: its ``include``, and nothing else."""
    if isinstance(later, list):
        return later
    return {"include": earlier, **later} if isinstance(earlier, list) else {**earlier, **later}


def _check_user_tables(layer: ManifestLayer) -> Iterator[ManifestProblem]:
    if layer.role == "user":
        for name in layer.tree.values:
            if name not in USER_TABLES:
                yield ManifestProblem(
                    layer.tree.place((name,)),
                    f"[{name}] is not allowed in {_FILES['user']}",
                    f"only {' and '.join(f'[{allowed}]' for allowed in sorted(USER_TABLES))} are allowed",
                )


def _merge_declaration(
    merged: MergedManifest, layer: ManifestLayer, name: str, table: Mapping[str, Any], profiles: Sequence[str]
) -> Iterator[ManifestProblem]:
    secrets = merged.tables["secrets"]
    merged.origins.setdefault((name, DECLARATION_START), []).append(layer.tree.place(("secrets", name)))

    depth = len(merged.services) or 1
    if is_imported(layer, name) and merged.service_depths.get(name, depth) != depth:
        for key in _UNINHERITED_KEYS:
            secrets.get(name, {}).pop(key, None)
    merged.service_depths[name] = (
        depth if table.get("own") or is_imported(layer, name) else merged.service_depths.get(name, depth)
    )

    tables_in_order: list[tuple[TomlPath, Mapping[str, Any]]] = [
        ((), {key: value for key, value in table.items() if key != "profile"})
    ]
    tables_in_order += [(("profile", profile), table.get("profile", {}).get(profile, {})) for profile in profiles]
    for subpath, keys in tables_in_order:
        for key, value in keys.items():
            path: TomlPath = ("secrets", name, *subpath, key)
            if layer.role == "local" and name in secrets:
                message = _check_local_override(secrets[name], key, value)
                if message is not None:
                    yield ManifestProblem(layer.tree.place(path), f"a local manifest {message} {name}", _LOCAL_HINT)
                    continue
            secrets.setdefault(name, {})[key] = value
            merged.origins.setdefault((name, key), []).append(layer.tree.place(path))
            if key == "generate":
                merged.directories[f"secrets.{name}"] = layer.directory

    if secrets.setdefault(name, {}).get("absent"):
        del secrets[name]
        for key in (DECLARATION_START, *SECRET):
            merged.origins.pop((name, key), None)


_LOCAL_HINT: Final = f"it can only change {', '.join(sorted(LOCAL_KEYS))}, and remove optional variables"


def _check_local_override(secret: Mapping[str, Any], key: str, value: object) -> str | None:
    """Return why a local manifest may not set this key; it may adapt a project, but not weaken it."""
    if key == "absent":
        return None if secret.get("required") is False else "cannot remove the required variable"
    if key not in LOCAL_KEYS:
        return f"cannot change {key!r} for"
    delivery = secret.get("deliver")
    if key == "deliver" and delivery in ("broker", "never") and value not in (delivery, "never"):
        return "cannot loosen 'deliver' for"
    return None
