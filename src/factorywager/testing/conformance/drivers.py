"""Requirements for every driver of a rotation, tested against its real target."""

import os
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, Protocol

import pytest

from factorywager.addons.rotation import drivers
from factorywager.addons.rotation.driver import Driver, Means
from factorywager.addons.rotation.rotations import Rotations, RotationTask
from factorywager.errors import ConflictError, DeadlineError, StoreError
from factorywager.flow import Flow
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.operations import Operations
from factorywager.records.journal import Stage
from factorywager.stores.vault.store import VaultStore

Make = Callable[[str, Means], Flow[Driver]]


class Target(Protocol):
    """A real target with one credential.

    Attributes:
        driver: the name of the driver under test.
        options: what it has to know of the target.
    """

    driver: str

    @property
    def options(self) -> Mapping[str, Any]: ...

    def renew(self) -> str:
        """Make the target accept one new value and no other, and return that value."""
        ...

    def accepts(self, value: str) -> bool:
        """Whether it accepts a value; asked past the driver."""
        ...


class DriverConformance:
    """The conformance suite for a rotation driver. A subclass, named ``Test…``, needs a ``target`` fixture: a `Target`.

    Attributes:
        service: that of the credential's entry, and of further entries that the target's options name.  They are in the
            vault that ``FACTORYWAGER_HOME`` names during a test.
    """

    service = "com.example.conformance"

    @pytest.fixture
    def operations(self, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Operations]:
        """A store of the test's own."""
        monkeypatch.setenv("FACTORYWAGER_HOME", str(tmp_path / "conformance"))
        operations = Operations(VaultStore(tmp_path / "conformance"), timeout=60)
        yield operations
        operations.close()

    @pytest.fixture
    def make(self) -> Make:
        """Makes the driver; a subclass may have one that no package declares."""
        return drivers.make

    @pytest.fixture
    def driver(self, target: Target, operations: Operations, make: Make) -> Driver:
        """The driver itself."""
        run(operations.set(self.ref, Secret(target.renew())))
        return run(make(target.driver, Means(self.ref, target.options, ".", operations, os.environ)))

    @property
    def ref(self) -> Ref:
        """The credential's entry."""
        return Ref(self.service, "login")

    def test_every_verb_can_be_repeated(self, target: Target, operations: Operations, driver: Driver) -> None:
        old = run(operations.require(self.ref))
        new = run(driver.mint(old, f"{time.time_ns():020d}-conformance"))
        assert new != old
        for _ in range(2):
            run(driver.install(new, old))
        assert _wait_for_verdict(driver, new, True)
        assert target.accepts(_text(new))
        assert target.accepts(_text(old)) is driver.facts.overlap
        for _ in range(2):
            run(driver.revoke(old, new, sessions=False))
        assert not _wait_for_verdict(driver, old, False)
        assert (target.accepts(_text(old)), target.accepts(_text(new))) == (False, True)
        run(driver.install(new, old))  # as after an interruption at the very end
        assert target.accepts(_text(new))

    def test_a_rotation_replaces_the_value_and_is_taken_back(
        self, target: Target, operations: Operations, make: Make, driver: Driver
    ) -> None:
        first = self._stored(operations)
        rotations = _rotations(operations, make)
        journal = run(rotations.rotate(self._task(target, overlap=0)))
        journal = _run_to_end(rotations, journal)
        second = self._stored(operations)
        assert second != first
        assert (target.accepts(first), target.accepts(second)) == (False, True)

        if driver.facts.mints:  # what the target has revoked cannot become valid again
            with pytest.raises(ConflictError):
                run(rotations.undo(journal))
            assert self._stored(operations) == second
        else:
            run(rotations.undo(journal))
            assert self._stored(operations) == first
            assert (target.accepts(first), target.accepts(second)) == (True, False)
        rotations.close()

    @pytest.mark.parametrize("undo", [False, True], ids=["resume", "undo"])
    def test_the_answer_that_the_value_is_installed_is_lost(
        self, target: Target, operations: Operations, make: Make, driver: Driver, undo: bool
    ) -> None:
        first = self._stored(operations)
        interrupted = _rotations(operations, changing(make, "install", after=_raise_timeout))
        with pytest.raises(DeadlineError):
            run(interrupted.rotate(self._task(target, overlap=0)))
        interrupted.close()

        rotations = _rotations(operations, make)
        (journal,) = run(rotations.journals())
        if undo and driver.facts.at_once:  # the old one has ended, whatever was heard of it
            with pytest.raises(ConflictError):
                run(rotations.undo(journal))
            undo = False
        if undo:
            run(rotations.undo(journal))
        else:
            _run_to_end(rotations, journal)
        rotations.close()

        now = self._stored(operations)
        assert (now == first) is undo
        assert target.accepts(now)
        assert target.accepts(first) is undo

    def test_a_target_that_has_forgotten_the_new_value(
        self, target: Target, operations: Operations, make: Make, driver: Driver
    ) -> None:
        """It was restored from a backup, or is led by a replica that lagged, before the old value has ended."""
        old = run(operations.require(self.ref))
        interrupted = _rotations(operations, changing(make, "revoke", before=_raise_timeout))
        task = self._task(target, overlap=3600)
        if task.causes_downtime(run(interrupted.read_facts(task))):
            task = task._replace(overlap=0)
        with suppress(DeadlineError):  # one that accepts both waits instead
            run(interrupted.rotate(task))
        interrupted.close()

        rotations = _rotations(operations, make)
        (journal,) = run(rotations.journals())
        new = run(operations.require(self.ref))
        if new != old and not driver.facts.at_once:  # then it forgets nothing: it has the only copy
            run(driver.install(old, new))
            run(driver.revoke(new, old, sessions=False))

        with suppress(ConflictError):  # what cannot be installed again is rolled back
            _run_to_end(rotations, journal)
        assert not any(journal.is_unfinished for journal in run(rotations.journals()))
        rotations.close()
        assert target.accepts(self._stored(operations))

    def test_somebody_with_another_store_rotates_it_meanwhile(
        self, target: Target, operations: Operations, make: Make, driver: Driver, tmp_path: Path
    ) -> None:
        others = Operations(VaultStore(tmp_path / "others"), timeout=60)
        for info in run(operations.list(self.service)):
            ref = Ref(info.service, info.name)
            run(others.set(ref, run(operations.require(ref))))

        def rotate() -> None:
            with pytest.MonkeyPatch.context() as elsewhere:
                elsewhere.setenv("FACTORYWAGER_HOME", str(tmp_path / "others"))
                rotations = _rotations(others, make)
                _run_to_end(rotations, run(rotations.rotate(self._task(target, overlap=0))))
                rotations.close()

        rotations = _rotations(operations, changing(make, "install", before=rotate))
        try:
            _run_to_end(rotations, run(rotations.rotate(self._task(target, overlap=0))))
            last = operations
        except StoreError:  # it was too late
            last = others
        rotations.close()
        assert target.accepts(self._stored(last))
        others.close()

    def test_a_value_that_leaked_ends_at_once(
        self, target: Target, operations: Operations, make: Make, driver: Driver
    ) -> None:
        first = self._stored(operations)
        rotations = _rotations(operations, make)
        journal = run(rotations.rotate(self._task(target, leaked=True)))
        rotations.close()
        assert journal.stage is Stage.DONE
        assert (target.accepts(first), target.accepts(self._stored(operations))) == (False, True)

    def _task(self, target: Target, **more: Any) -> RotationTask:
        return RotationTask(self.ref, target.driver, target.options, **more)

    def _stored(self, operations: Operations) -> str:
        return _text(run(operations.require(self.ref)))


def _rotations(operations: Operations, make: Make) -> Rotations:
    return Rotations(operations, make, os.environ, int(time.time()))


def _run_to_end(rotations: Rotations, journal: Any) -> Any:
    """The rotation at its end, whatever it would wait for."""
    while journal.is_unfinished:
        journal = run(rotations.resume(journal, waits=False))
    return journal


def _text(value: Secret) -> str:
    return Secret(value.bytes).reveal()


def _wait_for_verdict(driver: Driver, value: Secret, wanted: bool) -> bool:
    """The driver's verdict on a value, once all parts of the target had the time to agree."""
    until = time.monotonic() + driver.facts.patience
    while (accepted := run(driver.verify(value))) is not wanted and time.monotonic() < until:
        time.sleep(0.1)
    return accepted


def changing(
    make: Make, verb: str, *, before: Callable[[], object] | None = None, after: Callable[[], object] | None = None
) -> Make:
    """Return a driver factory that runs hooks around the first call of one method."""

    def make_changed(name: str, means: Means) -> Flow[Driver]:
        driver: Any = yield from make(name, means)
        original, todo = getattr(driver, verb), [before, after]

        def changed(*arguments: Any, **kwargs: Any) -> Flow[Any]:
            first, last = todo
            todo[:] = [None, None]
            if first is not None:
                first()
            result = yield from original(*arguments, **kwargs)
            if last is not None:
                last()
            return result

        setattr(driver, verb, changed)
        wrapped: Driver = driver
        return wrapped

    return make_changed


def _raise_timeout() -> None:
    raise DeadlineError("the target did not answer")
