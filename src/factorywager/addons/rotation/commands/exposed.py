"""`rotate --exposed`: replace, deploy and revoke the values that a removed member or an outsider knows, in this order.

Each value gets a rotation in the team file, which is held before it revokes the old value (`UNTIL_DEPLOYED`).
"""

import time
from contextlib import closing, contextmanager, suppress
from typing import TYPE_CHECKING, Any, Final

from factorywager.cli.entries.hints import get_hint_builder
from factorywager.cli.entries.labels import label_secret
from factorywager.cli.entries.naming import resolve_for_changing
from factorywager.cli.results import Result, Table
from factorywager.cli.statuses import EXIT_NEEDS_ATTENTION
from factorywager.errors import CanceledError, FactoryWagerError
from factorywager.model.plurals import format_count, join_first
from factorywager.model.ref import escape_text
from factorywager.operations import leaks
from factorywager.operations.previous_versions import PreviousVersion
from factorywager.project.manifest.compiled import DEFAULT_PROFILE
from factorywager.stores.team.file import STORE
from factorywager.stores.team.profiles import find_profile

from . import revoking
from .app_entries import find_app_entries
from .exposed_checklist import ExposedChecklist, ExposedItem, ExposedState, needs_revoking, reveal_text
from .exposed_replacing import ExposedReplacer
from .team_mirror import TeamStores

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping

    from factorywager.addons.rotation.record import RotationRecord
    from factorywager.cli.session import Session
    from factorywager.model import Ref, Secret
    from factorywager.records.journal import Journal

    from .documents import RotationsShown
    from .rotate import Options

_STEPS_BEFORE_REVOKING: Final = """\
Before you revoke:
  1. Commit and push the team file.
  2. Deploy the new values, also to any host that you do not push to from this computer.
"""


def rotate_exposed(session: Session, options: Options, driver_options: Mapping[str, Any]) -> Result[RotationsShown]:
    """Start or continue the checklist, and return what is left."""
    session.allow_protected()
    with (
        closing(ExposedReplacer(session, options, driver_options)) as replacer,
        closing(ExposedChecklist(session, replacer.rotations)) as checklist,
    ):
        return _ExposedRotation(session, options, replacer, checklist).run()


class _ExposedRotation:
    def __init__(
        self, session: Session, options: Options, replacer: ExposedReplacer, checklist: ExposedChecklist
    ) -> None:
        self._session = session
        self._options = options
        self._replacer = replacer
        self._rotations = replacer.rotations
        self._checklist = checklist
        self._stores = session.get_cached(TeamStores)
        self._named = None if options.name is None else self._find_named(options.name)
        self._has_replaced = False

    def run(self) -> Result[RotationsShown]:
        session = self._session
        first = state = self._checklist.read_state()
        may_act = not session.dry_run and (self._options.yes or session.can_prompt_at_terminal)
        if may_act and self._select(state):
            try:
                self._replace_values(state)
                self._deploy_values(self._checklist.read_state())
                self._revoke_values(self._checklist.read_state())
            except CanceledError:
                session.output.note("Stopped; your progress is saved.")
            state = self._checklist.read_state()
        return self._report(first, state, has_run=may_act)

    # --- the selection ----------------------------------------------------------------------------

    def _find_named(self, name: str) -> list[Ref]:
        team = self._stores.view_team()
        if app_entries := find_app_entries(team, name):
            return app_entries
        ref = resolve_for_changing(team, name)
        if not any(info.name == ref.name for info in team.run(team.operations.list(ref.service))):
            team.run(team.operations.require(ref)).wipe()  # raises why it is not listed
        return [ref]

    def _select(self, state: ExposedState) -> dict[Ref, ExposedItem]:
        """Return the items that a name, ``--service`` or ``--profile`` selects. The environment selects none."""
        return {ref: item for ref, item in state.items.items() if self._is_selected(ref)}

    def _select_problems(self, state: ExposedState) -> list[str]:
        """Return the problems of the selected profiles. A name or ``--service`` selects none."""
        if self._named is not None or self._options.service is not None:
            return []
        # A problem without a profile, such as a damaged line in the team file, is shown for every profile.
        return [text for profile, text in state.problems if not profile or self._is_profile_selected(profile)]

    def _is_selected(self, ref: Ref) -> bool:
        if self._named is not None:
            return ref in self._named
        if self._options.service is not None:
            return ref.service == self._options.service
        return self._is_profile_selected(find_profile(ref.service) or DEFAULT_PROFILE)

    def _is_profile_selected(self, profile: str) -> bool:
        return not self._options.profile or profile in self._session.settings.profiles

    # --- the three steps --------------------------------------------------------------------------

    def _replace_values(self, state: ExposedState) -> None:
        session, replacer = self._session, self._replacer
        held = {item.journal.identity: item.journal for item in state.items.values() if item.journal is not None}
        texts = self._checklist.read_team_texts()
        replacer.known = {ref: texts[ref] for ref in state.items if ref in texts}
        replacer.known |= {ref: reveal_text(old) for ref, old in self._checklist.read_old_values(held.values()).items()}

        left = {ref: item for ref, item in self._select(state).items() if item.step == "replace" and not item.obstacle}
        covered: set[Ref] = set()  # a rotation may change several entries
        disruptive = []
        for number, (ref, item) in enumerate(left.items(), 1):
            if ref in covered:
                continue
            with self._continue_after_error():
                if item.journal is not None:
                    covered.update(item.journal.items[0].refs)
                    replacer.resume_rotation(item.journal)
                    self._has_replaced = True
                    continue
                task = replacer.choose_task(ref, f"[{number}/{len(left)}] {escape_text(label_secret(session, ref))}")
                if task is None:
                    continue
                covered.update(task.refs)
                if replacer.causes_downtime(task):
                    disruptive.append(task)
                else:
                    replacer.replace_value(task)
                    self._has_replaced = True

        for task in disruptive:  # last, so that the push follows at once
            with self._continue_after_error():
                if replacer.confirm_downtime(task):
                    replacer.replace_value(task)
                    self._has_replaced = True

    def _deploy_values(self, state: ExposedState) -> None:
        selected = self._select(state).keys()
        copies = [copy for copy in state.old_copies if not selected.isdisjoint(copy.refs)]
        self._checklist.hosts.push(copies, yes=self._options.yes, force=self._options.force)

    def _revoke_values(self, state: ExposedState) -> None:
        ready = self._select_revocable(state)
        agreed = {ref for ref, item in ready.items() if self._may_revoke_without_asking(item)}
        if len(agreed) < len(ready) and self._confirm_deployed(ready):
            # The answer may have taken long, so revoke only what was in the question and is still ready now.
            agreed = set(ready)
            ready = self._select_revocable(self._checklist.read_state())

        # A rotation may change several entries, and is resumed only once.
        journals = {}
        for ref, item in ready.items():
            if ref in agreed and item.journal is not None:
                journals[item.journal.identity] = item.journal

        for journal in journals.values():
            with self._continue_after_error():
                # The driver `by-hand` revokes nothing, so its rotation stays open until the issuer or the user has.
                if journal.items[0].driver == "by-hand" and not self._revoke_by_hand(journal):
                    continue
                self._session.run(self._rotations.resume(journal, waits=False))

    def _may_revoke_without_asking(self, item: ExposedItem) -> bool:
        if self._options.no_wait:
            return True
        # `--yes` revokes nothing. It only finishes the rotation of a generated value, such as a session key.
        return self._options.yes and not needs_revoking(item)

    def _select_revocable(self, state: ExposedState) -> dict[Ref, ExposedItem]:
        return {ref: item for ref, item in self._select(state).items() if item.step == "revoke" and not item.obstacle}

    def _confirm_deployed(self, refs: Collection[Ref]) -> bool:
        session = self._session
        if not session.can_prompt_at_terminal:
            return False
        names = join_first([escape_text(label_secret(session, ref)) for ref in refs])
        session.prompts.tell(_STEPS_BEFORE_REVOKING)  # part of the question, so --quiet does not hide it
        return session.prompts.confirm(f"Revoke the old values of {names}?")

    def _revoke_by_hand(self, journal: Journal[RotationRecord]) -> bool:
        """Have the issuer or the user revoke an old value, and return whether one of them did."""
        session, team = self._session, self._stores.view_team()
        ref = journal.items[0].ref
        value = self._checklist.read_old_values([journal])[ref]

        if not self._is_revoked(value):
            old = [PreviousVersion(ref, value, None, None)]
            notes, left, how = revoking.revoke_at_issuer(team, ref, old, None, yes=self._options.yes)
            for note in notes:
                session.output.note(note)
            label = escape_text(label_secret(session, ref))
            question = f"{label}: {how or 'Revoke the old value with its issuer.'} Have you revoked it?"
            if left and not (session.can_prompt_at_terminal and session.prompts.confirm(question)):
                return False
            revoking.mark_revoked(team, ref, left)

        if self._stores.own is not None:  # so that `scan` stops searching for the copy's previous version
            with suppress(FactoryWagerError):
                session.run(leaks.record_revocation(self._stores.own, ref, [value], int(time.time())))
        return True

    def _is_revoked(self, value: Secret) -> bool:
        """Whether an earlier run, or `fw secret revoke`, has recorded the value as revoked."""
        for operations in filter(None, (self._stores.team, self._stores.own)):
            with suppress(FactoryWagerError):
                if self._session.run(leaks.read_leak_records(operations)).is_revoked(value):
                    return True
        return False

    @contextmanager
    def _continue_after_error(self) -> Iterator[None]:
        try:
            yield
        except CanceledError:
            raise
        except FactoryWagerError as error:
            self._session.output.error(error)

    # --- the result -------------------------------------------------------------------------------

    def _report(self, first: ExposedState, state: ExposedState, *, has_run: bool) -> Result[RotationsShown]:
        session = self._session
        left = self._select(state)
        items = dict.fromkeys(self._select(first), ExposedItem("done")) | left

        warnings = self._select_problems(state)
        for text in warnings:
            session.output.warning(text)
        obstacles = dict.fromkeys(item.obstacle for item in left.values() if item.obstacle)
        problems = [*warnings, *obstacles]

        rows = [(label_secret(session, ref), f"to {item.step}", item.obstacle or "-") for ref, item in left.items()]
        notes = ["Commit the team file."] if self._has_replaced else []
        notes.append(self._summarize(state, left, warnings, has_run=has_run))
        return Result(
            lambda: {
                "store": STORE,
                "rotations": [],
                "planned": [],
                "checklist": [{"service": ref.service, "name": ref.name, "step": items[ref].step} for ref in items],
                "problems": problems,
                "dry_run": session.dry_run,
            },
            table=Table(("SECRET", "STATE", "DETAIL"), rows) if rows else None,
            note=notes,
            status=EXIT_NEEDS_ATTENTION if (left or problems) and not session.dry_run else 0,
        )

    def _summarize(
        self, state: ExposedState, left: Collection[Ref], warnings: Collection[str], *, has_run: bool
    ) -> str:
        """Say what is left, first within the selection and then outside it."""
        command = get_hint_builder(self._session).format_store_command("rotate", "--exposed")
        if left:
            unchanged = "" if has_run else " Nothing was changed."
            return f"{format_count(len(left), 'secret')} left.{unchanged} To continue, run `{command}` in a terminal."
        if warnings:
            return "No secret that you can check here is left, but the warnings above need attention."
        if state.items or state.problems:
            return f"The selected secrets need no rotation. For the others, run `{command}`."
        return "Nothing is left to rotate."
