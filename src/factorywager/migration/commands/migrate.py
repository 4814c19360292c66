"""Copy secrets from config files, password exports or the environment to the store.

Reads FILES (default: `.env`) and verifies each value after storing it. To set up a project so that it runs without
secrets in `.env`, use `fw import` instead.

By default, `migrate` selects the values that look like secrets, plus the variables used by `store-token`, `store-db`
and `generate-jwt`, such as DATABASE_HOST. In a terminal, it asks you to confirm the selection. Change the selection
with `--all`, `--only`, `--map` and `--except`. A stored secret with a different value is overwritten only with
`--force`. The files are changed only with `--blank` or `--replace`, and only after every value is stored.

Outside a project, secrets go to the shared service, `com.factorywager.cli`. If that would overwrite a value migrated
from another folder, they go to a separate service for this folder instead, even with `--force`.

`--resume`, `--undo` and `--forget` apply to the latest migration of FILES, or of files in this folder. `--list`
shows the migrations of every folder, and `--run` selects one.
"""

from __future__ import annotations

import os
import time
from collections.abc import Sequence
from enum import StrEnum
from functools import partial
from typing import TYPE_CHECKING, Final

from ...cli.options import CommonOptions, RehearsedOptions, flag, name_to_store, option, remaining, repeated
from ...cli.results import Result
from ...cli.session import Session
from ...cli.terminal import progress as line
from ...cli.terminal.secret_input import read_password
from ...errors import ArgumentValueError
from ...flow import Deadline
from ...ledger.journal import Stage
from ...model import Ref, standard_names
from ...model.ref import checked_name
from ...project import value_files
from ...project.folders import record_of
from ...project.value_files import ValueFile
from .. import runs
from ..leftovers import unknown_drafts
from ..migrations import Job, Migrations, refuse_interrupted
from ..ownership import find_foreign
from ..plan import Treatment
from ..reference_warnings import warn_of_sharing
from ..runs import Which
from ..selection import of_service
from .choice import MigrateChoice, apply_selection, choose
from .declare import declare_the_rest, in_project, nameable
from .destination import Destination, destination_of
from .readers import offer, warn_of_readers
from .report import MigrateReport, list_names
from .runs import ask_which, forgotten, interrupted, listed, locate_runs, reverted

if TYPE_CHECKING:
    from ...ledger.journal import Journal
    from ...project.manifest_file import ManifestChange
    from ..notes import FileNote
    from .documents import Forgotten, Migrated, MigrationRuns, Reverted


class MigrateVerb(StrEnum):
    """The action of one run of the command."""

    MIGRATE = "migrate"
    RESUME = "resume"
    UNDO = "undo"
    FORGET = "forget"
    LIST = "list"


# besides these a verb takes the common options; all others are refused, as they would have no effect
_TAKES: Final = {
    MigrateVerb.RESUME: {"files", "run", "dry_run"},
    MigrateVerb.UNDO: {"files", "run", "dry_run", "force"},
    MigrateVerb.FORGET: {"files", "run", "dry_run", "force", "all"},
    MigrateVerb.LIST: {"files"},
}


# Without effect if no value is taken.  `--only` and `--except` are not among them: they would limit what is undone.
_ABOUT_TAKING: Final = ("from_env", "format", "column", "secrets", "map", "keep", "blank", "replace")


def _mapping(text: str) -> tuple[str, str]:
    variable, found, name = text.partition("=")
    if not variable or not found:
        raise ArgumentValueError("expected VARIABLE=NAME")
    return variable, checked_name(name_to_store(name))


class Options(RehearsedOptions):
    EXCLUSIVE = (
        ("keep", "blank", "replace"),
        ("resume", "undo", "forget", "list"),
        ("files", "run"),
    )
    IGNORED = (
        ("resume", "all", "force", *_ABOUT_TAKING),
        ("undo", "all", *_ABOUT_TAKING),
        ("forget", *_ABOUT_TAKING),
        ("from_env", "format", "column"),
        ("only", "all", "secrets"),
    )

    files: tuple[str, ...] = remaining("FILES", "files to read, or - for stdin (default: .env)")
    format: str | None = option("--format", "NAME", "file format (default: detected from the name and content)")
    column: tuple[str, ...] = repeated(
        "--column", "NAME", "column name, column number or field that contains secrets (repeatable)"
    )
    from_env: bool = flag("--from-env", help="read the environment instead of a file")
    all: bool = flag("--all", help="migrate every variable; with --forget, apply to every folder")
    secrets: bool = flag("--secrets", help="migrate the detected secrets without asking")
    map: tuple[tuple[str, str], ...] = repeated(
        "--map", "VARIABLE=NAME", "also migrate this variable, and store it under NAME (repeatable)", read=_mapping
    )
    only: tuple[str, ...] = repeated("--only", "VARIABLE", "migrate only this variable (repeatable)")
    without: tuple[str, ...] = repeated("--except", "VARIABLE", "skip this variable (repeatable)")
    force: bool = flag("--force", help="overwrite stored secrets that have a different value")
    keep: bool = flag("--keep", help="leave the files unchanged (default)")
    blank: bool = flag("--blank", help="remove the migrated values from the files")
    replace: bool = flag("--replace", help="replace the migrated values in the files with references (fw://…)")
    declare: bool = flag("--declare", help="also declare the variables in factorywager.toml, as `fw init` does")
    resume: bool = flag("--resume", help="continue an interrupted migration")
    undo: bool = flag("--undo", help="undo the latest migration")
    forget: bool = flag("--forget", help="delete the encrypted backups that are kept for --undo")
    list: bool = flag("--list", help="list the migrations that can be undone or resumed")
    run: str | None = option("--run", "ID", "migration to resume, undo or forget (see --list for IDs)")

    @property
    def verb(self) -> MigrateVerb:
        for verb in (MigrateVerb.RESUME, MigrateVerb.UNDO, MigrateVerb.FORGET, MigrateVerb.LIST):
            if getattr(self, verb):
                return verb
        return MigrateVerb.MIGRATE

    def check(self) -> None:
        """Reject options that would have no effect.

        Raises:
            ArgumentValueError: an option has no effect.
        """
        verb = self.verb
        common = {field.name for field in CommonOptions.FIELDS}
        for field in self.FIELDS:
            if field.name in common or field.name == verb or getattr(self, field.name) == field.default:
                continue
            if (field.name == "run") if verb is MigrateVerb.MIGRATE else field.name not in _TAKES[verb]:
                beside = "without --resume, --undo or --forget" if verb is MigrateVerb.MIGRATE else f"with --{verb}"
                raise ArgumentValueError(f"{field.label} cannot be used {beside}", hint=f"remove {field.label}")
        if verb is MigrateVerb.FORGET and self.all and (self.files or self.run):
            raise ArgumentValueError("--all cannot be combined with FILES or --run")
        if self.declare and self.from_env:
            raise ArgumentValueError("--declare needs a file and cannot be used with --from-env")

    @property
    def treatment(self) -> Treatment:
        if self.blank:
            return Treatment.BLANK
        return Treatment.REPLACE if self.replace else Treatment.KEEP


def run(session: Session, options: Options) -> Result[Migrated | Reverted | Forgotten | MigrationRuns]:
    options.check()
    session.allow_protected()  # only resuming and undoing read protected values
    migrations = Migrations(session.operations, session.another, int(time.time()))
    try:
        match options.verb:
            case MigrateVerb.MIGRATE:
                return _migrate(session, options, migrations)
            case MigrateVerb.RESUME:
                return _resume(session, options, migrations)
            case MigrateVerb.UNDO:
                return _undo(session, options, migrations)
            case MigrateVerb.FORGET:
                return _forget(session, options, migrations)
            case MigrateVerb.LIST:
                which = Which(files=options.files, service=options.service)
                return listed(session, which.of(session.run(migrations.journals())))
    finally:
        migrations.close()


def _migrate(
    session: Session, options: Options, migrations: Migrations
) -> Result[Migrated | Reverted | Forgotten | MigrationRuns]:
    _warn_of_repeated_maps(session, options)
    if _only_in_environment(options):
        session.output.note("No .env file found. Reading the environment instead, as with --from-env.")
        options.from_env = True
    read = [nameable(each) if options.declare else each for each in _sources(session, options)]
    if options.treatment is not Treatment.KEEP and session.at_terminal and not (options.dry_run or options.json):
        read = offer(session, read)
        if not read:
            return Result()
    journals = session.run(migrations.journals())
    paths = {source.path for source in read if source.path is not None}
    heed_interrupted(session, paths, journals)
    place = destination_of(session, options, read, journals)
    read = [of_service(source, place.service) for source in read]
    told = [source for source in read if not (options.declare and source.format and source.format.name == "dotenv")]
    choice = choose(session, options, read, place, lambda: warn_of_readers(session.output, told, options.treatment))
    if place.fallback is not None and _would_overwrite(session, options, migrations, choice, place.fallback):
        place = place.fallback
        choice = apply_selection(session, options, read, place, choice.selection, answered=choice.answered)
    chosen = choice.chosen
    given = None if options.from_env else options.files or (".env",)
    report = MigrateReport(session, given, options.treatment, choice, dry_run=options.dry_run)
    other = session.other_store
    provider = None if "://" in (other or "") else other  # a reference has no room for a place
    if not chosen:
        report.others = declare_the_rest(session, options, place, read)
        return report.result()
    project = in_project(session, options, chosen, place)
    report.others = project.others
    job = Job(
        choice.service,
        chosen,
        options.treatment,
        options.force,
        place.apart,
        provider,
        project.declared,
        [*project.files, *(_on_record(session, place) if paths else ())],
        options.declare,
        place.advice,
    )
    if job.beside:  # a manifest, or the record of the folder's service
        session.new_services.add(job.service)
    if place.advice is not None:
        job = _agreed(session, options, migrations, job)
    try:
        if options.dry_run:
            session.run(migrations.rehearse(job, report.tally, planned=report.warn))
        else:
            with line.of_steps(session.output) as progress:
                session.run(migrations.migrate(job, report.tally, planned=report.warn, progress=progress))
        if project.note:
            session.output.note(project.note)
    except BaseException as error:
        if report.tally.plan is None:
            raise
        return report.result(error)  # Ctrl-C too: the report must say what was written
    return report.result()


def _warn_of_repeated_maps(session: Session, options: Options) -> None:
    names = dict(options.map)
    for variable, name in options.map:
        if names[variable] != name:
            session.output.warning(f"{variable} is mapped twice with --map; using {names[variable]}, not {name}")


def _would_overwrite(
    session: Session, options: Options, migrations: Migrations, choice: MigrateChoice, fallback: Destination
) -> bool:
    """Whether the shared service has other values under these names that another folder migrated; warns if so."""
    if not choice.chosen:
        return False
    if options.force and not options.dry_run:
        session.run(migrations.hold())  # or another folder's migration could write between this check and ours
    plan = session.run(migrations.plan(Job(choice.service, choice.chosen)))
    foreign = find_foreign(plan, session.run(migrations.journals())) if plan.conflicts else []
    if foreign:
        session.output.warning(
            f"{choice.service} already has a different value for {list_names(foreign)}, so this folder uses its own "
            f"service, {fallback.service} (to overwrite instead, add `--service {choice.service} --force`)"
        )
    return bool(foreign)


def _agreed(session: Session, options: Options, migrations: Migrations, job: Job) -> Job:
    """The same job, once the user at a terminal has agreed to replace the project's own other values."""
    others = [] if job.force else session.run(migrations.plan(job)).conflicts
    if others:
        paths = {one.source.path or "" for one in job.chosen}
        warn_of_sharing(session, [Ref(job.service, name) for name in others], paths)
    if not others or not session.at_terminal or options.dry_run or options.json:
        return job
    what = (
        f"{'A different value is' if len(others) == 1 else 'Different values are'} already stored for "
        f"{', '.join(others)}"
    )
    return job._replace(force=session.prompts.confirm(f"{what}. Overwrite?"))


def _on_record(session: Session, place: Destination) -> list[ManifestChange]:
    """The record of the folder's service, unless the user has named one, or the manifest has it."""
    if session.has_named_service or place.base == session.settings.service or place.project is not None:
        return []
    record = record_of(place.folder, place.base)
    return [] if record is None else [record]


def heed_interrupted(session: Session, paths: set[str], journals: Sequence[Journal[FileNote]]) -> None:
    """Reject files that an interrupted migration has begun to change, and warn of other interrupted ones.

    Raises:
        ConflictError: one is among these files.
    """
    for journal in journals:
        if journal.unfinished and runs.places(journal).isdisjoint(paths):
            session.output.warning(interrupted(journal))
        elif journal.unfinished:
            refuse_interrupted(journal)
    for at in unknown_drafts(paths, journals):
        session.output.warning(
            f"{at} may contain plaintext secrets from an interrupted migration to another store; resume it with "
            f"`--resume --store NAME`, or delete the file"
        )


def _resume(
    session: Session, options: Options, migrations: Migrations
) -> Result[Migrated | Reverted | Forgotten | MigrationRuns]:
    which = _which(session, options, [one for one in session.run(migrations.journals()) if one.unfinished])
    with line.of_steps(session.output) as progress:
        if options.dry_run:
            journal, undone = session.run(migrations.rehearse_resume(which))
        else:
            journal, undone = session.run(migrations.resume(which, progress=progress))
    return reverted(session, journal, undone, resumed=journal.stage is not Stage.UNDOING, dry_run=options.dry_run)


def _undo(
    session: Session, options: Options, migrations: Migrations
) -> Result[Migrated | Reverted | Forgotten | MigrationRuns]:
    which = _which(session, options, session.run(migrations.journals()))
    with line.of_steps(session.output) as progress:
        if options.dry_run:
            journal, undone = session.run(migrations.rehearse_undo(which, force=options.force))
        else:
            journal, undone = session.run(migrations.undo(which, force=options.force, progress=progress))
    return reverted(session, journal, undone, resumed=False, dry_run=options.dry_run)


def _forget(
    session: Session, options: Options, migrations: Migrations
) -> Result[Migrated | Reverted | Forgotten | MigrationRuns]:
    which = Which(service=options.service)
    if not options.all:
        which = _which(session, options, session.run(migrations.journals()))
    act = migrations.rehearse_forget if options.dry_run else migrations.forget
    return forgotten(session, session.run(act(which, force=options.force)), dry_run=options.dry_run)


def _which(session: Session, options: Options, journals: Sequence[Journal[FileNote]]) -> Which:
    """The migrations to act on; at a terminal the user is asked if this folder has none."""
    folder = None if options.files or options.run else runs.here()
    which = locate_runs(Which(options.run, options.files, folder, options.service), journals)
    if options.verb is MigrateVerb.FORGET:
        which = which._replace(around=frozenset())
    if folder is None or which.of(journals) or not session.at_terminal or options.json:
        return which
    others = which._replace(folder=None).of(journals)
    return which._replace(folder=None, run=ask_which(session, others)) if others else which


def _only_in_environment(options: Options) -> bool:
    """Whether nothing was chosen, and the standard variables are set but in no file."""
    chosen = options._given - {field.name for field in RehearsedOptions.FIELDS} - {"keep", "force"}
    return not (chosen or os.path.lexists(".env")) and any(map(os.environ.get, standard_names.NAME_OF_VARIABLE))


def _sources(session: Session, options: Options) -> list[ValueFile]:
    if not options.from_env:
        deadline = Deadline(options.timeout)
        found: dict[str, ValueFile] = {}
        for number, file in enumerate(options.files or (".env",)):
            password = partial(read_password, session)
            one = session.run(value_files.read(file, options.format, deadline, password, options.column))
            found.setdefault(one.path or str(number), _decrypt(session, options, one) if one.is_encrypted else one)
        return list(found.values())
    if options.files:
        raise ArgumentValueError("FILES cannot be used with --from-env")
    if options.all:
        raise ArgumentValueError(
            "--all with --from-env would store the whole environment",
            hint="specify the variables with --only or --map",
        )
    return [value_files.from_environment()]


def _decrypt(session: Session, options: Options, source: ValueFile) -> ValueFile:
    from ...model.shell import quote_argument
    from ...project.decrypting import decrypt_file

    given = quote_argument(source.given or "")
    hint = f"run `fw import {given}` to set up the project, or `fw migrate {given}` to only copy the values"
    if options.declare:  # the manifest's draft could quote a decrypted setting
        session.output.warning(f"{source.given} is encrypted with sops, and --declare does not decrypt it; {hint}")
        return source
    if options.treatment is not Treatment.KEEP:
        raise ArgumentValueError(f"cannot remove values from {source.given}: it is encrypted with sops", hint=hint)
    return session.run(decrypt_file(source, options.timeout, at_terminal=session.at_terminal)).source
