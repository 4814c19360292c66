"""A full disk, a full quota, a limit on file sizes: a clear error, and what was stored stays."""

import os
import resource
import sys
from pathlib import Path

import pytest

from factorywager.errors import StorageFullError
from factorywager.model import Ref, Secret
from factorywager.stores.store import Options
from harness.disk import fill
from harness.forks import fork, status_of
from stores.vault.workshop import SERVICE, VaultStore, admin, problems, put, read, run, terms

pytestmark = pytest.mark.external


@pytest.mark.parametrize("leave", [0, 4096, 8192, 16384])
def test_writes_on_a_full_disk_raise_storage_full_error_and_keep_existing_values(small_disk: Path, leave: int) -> None:
    vault = VaultStore(small_disk / "vault")
    put(vault, "entry", "made-up-old")
    filler = fill(small_disk, leave)
    for number in range(3):
        with pytest.raises(StorageFullError) as caught:
            put(vault, "entry", f"made-up-{number}" * 10_000)
        assert "free some space" in (caught.value.hint or "")
        assert read(vault, "entry") == "made-up-old"
    values = {f"entry-{number}": Secret("made-up" * 1000) for number in range(20)}
    with pytest.raises(StorageFullError):
        run(vault.set_many(SERVICE, values, terms(), Options()))
    assert [info.name for info in run(vault.list(None, terms()))] == ["entry"]
    vault.close()
    assert read(vault, "entry") == "made-up-old", "a full disk can be read from"
    assert problems(vault) == []
    filler.unlink()
    put(vault, "entry", "made-up-new")
    assert read(vault, "entry") == "made-up-new"
    vault.close()


@pytest.mark.parametrize("leave", [0, 4096, 8192, 16384, 24576])
def test_a_rekey_on_a_full_disk_changes_nothing(small_disk: Path, leave: int) -> None:
    vault = VaultStore(small_disk / "vault")
    put(vault, "entry", "made-up" * 1000)
    before = sorted(os.listdir(small_disk / "vault"))
    filler = fill(small_disk, leave)
    with pytest.raises(StorageFullError):
        run(admin(vault).rekey(None, terms()))
    assert sorted(os.listdir(small_disk / "vault")) == before
    assert read(vault, "entry") == "made-up" * 1000
    filler.unlink()
    run(admin(vault).rekey(None, terms()))
    assert read(vault, "entry") == "made-up" * 1000
    vault.close()


@pytest.mark.parametrize("leave", [0, 4096, 8192, 16384])
def test_no_vault_is_made_on_a_full_disk(small_disk: Path, leave: int) -> None:
    filler = fill(small_disk, leave)
    vault = VaultStore(small_disk / "vault")
    with pytest.raises(StorageFullError):
        put(vault, "entry", "made-up")
    assert read(vault, "entry") is None
    assert list((small_disk / "vault").glob("*")) == []
    filler.unlink()
    put(vault, "entry", "made-up")
    assert read(vault, "entry") == "made-up"
    vault.close()


def test_set_raises_storage_full_error_if_it_exceeds_the_file_size_rlimit(home: Path) -> None:
    vault = VaultStore(home)
    put(vault, "entry", "made-up-old")
    vault.close()

    def work() -> None:
        sys.dont_write_bytecode = True  # Python would keep a truncated .pyc
        resource.setrlimit(resource.RLIMIT_FSIZE, (40_000, 40_000))  # EFBIG; Python ignores SIGXFSZ
        store = VaultStore(home)
        with pytest.raises(StorageFullError):
            run(store.set(Ref(SERVICE, "entry"), Secret("x" * 100_000), terms(), Options()))
        assert read(store, "entry") == "made-up-old"

    assert status_of(fork(work)) == 0
    assert read(vault, "entry") == "made-up-old"
    assert problems(vault) == []
    vault.close()
