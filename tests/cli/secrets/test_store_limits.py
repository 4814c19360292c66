"""A name or value over a store's limit is rejected before a change of several steps begins."""

import json
import os
from pathlib import Path

import pytest

from addons.backup.workshop import Computer
from addons.rotation.campaign import rotations, store, stored
from addons.rotation.door import Door
from addons.sync.machines import SERVICE, Machine, fill, held
from factorywager.addons.rotation.driver import Facts
from factorywager.addons.rotation.rotations import RotationTask
from factorywager.errors import ArgumentValueError, TooLongError
from factorywager.flow.blocking import run
from factorywager.migration import adopt
from factorywager.model import Foreign, Ref, Secret
from factorywager.operations import Operations
from factorywager.operations.dry_run import DryRunOperations
from factorywager.operations.limits import PlannedEntry, require_within_limits
from factorywager.stores.aws.parameters import ParameterStore
from factorywager.stores.aws.store import AwsStore
from factorywager.stores.azure.store import AzureStore
from factorywager.stores.credential_manager.store import CredentialManagerStore
from factorywager.stores.google.store import GoogleStore
from factorywager.stores.kubernetes.store import KubernetesStore
from factorywager.stores.limits import check_limits
from factorywager.stores.memory import MemoryStore
from factorywager.stores.store import Store
from factorywager.stores.vault import entries
from factorywager.stores.vault.store import VaultStore


class SmallStore(MemoryStore):
    """A mock of a provider that only declares its limit."""

    name = "small"
    longest_value = 8
    shares_places = False


@pytest.mark.parametrize(
    ("kind", "longest", "long_name"),
    [
        (CredentialManagerStore, 2560, 514),
        (AwsStore, 65_536, 513),
        (ParameterStore, 4096, 2049),
        (GoogleStore, 65_536, 256),
        (AzureStore, 25_600, 257),
        (KubernetesStore, 1 << 20, 254),
    ],
)
def test_stores_check_their_limits_without_a_connection(kind: type[Store], longest: int, long_name: int) -> None:
    unconnected = object.__new__(kind)
    check_limits(unconnected, Ref("service", "name"), Secret("x" * longest))
    with pytest.raises(TooLongError):
        check_limits(unconnected, Ref("service", "name"), Secret("x" * (longest - 1) + "ß"))
    with pytest.raises((TooLongError, ArgumentValueError)):
        check_limits(unconnected, Ref("service", "n" * long_name), Secret("x"))


def test_limit_error_lists_every_rejected_entry_without_values() -> None:
    values = {"A": "made-up-value", "B": "fits", "C": "made-up-other"}
    planned = [PlannedEntry(name, Ref("service", name), Secret(value)) for name, value in values.items()]
    with pytest.raises(TooLongError) as raised:
        run(require_within_limits(Operations(SmallStore()), planned))
    assert (
        str(raised.value) == "small: cannot store A, C: value too long: "
        "this store allows at most 8 bytes; nothing was changed"
    )


def test_require_within_limits_rejects_a_name_longer_than_4096_characters() -> None:
    with pytest.raises(ArgumentValueError, match="4,096"):
        run(
            require_within_limits(
                Operations(MemoryStore()), [PlannedEntry("A", Ref("service", "n" * 4097), Secret("x"))]
            )
        )


def test_dry_run_rejects_a_value_over_the_limit() -> None:
    with pytest.raises(TooLongError):
        run(DryRunOperations(SmallStore()).set(Ref("com.example.tool", "name"), Secret("made-up-value")))


def test_backup_restore_dry_run_lists_the_secrets_that_are_too_long_for_the_store(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("FACTORYWAGER_HOME", str(tmp_path))  # so that it is restored
    old = Computer(tmp_path / "old")
    old.put("long", "made-up-value")
    old.put("short", "fits")
    old.back_up(tmp_path / "backup")
    restoring = Computer(tmp_path / "new", SmallStore()).restore(tmp_path / "backup", dry_run=True)
    assert [(type(error), error.name) for error in restoring.failed] == [(TooLongError, "long")]


def test_sync_predicts_and_skips_values_over_the_limit(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("FACTORYWAGER_HOME", str(tmp_path))
    other = SmallStore()
    machine = Machine(tmp_path / "home", other)
    fill(machine.store, {"long": "made-up-value", "short": "fits"})
    assert list(run(machine.syncs.check_writable(machine.plan()))) == ["long"]
    assert held(other) == {}
    assert "cannot store long" in str(machine.apply().failed["long"])
    assert held(other) == {"short": "fits"}


@pytest.mark.parametrize("facts", [Facts(), Facts(overlap=True, mints=True)], ids=["generated", "made by the target"])
def test_rotate_keeps_the_old_credential_valid_if_the_new_one_is_too_long_for_the_store(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, facts: Facts
) -> None:
    door = Door(tmp_path / "door", facts)
    first = door.renew()
    ref = store("login", first)

    def check_length(self: VaultStore, ref: Ref, value: Secret) -> None:  # the journal has no such limit
        check_limits(type("Limit", (), {"name": "vault", "longest_value": len(first)})(), ref, value)

    monkeypatch.setattr(VaultStore, "check_limits", check_length)
    with pytest.raises(TooLongError, match=r"the new value of login.*nothing was changed"):
        run(rotations(door.make).rotate(RotationTask(ref, "door", {})))
    assert (stored(ref), json.loads(door.path.read_text())) == (first, [first])
    assert run(rotations(door.make).journals()) == []


def test_check_limits_rejects_a_value_over_the_vaults_maximum_size(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(entries, "MAX_VALUE_SIZE", 8)
    with pytest.raises(TooLongError):
        check_limits(VaultStore(os.environ["FACTORYWAGER_HOME"]), Ref("service", "name"), Secret("made-up-value"))


def test_adopt_writes_nothing_if_one_value_is_too_long_for_the_store() -> None:
    small = SmallStore()
    adoptions = [
        adopt.Adoption(
            Foreign(service=SERVICE, name=name, store="small", writer="keytar", handle=name), Secret(value), "new"
        )
        for name, value in {"short": "fits", "long": "made-up-value"}.items()
    ]
    with pytest.raises(TooLongError, match=f"cannot store {SERVICE}/long"):
        run(adopt.apply_adoptions(Operations(small), adoptions, {}, remove=False))
    assert held(small) == {}
