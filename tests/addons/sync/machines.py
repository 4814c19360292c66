"""`Machine`: a user's computer, with a vault of its own, whose entries are kept in step with another store."""

import os
import random
import signal
from collections.abc import Callable, Mapping
from functools import partial
from pathlib import Path
from typing import Any

from factorywager.addons.sync.base import SyncBase
from factorywager.addons.sync.execution import ChangePlan, SyncOutcome
from factorywager.addons.sync.history import SyncHistory
from factorywager.addons.sync.merging import SyncAction, SyncConsent
from factorywager.addons.sync.remote import SyncRemote
from factorywager.addons.sync.side import SyncSide
from factorywager.addons.sync.syncer import Syncer
from factorywager.blocking import Secrets
from factorywager.flow import Flow
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.operations import Operations
from factorywager.records.writer import JournalWriter
from factorywager.stores.store import Store
from factorywager.stores.vault.store import VaultStore
from harness.forks import fork, status_of

SERVICE = "com.example.shop"
NOW = 1_800_000_000
ALL = SyncConsent(prune=True)
_NAMES = [f"k{at}" for at in range(8)]
_EVERYTHING = SyncConsent(prune=True, adopt=_NAMES)
_PATIENCE = 240.0  # seconds; a cluster may have no leader for a while

# every method after which something has changed on a disk or in a store
_STEPS = {
    JournalWriter: ("ensure_vault", "begin", "set_stage"),
    SyncBase: ("set_place", "write", "write_many"),
    SyncHistory: ("begin",),
    SyncSide: ("own", "change", "change_many", "set_mark"),
}


class Machine:
    """
    Args:
        home: of its vault, and of its records.
        other: the store that it is in step with.
        store: instead of its vault.
    """

    def __init__(self, home: Path, other: Store, store: Store | None = None, **said: Any) -> None:
        self.home = home
        self.pairing = SyncRemote("company", "shop/company", other.name, SERVICE, SERVICE)._replace(**said)
        self.store = VaultStore(home) if store is None else store
        self.secrets = Secrets(self.store, service=SERVICE)
        self.syncs = Syncer(
            Operations(self.store, timeout=_PATIENCE), Operations(other, timeout=_PATIENCE), self.pairing, NOW
        )

    def _here(self) -> None:
        os.environ["FACTORYWAGER_HOME"] = str(self.home)  # which the test's own environment gets back at its end

    def plan(self, consent: SyncConsent = ALL) -> ChangePlan:
        self._here()
        return run(self.syncs.plan(consent))

    def apply(self, consent: SyncConsent = ALL, **more: Any) -> SyncOutcome:
        self._here()
        return run(self.syncs.apply(consent, **more))

    def undo(self) -> dict[str, bool]:
        self._here()
        return {item.name: restored for item, restored in run(self.syncs.undo()).entries}

    def apply_and_die(self, step: int, consent: SyncConsent = ALL) -> bool:
        """Apply in a process that is killed before its ``step``-th step; returns whether it came so far."""
        self._here()
        return status_of(fork(partial(self._dying, step, consent))) == -signal.SIGKILL

    def entries(self) -> dict[str, str]:
        return self.secrets.get_many(SERVICE)

    def actions(self, consent: SyncConsent = ALL) -> dict[str, str]:
        """The changes of the plan, without the entries in step."""
        return {
            change.name: change.held or change.action.value
            for change in self.plan(consent).changes
            if change.held or change.action is not SyncAction.NONE
        }

    def _dying(self, step: int, consent: SyncConsent) -> None:
        left = step

        def counted(method: Callable[..., Flow[Any]]) -> Callable[..., Flow[Any]]:
            def call(*args: Any, **kwargs: Any) -> Flow[Any]:
                nonlocal left
                left -= 1
                if left == 0:
                    os.kill(os.getpid(), signal.SIGKILL)
                return (yield from method(*args, **kwargs))

            return call

        for kind, names in _STEPS.items():
            for name in names:
                setattr(kind, name, counted(getattr(kind, name)))
        run(self.syncs.apply(consent))


def fill(store: Store, values: Mapping[str, str | None]) -> None:
    """Write past the sync, as anybody may; ``None`` deletes."""
    operations = Operations(store, timeout=_PATIENCE)
    for name, value in values.items():
        ref = Ref(SERVICE, name)
        run(operations.delete(ref) if value is None else operations.set(ref, Secret(value)))


def held(store: Store) -> dict[str, str]:
    """The entries of a store."""
    return {name: value.reveal() for name, value in run(Operations(store, timeout=_PATIENCE).get_many(SERVICE)).items()}


def rounds(home: Path, company: Store, count: int, forget: Callable[[str], object] | None = None) -> int:
    """Random changes on two machines and in the store that they share, and syncs that are killed: about one a round.

    Whatever happened, all hold the same afterwards, and nothing is left to do.

    Args:
        forget: deletes an entry in the store in another way than `fill`.

    Returns:
        How many were killed.
    """
    machines = [Machine(home / name, company) for name in ("one", "two")]
    killed = 0
    for turn in range(count):
        for _ in range(random.randrange(4)):
            name, value = random.choice(_NAMES), None if random.random() < 0.25 else f"{turn}-{random.random()}"
            where = random.choice([*machines, None, None])
            if where is not None:
                fill(where.store, {name: value})
            elif value is None and forget is not None and random.random() < 0.5:
                forget(name)
            else:
                fill(company, {name: value})
        for machine in (*machines, machines[0]):
            killed += machine.apply_and_die(random.randint(1, 18), _EVERYTHING)
            before = machine.entries(), held(company)
            outcome = machine.apply(_EVERYTHING._replace(deletions=_deletions(machine)))
            assert outcome.failure is None
            conflicts = [each.name for each in outcome.plan.changes if each.action is SyncAction.CONFLICT]
            for name in conflicts:  # which touches neither side
                assert (machine.entries().get(name), held(company).get(name)) == tuple(
                    each.get(name) for each in before
                )
            if conflicts:
                side = random.choice(["here", "there"])
                decided = _EVERYTHING._replace(**{side: conflicts})
                machine.apply(decided._replace(deletions=_deletions(machine, decided)))
            assert machine.entries() == held(company)
            assert machine.actions() == {}
        assert machines[0].entries() == machines[1].entries() or machines[1].actions()
    return killed


def _deletions(machine: Machine, consent: SyncConsent = _EVERYTHING) -> int:
    return sum(change.action.deletes for change in machine.plan(consent).changes)
