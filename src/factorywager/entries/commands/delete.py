"""Delete a secret and its previous versions.

At a terminal you are asked to confirm, unless you pass `--yes`. Scripts are never asked. The command fails if the
secret does not exist, and warns about files in which `fw import` or `fw migrate` wrote a reference to the secret.

In the keyring and the vault, `fw restore` cannot bring a deleted secret back. The undo data of imports and rotations is
kept, and some remote stores keep deleted secrets for a while; `fw purge` removes those too.

In a project, only the project's own secrets are deleted; use `--service` for any other service. If `fw get NAME` would
still find a value, for example in the service shared by all projects, a warning says where. If such a value exists and
nothing was deleted, the command fails even with `--missing-ok`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...cli.options import ConfirmedOptions, InternalOptions, argument, flag
from ...cli.output import shown
from ...cli.results import Result
from ...cli.session import Session
from ...migration.reference_warnings import warn_of_files
from ...model.ref import describe_store
from ..labels import label_secret

if TYPE_CHECKING:
    from .documents import Deleted


class Options(ConfirmedOptions, InternalOptions):
    name: str = argument("NAME", "name of the secret")
    missing_ok: bool = flag("--missing-ok", help="do not fail if the secret does not exist")


def run(session: Session, options: Options) -> Result[Deleted]:
    if session.in_project:
        from ...project.demands import warn_of_need
        from ...project.naming import to_change

        ref = to_change(session, options.name)
        warn_of_need(session, ref)
    else:
        ref = session.ref_to_write(options.name)
    warn_of_files(session, ref)
    label = label_secret(session, ref)
    if session.may_confirm(ref) and session.run(session.operations.exists(ref)):
        session.confirm(ref, f"Delete {shown(label)} from {describe_store(session.store)}?")
    deleted = session.run(session.operations.delete(ref))
    if not deleted and not options.missing_ok:
        raise session.operations.missing(ref, "; nothing was deleted")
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
        note=f"{options.done('deleted', 'delete')} {label} from {describe_store(session.store)}"
        if deleted
        else f"{label} is not in {describe_store(session.store)}; nothing to delete",
    )
