"""The table of `fw list`: which columns it has, and the text of each cell."""

import os
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING

from factorywager.cli.entries.labels import label_service
from factorywager.cli.entries.naming import find_variable
from factorywager.cli.output import STDOUT
from factorywager.cli.results import Table
from factorywager.cli.session import Session
from factorywager.cli.times import format_age, format_local
from factorywager.model import Foreign
from factorywager.model.paths import format_path
lazy from factorywager.cli.secrets.profile_columns import ProfileColumns
lazy from factorywager.cli.secrets.workspace_listing import WorkspaceListing
lazy from factorywager.project.rotation_status import RotationStatus

if TYPE_CHECKING:
    from .list import Options, Row


def build_table(session: Session, options: Options, rows: list[Row], profiles: ProfileColumns | None) -> Table:
    # In a project, people see the profile that a secret comes from. Scripts get the stored service.
    has_other_services = options.all or {row.entry.service for row in rows} != {session.service}
    shows_profiles = has_other_services and session.in_project and not options.all and os.isatty(STDOUT)

    columns: dict[str, Callable[[Row], str]] = {}
    if has_other_services and not shows_profiles:
        columns["SERVICE"] = lambda row: row.entry.service
    columns["NAME"] = lambda row: _label_entry(session, options, row)
    if shows_profiles:
        columns["FROM"] = lambda row: label_service(session, row.entry.service) if row.has_value else "-"
    if options.all_writers:
        columns["WRITER"] = lambda row: row.writer

    columns["MODIFIED"] = lambda row: format_local(row.entry.modified)
    columns["AGE"] = lambda row: format_age(row.entry.modified or row.entry.created)
    columns["EXPIRES"] = lambda row: format_local(row.expires)

    if any(row.place for row in rows):
        columns["SOURCE"] = lambda row: row.entry.store
    return _fill_table(columns | _choose_optional_columns(options, rows), rows, profiles)


def build_workspace_table(
    session: Session, options: Options, rows: list[Row], listing: WorkspaceListing, profiles: ProfileColumns | None
) -> Table:
    def label_app(row: Row) -> str:
        if row.app is not None:
            return format_path(row.app.project.directory)
        return "(all projects)" if row.entry.service == session.shared_service else "(all)"

    def describe(row: Row) -> str:
        return listing.describe_secret(row.app, row.variable, row.entry.service) if row.has_value else ""

    columns: dict[str, Callable[[Row], str]] = {"APP": label_app}
    columns["NAME"] = lambda row: _label_entry(session, options, row)
    if options.all_writers:
        columns["WRITER"] = lambda row: row.writer
    if listing.states:
        columns["TEAM"] = lambda row: listing.states.get(row.ref, "-")
    if any(row.place and row.ref not in listing.states for row in rows):
        columns["SOURCE"] = lambda row: row.entry.store
    if any(row.expires for row in rows):
        columns["EXPIRES"] = lambda row: format_local(row.expires)
    if any(map(describe, rows)):
        columns["NOTE"] = describe
    return _fill_table(columns | _choose_optional_columns(options, rows), rows, profiles)


def _label_entry(session: Session, options: Options, row: Row) -> str:
    """The variable's name in a table at a terminal; scripts get the stored name."""
    entry = row.entry
    if options.json or isinstance(entry, Foreign) or not os.isatty(STDOUT):
        return entry.name
    return row.variable or (row.place.variable if row.place else find_variable(session, row.ref)) or entry.name


def _choose_optional_columns(options: Options, rows: list[Row]) -> dict[str, Callable[[Row], str]]:
    columns: dict[str, Callable[[Row], str]] = {}
    if any(row.is_protected for row in rows) and not options.show:  # with --show, VALUE says "(protected)"
        columns["PROTECTED"] = _format_protection
    if any(row.status for row in rows):
        columns["ROTATION"] = lambda row: _format_rotation(row.status)
    if options.show:
        columns["VALUE"] = _format_value
    return columns


def _fill_table(columns: Mapping[str, Callable[[Row], str]], rows: list[Row], profiles: ProfileColumns | None) -> Table:
    table = [[header, *map(format_cell, rows)] for header, format_cell in columns.items()]

    # A narrow terminal may drop columns, but not an expiry date.
    droppable = ["MODIFIED"] if any(row.expires for row in rows) else ["MODIFIED", "EXPIRES"]
    if profiles is not None:
        droppable += ["AGE", "SOURCE", "FROM", "NOTE", "TEAM"]
        kept = [column for column in table if column[0] not in droppable]
        after_name = list(columns).index("NAME") + 1
        table[after_name:after_name] = profiles.build([(row.app, row.variable) for row in rows], kept)
    headers, *cells = zip(*table, strict=True)
    return Table(headers, cells, droppable)


def _format_value(row: Row) -> str:
    if row.is_protected:
        return "(protected)"
    return row.value or "?"


def _format_protection(row: Row) -> str:
    if not row.is_protected:
        return "-"
    return "your copy only" if row.is_shared else "yes"


def _format_rotation(status: RotationStatus | None) -> str:
    """``draining``, or the date from which on it is due."""
    if status is None:
        return "-"
    return status.state or f"due {format_local(status.due)}"
