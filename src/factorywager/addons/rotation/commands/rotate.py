"""Rotate a secret: update the target system and the store, then revoke the old value.

The target is the system that accepts the secret, such as a database, and a driver makes the change there. Choose the
driver with `--driver` or in factorywager.toml. It is detected automatically for database URLs, tokens from known
issuers, and secrets stored by `fw generate-jwt` and `fw store-db`. For any other secret, `--leaked` prompts you for
the new value. `--driver by-hand` always does: you create the value at its issuer, and paste it in.

In a monorepo, it also updates every app that has the same value. At the root, NAME may be a variable of the apps.

Each step is recorded before it runs, so the target always accepts either the stored value or the value that `--undo`
restores. Use `--resume` to continue an interrupted rotation, and `--undo` to roll back an interrupted or completed one.

If `fw push` has sent the value to a host that lacks the new one, you are asked before it is revoked. A script gets a
warning instead. `--due` waits for the push, and exits with 22.

`--due` is meant for scheduled jobs. It resumes unfinished rotations, then rotates the secrets that are due according
to factorywager.toml.

After an incident, first clean the affected machine or move to another one. `--leaked --all` then works through every
secret in the store as a checklist; run it again to continue. It exits with 22 while secrets are left.

After `fw team remove` or `fw team restrict`, `--exposed` replaces the values that others still know, in every profile.
It pushes them to your hosts, and revokes the old ones only after that. It too exits with 22 until it has finished.
"""

import os
from collections.abc import Sequence
from contextlib import closing, suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from factorywager.addons.rotation.drivers import DRIVERS, detect_driver
from factorywager.addons.rotation.drivers import names as list_driver_names
from factorywager.addons.rotation.host_guard import HostInUseError
from factorywager.addons.rotation.rotations import Rotations, RotationTask
from factorywager.addons.rotation.schedule import plan_rotations
from factorywager.api import database
from factorywager.cli.changes.remaining_values import find_used_place
from factorywager.cli.changes.team_changes import choose_session, get_team_session
from factorywager.cli.entries.hints import format_entry_command, get_hint_builder
from factorywager.cli.entries.labels import label_secret
from factorywager.cli.entries.naming import (
    find_named_declaration,
    find_project,
    list_declarations,
    resolve_for_changing,
)
from factorywager.cli.intent import Intent
from factorywager.cli.options import DryRunOptions, ReadingOptions, flag, option, optional, repeated
from factorywager.cli.project import current
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.cli.times import parse_duration_option
from factorywager.errors import ArgumentValueError, CanceledError, ConflictError, NotFoundError
from factorywager.model import Ref, standard_names
from factorywager.model.ref import escape_text
from factorywager.model.storable import EmptyValueError
from factorywager.project.team.file import TeamFileIndex
from factorywager.project.trust import Trust
from factorywager.system.timers import AUTO, KINDS
lazy from factorywager.addons.rotation.exposure import describe_unfinished

from .app_entries import add_app_entries, add_declared_overlap, find_app_entries, list_app_services
from .existing import manage_existing
from .host_question import HostQuestion
from .opening import open_rotations
from .report import (
    build_rotations_result,
    describe_rotation,
    join_places,
    label_rotated,
    mention_other_profiles,
    warn_of_copies,
    warn_of_kept_secrets,
)
from .revoking import parse_issuer_url, revoke_after_leak
lazy from .due import rotate_due, show_plan
lazy from .exposed import rotate_exposed
lazy from .incident import IncidentRotation
lazy from .timer import install_rotation_timer

if TYPE_CHECKING:
    from .documents import RotationsShown

_VERBS: Final = ("resume", "undo", "status", "due", "plan", "install_timer")


def _parse_driver_option(text: str) -> tuple[str, str]:
    key, separator, value = text.partition("=")
    if not key or not separator:
        raise ArgumentValueError("expected KEY=VALUE")
    return key, value


class Options(DryRunOptions, ReadingOptions):
    EXCLUSIVE = (_VERBS, ("overlap", "leaked"))

    name: str | None = optional("NAME", "name of the secret, or its variable in factorywager.toml")
    driver: str | None = option(
        "--driver", "NAME", f"how to rotate the secret: {', '.join(DRIVERS)}, or a driver from a plugin"
    )
    given: tuple[tuple[str, str], ...] = repeated(
        "--with",
        "KEY=VALUE",
        "set a driver option (repeatable; repeat a KEY to pass a list)",
        read=_parse_driver_option,
    )
    also: tuple[str, ...] = repeated(
        "--also", "NAME", "also update this secret, which contains the same value (repeatable)"
    )
    overlap: int | None = option(
        "--overlap", "DURATION", "how long the old value stays valid, for example 12h", read=parse_duration_option
    )
    leaked: bool = flag("--leaked", help="the old value has leaked: revoke it immediately and close its open sessions")
    all: bool = flag("--all", help="with --leaked: replace and revoke every secret, as a checklist that you can resume")
    exposed: bool = flag(
        "--exposed", help="replace, deploy and revoke the values that a removed team member or an outsider knows"
    )
    yes: bool = flag(
        "--yes",
        "-y",
        help="do not ask about other apps, and do not ask or wait if a host still uses the value; "
        "with --all or --exposed: only rotate the secrets that need no input without asking",
    )
    at: str | None = option(
        "--at", "URL", "with --leaked: URL of the self-hosted issuer that revokes the old value", read=parse_issuer_url
    )
    due: bool = flag("--due", help="resume unfinished rotations, then rotate the secrets that are due")
    plan: bool = flag("--plan", help="show the project's rotation schedule and when each secret is due")
    resume: bool = flag("--resume", help="continue rotations that were interrupted or are waiting")
    undo: bool = flag("--undo", help="undo the latest rotation")
    status: bool = flag("--status", help="show rotations that are in progress or can be undone")
    install_timer: str | None = option(
        "--install-timer",
        "KIND",
        f"set up an hourly `fw rotate --due` for this project with one of: {', '.join(KINDS)} "
        "(default: the system's scheduler)",
        choices=KINDS,
        implied=AUTO,
    )
    no_wait: bool = flag("--no-wait", help="with --resume or --exposed: revoke the old value now instead of waiting")
    force: bool = flag(
        "--force",
        help="with --resume or --undo: overwrite values that changed after the rotation started; "
        "with --all: start a new checklist; with --exposed: overwrite values that changed on a host",
    )

    def check(self) -> None:
        """Reject options that would have no effect.

        Raises:
            ArgumentValueError: there is one, or no entry is named.
        """
        allowed_options = {
            "resume": ("name", "no_wait", "force", "yes", "dry_run"),
            "undo": ("name", "force", "yes", "dry_run"),
            "status": ("name",),
            "due": ("dry_run", "profile", "reason"),
            "plan": ("profile", "reason"),
            "install_timer": ("profile", "dry_run"),
        }

        if self.install_timer == AUTO and self.name is not None:  # probably a mistyped scheduler
            raise ArgumentValueError(
                f"--install-timer does not accept a secret name; expected a scheduler: {', '.join(KINDS)}"
            )

        if self.exposed:
            self._check_exposed()
            return
        if self.all:
            if not self.leaked:
                raise ArgumentValueError("--all requires --leaked", hint="to rotate on a schedule, use --due")
            last = ("resume",) if self.resume else ("force",)
            self.reject_other_options("--all", allowed=("leaked", "yes", "dry_run", "profile", "reason", *last))
            return

        for verb in _VERBS:
            if getattr(self, verb):
                self.reject_other_options(_format_flag(verb), allowed=allowed_options[verb])
                return

        if self.name is None:
            raise ArgumentValueError(f"specify the secret to rotate, or one of: {', '.join(map(_format_flag, _VERBS))}")
        if self.at is not None and not self.leaked:
            raise ArgumentValueError("--at requires --leaked")
        if self.no_wait or self.force:
            raise ArgumentValueError("--no-wait requires --resume, and --force requires --resume or --undo")

    def _check_exposed(self) -> None:
        for_one = ("name", "driver", "given", "also")
        self.reject_other_options(
            "--exposed", allowed=(*for_one, "yes", "no_wait", "force", "resume", "dry_run", "profile", "reason")
        )
        if self.name is None and (self.driver or self.given or self.also):
            raise ArgumentValueError("--driver, --with and --also require the name of a secret")

    def get_intent(self) -> Intent:
        return Intent(cause="rotation", names_secrets=bool(self.name), chooses_value=True, names_hosts=self.exposed)


def _format_flag(verb: str) -> str:
    return f"--{verb.replace('_', '-')}"


COMPLETERS = {"driver": lambda **_: list(list_driver_names())}


def run(session: Session, options: Options) -> Result[RotationsShown]:
    options.check()
    if options.install_timer is not None:
        return install_rotation_timer(session, options, options.install_timer)
    if options.exposed:
        return rotate_exposed(session, options, _group_options(options.given))
    if options.name is not None:
        session = choose_session(session, options.name)
    session, app_entries = _choose_app_entries(session, options)
    question = session.get_cached(HostQuestion)
    question.is_due = options.due
    question.is_agreed = options.yes
    try:
        with closing(open_rotations(session)) as rotations:
            return _dispatch(session, options, rotations, app_entries)
    except HostInUseError:
        return build_rotations_result(session, [], "Nothing was changed.")
    except KeyboardInterrupt:
        _warn_of_unfinished(session)
        raise


def _choose_app_entries(session: Session, options: Options) -> tuple[Session, list[Ref]]:
    """Return the apps' entries that a new rotation's name means, with the team's session if only that has them."""
    if options.name is None or options.status or options.resume or options.undo:
        return session, []
    refs = find_app_entries(session, options.name)
    if not refs or options.store is not None or session.run(session.operations.exists(refs[0])):
        return session, refs
    file = TeamFileIndex("").name_file(refs[0].service)
    session.output.note(f"{options.name} is stored in {file}. Commit that file after it changes.")
    return get_team_session(session), refs


def _warn_of_unfinished(session: Session) -> None:
    """After Ctrl-C, the target may already reject the stored value."""
    session.disable_prompts()
    hints = get_hint_builder(session)
    services = [*session.services, *list_app_services(session)]
    for warning in session.run(describe_unfinished(session.operations, hints, services)):
        session.output.warning(warning)


def _dispatch(
    session: Session, options: Options, rotations: Rotations, app_entries: Sequence[Ref]
) -> Result[RotationsShown]:
    if not (options.due or options.plan):
        session.allow_protected()
    if options.all:
        session.require_not_foreign(session.service)  # the checklist would take the owner's secrets for deleted
        perform = partial(_perform_leaked, session, rotations)
        return IncidentRotation(session, options, rotations, partial(_build_task, session, options), perform).run()
    if options.due or options.plan:
        if options.plan:
            return show_plan(session)
        return rotate_due(session, rotations, dry_run=options.dry_run)
    if options.status or options.resume or options.undo:
        return manage_existing(session, options, rotations)
    return _rotate(session, options, rotations, app_entries)


def _rotate(
    session: Session, options: Options, rotations: Rotations, app_entries: Sequence[Ref]
) -> Result[RotationsShown]:
    assert options.name is not None  # see `check`
    if options.also:  # so that the prompt names them too
        session.allow_protected(resolve_for_changing(session, name) for name in options.also)
    task = _build_task(session, options, options.name, options.driver, next(iter(app_entries), None))
    _check_covered(session, rotations, options.name, task, app_entries)
    warn_of_copies(session, rotations, task)
    if task.leaked or task.driver == "by-hand":
        mention_other_profiles(session, task)

    if options.dry_run:
        accepted = session.run(rotations.check_writable(task))
        note = f"Would rotate {label_rotated(session, task.refs)}"
        return build_rotations_result(
            session, [], f"{note}." if accepted else f"{note}. The target already rejects its current value."
        )

    _confirm_apps(session, task)
    with warn_of_kept_secrets(session, task):
        try:
            journal = session.run(rotations.rotate(task))
        except EmptyValueError as error:
            error.hint = _advise_new_value(session, task)
            raise

    if not task.leaked:
        return build_rotations_result(session, [journal], describe_rotation(session, journal))
    session.output.note(describe_rotation(session, journal, remind=False))  # before a question
    return build_rotations_result(session, [journal], revoke_after_leak(session, task.ref, options.at))


def _check_covered(
    session: Session, rotations: Rotations, name: str, task: RotationTask, app_entries: Sequence[Ref]
) -> None:
    """At the root, a name must stand for one credential."""
    if set(task.refs).issuperset(app_entries):
        return
    # An interrupted rotation may have reached only some of the apps.
    session.run(rotations.check_finished(task.add_entries(app_entries)))

    places = join_places(session, dict.fromkeys(ref.service for ref in app_entries))
    command = format_entry_command(session, "rotate", task.ref)
    raise ConflictError(
        f"{places} do not all have the same {name}; nothing was changed",
        hint=f"rotate it in an app's folder, as in `{command}`; the apps with that value get the new one too",
    )


def _confirm_apps(session: Session, task: RotationTask) -> None:
    """Ask at a terminal before a rotation changes several folders."""
    if session.is_confirmed or not session.can_prompt_at_terminal:
        return
    if len({ref.service for ref in task.refs}) == 1:
        return
    if not session.prompts.confirm(f"Rotate {escape_text(label_rotated(session, task.refs))}?"):
        raise CanceledError("nothing was changed")


def _advise_new_value(session: Session, task: RotationTask) -> str:
    """The hint for a rotation by hand that got no value."""
    leaked = ("--leaked",) if task.leaked else ()
    generate = format_entry_command(session, "rotate", task.ref, *leaked, "--driver", "generated")
    return f"enter the new value at a terminal, or pipe it in; if any random value will do, run `{generate}`"


def _perform_leaked(session: Session, rotations: Rotations, task: RotationTask) -> None:
    """Rotate one secret of the checklist."""
    warn_of_copies(session, rotations, task)
    with warn_of_kept_secrets(session, task):
        journal = session.run(rotations.rotate(task))
    session.output.note(describe_rotation(session, journal, remind=False))


def _build_task(
    session: Session, options: Options, name: str, driver: str | None, app_entry: Ref | None = None
) -> RotationTask:
    """The task from the options, completed from the manifest, with the other apps' entries for the same credential.

    Args:
        app_entry: what the name means, if that is not an entry of this folder.

    Raises:
        ArgumentValueError: neither names a driver, and none fits the value.
    """
    task = _choose_task(session, options, name, app_entry or resolve_for_changing(session, name), driver)
    also = (resolve_for_changing(session, other) for other in options.also)
    task = add_app_entries(session, task.add_entries(also))
    if options.overlap is not None:
        return task._replace(overlap=options.overlap)
    return add_declared_overlap(session, task)


def _choose_task(session: Session, options: Options, name: str, ref: Ref, driver: str | None) -> RotationTask:
    driver_options = _group_options(options.given)
    if driver is None and (declared := _find_declared_task(session, name, ref)) is not None:
        return declared._replace(options={**declared.options, **driver_options}, leaked=options.leaked)

    if driver is None:
        driver, defaults = _detect_driver(session, ref)
        driver_options = {**defaults, **driver_options}
    if driver is None and options.leaked:  # as `scan` and `status` propose it for any entry
        driver = "by-hand"
    if driver is None:
        raise _explain_missing_driver(session, ref)

    here = os.getcwd()  # noqa: TID251 - commands start there
    return RotationTask(ref, driver, driver_options, here, leaked=options.leaked)


def _explain_missing_driver(session: Session, ref: Ref) -> ArgumentValueError:
    """The error for a secret that no driver fits, with the two commands that the user most likely wants."""
    command = partial(format_entry_command, session, "rotate", ref, "--driver")
    return ArgumentValueError(
        f"don't know how to rotate {label_secret(session, ref)}\n"
        f"  to generate a random value:   {command('generated')}\n"
        f"  to enter a new one yourself:  {command('by-hand')}",
        hint="run `fw rotate --help` to see the drivers for databases, AWS, SSH and more",
    )


def _detect_driver(session: Session, ref: Ref) -> tuple[str | None, dict[str, str]]:
    """The driver for the value itself, or for the command that stores such an entry, and that driver's options."""
    driver = detect_driver(session.run(session.operations.require(ref)))
    if driver is None and ref.name == standard_names.JWT_KEY:
        return "generated", {}
    if driver is None and ref.name in (standard_names.DATABASE_ENTRIES[3], standard_names.MIGRATED_DATABASE_ENTRIES[3]):
        with suppress(NotFoundError):
            return "postgresql", {
                "url": session.run(database.load(session.operations, ref.service)).url_without_password()
            }
    return driver, {}


def _find_declared_task(session: Session, name: str, ref: Ref) -> RotationTask | None:
    """The task that the manifest has for an entry."""
    declaration = find_named_declaration(session, name) if ref.service in session.services else None
    project = find_project(session, session.service if declaration else ref.service)
    declaration = declaration or next(iter(list_declarations(session, ref)), None)
    if project is None or declaration is None:
        return None
    with closing(current.create_resolver(session, project)) as resolver:
        planned = session.run(plan_rotations(resolver, lambda: Trust().is_allowed(project), [declaration.variable]))
    if not planned:
        unusable = session.run(session.operations.stored().get(ref))  # raises if it exists and cannot be read
        if unusable is not None:
            unusable.wipe()
        raise session.operations.missing(ref)
    # The profile may have its own value on the main branch. The hint for a missing entry then advises the merge.
    if planned[0].is_inherited and (place := find_used_place(session, name)) and place.adding_branch:
        raise session.operations.missing(ref)
    task = planned[0].require_task(resolver)
    return task and task._replace(ref=ref)


def _group_options(pairs: Sequence[tuple[str, str]]) -> dict[str, Any]:
    """The options by name: a text, or a list of texts."""
    grouped: dict[str, list[str]] = {}
    for key, value in pairs:
        grouped.setdefault(key, []).append(value)
    return {key: values[0] if len(values) == 1 else values for key, values in grouped.items()}
