"""Two machines with one remote store do not rotate the same entry at once."""

import json
import os
from collections.abc import Iterator
from pathlib import Path

import pytest

from addons.rotation.campaign import NOW
from addons.rotation.door import Door
from factorywager.addons.rotation import drivers
from factorywager.addons.rotation.driver import Facts
from factorywager.addons.rotation.rotations import Rotations, RotationTask
from factorywager.errors import ConflictError
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.model.ref import ROTATIONS_SERVICE
from factorywager.operations import Operations
from factorywager.records.journal import Stage
from factorywager.stores.openbao.store import OpenBaoStore
from harness.process import eventually
from harness.servers.openbao import TOKEN, Development

pytestmark = pytest.mark.external

REF = Ref("com.example.shared", "login")


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Development]:
    server = Development(tmp_path_factory.mktemp("openbao"))
    yield server
    server.stop()


class Machine:
    """A home of its own, the same store, and the same target."""

    def __init__(self, home: Path, door: Door, monkeypatch: pytest.MonkeyPatch) -> None:
        self._home = home
        self._monkeypatch = monkeypatch
        self.operations = Operations(OpenBaoStore(), timeout=60)
        self.rotations = Rotations(self.operations, door.make, os.environ, NOW)

    def __enter__(self) -> Rotations:
        self._monkeypatch.setenv("FACTORYWAGER_HOME", str(self._home))
        return self.rotations

    def __exit__(self, *exception: object) -> None:
        self.rotations.close()


@pytest.fixture
def door(tmp_path: Path) -> Door:
    return Door(tmp_path / "door", Facts(overlap=True))


@pytest.fixture
def machines(
    server: Development, tmp_path: Path, door: Door, monkeypatch: pytest.MonkeyPatch
) -> Iterator[tuple[Machine, Machine]]:
    monkeypatch.setenv("BAO_ADDR", server.address)
    monkeypatch.setenv("BAO_TOKEN", TOKEN)
    both = Machine(tmp_path / "one", door, monkeypatch), Machine(tmp_path / "other", door, monkeypatch)
    run(both[0].operations.set(REF, Secret(door.renew())))
    yield both
    for each in both:
        each.operations.close()


def _stored(machine: Machine) -> str:
    return run(machine.operations.require(REF)).reveal()


@pytest.mark.long
@pytest.mark.smoke
def test_rotate_fails_while_another_machine_rotates_the_secret(machines: tuple[Machine, Machine], door: Door) -> None:
    one, other = machines
    with one as rotations:
        journal = run(rotations.rotate(RotationTask(REF, "door", {}, overlap=3600)))
    with other as rotations:
        with pytest.raises(ConflictError, match=r"is being rotated on .*; nothing was changed"):
            run(rotations.rotate(RotationTask(REF, "door", {})))
        assert run(rotations.journals()) == []
    with one as rotations:
        assert run(rotations.resume(journal, waits=False)).stage is Stage.DONE
    with other as rotations:
        assert run(rotations.rotate(RotationTask(REF, "door", {}))).stage is Stage.DONE
    assert door.accepts(_stored(one))
    assert run(one.operations.internally("a test").list(ROTATIONS_SERVICE)) == []


def test_resume_and_undo_fail_after_another_machine_takes_over(machines: tuple[Machine, Machine], door: Door) -> None:
    one, other = machines
    with one as rotations:
        journal = run(rotations.rotate(RotationTask(REF, "door", {}, overlap=3600)))
    run(other.operations.internally("a test").delete(Ref(ROTATIONS_SERVICE, "com.example.shared/login")))
    with other as rotations:
        run(rotations.rotate(RotationTask(REF, "door", {})))
    now = _stored(other)
    with one as rotations:
        for flow in (rotations.resume(journal, waits=False), rotations.undo(journal)):
            with pytest.raises(ConflictError, match="another machine has taken over the rotation"):
                run(flow)
    assert _stored(one) == now
    assert door.accepts(now)


def test_rotation_lock_without_a_format_version_is_accepted_and_a_newer_format_rejected(
    machines: tuple[Machine, Machine], door: Door
) -> None:
    one, other = machines
    claim, internally = (
        Ref(ROTATIONS_SERVICE, "com.example.shared/login"),
        one.operations.internally("a test").declared(),
    )
    with one as rotations:
        journal = run(rotations.rotate(RotationTask(REF, "door", {}, overlap=3600)))
    said = json.loads(run(internally.require(claim)).reveal())
    run(internally.set(claim, Secret(json.dumps({**said, "format": 2}))))
    with other as rotations:
        with pytest.raises(ConflictError, match="written by a newer version"):
            run(rotations.rotate(RotationTask(REF, "door", {})))
        assert run(rotations.journals()) == []
    del said["format"]
    run(internally.set(claim, Secret(json.dumps(said))))
    with one as rotations:
        assert run(rotations.resume(journal, waits=False)).stage is Stage.DONE


def test_each_openbao_mount_has_separate_rotation_journals(
    server: Development, machines: tuple[Machine, Machine]
) -> None:
    """One user works with the secrets of a test system, and with those of the real one."""
    server.api("POST", "sys/mounts/staging", {"type": "kv", "options": {"version": "2"}})
    eventually(lambda: server.api("GET", "staging/config")[0] == 200, "the engine is mounted")
    operations = Operations(OpenBaoStore("/staging"), timeout=60)
    run(operations.set(REF, Secret("made-up")))
    with machines[0] as rotations:
        run(rotations.rotate(RotationTask(REF, "generated", {})))
        there = Rotations(operations, drivers.make, os.environ, NOW)
        journal = run(there.rotate(RotationTask(REF, "generated", {})))
        assert run(there.journals()) == [journal]
        run(there.undo(journal))
        there.close()
        assert len(run(rotations.journals())) == 1
    assert run(operations.require(REF)).reveal() == "made-up"
    operations.close()
