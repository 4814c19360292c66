"""Adds a rule to the manifest. An allowed project stays allowed, because the user has reviewed the rule."""

from __future__ import annotations

import os
import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any

from ...errors import ArgumentValueError, ConflictError, FactoryWagerError
from ...model import __version__
from ...model.named_tuple import NamedTuple
from ...project.location import resolve_start_directory
from ...project.manifest import profiles
from ...project.manifest.writing import UneditableManifestError, append_to_list, set_keys
from ...project.manifest_file import ManifestChange, ManifestFile, find_nearest_manifest, read_manifest_file
from ...project.manifest_search import ManifestSearch
from ...project.project import Project, load_project
from ...project.trust import Trust


class RuleChange(NamedTuple):
    """A change that is not written yet.  Without a variable's name, it adds an entry to ``hosts``."""

    name: str
    request: str
    file: ManifestFile
    change: ManifestChange

    @property
    def _place(self) -> tuple[str, ...]:
        """The path of the list that grows."""
        return ("secrets", self.name, "requests") if self.name else ("agents", "hosts")

    @property
    def difference(self) -> list[str]:
        """The lines that change, for a person, below the name of the file."""
        from difflib import ndiff

        before, after = self.file.text.splitlines(), self.change.after.decode("utf-8-sig").splitlines()
        changed = [line for line in ndiff(before, after) if line[0] in "+-" and line[1:].strip()]
        table = f"[{'.'.join((*self.file.below, *self._place[:-1]))}]"
        return [f"{self.file.display_path}:", *([] if f"+ {table}" in changed else [f"  {table}"]), *changed]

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
            from ..sandbox.manifests import record_own_change

            with suppress(OSError, FactoryWagerError):  # the rule is written; at worst, a sandbox warns about it
                record_own_change(self.change)
        return Trust().is_allowed(load_project(None, selected, os.environ, __version__))

    def _is_only_change(self, before: Mapping[str, Any], after: Mapping[str, Any]) -> bool:
        """Whether this rule is the only difference between two effective manifests."""
        (had, rest), (has, other) = (_split_list({**each, "origins": None}, self._place) for each in (before, after))
        return has in (had, [*had, self.request]) and rest == other


def _split_list(table: Mapping[str, Any], path: Sequence[str]) -> tuple[list[str], Mapping[str, Any]]:
    """The list at a path, and the table without it."""
    key, *inner = path
    found, rest = _split_list(table.get(key, {}), inner) if inner else (table.get(key, []), None)
    return found, {**table, key: rest}


def plan_host(project: Project, host: str) -> RuleChange:
    """The change that adds an entry to ``hosts``: in the file whose list counts, or else in the nearest one.

    Raises:
        ConflictError: nothing can be added to the file as it is written.
    """
    start = resolve_start_directory(None)
    layers = ManifestSearch(start, os.environ).find_all(project.manifest.profiles).layers
    trees = [each.tree for each in layers if each.role != "user" and "hosts" in each.tree.values.get("agents", {})]
    if trees:
        file = read_manifest_file(os.path.join(start, str(trees[-1].place(("agents", "hosts"))).rsplit(":", 2)[0]))
    else:
        file = find_nearest_manifest(start, project.root)
    table = (*file.below, "agents")
    try:
        text = (
            append_to_list(file.text, (*table, "hosts"), host)
            if trees
            else set_keys(file.text, table, {"hosts": [host]})
        )
    except UneditableManifestError as error:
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


def _list_allowed_profiles(selected: Sequence[str]) -> list[tuple[Sequence[str], Project]]:
    """The project for each selection of profiles that is allowed: the user's, and each profile alone."""
    known = profiles.collect_profiles(ManifestSearch(resolve_start_directory(None), os.environ).list_base_layers())
    found: list[tuple[Sequence[str], Project]] = []
    for names in (selected, *([profile] for profile in known)):
        with suppress(ArgumentValueError):  # a profile may have mistakes of its own
            project = load_project(None, names, os.environ, __version__)
            if Trust().is_allowed(project):
                found.append((names, project))
    return found
