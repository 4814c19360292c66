"""Deletes an entry, and fails if there is no such entry.

In a project, only the project's own entries are deleted; `--service` names another service.  At a terminal the command
asks first, unless `--yes` is given; scripts are not asked.  A warning names the files in which `migrate --replace` has
put a reference to the entry.

If `get NAME` would still find a stored value, for example in the service that all projects share, a warning says where.
If nothing was deleted in that case, the command fails, even with `--missing-ok`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...cli.options import ConfirmedOptions, InternalOptions, argument, flag
from ...cli.output import shown
from ...cli.results import Result
from ...cli.session import Session
from ...migration.reference_warnings import warn_of_files

if TYPE_CHECKING:
    from .documents import Deleted


class Options(ConfirmedOptions, InternalOptions):
    name: str = argument("NAME", "the entry")
    missing_ok: bool = flag("--missing-ok", help="succeed even if there is no such entry")


def run(session: Session, options: Options) -> Result[Deleted]:
    if session.in_project:
        from ...project.demands import warn_of_need
        from ...project.naming import to_change

        ref = to_change(session, options.name)
        warn_of_need(session, ref)
    else:
        ref = session.ref_to_write(options.name)
    warn_of_files(session, ref)
    if session.may_confirm(ref) and session.run(session.operations.exists(ref)):
        session.confirm(ref, f"Delete {shown(str(ref))} from the {session.store} store?")
    deleted = session.run(session.operations.delete(ref))
    if not deleted and not options.missing_ok:
        raise session.operations.missing(ref, ": nothing was deleted")
    if not (deleted and session.has_named_service):
        from ...project.leftovers import require_absent, warn_of_leftover

        (warn_of_leftover if deleted else require_absent)(session, options.name, ref)
    return Result(
        lambda: {
            "service": ref.service,
            "name": ref.name,
            "store": session.store,
            "deleted": deleted and not options.dry_run,
            "dry_run": options.dry_run,
        },
        note=f"{options.done('deleted', 'delete')} {ref} from the {session.store} store"
        if deleted
        else f"{ref} is not in the {session.store} store",
    )
