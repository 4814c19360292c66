"""Create a `factorywager.toml` that declares every variable this project needs.

Variables are collected from `.env` files and their examples, Compose files, the configuration of direnv, secretspec,
fnox and varlock, and the source code under the current directory. Types are guessed from the values, but no value is
copied. If `fw secret migrate --replace` replaced a value with a reference, the secret is looked up in that reference's
service.

To move the secrets out of an existing `.env` file and keep your dotenv loader, use `fw import` instead.
"""

import os
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from factorywager.cli.options import DryRunOptions, ProjectOptions, repeated
from factorywager.cli.project import current
from factorywager.cli.results import Result, Table
from factorywager.cli.session import Session
from factorywager.cli.terminal.progress import make_scan_progress
from factorywager.errors import FactoryWagerError, StoreError
from factorywager.flow import Deadline
from factorywager.migration.init.discovery import discover_variables
from factorywager.migration.init.initial import (
    InitialManifest,
    build_initial_manifest,
    derive_subproject_service,
    reject_existing_manifest,
)
from factorywager.model.paths import format_path, identify_path
from factorywager.model.plurals import format_count, join_first
from factorywager.model.settings import DEFAULT_SERVICE
from factorywager.model.shell import join_arguments, quote_argument
from factorywager.project.dotenv.syntax.file_names import is_dotenv_name
from factorywager.project.manifest_file import ManifestChange
lazy from factorywager.migration.importing.root_manifest import list_new_app
lazy from factorywager.migration.project_services import ProjectServices
lazy from factorywager.project.legacy_names import find_legacy_names
lazy from factorywager.project.migrated.journals import read_journals

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from factorywager.migration.init.declaration_drafts import DeclarationDrafts
    from factorywager.model import Ref
    from factorywager.project.value_files import ValueFile

    from .documents import Initialized


class Options(DryRunOptions, ProjectOptions):
    files: tuple[str, ...] = repeated("--from", "FILE", "declare only the variables in this file (repeatable)")


def run(session: Session, options: Options) -> Result[Initialized]:
    directory = identify_path(os.curdir)
    reject_existing_manifest(directory)
    draft = draft_manifest(session, options, directory, options.files)
    ManifestChange(draft.path, None, draft.text.encode()).write(dry_run=options.dry_run)
    if not options.dry_run:
        list_new_app(directory)
    if draft.service == DEFAULT_SERVICE and not session.has_named_service:
        session.output.warning(
            f"`fw secret migrate` stored this directory's secrets in the shared service {DEFAULT_SERVICE}, where other "
            f"projects can overwrite them. To give the project its own service, delete factorywager.toml, then run "
            f"`fw secret migrate --undo` and `fw import`"
        )
    return _build_result(draft, options)


def draft_manifest(
    session: Session,
    options: DryRunOptions,
    directory: str,
    files: Sequence[str] = (),
    *,
    service: str | None = None,
    sources: Sequence[ValueFile] = (),
    entries: Mapping[str, Ref] | None = None,
    is_piped: bool = False,
) -> InitialManifest:
    """Draft a manifest for a directory.

    Args:
        files: the files with the variables; if none is named, all that mention any.
        service: the project's, if that is known.
        sources: files that a migration takes values from.
        entries: those in which it stores these values, by variable.
        is_piped: see `build_initial_manifest`.
    """
    parent_manifest = current.manifest(session)

    def warn_skipped(path: str, error: FactoryWagerError) -> None:
        session.output.warning(f"skipped {path}: {error}")

    with make_scan_progress(session.output) as progress:
        drafts = session.run(discover_variables(directory, files, Deadline(options.timeout), warn_skipped, progress))
    for source in sources:
        drafts.add_value_file(source, example=False)
    _infer_stored_types(session, drafts)
    drafts.set_entries(entries or {})
    subproject_service = (
        None if parent_manifest is None else derive_subproject_service(parent_manifest.service, directory)
    )
    service = (
        service
        or options.service
        or drafts.guess_service()
        or subproject_service
        or _propose_service(session, directory)
    )
    if service is not None:
        drafts.set_entry_names(_find_legacy_names(session, service, drafts.list_places()))
    above = None if parent_manifest is None else list(parent_manifest.declarations)
    draft = build_initial_manifest(directory, drafts, service, above=above, is_piped=is_piped)
    _warn_of_dropped_profiles(session, drafts, draft)
    return draft


def _warn_of_dropped_profiles(session: Session, drafts: DeclarationDrafts, draft: InitialManifest) -> None:
    written = draft.written_profiles
    for file, profiles in drafts.foreign_profiles.items():
        dropped = [name for name in profiles if name not in written]
        if dropped:
            session.output.warning(
                f"these profiles of {file} were not taken over, only the names of their variables: "
                f"{', '.join(dropped)}; to keep one, add `[profiles.NAME]` to factorywager.toml"
            )


def _infer_stored_types(session: Session, drafts: DeclarationDrafts) -> None:
    """Take the types of values that the files only refer to from the store, without a prompt to unlock it."""
    operations = session.operations.internally("types")
    operations.interactive = False
    for name, ref in drafts.untyped_references.items():
        with suppress(FactoryWagerError):
            value = session.run(operations.get(ref))
            if value is not None:
                drafts.add_stored_type(name, value.reveal())
                value.wipe()


def _find_legacy_names(session: Session, service: str, variables: Iterable[str]) -> Mapping[str, str]:
    """The entries that have names of version 1.3.8, as far as they can be found without a prompt."""
    operations = session.operations.internally("names")
    operations.interactive = False
    with suppress(FactoryWagerError):
        return session.run(find_legacy_names(operations, service, variables))
    return {}


def _propose_service(session: Session, directory: str) -> str | None:
    """The service that `migrate` proposes here; the store is not needed for it, and may be locked."""
    file = os.path.join(directory, ".env")
    try:
        return ProjectServices.for_files([file], session.run(read_journals(session.operations))).preferred
    except StoreError:
        return ProjectServices.for_files([file], ()).preferred


def describe_written_manifest(draft: InitialManifest, options: DryRunOptions) -> str:
    """A note about the manifest that was written."""
    count = format_count(len(draft.declarations), "variable")
    text = f"{'Would write' if options.dry_run else 'Wrote'} {format_path(draft.path)} with {count}."
    unshared = draft.local_settings
    if not unshared:
        return text
    names = join_first(unshared)
    return f"{text} Teammates will be asked for {names} unless you add a `default` under [secrets.{unshared[0]}]."


def _build_result(draft: InitialManifest, options: Options) -> Result[Initialized]:
    rows = [
        (
            name,
            _format_type(keys.get("type")),
            _format_flag(keys, "secret"),
            _format_flag(keys, "required"),
            join_first(draft.places[name], 1),
        )
        for name, keys in draft.declarations.items()
    ]

    notes = [describe_written_manifest(draft, options)]
    if not options.dry_run:
        notes += _advise_storing(draft.files)

    return Result(
        lambda: {
            "schema_version": 1,
            "path": format_path(draft.path),
            "project": draft.project,
            "service": draft.service or draft.project,
            "variables": [
                {
                    "name": name,
                    "type": keys.get("type", "string"),
                    "secret": keys.get("secret", True),
                    "required": bool(keys.get("required", True)),
                    "found": list(draft.places[name]),
                }
                for name, keys in draft.declarations.items()
            ],
            "dry_run": options.dry_run,
        },
        table=Table(("VARIABLE", "TYPE", "SECRET", "REQUIRED", "FOUND IN"), rows) if rows else None,
        note=notes,
    )


def _advise_storing(files: Sequence[str]) -> list[str]:
    """The next steps, given the files that have secrets in plaintext."""
    dotenvs = [file for file in files if is_dotenv_name(os.path.basename(file))]
    first = "`fw setup` to enter the values"
    if dotenvs:
        first = f"`fw import {join_arguments(dotenvs)}` to move the secrets to the store"
    others = (file for file in files if file not in dotenvs)
    return [
        f"Review the file, then run {first}.",
        *(f"To store the secrets in {file}, run `fw secret migrate {quote_argument(file)}`." for file in others),
    ]


def _format_type(specification: Any) -> str:
    if isinstance(specification, dict):
        ((name, options),) = specification.items()
        return f"{options} {name}" if isinstance(options, str) else str(name)
    return str(specification or "string")


def _format_flag(keys: Any, key: str) -> str:
    answer = keys.get(key, True)
    return f"in {', '.join(answer)}" if isinstance(answer, list) else "yes" if answer else "no"
