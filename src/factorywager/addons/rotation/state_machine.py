"""The state machine of one rotation: run it to the end from any state, or roll it back."""

from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.errors import (
    AccessDeniedError,
    ArgumentValueError,
    ConflictError,
    PlatformError,
    StoreError,
    TooLongError,
)
from factorywager.flow import Flow
from factorywager.flow.joining import run_joined
from factorywager.matching.logins import apply_secret_change
from factorywager.model import Ref, Secret
from factorywager.operations import Operations
from factorywager.records.journal import Journal, Stage

from .acceptance import check_new_values, wait_for_answer
from .claims import RotationClaims
from .copies import group_by_service, read_stored
from .driver import Driver, Facts
from .host_guard import Action, HostGuard, Revocation
from .record import RotationRecord, RotationState

if TYPE_CHECKING:
    from factorywager.records.writer import JournalWriter

    from .mirror import Mirror


def needs_guard(rotated: RotationRecord, facts: Facts) -> bool:
    """Whether a rotation itself ends a value, and that value has not leaked."""
    return not rotated.leaked and rotated.driver != "generated" and (facts.answers or not facts.by_hand)


class RotationMachine:
    """Runs or rolls back one rotation, while the journal's lock is held.

    Args:
        now: seconds since 1970.
        waits: whether to keep the old value valid for as long as the rotation requires; otherwise it is revoked at
            once.
        force: overwrite changes that others have made to an entry, or at the target, in the meantime.
        mirror: has copies of the entries.
        guard: is asked before a value stops working.

    Attributes:
        journal: as it was last written.
        is_open: whether there is still something to resume or undo.
        is_overtaken: whether the rollback kept a newer value instead of restoring the old one; see `_find_newer_value`.
        undone_values: the new values that the rollback has taken out of the entries.
    """

    def __init__(
        self,
        operations: Operations,
        writer: JournalWriter[RotationRecord],
        journal: Journal[RotationRecord],
        driver: Driver,
        now: int,
        *,
        waits: bool = True,
        force: bool = False,
        mirror: Mirror | None = None,
        guard: HostGuard | None = None,
    ) -> None:
        self.journal = journal
        self.is_open = True
        self.is_overtaken = False
        self.undone_values: dict[Ref, Secret] = {}
        self._operations = operations.declared()
        self._writer = writer
        self._driver = driver
        self._now = now
        self._waits = waits
        self._force = force
        self._mirror = mirror
        self._guard = guard if needs_guard(journal.items[0], driver.facts) else None
        self._claims = RotationClaims(operations, writer, journal, force=force)

    @property
    def rotated(self) -> RotationRecord:
        return self.journal.items[0]

    @property
    def facts(self) -> Facts:
        return self._driver.facts

    # --- forward and back -------------------------------------------------------------------------

    def run_forward(self) -> Flow[None]:
        """Advance until the rotation is done or has to wait.

        Raises:
            ConflictError: the target refused the new value, and all is as it was; or an entry holds a third value; or
                the target still accepts the old value.
            StoreError: it is not known what the target did, or the store failed: the rotation stays where it is.
        """
        yield from self._claim()
        old = yield from self._read_old_value(0)
        new = yield from self._get_or_mint(old)
        if self.rotated.state is RotationState.PLANNED:
            yield from self._advance_to(RotationState.MINTED)

        later = (yield from self._follow_entry(new, old)) if self.rotated.is_held and self.rotated.is_stored else None
        if self.rotated.published and later is None:
            yield from self._reinstall_if_forgotten(new, old)

        is_retry = self.rotated.state is RotationState.INSTALLING
        steps = {  # by state: the step to take, a flow that only runs when its turn comes, and the state after it
            RotationState.MINTED: (self._check_unchanged(new), RotationState.INSTALLING),
            RotationState.INSTALLING: (self._install(new, old, again=is_retry), RotationState.INSTALLED),
            RotationState.INSTALLED: (self._check_accepted(new), RotationState.PUBLISHING),
            RotationState.PUBLISHING: (self._publish(new, back=False), RotationState.DRAINING),
            RotationState.DRAINING: (self._check_unused(), RotationState.REVOKING),
        }
        while self.rotated.state in steps:
            if (yield from self._has_to_wait(old)):
                return
            step, following = steps[self.rotated.state]
            yield from step
            yield from self._advance_to(following)

        # of two alternating accounts, a later rotation has given the old value's account to the value in use
        if later is None or not self.facts.answers or (yield from self._driver.verify(old)):
            yield from self._driver.revoke(old, later or new, sessions=self.rotated.leaked or self.rotated.is_held)
        if self._driver.facts.answers and (yield from self._accepts(old, wanted=False)):
            raise self._error(ConflictError, "the target still accepts the old value after it was revoked")

        self.journal = yield from self._writer.set_stage(self.journal, Stage.DONE)
        self.is_open = False
        yield from self._claims.release()

    def roll_back(self) -> Flow[None]:
        """Undo everything: the target accepts the old value again, and the entries have it.

        If a later value has taken the place of both, that one stays, and the rotation ends.

        Raises:
            ConflictError: that is not possible any more, and nothing was changed; or an entry holds a third value.
            StoreError: it is not known what the target did, or the store failed: undoing it can be resumed.
        """
        yield from self._claim()
        rotated, facts = self.rotated, self._driver.facts
        old = yield from self._read_old_value(0)
        new = yield from self._writer.read_saved(self.journal, "new")

        if self.journal.stage is not Stage.UNDOING:
            later = yield from self._find_newer_value(new)
            if new is not None and later is not None:
                yield from self._driver.revoke(new, later, sessions=False)
                yield from self._drop()
                self.is_overtaken = True
                return
            yield from self.check_rollback()
            self.journal = yield from self._writer.set_stage(self.journal, Stage.UNDOING)

        is_asked = facts.mints and not facts.by_hand and not facts.at_once
        if new is None and is_asked:  # the target may have made it, and its answer was lost
            with suppress(ConflictError, AccessDeniedError):
                new = yield from self._driver.mint(old, self.journal.dated_identity)

        if rotated.touched and new is not None and not rotated.refused:
            # Raises if an entry was edited since an earlier attempt: the target must go on accepting its password.
            yield from self._plan_writes(new, back=True)
            # also if it is accepted: an installation of the new value may still be under way
            ended = rotated.state is RotationState.REVOKING or not facts.overlap
            if ended or (facts.answers and not (yield from self._driver.verify(old))):
                yield from self._restore_old(old, new)
            if not (yield from self._accepts(old, wanted=True)):
                raise self._error(ConflictError, "the target no longer accepts the old value")
            yield from self._publish(new, back=True)
            values = yield from self._list_values(new, back=True)
            self.undone_values = {ref: before for ref, (before, _) in values.items()}

        if new is not None and (rotated.touched or facts.mints):
            yield from self._driver.revoke(new, old, sessions=False)
        yield from self._drop()

    def check_rollback(self) -> Flow[None]:
        """Raise the errors that `roll_back` would raise; nothing is changed.

        Raises:
            ConflictError: the old value cannot or must not become valid again; or an entry holds a third value.
        """
        rotated = self.rotated
        is_revoked = yield from self._is_old_value_revoked()
        # The old value is lost if it has leaked, or if the target rejected it even before the rotation.
        would_restore_lost_value = rotated.published and rotated.lost
        if is_revoked or would_restore_lost_value or (self._is_only_valid_value and not self._force):
            if self.journal.stage is Stage.DONE:
                hint = "rotate the secret again instead"
            else:
                hint = f"run {self._resume_command} to finish the rotation instead"
            raise self._error(
                ConflictError, "cannot undo the rotation: the old value has leaked or can no longer be restored", hint
            )

        # Planning the writes raises if somebody has stored a third value, which the undo must not overwrite.
        new = yield from self._writer.read_saved(self.journal, "new")
        if rotated.touched and new is not None:
            newer = yield from self._find_newer_value(new)
            if newer is None:
                yield from self._plan_writes(new, back=True)

        # The undo revokes the new value, which a host may have got since it was stored.
        if self._guard is not None and rotated.published:
            revocation = yield from self._describe_revocation("undo")
            yield from self._guard.require(revocation)

    def _is_old_value_revoked(self) -> Flow[bool]:
        """Whether the old value is revoked for good. If the record cannot tell, the target is asked."""
        facts = self._driver.facts
        # Such a target revokes the old value as soon as it is asked for a new one, whatever state was recorded.
        if facts.at_once:
            return (yield from self._rejects_old_value())

        # A revoked password can be installed again. A value that the target has made, such as an AWS key, cannot.
        if not facts.mints or self.rotated.state is not RotationState.REVOKING:
            return False

        # A person has to revoke the value, and may not have done so yet.
        if facts.by_hand and not self.rotated.lost:
            return (yield from self._rejects_old_value())
        return True

    def _rejects_old_value(self) -> Flow[bool]:
        old = yield from self._read_old_value(0)
        is_accepted = yield from self._accepts(old, wanted=True)
        return not is_accepted

    def check_install(self) -> Flow[None]:
        """Before an interrupted rotation goes on to replace the only value of its target, ask the guard again."""
        is_pending = self.journal.stage is Stage.ACTING and not (self.rotated.touched or self.rotated.is_held)
        if self._guard is not None and is_pending and not (self.facts.overlap or self.facts.at_once):
            yield from self._guard.require((yield from self._describe_revocation("replace")))

    # --- the steps --------------------------------------------------------------------------------

    def _claim(self) -> Flow[None]:
        """Claim the entry for this machine, or check the claim of a rotation that is under way.

        Raises:
            ConflictError: another machine rotates the entry.
        """
        is_new = self.rotated.state is RotationState.PLANNED and self.journal.stage is Stage.ACTING
        if not is_new and self.journal.stage is not Stage.DONE:
            yield from self._claims.check()
            return
        try:
            yield from self._claims.take()
        except ConflictError:
            if is_new:
                yield from self._drop()
            raise

    def _get_or_mint(self, old: Secret) -> Flow[Secret]:
        new = yield from self._writer.read_saved(self.journal, "new")
        # a target that keeps the value may have replaced it once more
        if new is None or (self._driver.facts.at_once and not self.rotated.published):
            try:
                new = yield from self._driver.mint(old, self.journal.dated_identity)
            except (Exception, KeyboardInterrupt) as error:
                # nothing was made if the target refused, if the entry has no place, and if no person has given a value
                rejection_types = (ConflictError, AccessDeniedError, ArgumentValueError)
                rejected = self._driver.facts.by_hand or isinstance(error, rejection_types)
                if rejected and new is None:
                    yield from self._drop()
                raise
            yield from self._writer.save_value(self.journal, "new", Secret(new.bytes))  # before it is used anywhere
        return new

    def _install(self, new: Secret, old: Secret, *, again: bool) -> Flow[None]:
        """Make the target accept the new value, possibly as a retry of an earlier process's attempt."""
        if again:
            yield from self._check_unchanged(new)
        try:
            yield from self._put(new, old)
        except ConflictError:
            if not again:  # the target rejected it, and no earlier attempt was under way
                yield from self._drop()
            raise

    def _put(self, value: Secret, other: Secret) -> Flow[None]:
        """Make the target accept one value instead of the other.

        Raises:
            ConflictError: it refuses, or others have changed the value that it accepts.
        """
        try:
            yield from self._driver.install(value, None if self.rotated.refused else other)
        except ConflictError:
            if not self._force:
                raise
            yield from self._driver.install(value, None)

    def _restore_old(self, old: Secret, new: Secret) -> Flow[None]:
        """Have the target accept the old value again.

        Raises:
            ConflictError: it refuses to, and goes on with the new one: so does the rotation, when it is resumed.
        """
        try:
            yield from self._put(old, new)
        except ConflictError as error:
            if self._driver.facts.answers:
                if (yield from self._driver.verify(old)):
                    return
                if not (yield from self._driver.verify(new)):
                    raise
            self.journal = yield from self._writer.set_stage(self.journal, Stage.ACTING)
            what = f"cannot restore the old value on the target: {error.message}"
            raise self._error(
                ConflictError, what, f"run {self._resume_command} to finish the rotation with the new value"
            ) from None

    def _reinstall_if_forgotten(self, new: Secret, old: Secret) -> Flow[None]:
        """Reinstall the new value if the target lost it, through a restore or failover to a lagging replica.

        Raises:
            ConflictError: it cannot accept it again, and all is as it was; or an entry holds a third value.
        """
        if self._driver.facts.at_once or (yield from self._accepts(new, wanted=True)):
            return
        yield from self._check_unchanged(new)
        yield from self._put(new, old)
        yield from self._check_accepted(new)

    def _follow_entry(self, new: Secret, old: Secret) -> Flow[Secret | None]:
        """Catch up with what happened to the entry while the rotation was held, and return its value if that is newer.

        Raises:
            ConflictError: the target rejects the newer value.
        """
        stored = yield from self._operations.get(self.rotated.ref)
        if stored == old:  # the change of the team file was discarded
            yield from self._advance_to(RotationState.PUBLISHING)
        if stored is None or stored in (old, new):
            return None
        if not (yield from self._accepts(stored, wanted=True)):
            what = "the secret was changed after the rotation started, and the target rejects its value"
            raise self._error(ConflictError, what, "store a valid value, then run this command again")
        return stored

    def _check_accepted(self, new: Secret) -> Flow[None]:
        """Check that the target accepts the new value.

        Raises:
            ConflictError: the target does not accept the new value, and everything was rolled back; or that is not
                possible, and the entries have it.
        """
        if (yield from self._accepts(new, wanted=True)):
            return
        if not self._is_only_valid_value:
            yield from self.roll_back()
            raise self._error(ConflictError, "the target does not accept the new value; nothing was changed")
        yield from self._advance_to(RotationState.PUBLISHING)
        yield from self._publish(new, back=False)
        what = "the new value was set on the target and stored, but the target rejects it, as it did the old value"
        raise self._error(
            ConflictError,
            what,
            f"find out why authentication fails, then run {self._resume_command} to finish the rotation",
        )

    def _publish(self, new: Secret, *, back: bool) -> Flow[None]:
        """Write the new value into each entry that has the old one, or the other way round; and read them back.

        Raises:
            ConflictError: see `_plan_writes`.
            PlatformError: the store did not return what was written.
        """
        refs = self.rotated.refs
        changes = yield from self._plan_writes(new, back=back)
        overwritten = (yield from read_stored(self._operations, refs)) if self._mirror and self._force else {}
        if changes:
            copies = {ref: Secret(value.bytes) for ref, value in changes.items()}  # what stores them wipes them
            for ref in set((yield from self._writer.reader.read_protected(self.journal)).values()):
                if ref in copies and not (yield from self._operations.exists(ref)):  # deleted since
                    yield from self._operations.protecting().set(ref, copies.pop(ref))
            for service, names in group_by_service(copies).items():
                yield from self._operations.set_many(service, {name: copies[Ref(service, name)] for name in names})

        if (yield from self._plan_writes(new, back=back)):
            written = ", ".join(self.rotated.names)
            raise self._error(PlatformError, f"the store did not return what was written: {written}")
        if self._mirror is not None:
            values = yield from self._list_values(new, back=back)
            yield from run_joined(
                self._mirror.update(ref, [before, overwritten.get(ref, before)], after)
                for ref, (before, after) in values.items()
            )

    def _check_unchanged(self, new: Secret) -> Flow[None]:
        """Check the entries before the target is changed: it may accept a value that only an entry has by now.

        That happens when a backup has restored an unfinished rotation.

        Raises:
            ConflictError: an entry holds a third value.
            TooLongError: the store cannot hold a new value, and the rotation was undone.
        """
        try:
            changes = yield from self._plan_writes(new, back=False)
            if self.rotated.state is RotationState.MINTED and not self.facts.at_once:  # the old value is still valid
                yield from check_new_values(self._operations, changes)
        except TooLongError:
            yield from self.roll_back()
            raise
        except ConflictError as error:
            if (yield from self._find_newer_value(new)) is not None:
                error.hint = f"run `{self.rotated.command('--undo')}` to keep that value and cancel this rotation"
            raise

    def _find_newer_value(self, new: Secret | None) -> Flow[Secret | None]:
        """The value that has replaced both since, in the entry and at the target, if there is one."""
        rotated = self.rotated
        is_known = self._driver.facts.answers or rotated.driver == "generated"  # which has no target
        is_begun = rotated.touched and self.journal.stage is Stage.ACTING and not rotated.leaked
        if new is None or self._force or not (is_known and is_begun):
            return None
        stored = yield from self._operations.get(rotated.ref)
        if stored is None or stored == new or stored == (yield from self._read_old_value(0)):
            return None
        return stored if (yield from self._driver.verify(stored)) else None

    def _check_unused(self) -> Flow[None]:
        """Check the entries before the old value ends: while both were valid, it may have been restored.

        Raises:
            ConflictError: an entry holds it again.
        """
        if not self._driver.facts.overlap:
            return
        rotated = self.rotated
        stored = yield from read_stored(self._operations, rotated.refs)
        for number, (ref, name) in enumerate(zip(rotated.refs, rotated.names, strict=True)):
            if stored.get(ref) == (yield from self._read_old_value(number)):
                hint = (
                    f"run `{rotated.command('--undo')}` to keep the old value, "
                    "or restore the new value and resume the rotation"
                )
                what = f"{name} was set back to the old value, so the old value was not revoked"
                raise self._error(ConflictError, what, hint)

    def _plan_writes(self, new: Secret, *, back: bool) -> Flow[dict[Ref, Secret]]:
        """The values that have to be written.

        Raises:
            ConflictError: an entry holds neither value; nothing was written.
        """
        rotated, changes = self.rotated, {}
        stored = yield from read_stored(self._operations, rotated.refs)
        for ref, (before, after) in (yield from self._list_values(new, back=back)).items():
            now = stored.get(ref)
            if now == after:
                continue
            if now != before and not self._force:
                name = ref.name if ref.service == rotated.service else ref
                what = f"{name} was changed after the rotation started, so it was not overwritten"
                raise self._error(ConflictError, what, "check its current value, or overwrite it (force=True)")
            changes[ref] = after
        return changes

    def _list_values(self, new: Secret, *, back: bool) -> Flow[dict[Ref, tuple[Secret, Secret]]]:
        """The value of each entry before and after it is written."""
        values = {}
        for number, ref in enumerate(self.rotated.refs):
            old = yield from self._read_old_value(number)
            rotated = new if number == 0 else (yield from self._apply_to_copy(old, new))
            values[ref] = (rotated, old) if back else (old, rotated)
        return values

    def _apply_to_copy(self, text: Secret, new: Secret) -> Flow[Secret]:
        first = yield from self._read_old_value(0)
        after = apply_secret_change(text.reveal(), first.reveal(), new.reveal())
        assert after is not None  # `Rotations.rotate` looked at it
        return Secret(after)

    # --- internals --------------------------------------------------------------------------------

    @property
    def _resume_command(self) -> str:
        return f"`{self.rotated.command('--resume')}`"

    @property
    def _is_only_valid_value(self) -> bool:
        """Whether the new value has replaced one that is not known here, so that it must not be lost."""
        facts, rotated = self._driver.facts, self.rotated
        return rotated.refused and rotated.touched and not (facts.overlap or facts.at_once)

    def _accepts(self, value: Secret, *, wanted: bool) -> Flow[bool]:
        return wait_for_answer(self._driver, value, wanted=wanted)

    def _has_to_wait(self, old: Secret) -> Flow[bool]:
        """Whether the time of this state is not over, or the old value is in use and would end."""
        is_early = self._waits and self._now < (self.rotated.waits_until or 0)
        if self.rotated.state is not RotationState.DRAINING:
            return is_early
        if self.rotated.is_held and self._waits:
            return True
        if not self.facts.overlap or self.rotated.leaked:
            return False
        if is_early or (self._waits and not (yield from self._driver.drain(old))):
            return True
        return (yield from self._waits_for_hosts(old))

    def _waits_for_hosts(self, old: Secret) -> Flow[bool]:
        if self._guard is None:
            return False
        revocation = yield from self._describe_revocation("revoke")
        hosts = yield from self._guard.find_hosts(revocation)
        if not hosts or (self.facts.answers and not (yield from self._driver.verify(old))):
            return False
        return not self._guard.decide(revocation, hosts)

    def _describe_revocation(self, action: Action) -> Flow[Revocation]:
        old_values = {}
        for number, ref in enumerate(self.rotated.refs):
            old_values[ref] = yield from self._read_old_value(number)
        return Revocation(action, self.rotated.refs, old_values, is_begun=True)

    def _read_old_value(self, number: int) -> Flow[Secret]:
        """The value that one of the entries had."""
        value = yield from self._writer.read_saved(self.journal, f"old/{number}")
        assert value is not None  # written with the journal
        return value

    def _drop(self) -> Flow[None]:
        yield from self._writer.drop(self.journal)
        self.is_open = False
        yield from self._claims.release()

    def _advance_to(self, state: RotationState) -> Flow[None]:
        if state in (RotationState.INSTALLING, RotationState.PUBLISHING, RotationState.REVOKING):
            yield from self._claims.check()
        rotated = self.rotated._replace(state=state, since=self._now)
        self.journal = yield from self._writer.update_item(self.journal, 0, rotated)

    def _error(self, kind: type[StoreError], message: str, hint: str | None = None) -> StoreError:
        return self._operations.error(kind, message, self.rotated.ref, hint=hint)
