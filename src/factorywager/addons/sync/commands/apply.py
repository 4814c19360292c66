"""Sync your store with a remote: pull its changes and push yours.

A secret that changed on both sides is a conflict, and neither side is modified. Deletions are synced only with
`--prune`, or if the manifest allows them. An interrupted sync resumes on the next run. Use `fw store sync --undo` to
undo the last sync.
"""

import json
from typing import TYPE_CHECKING, Final

from factorywager.addons.sync.merging import SyncConsent
from factorywager.cli.options import flag, option
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.cli.statuses import EXIT_NEEDS_ATTENTION
from factorywager.errors import ArgumentValueError, CorruptError
from factorywager.flow import Deadline
from factorywager.model.plurals import format_count
from factorywager.model.stored_format import StoredFormat
from factorywager.system.files.reading import FileKind, read_user_file

from .common import (
    DEFAULT_CONSENT,
    SyncOptions,
    build_plan_document,
    build_plan_table,
    confirm_changes,
    describe_change,
    describe_other_profiles,
    list_notes,
    needs_attention,
    open_sync,
)

if TYPE_CHECKING:
    from factorywager.addons.sync.execution import ChangePlan

    from .documents import SyncPlanned


FORMAT: Final = StoredFormat("the sync plan", 1)


class Options(SyncOptions):
    EXCLUSIVE = tuple(("plan", name) for name in DEFAULT_CONSENT._fields)

    plan: str | None = option("--plan", "FILE", "apply exactly the plan saved by `fw store sync --save`")
    yes: bool = flag("--yes", "-y", help="do not ask for confirmation")


def run(session: Session, options: Options) -> Result[SyncPlanned]:
    seal, consent = (None, options.consent) if options.plan is None else _read_saved_plan(options.plan, options.timeout)
    asks = session.can_prompt_at_terminal and not options.yes and seal is None

    def agree(plan: ChangePlan) -> None:
        for line in list_notes(plan):
            session.output.note(line)
        changes = [change for change in plan.changes if change.will_apply]
        if changes and asks:
            lines = [(describe_change(plan, change), plan.label(change.name)) for change in changes]
            confirm_changes(session, lines, f"Apply {format_count(len(changes), 'change')}?")

    with open_sync(session, options.pairing) as syncs:
        if options.dry_run:
            plan = session.run(syncs.plan(consent))
            rejected = session.run(syncs.check_writable(plan))
            count = sum(change.will_apply and change.name not in rejected for change in plan.changes)
            table = build_plan_table(plan, rejected)
            return Result(
                lambda: build_plan_document(session, syncs, plan, failed=rejected, consent=consent),
                table=table,
                note=(
                    *list_notes(plan),
                    f"Would apply {format_count(count, 'change')}." if table else "Already in sync.",
                ),
                failure=next(iter(rejected.values()), None),
            )
        outcome = session.run(syncs.apply(consent, seal, agree))
        done = {change.name for change in outcome.done}
        document = build_plan_document(session, syncs, outcome.plan, done, outcome.failed, consent)
        first = next(iter(outcome.failed.values()), None)
        return Result(
            lambda: document,
            table=build_plan_table(outcome.plan, outcome.failed, shown=done if asks else ()),
            note=(
                f"Applied {format_count(len(done), 'change')}." if document["changes"] else "Already in sync.",
                *describe_other_profiles(session, syncs.pairing),
            ),
            status=EXIT_NEEDS_ATTENTION if needs_attention(outcome.plan) else 0,
            failure=outcome.failure or first,
        )


def _read_saved_plan(path: str, timeout: float) -> tuple[str, SyncConsent]:
    """The seal of a plan that was saved, and what the user had allowed then."""
    raw = read_user_file(path, FileKind("a sync plan", 1 << 26), Deadline(timeout)).raw
    try:
        document = json.loads(raw)
        FORMAT.check_version(document.get("format"))
        return str(document["seal"]), SyncConsent(**document["allowed"])
    except ValueError, KeyError, TypeError, AttributeError, RecursionError, CorruptError:
        raise ArgumentValueError(
            f"{path} is not a valid sync plan", hint="create one with `fw store sync --save FILE`"
        ) from None
