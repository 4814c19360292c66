"""List secrets with their dates. Values are only shown with `--show`, and protected values never.

In a project, the project's secrets are listed first, followed by those shared by all projects. At a terminal, they
appear under their variable names; piped output, `--names` and `--json` use the stored names.

The table also shows rotations in progress and the date when each secret is due for rotation.
"""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from ...cli.options import InternalOptions, flag, optional
from ...cli.output import STDOUT, shown
from ...cli.results import Result, Table
from ...cli.session import Session
from ...cli.spans import age, iso, local
from ...errors import CorruptError, FactoryWagerError, NotFoundError, UnavailableError
from ...model import Foreign, Info, Ref, Secret
from ...model.home import records_home
from ...model.named_tuple import NamedTuple
from ...project.location import here, may_have_project
from ..labels import find_variable

if TYPE_CHECKING:
    from datetime import datetime

    from ...rotation.status import RotationStatus
    from .documents import Listed

_OWN = "bun"  # Bun and this library write the same form; nothing distinguishes one's entries from the other's


class Options(InternalOptions):
    EXCLUSIVE = (
        ("names", "count"),
        ("names", "show"),
        ("names", "json"),
        ("count", "show"),
        ("count", "json"),
    )
    IGNORED = (("all", "service"),)

    pattern: str | None = optional("PATTERN", "list only matching names; * and ? are wildcards")
    all: bool = flag("--all", help="list the secrets of all services")
    all_writers: bool = flag(
        "--all-writers", help="include entries written by other applications, and show which application wrote each"
    )
    names: bool = flag("--names", help="print only the names, one per line (with --all: SERVICE/NAME)")
    count: bool = flag("--count", help="print only the number of secrets")
    show: bool = flag("--show", help="show the values")


class _Row(NamedTuple):
    """One entry, ours or another program's.

    Attributes:
        value: its text; ``None`` if it is not text, or is gone by now.
        is_protected: whether ``--show`` found it protected.
        status: of its rotation; ``None`` if there is none.
    """

    entry: Info | Foreign
    value: str | None
    is_protected: bool = False
    status: RotationStatus | None = None

    @property
    def writer(self) -> str:
        return self.entry.writer if isinstance(self.entry, Foreign) else _OWN

    @property
    def expires(self) -> datetime | None:
        return None if isinstance(self.entry, Foreign) else self.entry.expires


def run(session: Session, options: Options) -> Result[list[Listed]]:
    session.tolerate_broken_manifest()
    services = (None,) if options.all else session.own if session.shared is None else (*session.own, session.shared)
    rows = _rows(session, options, services)
    if options.count:
        return Result(text=str(len(rows)))
    if options.names:
        return Result(text="\n".join(_name(row, options) for row in rows) if rows else None)
    statuses = _statuses(session, [row.entry for row in rows if isinstance(row.entry, Info)])
    rows = [row._replace(status=statuses.get(Ref(row.entry.service, row.entry.name))) for row in rows]
    like = f" matching {options.pattern}" if options.pattern else ""
    whose = "any service" if options.all else f"service {' or '.join(filter(None, services))}"
    notes = [] if rows else [f"no secrets{like} in {whose} (store: {session.store})"]
    if not (rows or options.all):
        from ..whereabouts import elsewhere, others, own_service, said_of

        if (own := own_service(session)) is not None:
            notes.append(said_of(own))
        elif not options.all_writers and others(session):
            notes.append(
                "other applications have entries in this service; list them with --all-writers, or copy them with `fw "
                "adopt`"
            )
        elif elsewhere(session):
            notes.append("run `fw list --all` to see the secrets in other services")
    return Result(
        lambda: [_document(options, row) for row in rows],
        table=_table(session, options, rows) if rows else None,
        note=notes,
    )


def _rows(session: Session, options: Options, services: Sequence[str | None]) -> list[_Row]:
    """The entries of these services; one whose name an earlier service has is hidden by that one, as for `get`."""
    infos: list[Info] = []
    for service in services:
        there = {info.name for info in infos}
        found = session.run(session.operations.list(service))
        infos += [info for info in found if _wanted(session, info, options) and info.name not in there]
    rows = _read_rows(session, infos) if options.show else [_Row(info, None) for info in infos]
    if options.all_writers:
        operations = session.operations
        for entry in (each for name in services for each in session.run(operations.list_foreign(name, nameless=True))):
            if not _wanted(session, entry, options):
                continue
            rows.append(_Row(entry, _foreign_value(session, entry) if options.show else None))
        rows.sort(key=lambda row: (row.entry.service, row.entry.name, row.writer))
    return rows


def _statuses(session: Session, infos: list[Info]) -> Mapping[Ref, RotationStatus]:
    """The states of their rotations.  This never prompts, and its failures hide no entries."""
    has_project = may_have_project(here())
    try:
        has_rotations = os.path.isdir(records_home("rotations", session.store))
    except UnavailableError:
        has_rotations = False
    if not infos or not (has_project or has_rotations):
        return {}
    from ...project import current
    from ...rotation.status import statuses

    operations = session.operations.internally("rotations")
    operations.interactive = False
    try:
        try:
            resolver = current.resolver(session) if has_project else None
        except NotFoundError:
            resolver = None
        return session.run(statuses(operations, infos, resolver))
    except FactoryWagerError as error:
        session.output.warning(f"cannot show rotation status: {error}")
        return {}


def _wanted(session: Session, entry: Info | Foreign, options: Options) -> bool:
    if options.pattern is None:
        return True
    from fnmatch import fnmatchcase

    return any(fnmatchcase(name, options.pattern) for name in (entry.name, _label_entry(session, options, entry)))


def _name(row: _Row, options: Options) -> str:
    return shown(f"{row.entry.service}/{row.entry.name}" if options.all else row.entry.name)


def _read_rows(session: Session, infos: list[Info]) -> list[_Row]:
    found: dict[tuple[str, str], str | None] = {}
    protected: set[tuple[str, str]] = set()
    for service in {info.service for info in infos}:
        names = [info.name for info in infos if info.service == service]
        values = session.run(session.operations.get_readable(service, names))
        for name, error in values.unreadable.items():
            if error.is_protected:
                protected.add((service, name))
            else:
                session.output.warning(str(error))
        for name, secret in values.items():
            found[service, name] = _text(session, service, name, secret)
    return [_Row(info, found.get((info.service, info.name)), (info.service, info.name) in protected) for info in infos]


def _foreign_value(session: Session, entry: Foreign) -> str | None:
    try:
        secret = session.run(session.operations.get_foreign(entry))
    except CorruptError as error:
        session.output.warning(str(error))
        return None
    return None if secret is None else _text(session, entry.service, entry.name, secret)


def _text(session: Session, service: str, name: str, secret: Secret) -> str | None:
    try:
        return secret.reveal()
    except CorruptError as error:
        session.output.warning(f"{service}/{name}: {error}")
        return None
    finally:
        secret.wipe()


def _document(options: Options, row: _Row) -> Listed:
    document: Listed = {
        "service": row.entry.service,
        "name": row.entry.name,
        "store": row.entry.store,
        "created": iso(row.entry.created),
        "modified": iso(row.entry.modified),
        "expires": iso(row.expires),
        "due": iso(row.status and row.status.due),
        "rotation": row.status and row.status.state,
    }
    if options.all_writers:
        document["writer"] = row.writer
    if options.show:
        document["value"] = row.value
    if row.is_protected:
        document["protected"] = True
    return document


def _label_entry(session: Session, options: Options, entry: Info | Foreign) -> str:
    """The variable's name in a table at a terminal; scripts get the stored name."""
    if options.json or isinstance(entry, Foreign) or not os.isatty(STDOUT):
        return entry.name
    return find_variable(session, Ref(entry.service, entry.name)) or entry.name


def _table(session: Session, options: Options, rows: list[_Row]) -> Table:
    columns = {"NAME": [_label_entry(session, options, row.entry) for row in rows]}
    if options.all or {row.entry.service for row in rows} != {session.service}:
        columns = {"SERVICE": [row.entry.service for row in rows]} | columns
    if options.all_writers:
        columns["WRITER"] = [row.writer for row in rows]
    columns["MODIFIED"] = [local(row.entry.modified) for row in rows]
    columns["AGE"] = [age(row.entry.modified or row.entry.created) for row in rows]
    columns["EXPIRES"] = [local(row.expires) for row in rows]
    if any(row.status for row in rows):
        columns["ROTATION"] = [_said(row.status) for row in rows]
    if options.show:
        columns["VALUE"] = ["(protected)" if row.is_protected else row.value or "?" for row in rows]
    spare = ("MODIFIED",) if any(row.expires for row in rows) else ("MODIFIED", "EXPIRES")
    return Table(list(columns), list(zip(*columns.values(), strict=True)), spare)


def _said(status: RotationStatus | None) -> str:
    """``draining``, or the date from which on it is due."""
    if status is None:
        return "-"
    return status.state or f"due {local(status.due)}"
