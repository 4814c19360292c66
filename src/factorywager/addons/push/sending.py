"""Show each target's plan, ask, and push: for `fw push`, and for `fw rotate --exposed`."""

from contextlib import ExitStack, closing
from typing import TYPE_CHECKING

from factorywager.cli.terminal.interrupts import guarantee_cleanup
from factorywager.errors import ArgumentValueError, CanceledError, FactoryWagerError
from factorywager.model.plurals import format_count, join_first
from factorywager.project.deployment.pushed_copies import locate_records
from factorywager.records import keys

from .plan import PushRequest
from .pushing import Push

if TYPE_CHECKING:
    from collections.abc import Sequence

    from factorywager.cli.session import Session
    from factorywager.project.resolver import Resolver
    from factorywager.records.pushes import PushRecords, PushTarget
    from factorywager.system.files.lock import FileLock


def lock_pushes(session: Session, records: PushRecords) -> FileLock:
    """Take the project's push lock, with a note to the user if that means waiting."""
    note = "Waiting for another `fw push` or `fw rotate` of this project, which may be asking a question."
    return session.run(records.lock(session.start_deadline(), lambda: session.output.note(note)))


def update_target(session: Session, resolver: Resolver, target: PushTarget, request: PushRequest, *, yes: bool) -> None:
    """Push to one recorded target, from any folder.

    The push record then shows which secrets arrived.

    Args:
        resolver: of any folder and profile of the project.
    """
    records = session.run(locate_records(resolver))
    with ExitStack() as cleanup:
        cleanup.enter_context(closing(lock_pushes(session, records)))
        key = session.run(keys.get_or_create(resolver.operations))
        cleanup.callback(key.wipe)
        errors: dict[Push, FactoryWagerError] = {}
        for record in (known for known in records.read_all() if known.target == target):
            push = cleanup.enter_context(closing(Push(session, record, request)))
            push.read_values(resolver, key)
            push_targets(session, records, [push], errors, yes=yes)
        for error in errors.values():
            raise error


def push_targets(
    session: Session,
    records: PushRecords,
    pushes: Sequence[Push],
    errors: dict[Push, FactoryWagerError],
    *,
    yes: bool,
) -> None:
    """Push to each target that has no error yet. One that fails or is declined does not stop the others."""
    for push in (candidate for candidate in pushes if candidate not in errors):
        try:
            session.output.progress(f"checking {push.record.label}")
            try:
                push.make_plan(records)
            finally:
                session.output.progress(None)

            _show_plan(session, push, has_others=len(pushes) > 1)
            push.warn_of_exposed_values()
            push.warn_of_dotenv_lines()
            if not push.request.is_read_only:
                _apply_plan(session, push, yes=yes)
            elif changes := _count_changes(push):
                session.output.note(f"Would make {changes}.")
        except FactoryWagerError as error:
            errors[push] = error


def _show_plan(session: Session, push: Push, *, has_others: bool) -> None:
    output, label = session.output, push.record.label
    rows = [
        (step.name, f"{step.action}: {step.detail}" if step.detail else step.action)
        for step in push.steps
        if step.action != "unchanged"
    ]

    if not any(step.is_outdated for step in push.steps):
        current = [step.name for step in push.steps if step.action == "unchanged"]
        extent = f" for {', '.join(current)}; other secrets were not compared" if push.is_partial else ""
        output.note(f"{label} is up to date{extent}." if current else f"Nothing to push to {label}.")
    else:
        output.note(f"{label}:")

    if output.as_json:  # the document comes last, and the user may have to answer before that
        for name, change in rows:
            output.note(f"{name}  {change}")
    elif rows:
        if output.quiet and has_others:
            output.write_line(f"{label}:")
        output.write_table(("NAME", "CHANGE"), rows)


def _apply_plan(session: Session, push: Push, *, yes: bool) -> None:
    changes, label = _count_changes(push), push.record.label
    if changes and not yes:
        if not session.can_prompt_at_terminal:
            raise ArgumentValueError("nothing was pushed, because there is no terminal to ask at", hint="add --yes")
        if not session.prompts.confirm(f"{push.host.caution} Make {changes} on {label}?".lstrip()):
            raise CanceledError("nothing was pushed")
        push.require_unchanged_host()
    with guarantee_cleanup(lambda: _report_push(session, push)):
        push.apply()
    if push.done and (settings := push.list_unsent_settings()):
        session.output.note(f"Settings are not pushed, so set these on the host: {join_first(settings)}.")


def _report_push(session: Session, push: Push) -> None:
    session.output.progress(None)
    if push.done:
        session.output.note(f"Pushed {format_count(len(push.done), 'change')}. {push.host.afterwards}".rstrip())
    if left := [step.name for step in push.steps if step.is_change and step.name not in push.done]:
        session.output.warning(f"not confirmed on {push.record.label}: {', '.join(left)}")


def _count_changes(push: Push) -> str:
    count = sum(step.is_change for step in push.steps)
    return format_count(count, "change") if count else ""
