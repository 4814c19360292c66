"""Plan a migration's manifest changes: which variables are already declared, and which `--declare` adds."""

import os
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from factorywager.errors import ConflictError
from factorywager.formats.found import ValueOrigin
from factorywager.migration.init.declarable import is_declarable
from factorywager.migration.init.declaration_drafts import DeclarationDrafts
from factorywager.migration.selection import list_sources
from factorywager.model import Ref
from factorywager.model.paths import identify_path
from factorywager.project.manifest_file import ManifestChange, find_nearest_manifest
lazy from factorywager.migration.commands.init import describe_written_manifest, draft_manifest

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.migration.commands.migrate import Options
    from factorywager.migration.init.initial import InitialManifest
    from factorywager.migration.selection import ChosenValue
    from factorywager.project.project import Project
    from factorywager.project.value_files import ValueFile

    from .destination import MigrationDestination

_UNDECLARABLE: Final = ValueOrigin("not a valid variable name for factorywager.toml", is_external=False)


class ManifestPlan(NamedTuple):
    """The manifest changes of a migration.

    Attributes:
        declared: the variables that it declares, at the latest when the migration is done.
        files: the manifest, if it is to be written.
        note: a note about that.
        other_secret_files: files of the project that have secrets, too.
    """

    declared: frozenset[str] = frozenset()
    files: Sequence[ManifestChange] = ()
    note: str = ""
    other_secret_files: Sequence[str] = ()


def mark_undeclarable(source: ValueFile) -> ValueFile:
    """Return the file with the variables that a manifest cannot declare marked to stay in it."""
    if source.format is None or source.format.name != "dotenv":
        return source
    return source._replace(
        values=[value if is_declarable(value.key) else value._replace(origin=_UNDECLARABLE) for value in source.values]
    )


def plan_manifest(
    session: Session, options: Options, chosen: Sequence[ChosenValue], destination: MigrationDestination
) -> ManifestPlan:
    """The declarations of these values that the project has, and with ``--declare`` those that it lacks.

    Raises:
        ConflictError: the project looks for its entries in another service, or nothing can be added to its manifest.
    """
    service, project = destination.service, destination.project
    if project is None:
        if not options.declare:
            return ManifestPlan()
        entries = _map_entries(chosen, destination.base_service)
        sources = list_sources(chosen)
        draft = draft_manifest(
            session,
            options,
            destination.folder,
            service=destination.base_service,
            sources=sources,
            entries=entries,
            is_piped=_is_piped(sources),
        )
        declared = frozenset(entries) & draft.declarations.keys()
        others = _list_other_files(draft, destination, sources)
        return ManifestPlan(
            declared,
            [ManifestChange(draft.path, None, draft.text.encode())],
            describe_written_manifest(draft, options),
            others,
        )
    entries = _map_entries(chosen, service)
    if service not in project.manifest.services:
        if not options.declare:
            return ManifestPlan()
        raise ConflictError(
            f"this project uses the service {project.manifest.service}, not {service}",
            hint="remove either --service or --declare",
        )
    existing = project.manifest.declarations
    declared = frozenset(name for name, ref in entries.items() if name in existing and existing[name].entry == ref.name)
    if not options.declare or len(declared) == len(entries):
        return ManifestPlan(declared)
    missing = _draft_missing(project, chosen, entries, destination)
    if not missing:
        return ManifestPlan(declared)
    file = find_nearest_manifest(destination.folder, project.root)
    note = f"{'Would declare' if options.dry_run else 'Declared'} {', '.join(missing)} in {file.display_path}."
    return ManifestPlan(declared | missing.keys(), [file.plan_declarations(missing)], note)


def _is_piped(sources: Sequence[ValueFile]) -> bool:
    return any(source.path is None and source.format is not None for source in sources)  # --from-env has no format


def _map_entries(chosen: Sequence[ChosenValue], service: str) -> dict[str, Ref]:
    """The entry of each variable.  Of several values that a file gives to one variable, the first is taken."""
    entries: dict[str, Ref] = {}
    for value in chosen:
        entries.setdefault(value.found.label or value.found.key, Ref(service, value.name))
    return entries


def _list_other_files(
    draft: InitialManifest, destination: MigrationDestination, sources: Sequence[ValueFile]
) -> list[str]:
    """The files of the project that have secrets, without those that were read."""
    paths = {source.path for source in sources}
    pipes = {source.given_path for source in sources if source.path is None}
    files = [file for file in draft.files if file not in pipes]
    return [file for file in files if identify_path(os.path.join(destination.folder, file)) not in paths]


def write_initial_manifest(
    session: Session, options: Options, destination: MigrationDestination, sources: Sequence[ValueFile]
) -> Sequence[str]:
    """Write a manifest, as `init` does, for ``--declare`` when no value is migrated, unless there is one.

    Returns:
        Other files of the project that have secrets.

    Raises:
        ConflictError, AccessDeniedError, StorageFullError, PlatformError: see `ManifestChange.write`.
    """
    if not options.declare or destination.project is not None:
        return ()
    draft = draft_manifest(session, options, destination.folder, is_piped=_is_piped(sources))
    if draft.declarations:
        ManifestChange(draft.path, None, draft.text.encode()).write(dry_run=options.dry_run)
        session.output.note(describe_written_manifest(draft, options))
    return _list_other_files(draft, destination, sources)


def _draft_missing(
    project: Project, chosen: Sequence[ChosenValue], entries: Mapping[str, Ref], destination: MigrationDestination
) -> Mapping[str, Mapping[str, Any]]:
    """The declarations that the project lacks, by variable."""
    drafts = DeclarationDrafts(destination.folder)
    for source in list_sources(chosen):
        drafts.add_value_file(source, example=False)
    drafts.set_entries(entries)
    declarations = drafts.build_declarations(destination.service)
    existing = project.manifest.declarations
    missing = {name: declarations[name] for name in entries if name in declarations and name not in existing}
    profile = project.manifest.profiles[-1]
    if destination.service.endswith(f"/{profile}"):  # the other profiles have no value
        return {name: {"required": [profile], **keys} for name, keys in missing.items()}
    return missing
