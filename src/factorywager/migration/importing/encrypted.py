"""Plan the import of sops files.  The files stay as they are, and `run` takes the place of ``sops exec-env``.

No loader can read such a file, so its settings are stored too, and no ``[dotenv]`` table governs its variables.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from ...errors import ArgumentValueError, ConflictError
from ...formats import sops
from ...model import Secret
from ...model.op_references import has_op_reference
from ...model.ref import entry_name
from ...model.reference import is_reference
from ...model.shell import quote_argument
from ...project.demands import problem_of
from ...project.dotenv.file_names import parse_mode
from ...project.dotenv.layout import DotenvFile
from ...project.folders import record_of
from ...project.manifest import delivered
from ...project.needs.declaration_drafts import is_declarable
from ..migrations import Job
from ..plan import Edit, Treatment
from ..selection import ChosenValue
from .entries import Entries
from .manifests import declare_variables
from .verifying import check_stored

if TYPE_CHECKING:
    from ...flow import Flow
    from ...formats.found import Found
    from ...operations import Operations
    from ...project.decrypting import Decrypted
    from ...project.manifest_file import ManifestChange
    from ...project.value_files import ValueFile
    from .choosing import Wishes
    from .targets import Target


class Skipped(NamedTuple):
    """A variable that is not imported.

    Attributes:
        is_stuck: whether the user wanted it.
    """

    source: ValueFile
    found: Found
    why: str
    is_stuck: bool


class EncryptedPlan(NamedTuple):
    """The import of one folder's sops files.

    Attributes:
        jobs: one for each profile; ``None`` is the default one.
        manifest: ``None`` if it stays as it is.
    """

    target: Target
    jobs: Mapping[str | None, Job]
    skipped: Sequence[Skipped]
    manifest: ManifestChange | None

    @property
    def chosen(self) -> list[ChosenValue]:
        """The variables that are imported."""
        return [one for job in self.jobs.values() for one in job.chosen]


def require_flat(file: Decrypted) -> ValueFile:
    """The file, if a program can get all of it as environment variables.

    Raises:
        ArgumentValueError: it cannot.
    """
    given = file.source.given or ""
    if not file.is_flat:
        raise ArgumentValueError(
            f"cannot import {given}: it has nested values, sections or several documents, which are not environment "
            f"variables",
            hint=f"run `fw migrate {quote_argument(given)}` to copy its values to the store",
        )
    return file.source


def plan_encrypted(
    operations: Operations,
    target: Target,
    sources: Sequence[ValueFile],
    wishes: Wishes,
    profile: str | None,
    shared: str,
) -> Flow[EncryptedPlan]:
    """Plan the import of decrypted files.

    Args:
        profile: that of files whose name has none, if the user chose one.
        shared: the service of all projects, which no folder is recorded for.

    Raises:
        ConflictError: two files have different values for a variable, or the manifest cannot be updated.
    """
    entries, skipped = Entries(operations, target), list[Skipped]()
    chosen: dict[str | None, list[ChosenValue]] = {}
    for source in sources:
        given = source.given or ""
        mode = parse_mode(sops.strip_marker(os.path.basename(given))) or profile
        founds = []
        for found in source.found:
            if found.key in wishes.without or (wishes.only is not None and found.key not in wishes.only):
                skipped.append(
                    Skipped(source, found, "--except" if found.key in wishes.without else "not taken", False)
                )
            elif (why := _find_obstacle(found, target)) is not None:
                skipped.append(Skipped(source, found, why, True))
            else:
                founds.append(found)
        service = target.name_service(mode)
        yield from entries.name_all(service, founds, DotenvFile(given, given, mode, {}))
        for found in founds:
            if entries.claim(service, entries.get_name(found.key), found.value, given) is not None:
                raise ConflictError(
                    f"{found.key} has different values in these files; nothing was imported",
                    hint="import one file at a time, each with its own FACTORYWAGER_PROFILE",
                )
            chosen.setdefault(mode, []).append(ChosenValue(source, found, entries.get_name(found.key)))
    profiles = [mode for mode in chosen if mode is not None]
    manifest = declare_variables(target, _draft_declarations(chosen), profiles) if chosen else None
    beside = [] if manifest is None else [manifest]
    if beside and target.file is None and target.service != shared:
        beside += filter(None, [record_of(target.folder, target.service)])
    edit, jobs = Edit(os.urandom(8).hex(), {}), dict[str | None, Job]()
    advice = "overwrite the stored values (force=True), or skip a variable (without=NAME)"
    for mode, values in chosen.items():
        own = () if jobs else beside
        jobs[mode] = Job(target.name_service(mode), values, Treatment.REPLACE, beside=own, advice=advice, edit=edit)
    return EncryptedPlan(target, jobs, skipped, manifest)


def check_encrypted(operations: Operations, plan: EncryptedPlan, warn: Callable[[str], None]) -> Flow[None]:
    """Check that the manifest now yields each imported value.

    Raises:
        ConflictError: it does not.
    """
    for mode, job in plan.jobs.items():
        values = {one.found.key: one.found.value for one in job.chosen}
        yield from check_stored(operations, plan.target.folder, [mode] if mode else [], values, warn)


def _find_obstacle(found: Found, target: Target) -> str | None:
    """Why `run` could not deliver a value, as a clause."""
    declaration = target.declarations.get(found.key)
    checks = {
        "its name is not valid in factorywager.toml": not is_declarable(found.key),
        "it contains a NUL character": "\0" in found.value,
        "it is a 1Password reference (op://); store the real value with `fw set`": has_op_reference(found.value),
        "it is a reference (fw://)": is_reference(found.value),
    }
    if why := next((why for why, applies in checks.items() if applies), found.origin and found.origin.what):
        return why
    if declaration is None or target.project is None:
        return None
    if not found.value:
        return None if declaration.default == "" else "it is empty, and the store cannot hold an empty value"
    if target.project.manifest.keeper(declaration) is None or not delivered.is_whole(declaration) or declaration.file:
        return "factorywager.toml declares a different source or delivery method for it"
    problem = problem_of(declaration, Secret(found.value))
    return problem and f"factorywager.toml would reject it: the value {problem}"


def _draft_declarations(chosen: Mapping[str | None, Sequence[ChosenValue]]) -> dict[str, dict[str, Any]]:
    by_name: dict[str, dict[str | None, ChosenValue]] = {}
    for mode, values in chosen.items():
        for one in values:
            by_name.setdefault(one.found.key, {})[mode] = one
    drafts: dict[str, dict[str, Any]] = {}
    for name, by_mode in by_name.items():
        entry = next(iter(by_mode.values())).name
        keys = drafts[name] = {} if entry == entry_name(name) else {"name": entry}
        if not all(one.found.value for one in by_mode.values()):
            keys |= {"default": "", "required": False}  # a store holds no empty value, and production takes no default
        elif None not in by_mode:
            keys["required"] = list(by_mode)
    return drafts
