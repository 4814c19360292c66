"""Makes an earlier value of an entry the current one again, as a new version.

Without VERSION, it is the previous value, so a second `restore` takes back the first.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...cli.options import RehearsedOptions, argument, optional, version_number
from ...cli.results import Result
from ...cli.session import Session
from ...project.naming import to_change
from .diff import latest_two

if TYPE_CHECKING:
    from .documents import Restored


class Options(RehearsedOptions):
    name: str = argument("NAME", "the entry")
    version: int | None = optional(
        "VERSION", "a number from `history` (default: the previous version)", read=version_number
    )


def run(session: Session, options: Options) -> Result[Restored]:
    ref = to_change(session, options.name)
    number = latest_two(session, ref)[0] if options.version is None else options.version
    session.run(session.operations.restore(ref, number))
    return Result(
        lambda: {
            "service": ref.service,
            "name": ref.name,
            "store": session.store,
            "restored": None if options.dry_run else number,
            "dry_run": options.dry_run,
        },
        note=f"{options.done('made', 'make')} version {number} of {ref} the current one again",
    )
