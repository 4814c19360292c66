"""Keep pulling changes from a remote until you press Ctrl-C.

With `--push`, local changes are pushed too. Deletions and conflicts are handled as in `fw store sync`. If the
remote is unreachable, the command keeps retrying. With `--json`, it prints one line of JSON each time something
changes.
"""

import os
import threading
from functools import partial
from json import dumps
from typing import TYPE_CHECKING, Final

from factorywager.addons.sync.merging import SyncAction
from factorywager.cli.intent import Intent
from factorywager.cli.options import ProjectOptions, flag, option, optional
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.cli.times import parse_duration_option
from factorywager.errors import ArgumentValueError, StoreError

from .common import build_plan_document, describe_change, explain_skip, list_notes, open_sync

if TYPE_CHECKING:
    from .documents import SyncPlanned

_DEBOUNCE: Final = 0.5  # seconds after a change here, in which more may come
_RETRY_DELAY: Final = 5.0  # seconds, when the store here has gone away


class Options(ProjectOptions):
    pairing: str | None = optional("REMOTE", "name of the remote, if the manifest declares more than one")
    push: bool = flag("--push", help="also push local changes as soon as they happen")
    every: int = option(
        "--every", "DURATION", "how often to check the remote (default: 5m)", read=parse_duration_option, default=300
    )

    def get_intent(self) -> Intent:
        return Intent(cause="sync")


def run(session: Session, options: Options) -> Result[SyncPlanned]:
    changed = threading.Event()
    with open_sync(session, options.pairing):
        session.disable_prompts()  # an error in the manifest has been reported by now, and is not retried
    if options.push:
        threading.Thread(target=partial(_watch_local_changes, session, changed), daemon=True).start()
    while True:
        _sync_once(session, options)
        session.finish_changes()
        if changed.wait(options.every * (0.8 + os.urandom(1)[0] / 640)):  # or a team's machines would ask all at once
            threading.Event().wait(_DEBOUNCE)
            changed.clear()


def _watch_local_changes(session: Session, changed: threading.Event) -> None:
    """In a thread: signal every change in the local store, if that store reports changes."""
    while True:
        try:
            watch = session.run(session.operations.watch(None))
            while True:
                session.run(watch.next())
                changed.set()
        except ArgumentValueError:
            return
        except StoreError:  # the store has become unavailable, and may come back
            threading.Event().wait(_RETRY_DELAY)
            changed.set()  # changes may have been missed in the meantime


def _sync_once(session: Session, options: Options) -> None:
    """Apply the changes that can be made now; each failure and each conflict is reported once."""
    try:
        with open_sync(session, options.pairing) as syncs:
            syncs.pairing = syncs.pairing._replace(pushes=options.push and syncs.pairing.pushes)
            outcome = session.run(syncs.apply())
            done = {change.name for change in outcome.done}
            if done and options.json:
                session.output.write_line(
                    dumps(build_plan_document(session, syncs, outcome.plan, done, outcome.failed))
                )
    except StoreError as error:
        session.output.warning(f"{error}; will retry")
        return

    for line in list_notes(outcome.plan):
        session.output.note(line)
    for change in outcome.done:
        session.output.note(f"{describe_change(outcome.plan, change)}: {outcome.plan.label(change.name)}")
    for change in outcome.plan.changes:
        needs_name = change.action is SyncAction.CONFLICT or change.name in outcome.plan.withheld
        if needs_name or change.held in outcome.plan.older_checkout.values():
            session.output.warning(f"{outcome.plan.label(change.name)}: {explain_skip(change, outcome.failed)}")
    if outcome.failure is not None:
        session.output.warning(f"{outcome.failure}; will retry")
