"""Plan the import of sops files.  The files stay as they are, and `run` takes the place of ``sops exec-env``.

No loader can read such a file, so its settings are stored too, and no ``[dotenv]`` table governs its variables.
"""

import os
from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from factorywager.cli.secrets.declaration_rules import find_value_problem
from factorywager.detection.indirect_values import DOTENVX_ENCRYPTED, describe_indirect_value
from factorywager.errors import ArgumentValueError, ConflictError
from factorywager.formats import sops
from factorywager.migration.init.declarable import is_declarable
from factorywager.migration.migrations import MigrationJob
from factorywager.migration.plan import PrecomputedEdit
from factorywager.migration.selection import ChosenValue
from factorywager.model import Secret
from factorywager.model.op_references import has_op_reference
from factorywager.model.ref import variable_to_entry_name
from factorywager.model.reference import is_reference
from factorywager.model.shell import quote_argument
from factorywager.project.dotenv.layout import DotenvFile
from factorywager.project.dotenv.syntax.file_names import is_dotenv_name, parse_mode
from factorywager.project.dotenv.syntax.profile_names import suggest_profile
from factorywager.project.folder_services import plan_service_record
from factorywager.project.manifest import conversion
from factorywager.project.migrated.file_records import FileTreatment

from .entry_names import EntryNamer
from .manifests import declare_variables
from .verifying import check_stored

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.formats.found import FoundValue
    from factorywager.operations import Operations
    from factorywager.project.manifest_file import ManifestChange
    from factorywager.project.sops_decryption import DecryptedFile
    from factorywager.project.value_files import ValueFile

    from .choosing import ImportSelection
    from .targets import ImportTarget


class SkippedVariable(NamedTuple):
    """A variable that is not imported.

    Attributes:
        was_requested: whether the user wanted it imported.
    """

    source: ValueFile
    found: FoundValue
    skip_reason: str
    was_requested: bool


class EncryptedPlan(NamedTuple):
    """The import of one folder's sops files.

    Attributes:
        jobs: one for each profile; ``None`` is the default one.
        manifest: ``None`` if it stays as it is.
    """

    target: ImportTarget
    jobs: Mapping[str | None, MigrationJob]
    skipped: Sequence[SkippedVariable]
    manifest: ManifestChange | None

    @property
    def chosen(self) -> list[ChosenValue]:
        """The variables that are imported."""
        return [value for job in self.jobs.values() for value in job.chosen]


def require_flat(file: DecryptedFile) -> ValueFile:
    """The file, if a program can get all of it as environment variables.

    Raises:
        ArgumentValueError: it cannot.
    """
    filename = file.source.given_path or ""
    if not file.is_flat:
        raise ArgumentValueError(
            f"cannot import {filename}: it has nested values, sections or several documents, "
            "which are not environment variables",
            hint=f"run `fw secret migrate {quote_argument(filename)}` to copy its values to the store",
        )
    return file.source


def plan_encrypted(
    operations: Operations,
    target: ImportTarget,
    sources: Sequence[ValueFile],
    selection: ImportSelection,
    profile: str | None,
    shared: str,
) -> Flow[EncryptedPlan]:
    """Plan the import of decrypted files.

    Args:
        profile: the profile for files whose name has none, if the user chose one.
        shared: the service of all projects, which no folder is recorded for.

    Raises:
        ConflictError: two files have different values for a variable, or the manifest cannot be updated.
    """
    namer = EntryNamer(operations, target)
    skipped: list[SkippedVariable] = []
    chosen: dict[str | None, list[ChosenValue]] = {}
    for source in sources:
        filename = source.given_path or ""
        mode = _find_profile(filename, target, profile)
        wanted, skipped_in_file = _select_values(source, target, selection)
        skipped += skipped_in_file

        service = target.get_profile_service(mode)
        yield from namer.assign_entries(service, wanted, DotenvFile(filename, filename, mode, {}))
        for variable in wanted:
            entry = namer.get_name(variable.key)
            conflict = namer.claim(service, entry, variable.value, filename)
            if conflict is not None:
                raise ConflictError(
                    f"{variable.key} has different values in these files; nothing was imported",
                    hint="import one file at a time, each with its own FACTORYWAGER_PROFILE",
                )
            chosen.setdefault(mode, []).append(ChosenValue(source, variable, entry))
    if not chosen:
        return EncryptedPlan(target, jobs={}, skipped=skipped, manifest=None)

    profiles = [mode for mode in chosen if mode is not None]
    manifest = declare_variables(target, _draft_declarations(chosen), profiles)
    side_files = []
    if manifest is not None:
        side_files.append(manifest)
        # When a folder gets its first manifest, its own service is recorded too.
        if target.manifest_file is None and target.service != shared:
            side_files += filter(None, [plan_service_record(target.folder, target.service)])
    return EncryptedPlan(target, _make_jobs(target, chosen, side_files), skipped, manifest)


def _find_profile(filename: str, target: ImportTarget, selected: str | None) -> str | None:
    """Return the profile of a file's values: ``prod`` for ``.env.prod.enc``, and for ``prod.enc.env`` by default."""
    name = sops.strip_marker(os.path.basename(filename))
    if profile := parse_mode(name) or selected:
        return profile
    if not is_dotenv_name(name):
        return None
    return suggest_profile(name, () if target.project is None else target.project.profiles) or None


def _select_values(
    source: ValueFile, target: ImportTarget, selection: ImportSelection
) -> tuple[list[FoundValue], list[SkippedVariable]]:
    """Return a file's variables that are imported, and those that are not."""
    wanted = []
    skipped = []
    for variable in source.values:
        if variable.key in selection.without:
            skipped.append(SkippedVariable(source, variable, "--except", was_requested=False))
        elif selection.only is not None and variable.key not in selection.only:
            skipped.append(SkippedVariable(source, variable, "not taken", was_requested=False))
        elif (obstacle := _find_obstacle(variable, target)) is not None:
            skipped.append(SkippedVariable(source, variable, obstacle, was_requested=True))
        else:
            wanted.append(variable)
    return wanted, skipped


def _make_jobs(
    target: ImportTarget, chosen: Mapping[str | None, Sequence[ChosenValue]], side_files: Sequence[ManifestChange]
) -> dict[str | None, MigrationJob]:
    """Return a migration for each profile. None of them changes a sops file."""
    edit = PrecomputedEdit(batch=os.urandom(8).hex(), contents={})
    jobs = {}
    for mode, values in chosen.items():
        jobs[mode] = MigrationJob(
            target.get_profile_service(mode),
            values,
            FileTreatment.REPLACE,
            manifest_changes=side_files,
            conflict_hint="overwrite the stored values (force=True), or skip a variable (without=NAME)",
            edit=edit,
        )
        side_files = ()  # the first job writes them all
    return jobs


def check_encrypted(operations: Operations, plan: EncryptedPlan, warn: Callable[[str], None]) -> Flow[None]:
    """Check that the manifest now yields each imported value.

    Raises:
        ConflictError: it does not.
    """
    for mode, job in plan.jobs.items():
        values = {value.found.key: value.found.value for value in job.chosen}
        yield from check_stored(operations, plan.target.folder, [mode] if mode else [], values, warn)


def _find_obstacle(found_value: FoundValue, target: ImportTarget) -> str | None:
    """Why `run` could not deliver a value, as a clause."""
    declaration = target.declarations.get(found_value.key)
    checks = {
        "its name is not valid in factorywager.toml": not is_declarable(found_value.key),
        "it contains a NUL character": "\0" in found_value.value,
        "it is a 1Password reference (op://); store the real value with `fw set`": has_op_reference(found_value.value),
        "it is a reference (fw://)": is_reference(found_value.value),
        f"it is {DOTENVX_ENCRYPTED}": describe_indirect_value(found_value.value) == DOTENVX_ENCRYPTED,
    }
    if obstacle := next(
        (obstacle for obstacle, applies in checks.items() if applies),
        found_value.origin and found_value.origin.description,
    ):
        return obstacle

    if declaration is None or target.project is None:
        return None
    if not found_value.value:
        return None if declaration.default == "" else "it is empty, and the store cannot hold an empty value"
    if (
        target.project.manifest.find_writable_source(declaration) is None
        or not conversion.is_delivered_as_stored(declaration)
        or declaration.file
    ):
        return "factorywager.toml declares a different source or delivery method for it"
    problem = find_value_problem(declaration, Secret(found_value.value))
    return problem and f"factorywager.toml would reject it: the value {problem}"


def _draft_declarations(chosen: Mapping[str | None, Sequence[ChosenValue]]) -> dict[str, dict[str, Any]]:
    by_name: dict[str, dict[str | None, ChosenValue]] = {}
    for mode, values in chosen.items():
        for value in values:
            by_name.setdefault(value.found.key, {})[mode] = value
    drafts: dict[str, dict[str, Any]] = {}
    for name, by_mode in by_name.items():
        entry = next(iter(by_mode.values())).name
        keys = drafts[name] = {} if entry == variable_to_entry_name(name) else {"name": entry}
        if not all(value.found.value for value in by_mode.values()):
            keys |= {"default": "", "required": False}  # a store holds no empty value, and production takes no default
        elif None not in by_mode:
            keys["required"] = list(by_mode)
    return drafts
