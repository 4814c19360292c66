"""The manifest in a migration: the variables that it declares, and those that `--declare` adds."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from ...errors import ConflictError
from ...formats.found import ValueOrigin
from ...model import Ref
from ...project.manifest_file import ManifestChange, nearest
from ...project.needs.declaration_drafts import Drafts, is_declarable
from ..selection import sources_of

if TYPE_CHECKING:
    from ...cli.session import Session
    from ...project.needs.initial import Initial
    from ...project.project import Project
    from ...project.value_files import ValueFile
    from ..selection import ChosenValue
    from .destination import Destination
    from .migrate import Options

_UNNAMEABLE: Final = ValueOrigin("not a valid variable name for factorywager.toml", outside=False)


class InProject(NamedTuple):
    """The part of a migration that concerns the manifest.

    Attributes:
        declared: the variables that it declares, at the latest when the migration is done.
        files: the manifest, if it is to be written.
        note: a note about that.
        others: files of the project that have secrets, too.
    """

    declared: frozenset[str] = frozenset()
    files: Sequence[ManifestChange] = ()
    note: str = ""
    others: Sequence[str] = ()


def nameable(source: ValueFile) -> ValueFile:
    """The same file of variables; those that a manifest cannot declare stay in it."""
    if source.format is None or source.format.name != "dotenv":
        return source
    return source._replace(
        found=[each if is_declarable(each.key) else each._replace(origin=_UNNAMEABLE) for each in source.found]
    )


def in_project(
    session: Session, options: Options, chosen: Sequence[ChosenValue], destination: Destination
) -> InProject:
    """The declarations of these values that the project has, and with ``--declare`` those that it lacks.

    Raises:
        ConflictError: the project looks for its entries in another service, or nothing can be added to its manifest.
    """
    service, project = destination.service, destination.project
    if project is None:
        if not options.declare:
            return InProject()
        from ...project.commands.init import drafted, said

        entries = {each.found.key: Ref(destination.base, each.name) for each in chosen}
        read = sources_of(chosen)
        made = drafted(session, options, destination.folder, service=destination.base, read=read, entries=entries)
        declared = frozenset(entries) & made.declarations.keys()
        others = _others(made, destination, read)
        return InProject(declared, [ManifestChange(made.path, None, made.text.encode())], said(made, options), others)
    entries = {each.found.key: Ref(service, each.name) for each in chosen}
    if service not in project.manifest.services:
        if not options.declare:
            return InProject()
        raise ConflictError(
            f"this project uses the service {project.manifest.service}, not {service}",
            hint="remove either --service or --declare",
        )
    there = project.manifest.declarations
    declared = frozenset(name for name, ref in entries.items() if name in there and there[name].entry == ref.name)
    if not options.declare or len(declared) == len(entries):
        return InProject(declared)
    missing = _missing(project, chosen, entries, destination)
    if not missing:
        return InProject(declared)
    file = nearest(destination.folder, project.root)
    note = f"{'Would declare' if options.dry_run else 'Declared'} {', '.join(missing)} in {file.shown}."
    return InProject(declared | missing.keys(), [file.declaring(missing)], note)


def _others(made: Initial, destination: Destination, read: Sequence[ValueFile]) -> list[str]:
    """The files of the project that have secrets, without those that were read."""
    paths = {each.path for each in read}
    return [file for file in made.files if os.path.realpath(os.path.join(destination.folder, file)) not in paths]


def declare_the_rest(
    session: Session, options: Options, destination: Destination, read: Sequence[ValueFile]
) -> Sequence[str]:
    """Write a manifest, as `init` does, for ``--declare`` without values that go, unless there is one.

    Returns:
        Other files of the project that have secrets.

    Raises:
        ConflictError, AccessDeniedError, StorageFullError, PlatformError: see `ManifestChange.write`.
    """
    if not options.declare or destination.project is not None:
        return ()
    from ...project.commands.init import drafted, said

    made = drafted(session, options, destination.folder)
    if made.declarations:
        ManifestChange(made.path, None, made.text.encode()).write(rehearse=options.dry_run)
        session.output.note(said(made, options))
    return _others(made, destination, read)


def _missing(
    project: Project, chosen: Sequence[ChosenValue], entries: Mapping[str, Ref], destination: Destination
) -> Mapping[str, Mapping[str, Any]]:
    """The declarations that the project lacks, by variable."""
    drafts = Drafts(destination.folder)
    for source in sources_of(chosen):
        drafts.read(source, example=False)
    drafts.stored(entries)
    declarations = drafts.declarations(destination.service)
    there = project.manifest.declarations
    return {name: declarations[name] for name in entries if name in declarations and name not in there}
