"""List a secret's current version and up to nine previous versions, without their values.

Use `fw get NAME --version VERSION` to print a version, `fw diff` to compare two, and `fw restore` to roll back. The
vault records every change. In the system keyring, only changes made by FactoryWager are recorded.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...options import CommonOptions, argument
from ...results import Result, Table
from ...secrets.naming import resolve_for_reading
from ...session import Session
from ...times import format_iso, format_local

if TYPE_CHECKING:
    from ...documents import Version


class Options(CommonOptions):
    name: str = argument("NAME", "name of the secret")


def run(session: Session, options: Options) -> Result[list[Version]]:
    ref = resolve_for_reading(session, options.name)
    versions = session.run(session.operations.versions(ref))
    if not versions:
        raise session.operations.missing(ref)
    rows = [
        (str(version.number), format_local(version.written, seconds=True), "*" if version.current else "")
        for version in versions
    ]
    return Result(
        lambda: [
            {"version": version.number, "written": format_iso(version.written), "current": version.current}
            for version in versions
        ],
        table=Table(("VERSION", "MODIFIED", "CURRENT"), rows),
    )
