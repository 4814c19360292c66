"""Remove a variable from the manifest, so that `fw run` no longer requires or passes it.

The variable's broker rules are removed with it, and the rest of the file is left unchanged. No value is deleted: the
command lists the stored values that remain, and how to delete them. To remove both in one step, use
`fw delete NAME --undeclare`.
"""

from collections.abc import Iterator, Sequence
from contextlib import closing
from typing import TYPE_CHECKING

from factorywager.cli.options import DryRunOptions, ProjectOptions, argument, parse_new_name
from factorywager.cli.project import current
from factorywager.cli.project.declaration_removal import plan_removal
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.model.paths import format_path
from factorywager.model.ref import describe_store
from factorywager.project.delivery import check_declared
from factorywager.project.hints import HintBuilder
from factorywager.project.inventory import ValueLocation, take_inventory

if TYPE_CHECKING:
    from .documents import Undeclared


class Options(DryRunOptions, ProjectOptions):
    name: str = argument("NAME", "name of the variable", read=parse_new_name)


def run(session: Session, options: Options) -> Result[Undeclared]:
    project = current.project(session)
    check_declared(project.manifest, [options.name])
    removal = plan_removal(session, options.name, hint="edit the manifest by hand")

    resolver = current.resolver(session)
    with closing(session.run(take_inventory(resolver, [options.name], follows_main="never"))) as inventory:
        places = [place for place in inventory.places if place.resolver.project.directory == project.directory]
        remaining = [(place.operations.name, place.ref) for place in places if place.operations and place.ref]
        advice = list(dict.fromkeys(_describe_values(session, places)))

    note = removal.apply(session)
    return Result(
        lambda: {
            "name": options.name,
            "path": format_path(removal.change.path),
            "remaining": [{"store": store, "service": ref.service, "name": ref.name} for store, ref in remaining],
            "dry_run": options.dry_run,
        },
        note=[note, *(advice or ["It has no stored value."])],
    )


def _describe_values(session: Session, places: Sequence[ValueLocation]) -> Iterator[str]:
    """Say where the variable still has a value, and how to delete it."""
    hints = HintBuilder(session.settings)
    for place in places:
        if place.operations is not None and place.ref is not None:
            store = place.operations.name
            other = None if store == session.store else store
            command = hints.format_entry_command("delete", place.ref, store=other)
            yield f"A value remains in {describe_store(store)}. To delete it, run `{command}`."
        elif place.error is not None:
            yield f"A value may remain in {place.description}, which could not be checked: {place.error.message}."
        elif place.kind in ("store", "file", "dotenv"):
            where = format_path(place.description) if place.kind == "dotenv" else place.description
            yield f"A value remains in {where}."
