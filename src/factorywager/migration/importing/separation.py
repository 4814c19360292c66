"""Plan the migrations that give a copied app a service, values and references of its own.

The values come first, then the dotenv files, and the manifest last. Until then the app is still a copy, so an
interruption loses nothing and the same command finishes the job.
"""

import os
import re
from collections.abc import Collection, Iterator, Sequence
from itertools import count
from typing import TYPE_CHECKING, NamedTuple

from factorywager.formats import registry
from factorywager.formats.found import FoundValue
from factorywager.migration import drafts
from factorywager.migration.init.initial import derive_subproject_service
from factorywager.migration.migrations import MigrationJob
from factorywager.migration.plan import PrecomputedEdit
from factorywager.migration.selection import ChosenValue
from factorywager.model import Ref
from factorywager.model.paths import format_path, identify_path
from factorywager.model.reference import format_reference
from factorywager.model.secret import is_protected
from factorywager.project.dotenv.syntax.lines import renew_references
from factorywager.project.folder_services import plan_service_record
from factorywager.project.location import is_within
from factorywager.project.migrated.file_records import FileTreatment
from factorywager.project.ownership.guard import find_ownership
from factorywager.project.value_files import ValueFile
from factorywager.system.files.reading import decode_losslessly, encode_losslessly

from .copied_values import CopiedValue, CopiedValues, read_copied_values
from .manifests import rename_service
from .targets import find_existing_target, find_project

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.operations import Operations
    from factorywager.project.manifest_file import ManifestChange
    from factorywager.project.project import Project


class Separation(NamedTuple):
    """The plan for one copied app.

    Attributes:
        service: its new one.
    """

    app: Project
    service: str
    copied: CopiedValues

    def locate_copy(self, value: CopiedValue) -> Ref:
        """Return the app's own entry for a value, in the same profile."""
        return Ref(self.service + value.ref.service.removeprefix(self.app.manifest.service), value.ref.name)

    def list_direct_values(self) -> list[CopiedValue]:
        """Return the values that the jobs only record: a migration stores only text, and would not protect it."""
        return [value for value in self.copied.values if _read_text(value) is None]


def plan_separation(operations: Operations, app: Project, taken: Collection[str]) -> Flow[Separation]:
    """Read a copy's values and choose its service; raises as `read_copied_values`.

    Args:
        taken: the services of the other apps and of the team's entries.
    """
    copied = yield from read_copied_values(operations, app)
    for service in _propose_services(app):
        if service in taken or find_ownership(app.root, service).relation == "foreign":
            continue
        separation = Separation(app, service, copied)
        if (yield from _is_unused(operations, separation)):
            return separation
    raise AssertionError  # the proposals never end


def make_jobs(
    separation: Separation, batch: str, root_changes: Sequence[ManifestChange], *, dry_run: bool
) -> list[MigrationJob]:
    """Return the migrations in their order. Before a real run, write the values of `list_direct_values`.

    Args:
        root_changes: written after the app's manifest, because a listed app counts as no copy.
    """
    app, service, copied = separation
    target = find_existing_target(app.directory)
    change = rename_service(target, service)
    assert change.before is not None
    manifest = ValueFile(format_path(change.path), change.path, registry.by_name("toml"), change.before, ())

    by_service: dict[str, list[ChosenValue]] = {}
    created = [separation.locate_copy(value) for value in separation.list_direct_values()]
    for value in copied.values:
        ref = separation.locate_copy(value)
        if not (dry_run and ref in created):
            content = FoundValue(value.label, _read_text(value) or "")
            by_service.setdefault(ref.service, []).append(ChosenValue(manifest, content, ref.name))

    jobs = []
    for name, chosen in by_service.items():
        edit = PrecomputedEdit(batch, {}, created_entries=frozenset(ref.name for ref in created if ref.service == name))
        jobs.append(MigrationJob(name, chosen, FileTreatment.REPLACE, edit=edit))

    contents = {file: _relink(file.raw, separation) for file in _read_dotenv_files(app)}
    if changed := {file: raw for file, raw in contents.items() if raw != file.raw}:
        jobs.append(_make_file_job(service, batch, changed))

    side_files = [change, *root_changes, *filter(None, [plan_service_record(app.directory, service)])]
    return [*jobs, _make_file_job(service, batch, {manifest: manifest.raw})._replace(manifest_changes=side_files)]


def _propose_services(app: Project) -> Iterator[str]:
    parent = find_project(os.path.dirname(app.directory))
    assert parent is not None  # it lists the original
    first = derive_subproject_service(parent.manifest.service, app.directory) or f"{parent.manifest.service}.app"
    yield first
    yield from (f"{first}-{number}" for number in count(2))


def _is_unused(operations: Operations, separation: Separation) -> Flow[bool]:
    """Whether a service has only what an interrupted attempt has copied. A deleted app's secrets must stay apart."""
    wanted = {separation.locate_copy(value): value for value in separation.copied.values}
    profiles = [f"{separation.service}/{profile}" for profile in separation.app.profiles]
    for service in (separation.service, *profiles):
        for info in (yield from operations.list(service)):
            ref = Ref(service, info.name)
            if ref not in wanted or not (yield from _is_same(operations, ref, wanted[ref])):
                return False
    return True


def _is_same(operations: Operations, ref: Ref, wanted: CopiedValue) -> Flow[bool]:
    stored = yield from operations.stored().require(ref)
    if not (is_protected(stored) and is_protected(wanted.value)):
        return stored == wanted.value
    return (yield from operations.decrypt(ref, stored)) == (yield from operations.decrypt(wanted.ref, wanted.value))


def _read_text(value: CopiedValue) -> str | None:
    if is_protected(value.value):
        return None
    try:
        return bytes(value.value.bytes).decode()
    except UnicodeDecodeError:
        return None


def _read_dotenv_files(app: Project) -> Iterator[ValueFile]:
    """Yield the app's imported files. A link to a file outside of its folder is another app's too."""
    names = [name for table in app.manifest.dotenvs if table.directory == app.directory for name in table.files]
    for path in dict.fromkeys(identify_path(os.path.join(app.directory, name)) for name in names):
        if is_within(path, app.directory) and (raw := drafts.read(path)) is not None:
            yield ValueFile(format_path(path), path, registry.by_name("dotenv"), raw, ())


def _relink(raw: bytes, separation: Separation) -> bytes:
    """Return a dotenv file whose comments name the new service, and whose references no other app has."""
    old, new = (
        format_reference(Ref(service, "_")).removeprefix("fw://").removesuffix("/_")
        for service in (separation.app.manifest.service, separation.service)
    )
    comment = rf"(?m)^([ \t]*#.*?=fw://(?:[^\s/@]+@)?){re.escape(old)}(?=/|%2F)"
    text = re.sub(comment, lambda match: match[1] + new, decode_losslessly(raw))
    return encode_losslessly(renew_references(text), like=raw)


def _make_file_job(service: str, batch: str, contents: dict[ValueFile, bytes]) -> MigrationJob:
    """Return a migration that stores nothing. A line without an entry ties its journal to each file."""
    chosen = [ChosenValue(file, FoundValue("", ""), "") for file in contents]
    by_path = {file.path or "": raw for file, raw in contents.items()}
    edit = PrecomputedEdit(batch, by_path, relinked_lines=frozenset((path, "") for path in by_path))
    return MigrationJob(service, chosen, FileTreatment.REPLACE, edit=edit)
