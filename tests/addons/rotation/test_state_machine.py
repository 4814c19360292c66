"""A rotation loses nothing, wherever it is killed and whatever its target answers."""

import errno
from pathlib import Path
from typing import Any

import pytest

from addons.rotation.campaign import NOW, campaign, drawn, rotations, store, stored
from addons.rotation.door import Door
from factorywager.addons.rotation.driver import Facts
from factorywager.addons.rotation.record import RotationState
from factorywager.addons.rotation.rotations import RotationTask
from factorywager.addons.rotation.state_machine import RotationMachine
from factorywager.errors import ConflictError, DeadlineError, FactoryWagerError, StorageFullError, UnavailableError
from factorywager.flow import Flow
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.records.journal import Stage
from factorywager.stores.vault.translate import VAULT_FILE_ERRORS
from harness.forks import fork, status_of


@pytest.fixture
def door(tmp_path: Path) -> Door:
    return Door(tmp_path / "door", Facts())


def _task(ref: Ref, **more: Any) -> RotationTask:
    return RotationTask(ref, "door", {}, **more)


_FACTS = {
    "replaces": Facts(),
    "accepts two": Facts(overlap=True),
    "mints": Facts(overlap=True, mints=True),
}


@pytest.mark.parametrize("undo", [False, True], ids=["resume", "undo"])
def test_rotation_recovers_from_a_kill_at_selected_steps(tmp_path: Path, undo: bool) -> None:
    door = Door(tmp_path / "door", _FACTS["replaces"])
    assert campaign(door, door.make, undo=undo, steps=(7, 9)) == 2


@pytest.mark.smoke
@pytest.mark.long
@pytest.mark.parametrize("undo", [False, True], ids=["resume", "undo"])
@pytest.mark.parametrize("kind", _FACTS)
def test_rotation_recovers_from_a_kill_at_any_step(tmp_path: Path, kind: str, undo: bool) -> None:
    door = Door(tmp_path / "door", _FACTS[kind])
    steps = drawn()
    assert campaign(door, door.make, undo=undo, steps=steps) == len(steps)


def test_rotate_changes_nothing_if_the_target_rejects_the_new_value(door: Door) -> None:
    first = door.renew()
    ref = store("login", first)
    door.trouble = {"before install": ConflictError("too short for this target")}
    mine = rotations(door.make)
    with pytest.raises(ConflictError, match="login: too short"):
        run(mine.rotate(_task(ref)))
    door.trouble = {"refuses the new one": True}
    with pytest.raises(ConflictError, match="does not accept the new value; nothing was changed"):
        run(mine.rotate(_task(ref)))
    assert stored(ref) == first
    assert door.accepts(first)
    assert run(mine.journals()) == []


@pytest.mark.parametrize("at", ["before install", "after install"])
@pytest.mark.parametrize("undo", [False, True], ids=["resume", "undo"])
def test_rotation_can_be_resumed_or_undone_after_a_target_timeout(door: Door, at: str, undo: bool) -> None:
    first = door.renew()
    ref = store("login", first)
    door.trouble = {at: DeadlineError("the target did not answer")}
    mine = rotations(door.make)
    with pytest.raises(DeadlineError) as raised:
        run(mine.rotate(_task(ref)))
    assert "--resume" in str(raised.value.hint)
    (journal,) = run(mine.journals())
    assert (journal.items[0].state, stored(ref)) == (RotationState.INSTALLING, first)
    with pytest.raises(ConflictError, match="previous rotation of this secret is not finished"):
        run(mine.rotate(_task(ref)))
    door.trouble = {"verify": UnavailableError("too many connections")}  # the third answer changes nothing
    with pytest.raises(UnavailableError):
        run(mine.undo(journal) if undo else mine.resume(journal))
    door.trouble = {}
    run(mine.resume(journal))
    assert (stored(ref) == first) == undo
    assert door.accepts(stored(ref))


def test_full_disk_during_a_rotation_advises_resuming_it(door: Door) -> None:
    ref = store("login", door.renew())
    full = OSError(errno.ENOSPC, "No space left on device")
    door.trouble = {"after install": VAULT_FILE_ERRORS.translate(full, str(door.path), "write")}
    with pytest.raises(StorageFullError) as raised:
        run(rotations(door.make).rotate(_task(ref)))
    hint = str(raised.value.hint)
    assert hint.startswith("free some space")
    assert "; then run `fw rotate --resume" in hint
    assert "nothing was changed" not in hint


def test_both_values_stay_valid_until_the_overlap_ends(tmp_path: Path) -> None:
    door = Door(tmp_path / "door", Facts(overlap=True, settling=60))
    first = door.renew()
    ref = store("login", first)
    mine = rotations(door.make)
    journal = run(mine.rotate(_task(ref, overlap=3600)))
    assert (stored(ref), journal.items[0].waits_until) == (first, NOW + 60)
    mine.close()
    for now, state in (
        (NOW + 59, RotationState.INSTALLED),
        (NOW + 60, RotationState.DRAINING),
        (NOW + 3659, RotationState.DRAINING),
    ):
        later = rotations(door.make, now)
        journal = run(later.resume(journal))
        later.close()
        assert journal.items[0].state == state
        assert door.accepts(first)
    assert stored(ref) != first
    journal = run(rotations(door.make, NOW + 3660).resume(journal))
    assert journal.stage == Stage.DONE
    assert not door.accepts(first)
    assert door.accepts(stored(ref))


def test_resume_does_not_revoke_an_old_value_that_was_restored(tmp_path: Path) -> None:
    door = Door(tmp_path / "door", Facts(overlap=True))
    first = door.renew()
    ref = store("login", first)
    mine = rotations(door.make)
    journal = run(mine.rotate(_task(ref, overlap=3600)))
    new = stored(ref)
    store("login", first)
    with pytest.raises(ConflictError, match="login was set back to the old value"):
        run(mine.resume(journal, waits=False))
    assert door.accepts(first)
    store("login", new)
    run(mine.resume(journal, waits=False))
    assert door.accepts(first) is False
    assert door.accepts(new) is True


def test_a_value_that_somebody_has_stored_meanwhile_is_not_overwritten(tmp_path: Path) -> None:
    door = Door(tmp_path / "door", Facts(overlap=True, settling=60))
    first = door.renew()
    ref = store("login", first)
    mine = rotations(door.make)
    journal = run(mine.rotate(_task(ref)))
    store("login", "a third one")
    for flow in (mine.resume(journal, waits=False), mine.undo(journal)):
        with pytest.raises(ConflictError, match="login was changed after the rotation started"):
            run(flow)
        assert stored(ref) == "a third one"
    run(mine.undo(journal, force=True))
    assert stored(ref) == first
    assert door.accepts(first)
    assert run(mine.journals()) == []


def test_rotate_with_also_option_updates_every_listed_secret_and_undo_restores_them(door: Door) -> None:
    first = door.renew()
    ref = store("login", first)
    texts = {"copy": first, "url": f"https://me:{first}@example.com/a?b=c#d"}
    for name, text in texts.items():
        store(name, text)
    mine = rotations(door.make)
    journal = run(mine.rotate(_task(ref, also=tuple(texts))))
    new = stored(ref)
    assert {name: stored(Ref(ref.service, name)) for name in texts} == {
        name: text.replace(first, new) for name, text in texts.items()
    }
    run(mine.undo(journal))  # although it is done
    assert {name: stored(Ref(ref.service, name)) for name in texts} == texts
    assert stored(ref) == first
    assert door.accepts(first)
    assert not door.accepts(new)
    store("other", "something else")
    with pytest.raises(FactoryWagerError, match="other: this secret does not contain the value of login"):
        run(mine.rotate(_task(ref, also=("other",))))


def test_rotation_of_a_leaked_value_cannot_be_undone(door: Door) -> None:
    ref = store("login", door.renew())
    mine = rotations(door.make)
    journal = run(mine.rotate(_task(ref, leaked=True)))
    with pytest.raises(ConflictError, match="cannot undo the rotation"):
        run(mine.undo(journal))
    assert door.accepts(stored(ref))


def test_rotate_works_if_the_target_already_rejects_the_old_value(door: Door) -> None:
    door.renew()
    ref = store("login", "an outdated one")
    run(rotations(door.make).rotate(_task(ref)))
    assert door.accepts(stored(ref))


def test_rotate_stores_an_installed_but_unverified_value_if_the_old_value_is_invalid(door: Door) -> None:
    """It has replaced one that others had given the target, and the stored one was outdated."""
    door.renew()
    ref = store("login", "an outdated one")
    mine = rotations(door.make)
    door.trouble = {"refuses the new one": True}  # as behind a pooler with passwords of its own
    with pytest.raises(ConflictError, match="was set on the target and stored") as raised:
        run(mine.rotate(_task(ref)))
    assert "--resume" in str(raised.value.hint)
    assert door.accepts(stored(ref))
    (journal,) = run(mine.journals())
    with pytest.raises(ConflictError, match="was set on the target and stored"):
        run(mine.resume(journal))
    with pytest.raises(ConflictError, match="cannot undo the rotation"):
        run(mine.undo(journal))
    door.trouble = {}
    assert run(mine.resume(journal)).stage is Stage.DONE
    assert door.accepts(stored(ref))


def test_undo_fails_and_suggests_resume_if_the_old_value_was_already_invalid(door: Door) -> None:
    door.renew()
    ref = store("login", "an outdated one")
    door.trouble = {"after install": DeadlineError("the target did not answer")}
    mine = rotations(door.make)
    with pytest.raises(DeadlineError):
        run(mine.rotate(_task(ref)))
    door.trouble = {}
    (journal,) = run(mine.journals())
    for look in (mine.check_undo, mine.undo):
        with pytest.raises(ConflictError, match="cannot undo the rotation") as raised:
            run(look(journal))
        assert "--resume" in str(raised.value.hint)
    assert run(mine.resume(journal)).stage is Stage.DONE
    assert door.accepts(stored(ref))


@pytest.mark.parametrize("answers", [False, True], ids=["silent", "answers"])
@pytest.mark.parametrize("done", [False, True], ids=["interrupted", "done"])
def test_rotation_can_be_resumed_if_the_target_rejects_the_undo(tmp_path: Path, done: bool, answers: bool) -> None:
    door = Door(tmp_path / "door", Facts(answers=answers))
    first = door.renew()
    ref = store("login", first)
    mine = rotations(door.make)
    if done:
        run(mine.rotate(_task(ref)))
    else:
        door.trouble = {"after install": DeadlineError("the target did not answer")}
        with pytest.raises(DeadlineError):
            run(mine.rotate(_task(ref)))
    door.trouble = {"had before": first} if answers else {"had before": first, "verify": AssertionError("not asked")}
    (journal,) = run(mine.journals())
    with pytest.raises(ConflictError, match="old value on the target: a password may not be used again") as raised:
        run(mine.undo(journal))
    assert "--resume" in str(raised.value.hint)
    assert run(mine.resume(journal)).stage is Stage.DONE
    assert door.accepts(stored(ref))


def test_repeated_undo_leaves_the_target_alone_if_the_entry_was_edited_since_the_first_attempt(door: Door) -> None:
    ref = store("login", door.renew())
    mine = rotations(door.make)
    journal = run(mine.rotate(_task(ref)))
    new = stored(ref)
    door.trouble = {"before install": UnavailableError("the target is down")}
    with pytest.raises(UnavailableError):
        run(mine.undo(journal))
    door.trouble = {}
    store("login", f"{new}?edited")

    with pytest.raises(ConflictError, match="was changed after the rotation started"):
        run(mine.undo(journal))

    assert door.accepts(new)


def test_concurrent_rotations_of_one_entry_leave_a_valid_value(door: Door) -> None:
    ref = store("login", door.renew())
    both = [fork(lambda: run(rotations(door.make).rotate(_task(ref)))) for _ in range(2)]
    assert [status_of(pid) for pid in both] == [0, 0]
    assert door.accepts(stored(ref))


@pytest.mark.parametrize("at", ["before install", "publish"])
def test_resume_and_undo_of_a_stale_rotation_keep_a_newer_stored_value_valid(door: Door, at: str) -> None:
    ref = store("login", door.renew())
    mine = rotations(door.make)
    if at == "publish":
        patched = pytest.MonkeyPatch()
        patched.setattr(RotationMachine, "_publish", _interrupted)
    else:
        patched = None
        door.trouble = {at: DeadlineError("the target did not answer")}
    with pytest.raises(DeadlineError):
        run(mine.rotate(_task(ref)))
    if patched is not None:
        patched.undo()
    door.trouble = {}
    later = door.renew()  # as if the rotation had ended, and others after it
    store("login", later)
    (journal,) = run(mine.journals())
    with pytest.raises(ConflictError, match="login was changed after the rotation started") as raised:
        run(mine.resume(journal))
    assert f"rotate --undo --service {ref.service} login` to keep that value" in str(raised.value.hint)
    assert door.accepts(later)
    assert run(mine.undo(journal)) is False
    assert stored(ref) == later
    assert door.accepts(later)
    assert run(mine.journals()) == []


def _interrupted(self: RotationMachine, new: Secret, *, back: bool) -> Flow[None]:
    yield from ()
    raise DeadlineError("the store did not answer")
