"""Lists the versions of an entry, without their values: the current one and up to nine earlier ones.

`get NAME --version VERSION` prints a version, `diff` compares two, and `restore` makes one current again.  In the
vault, every change makes a version.  In an OS store, only changes that FactoryWager makes do.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...cli.options import CommonOptions, argument
from ...cli.results import Result, Table
from ...cli.session import Session
from ...cli.spans import iso, local
from ...project.naming import to_read

if TYPE_CHECKING:
    from .documents import Version


class Options(CommonOptions):
    name: str = argument("NAME", "the entry")


def run(session: Session, options: Options) -> Result[list[Version]]:
    ref = to_read(session, options.name)
    versions = session.run(session.operations.versions(ref))
    if not versions:
        raise session.operations.missing(ref)
    rows = [
        (str(version.number), local(version.written, seconds=True), "*" if version.current else "")
        for version in versions
    ]
    return Result(
        lambda: [
            {"version": version.number, "written": iso(version.written), "current": version.current}
            for version in versions
        ],
        table=Table(("VERSION", "WRITTEN", "CURRENT"), rows),
    )
