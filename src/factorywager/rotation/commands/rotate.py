"""Replaces a value by a new one, in the system that accepts it and in the store, and then ends the old one.

A driver changes the value in that system, its target.  `--driver` or the project's file names the driver.  URLs of
databases, tokens of known issuers, and what `generate-jwt` and `store-db` store need none.  With `--leaked`, you are
asked for any other new value.

Each step is recorded before it is taken.  So at any moment the target accepts the stored value, or the one that
`--undo` restores.  `--resume` continues an interrupted rotation, and `--undo` reverses one, whether it was interrupted
or completed.

`--due` is for timers.  It continues open rotations, then rotates the values that are due by the project's file.
"""

from __future__ import annotations

import os
import time
from collections.abc import Sequence
from contextlib import AbstractContextManager, nullcontext, suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from ...api import database
from ...cli.options import ReadingOptions, RehearsedOptions, flag, option, optional, repeated
from ...cli.results import Result
from ...cli.session import Session
from ...cli.spans import span
from ...cli.terminal.secret_input import read_secret
from ...errors import ArgumentValueError, NotFoundError
from ...model import standard_names
from ...project import current
from ...project.demands import warn_of_rules
from ...project.naming import to_change
from ...project.team_changes import choose_session, find_other_copies
from ...project.trust import Trust
from ...transports.timers import AUTO, KINDS
from ..drivers import DRIVERS, fitting, make, names
from ..planned import declared
from ..rotations import Rotations, Task
from .report import name_copies, name_kept_secrets, note_of, shown
from .revoking import after_leak, issuer_address

if TYPE_CHECKING:
    from ...model import Ref
    from .documents import RotationsShown

_UNCHECKED: Final = ("by-hand", "generated")  # drivers whose new values no server has judged
_VERBS: Final = ("resume", "undo", "status", "due", "plan", "install_timer")


def _option(text: str) -> tuple[str, str]:
    key, found, value = text.partition("=")
    if not key or not found:
        raise ArgumentValueError("expected KEY=VALUE")
    return key, value


class Options(RehearsedOptions, ReadingOptions):
    EXCLUSIVE = (_VERBS, ("overlap", "leaked"))

    name: str | None = optional("NAME", "the entry, or its variable in the project's file")
    driver: str | None = option(
        "--driver", "NAME", f"what accepts the value: {', '.join(DRIVERS)}, or what a package adds"
    )
    given: tuple[tuple[str, str], ...] = repeated(
        "--with", "KEY=VALUE", "an option of the driver (repeatable; a repeated KEY makes a list)", read=_option
    )
    also: tuple[str, ...] = repeated(
        "--also", "NAME", "another entry that has the value, alone or among others (repeatable)"
    )
    overlap: int | None = option("--overlap", "SPAN", "how long the old value remains valid, such as 12h", read=span)
    leaked: bool = flag(
        "--leaked", help="others may have the old value: end it at once, together with its open sessions"
    )
    at: str | None = option(
        "--at", "URL", "with --leaked: the server that revokes the old value, if it is your own", read=issuer_address
    )
    due: bool = flag("--due", help="continue open rotations, then rotate the values that are due by the project's file")
    plan: bool = flag("--plan", help="show the policies of the project's file, and when each value is due")
    resume: bool = flag("--resume", help="continue rotations that were interrupted or had to wait")
    undo: bool = flag("--undo", help="undo the latest rotation")
    status: bool = flag("--status", help="show the progress of rotations")
    install_timer: str | None = option(
        "--install-timer",
        "KIND",
        f"have the system run `rotate --due` here, once an hour: {', '.join(KINDS)} (default: this system's own)",
        choices=KINDS,
        implied=AUTO,
    )
    no_wait: bool = flag("--no-wait", help="with --resume: end the old value now")
    force: bool = flag("--force", help="with --resume or --undo: overwrite values that were changed in the meantime")

    def check(self) -> None:
        """Refuse options that would have no effect.

        Raises:
            ArgumentValueError: there is one, or no entry is named.
        """
        heeds = {
            "resume": ("name", "no_wait", "force", "dry_run"),
            "undo": ("name", "force", "dry_run"),
            "status": ("name",),
            "due": ("dry_run", "profile", "reason"),
            "plan": ("profile", "reason"),
            "install_timer": ("profile", "dry_run"),
        }
        if self.install_timer == AUTO and self.name is not None:  # probably a mistyped scheduler
            raise ArgumentValueError(f"--install-timer takes no NAME, only a scheduler: {', '.join(KINDS)}")
        for verb in _VERBS:
            if getattr(self, verb):
                self.alone(_label(verb), besides=heeds[verb])
                return
        if self.name is None:
            raise ArgumentValueError(f"name the entry, or give one of: {', '.join(map(_label, _VERBS))}")
        if self.at is not None and not self.leaked:
            raise ArgumentValueError("--at does nothing without --leaked")
        if self.no_wait or self.force:
            raise ArgumentValueError("--no-wait and --force do nothing without --resume or --undo")


def _label(verb: str) -> str:
    return f"--{verb.replace('_', '-')}"


def run(session: Session, options: Options) -> Result[RotationsShown]:
    options.check()
    if options.install_timer is not None:
        from .timer import install_rotation

        return install_rotation(session, options, options.install_timer)
    if options.name is not None:
        session = choose_session(session, options.name)
    rotations = Rotations(
        session.operations, make, os.environ, int(time.time()), ask=partial(read_secret, session, None)
    )
    try:
        if options.due or options.plan:
            from .due import due, plan

            if options.plan:
                return plan(session)
            with _update_copies(session):
                return due(session, rotations, dry_run=options.dry_run)
        if options.status:
            return _earlier(session, options, rotations)
        if options.resume or options.undo:
            with _update_copies(session):
                return _earlier(session, options, rotations)
        return _rotate(session, options, rotations)
    finally:
        rotations.close()


def _update_copies(session: Session) -> AbstractContextManager[None]:
    """In a team project, the values that change in this block also reach their copies."""
    other = None if session.dry_run else find_other_copies(session)
    return nullcontext() if other is None else other.following()


def _rotate(session: Session, options: Options, rotations: Rotations) -> Result[RotationsShown]:
    task = _task(session, options)
    name_copies(session, rotations, task)
    if options.dry_run:
        accepted = session.run(rotations.rehearse(task))
        note = f"this would rotate {task.ref} in the {session.store} store"
        return shown(session, [], note if accepted else f"{note}, whose old value its target refuses already")
    with _update_copies(session), name_kept_secrets(session, task):
        journal = session.run(rotations.rotate(task))
    if task.driver in _UNCHECKED and session.in_project:
        new = session.run(session.operations.require(task.ref))
        warn_of_rules(session, task.ref, new)
        new.wipe()
    if not task.leaked:
        return shown(session, [journal], note_of(session, journal))
    session.output.note(note_of(session, journal, remind=False))  # before a question
    return shown(session, [journal], after_leak(session, task.ref, options.at))


def _task(session: Session, options: Options) -> Task:
    """The task from the options, completed from the project's file.

    Raises:
        ArgumentValueError: neither names a driver, and none fits the value.
    """
    assert options.name is not None  # see `check`
    if options.driver is None and (said := _declared(session, options.name)) is not None:
        return said._replace(
            options={**said.options, **_gathered(options.given)},
            also=(*said.also, *options.also),
            overlap=said.overlap if options.overlap is None else options.overlap,
            leaked=options.leaked,
        )
    ref = to_change(session, options.name)
    driver, given = options.driver, _gathered(options.given)
    if driver is None:
        driver, usual = _standard(session, ref)
        given = {**usual, **given}
    if driver is None and options.leaked:  # as `scan` and `status` propose it for any entry
        driver = "by-hand"
    if driver is None:
        raise ArgumentValueError(
            "say what accepts the value (--driver)",
            hint=f"`--driver by-hand` asks you for the new value; drivers are: {', '.join(names())}",
        )
    here = os.getcwd()
    return Task(ref, driver, given, here, options.also, options.overlap, options.leaked)


def _standard(session: Session, ref: Ref) -> tuple[str | None, dict[str, str]]:
    """The driver for the value itself, or for the command that stores such an entry, and that driver's options."""
    driver = fitting(session.run(session.operations.require(ref)))
    if driver is None and ref.name == standard_names.JWT_KEY:
        return "generated", {}
    if driver is None and ref.name in (standard_names.DATABASE[3], standard_names.MIGRATED_DATABASE[3]):
        with suppress(NotFoundError):
            return "postgresql", {"url": session.run(database.load(session.operations, ref.service)).place()}
    return driver, {}


def _declared(session: Session, name: str) -> Task | None:
    try:
        project = current.project(session)
    except NotFoundError:
        return None
    planned = session.run(declared(current.resolver(session), lambda: Trust().is_allowed(project), name))
    return None if planned is None else planned.demanded()


def _gathered(given: Sequence[tuple[str, str]]) -> dict[str, Any]:
    """The options by name: a text, or a list of texts."""
    found: dict[str, list[str]] = {}
    for key, value in given:
        found.setdefault(key, []).append(value)
    return {key: values[0] if len(values) == 1 else values for key, values in found.items()}


def _earlier(session: Session, options: Options, rotations: Rotations) -> Result[RotationsShown]:
    """Show, resume or undo rotations: those of the services in use, or of the named entry."""
    services = {*session.own, session.shared}
    names = None if options.name is None else {options.name, to_change(session, options.name).name}
    found = [
        journal
        for journal in session.run(rotations.journals())
        if journal.items[0].service in services and (names is None or not names.isdisjoint(journal.items[0].names))
    ]
    if options.status:
        note = () if found else "no rotation is under way or can be undone"
        return shown(session, found, note, listed=True)
    if options.resume:
        from .due import resumed

        found = [journal for journal in found if journal.unfinished]
        if options.dry_run or not found:
            note = f"this would continue {len(found)} of them" if found else "there is nothing to resume"
            return shown(session, found, note)
        return resumed(session, rotations, found, waits=not options.no_wait, force=options.force)
    if not found:
        raise NotFoundError("there is no rotation to undo", service=session.service, name=options.name)
    journal = found[-1]
    ref = journal.items[0].ref
    if options.dry_run:
        session.run(rotations.rehearse_undo(journal, force=options.force))
        return shown(session, [journal], f"this would undo the rotation of {ref}")
    is_back = session.run(rotations.undo(journal, force=options.force))
    became = "has its former value again" if is_back else "keeps the value that it got since; the rotation is over"
    return shown(session, [journal], f"{ref} {became}", state="undone")
