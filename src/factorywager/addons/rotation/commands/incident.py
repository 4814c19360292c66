"""`rotate --leaked --all`: work through every secret after an incident."""

import os
import time
from collections.abc import Callable, Mapping
from functools import partial
from typing import TYPE_CHECKING, Final

from factorywager.addons.rotation.checklist import Checklist, Step
from factorywager.cli.entries.hints import format_entry_command
from factorywager.cli.entries.labels import label_secret
from factorywager.cli.entries.naming import find_declared_variable
from factorywager.cli.project import current
from factorywager.cli.results import Result, Table
from factorywager.cli.statuses import EXIT_NEEDS_ATTENTION
from factorywager.errors import CanceledError, CorruptError, FactoryWagerError, UnavailableError
from factorywager.model.plurals import format_count
from factorywager.model.ref import describe_store
from factorywager.model.ref import escape_text as escape
from factorywager.model.reference import format_reference
from factorywager.project.deployment.pushed_copies import describe_record
from factorywager.records.pushes import PushRecord, PushRecords

from . import revoking
from .menu import choose_action
from .report import describe_rotation

if TYPE_CHECKING:
    from factorywager.addons.rotation.rotations import Rotations, RotationTask
    from factorywager.cli.session import Session
    from factorywager.model import Ref
    from factorywager.project.resolver import Resolver

    from .documents import RotationsShown
    from .rotate import Options

_CLEAN_FIRST: Final = (
    "first clean the affected machine, or leave it and continue on another one: malware that is still there "
    "steals the new values too"
)
_AFTERWARDS: Final = (
    "This covers only {store}; also replace what `fw checkup` finds in files, the secrets in team files and other "
    "stores (--store), and your browser sessions."
)
_STEP_LABELS: Final = {"replace": "to replace", "revoke": "to revoke", "done": "done", "ignored": "not a secret"}


class IncidentRotation:
    """Works through every secret after an incident.

    Args:
        plan: returns the task for a secret's name and an optional driver.
        perform: carries a task out.
    """

    def __init__(
        self,
        session: Session,
        options: Options,
        rotations: Rotations,
        plan: Callable[[str, str | None], RotationTask],
        perform: Callable[[RotationTask], object],
    ) -> None:
        self._session, self._options, self._rotations = session, options, rotations
        self._plan, self._perform = plan, perform
        self._service = session.service if session.options.service is not None else None
        self._checklist = session.run(Checklist.load(session.operations))

    def run(self) -> Result[RotationsShown]:
        """Start or continue the checklist, and return what is left."""
        session, options = self._session, self._options
        session.output.warning(_CLEAN_FIRST)

        steps = self._read_steps()
        if options.force or (steps and not _list_open(steps) and self._ask_to_restart()):
            self._checklist, steps = Checklist(session.operations), {}
        new = [] if options.resume else session.run(self._checklist.find_new(self._service))
        steps |= dict.fromkeys(new, "replace")
        if session.dry_run or not _list_open(steps) or not self._confirm(steps):
            return self._report(steps, has_run=False)

        session.run(self._checklist.add(new))
        session.run(self._checklist.record_leaks(int(time.time())))
        try:
            self._resume_rotations()
            self._work()
        except CanceledError:
            session.output.note("Stopped; your progress is saved.")

        steps = self._read_steps()
        session.run(self._checklist.finish([ref for ref, step in steps.items() if step == "done"]))
        return self._report(steps, has_run=True)

    def _read_steps(self) -> dict[Ref, Step]:
        steps = self._session.run(self._checklist.read_steps())
        return {ref: step for ref, step in steps.items() if self._service in (None, ref.service)}

    def _ask_to_restart(self) -> bool:
        options = self._options
        if options.resume or options.yes or options.dry_run or not self._session.can_prompt_at_terminal:
            return False
        return self._session.prompts.confirm("The last checklist is finished. Start a new one, for a new incident?")

    def _confirm(self, steps: Mapping[Ref, Step]) -> bool:
        if self._options.yes or not self._session.can_prompt_at_terminal:
            return self._options.yes
        left = format_count(len(_list_open(steps)), "secret")
        if not self._session.prompts.confirm(f"{left} to go. Is this machine clean?"):
            raise CanceledError(
                "nothing was changed", hint="clean this machine or move to another, then run this again"
            )
        return True

    def _resume_rotations(self) -> None:
        """Finish the rotations that an earlier run of the checklist left halfway."""
        session, steps = self._session, self._read_steps()
        for journal in session.run(self._rotations.journals()):
            if journal.is_unfinished and journal.items[0].leaked and journal.items[0].ref in steps:
                try:
                    session.output.note(
                        describe_rotation(session, session.run(self._rotations.resume(journal, waits=False)))
                    )
                except CanceledError:
                    raise
                except FactoryWagerError as error:
                    session.output.error(error)

    def _work(self) -> None:
        session, steps = self._session, self._read_steps()
        replaced: set[Ref] = set()  # a rotation may cover several secrets
        left = _list_open(steps)
        session.allow_protected(left)

        for number, ref in enumerate(left, 1):
            title = f"[{number}/{len(left)}] {escape(label_secret(session, ref))}"
            try:
                if steps[ref] == "revoke" or ref in replaced:
                    session.output.note(f"{title}: its old value is not revoked yet.")
                elif (task := self._choose(ref, title)) is None:
                    continue
                else:
                    self._perform(task)
                    replaced.update(task.refs[1:])
                self._revoke(ref, is_gone=not session.run(session.operations.exists(ref)))
            except CanceledError:
                raise
            except FactoryWagerError as error:
                session.output.error(error)

    def _choose(self, ref: Ref, title: str) -> RotationTask | None:
        """Return the rotation to perform now, if there is one."""
        session = self._session
        name = find_declared_variable(session, ref) or format_reference(ref)
        task = self._plan(name, None)
        is_manual = task.driver == "by-hand"
        if not session.can_prompt_at_terminal:
            return None if is_manual else task
        if self._options.yes and not is_manual:
            return task

        answer = choose_action(session, title, task, ["not a secret"])
        if answer == "rotate":
            return task
        if answer == "not a secret":
            session.run(self._checklist.ignore(ref))
        if answer != "enter":
            return None
        return task if is_manual else self._plan(name, "by-hand")

    def _revoke(self, ref: Ref, *, is_gone: bool) -> None:
        """Have the issuer or the user revoke the leaked value, unless the driver has."""
        session = self._session
        old = [version for version in revoking.list_old_values(session, ref) if version.leak is not None]
        notes, left, how = revoking.revoke_at_issuer(session, ref, old, None)
        for note in notes:
            session.output.note(note)
        if not (left or (is_gone and not old)) or not session.can_prompt_at_terminal:
            return
        if session.prompts.confirm(f"{how or 'Revoke the old value with its issuer.'} Have you revoked it?"):
            revoking.mark_revoked(session, ref, left)
            session.run(self._checklist.finish([ref]))

    def _report(self, steps: Mapping[Ref, Step], *, has_run: bool) -> Result[RotationsShown]:
        session, left = self._session, _list_open(steps)
        rows = [
            (
                label_secret(session, ref),
                _STEP_LABELS[step],
                _format_next_command(session, ref, step),
            )
            for ref, step in steps.items()
        ]

        notes = [f"{len(steps) - len(left)} of {format_count(len(steps), 'secret')} done."]
        if not has_run:
            notes[0] += " Nothing was changed."
        if left:
            notes[0] += " To continue, run this command in a terminal."
        elif steps:
            notes[0] += " For a new incident, add --force."

        for text in self._describe_hosts():
            session.output.warning(text)
        return Result(
            lambda: {
                "store": session.store,
                "rotations": [],
                "planned": [],
                "checklist": [{"service": ref.service, "name": ref.name, "step": step} for ref, step in steps.items()],
                "dry_run": session.dry_run,
            },
            table=Table(("SECRET", "STATE", "NEXT STEP"), rows) if rows else None,
            note=[*notes, _AFTERWARDS.format(store=describe_store(session.store))],
            status=EXIT_NEEDS_ATTENTION if left and not session.dry_run else 0,
        )

    def _describe_hosts(self) -> list[str]:
        """Name the hosts that still have a replaced value, in every project that has been pushed."""
        session, warnings = self._session, []

        def open_resolver(record: PushRecord) -> Resolver:
            directory = os.path.join(record.root, record.target.folder)
            return current.create_resolver(session, current.load_project(session, record.target.profiles, directory))

        for records in PushRecords.list_all(session.store):
            try:
                for record in records.read():
                    problems = session.run(describe_record(record, partial(open_resolver, record)))
                    warnings += [f"in {record.root}: {text}" for text in problems]
            except (CorruptError, UnavailableError) as error:
                warnings.append(error.message)
        return warnings


def _format_next_command(session: Session, ref: Ref, step: Step) -> str:
    if step == "replace":
        return format_entry_command(session, "rotate", ref, "--leaked")
    return format_entry_command(session, "secret revoke", ref) if step == "revoke" else "-"


def _list_open(steps: Mapping[Ref, Step]) -> list[Ref]:
    return [ref for ref, step in steps.items() if step in ("replace", "revoke")]
