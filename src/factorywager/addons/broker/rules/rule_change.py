"""Add or remove a rule. An allowed project stays allowed, because the user has chosen the change."""

import os
import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any, NamedTuple
lazy from difflib import ndiff

from factorywager.errors import ArgumentValueError, ConflictError, FactoryWagerError
from factorywager.formats.structured.toml_editing import (
    UneditableTomlError,
    delete_value,
    get_value,
    insert_items,
    parse_document,
)
from factorywager.model import __version__
from factorywager.project.location import resolve_start_directory
from factorywager.project.manifest import profiles
from factorywager.project.manifest.tree import ManifestTree, parse_manifest
from factorywager.project.manifest.writing import set_keys
from factorywager.project.manifest_file import ManifestChange, ManifestFile, find_nearest_manifest, read_manifest_file
from factorywager.project.manifest_search import ManifestSearch
from factorywager.project.project import Project, load_project
from factorywager.project.trust import Trust
lazy from factorywager.addons.sandbox.manifests import record_own_change


class RuleChange(NamedTuple):
    """A change that is not written yet.  Without a variable's name, it changes ``hosts``.

    Attributes:
        removed: the items that leave the list; empty if the rule is added.
    """

    name: str
    request: str
    file: ManifestFile
    change: ManifestChange
    removed: Sequence[str] = ()

    @property
    def _place(self) -> tuple[str, ...]:
        """The path of the list that changes."""
        return ("secrets", self.name, "requests") if self.name else ("agents", "hosts")

    @property
    def difference(self) -> list[str]:
        """The lines that change, for a person, below the name of the file and the header of their table."""
        before, after = self.file.text.splitlines(), self.change.after.decode("utf-8-sig").splitlines()
        lines = [line for line in ndiff(before, after) if line[1:].strip()]
        changed = [line for line in lines if line[0] in "+-"]
        above = lines[: lines.index(changed[0]) + 1] if changed else []
        headers = [line for line in above if line[2:].lstrip().startswith("[")]
        return [f"{self.file.display_path}:", *(line for line in headers[-1:] if line not in changed), *changed]

    def write(self, selected: Sequence[str]) -> bool:
        """Write the file.  Returns whether the rule counts, because the project is allowed.

        Each profile for which it was allowed stays so, unless more than this rule has changed.

        Args:
            selected: the profiles that the user chose.

        Raises:
            ConflictError: another program has changed the file since.
            AccessDeniedError, StorageFullError, PlatformError: it cannot be written.
        """
        before = _list_allowed_profiles(selected)
        self.change.write()
        for names, project in before:
            after = load_project(None, names, os.environ, __version__)
            if self._is_only_change(project.manifest.document, after.manifest.document):
                Trust().allow(after)
        if sys.platform == "linux":
            with suppress(OSError, FactoryWagerError):  # the rule is written; at worst, a sandbox warns about it
                record_own_change(self.change)
        return Trust().is_allowed(load_project(None, selected, os.environ, __version__))

    def _is_only_change(self, before: Mapping[str, Any], after: Mapping[str, Any]) -> bool:
        """Whether this rule is the only difference between two effective manifests."""
        (had, rest), (has, other) = (
            _split_list({**document, "origins": None}, self._place) for document in (before, after)
        )
        wanted = [rule for rule in had if rule not in self.removed] if self.removed else [*had, self.request]
        return has in (had, wanted) and rest == other


def _split_list(table: Mapping[str, Any], path: Sequence[str]) -> tuple[list[str], Mapping[str, Any]]:
    """The list at a path, and the table without it."""
    key, *inner = path
    rules, rest = _split_list(table.get(key, {}), inner) if inner else (table.get(key, []), None)
    return rules, {**table, key: rest}


def plan_host(project: Project, host: str) -> RuleChange:
    """The change that adds an entry to ``hosts``: in the file whose list counts, or else in the nearest one.

    Raises:
        ConflictError: nothing can be added to the file as it is written.
    """
    places = _find_host_lists(project)
    file = _read_file_at(places[-1]) if places else find_nearest_manifest(resolve_start_directory(None), project.root)
    table = (*file.parent_tables, "agents")
    try:
        text = (
            insert_items(file.text, (*table, "hosts"), [host])
            if places
            else set_keys(file.text, table, {"hosts": [host]})
        )
    except UneditableTomlError as error:
        hint = f'add "{host}" to `hosts` under [agents] manually, then run `fw allow`'
        raise ConflictError(f"{file.display_path}: {error}", hint=hint) from None
    return RuleChange("", host, file, file.plan_change(text))


def plan_rule(project: Project, name: str, request: str) -> RuleChange:
    """The change that lets one more request carry a variable's value.

    It is made where the variable has `requests` already, because a list replaces that of an earlier file; else in the
    nearest file of the project.

    Raises:
        ConflictError: nothing can be added to the file as it is written.
    """
    start = resolve_start_directory(None)
    places = project.manifest.origin(name, "requests")
    if places:
        path, line, column = places[-1].rsplit(":", 2)
        file = read_manifest_file(os.path.join(start, path))
        change = file.plan_request_rule(name, request, f"{line}:{column}")
    else:
        file = find_nearest_manifest(start, project.root)
        change = file.plan_request_rule(name, request)
    return RuleChange(name, request, file, change)


def plan_host_removal(project: Project, spellings: Sequence[str]) -> RuleChange:
    """The change that removes an entry of ``hosts``, in each of its spellings.

    Raises:
        ConflictError: the file cannot be edited as it is written, or is not one of the project's.
    """
    places = _find_host_lists(project)
    if not places:
        raise ConflictError(
            f"{spellings[0]} is allowed by your own configuration, not by this project",
            hint="remove it from `hosts` under [agents] there",
        )
    return _plan_removal("", places[-1], spellings)


def plan_rule_removal(project: Project, name: str, spellings: Sequence[str]) -> RuleChange:
    """The change that removes one of a variable's rules, in each of its spellings, from the list that counts.

    Raises:
        ConflictError: the file cannot be edited as it is written.
    """
    return _plan_removal(name, project.manifest.origin(name, "requests")[-1], spellings)


def _plan_removal(name: str, place: str, spellings: Sequence[str]) -> RuleChange:
    """Remove items from the list at a place. An empty list stays, or the list of an earlier file would count again."""
    file = _read_file_at(place)
    tree = parse_manifest(file.raw, file.path)
    assert isinstance(tree, ManifestTree)  # it is part of a project that was compiled
    path = next(key for key, position in tree.places.items() if place.endswith(f":{position.line}:{position.column}"))

    text = file.text
    try:
        for index, item in reversed(list(enumerate(get_value(parse_document(text), path)))):
            if item in spellings:
                text = delete_value(text, (*path, index))
    except UneditableTomlError as error:
        hint = f'remove "{spellings[0]}" from the list at {place} manually, then run `fw allow`'
        raise ConflictError(f"{file.display_path}: {error}", hint=hint) from None
    return RuleChange(name, spellings[0], file, file.plan_change(text), spellings)


def _find_host_lists(project: Project) -> list[str]:
    """Return the locations of ``hosts`` in the project's manifests; the last one takes effect."""
    layers = ManifestSearch(resolve_start_directory(None), os.environ).find_all(project.manifest.profiles).layers
    trees = [layer.tree for layer in layers if layer.role != "user" and "hosts" in layer.tree.values.get("agents", {})]
    return [str(tree.place(("agents", "hosts"))) for tree in trees]


def _read_file_at(place: str) -> ManifestFile:
    return read_manifest_file(os.path.join(resolve_start_directory(None), place.rsplit(":", 2)[0]))


def _list_allowed_profiles(selected: Sequence[str]) -> list[tuple[Sequence[str], Project]]:
    """The project for each selection of profiles that is allowed: the user's, and each profile alone."""
    known = profiles.collect_profiles(ManifestSearch(resolve_start_directory(None), os.environ).list_base_layers())
    allowed: list[tuple[Sequence[str], Project]] = []
    for names in (selected, *([profile] for profile in known)):
        with suppress(ArgumentValueError):  # a profile may have mistakes of its own
            project = load_project(None, names, os.environ, __version__)
            if Trust().is_allowed(project):
                allowed.append((names, project))
    return allowed
