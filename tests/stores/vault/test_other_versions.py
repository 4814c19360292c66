"""Databases that programs which synchronize folders put beside the vault: what is only there is not lost."""

import shutil
from pathlib import Path

import pytest

from factorywager.errors import ConflictError
from harness.command_line import CommandLine
from stores.vault.workshop import VaultStore, admin, database, put, read, run, terms

# Syncthing, Dropbox, Nextcloud, iCloud, a person
NAMES = (
    "{}.sync-conflict-20261222-180000-ABCDEFG.db",
    "{} (laptop's conflicted copy 2026-12-22).db",
    "{} (conflicted copy 2026-12-22 180000).db",
    "{} 2.db",
    "{}.db.bak",
)


def _written_on_two_machines(home: Path, name: str) -> Path:
    """A vault beside which lies the version of another machine, with an entry that only that one has."""
    there = home.with_name("there")
    put(store := VaultStore(home), "first", "made-up")
    store.close()
    shutil.copytree(home, there)
    for place, entry in ((home, "here"), (there, "there")):
        put(store := VaultStore(place), entry, "made-up")
        store.close()
    own = database(home)
    return shutil.copy2(database(there), own.with_name(name.format(own.stem)))


@pytest.mark.parametrize("name", NAMES)
def test_a_rekey_does_not_destroy_a_sync_conflict_copy(home: Path, name: str) -> None:
    other = _written_on_two_machines(home, name)
    before = {path.name: path.read_bytes() for path in home.iterdir()}
    store = VaultStore(home)
    for vault in (admin(store), store.dry_run_admin):
        with pytest.raises(ConflictError, match="would be unreadable after a key change") as caught:
            run(vault.rekey(None, terms()))
        assert other.name in str(caught.value)
    assert {path.name: path.read_bytes() for path in home.iterdir()} == before
    assert [each.detail for each in run(store.examine(terms())) if other.name in each.detail]
    other.unlink()
    run(admin(store).rekey(None, terms()))
    assert read(store, "here") == "made-up"
    store.close()


@pytest.mark.parametrize("name", NAMES)
def test_missing_header_is_restored_despite_a_sync_conflict_copy(home: Path, name: str) -> None:
    _written_on_two_machines(home, name)
    (home / "vault.header").unlink()
    store = VaultStore(home)
    with pytest.warns(match="restored from its spare copy"):
        assert read(store, "here") == "made-up"
    store.close()


@pytest.mark.parametrize("is_same", [True, False], ids=["written after a rekey elsewhere", "made on another machine"])
def test_rekey_keeps_vault_files_copied_into_the_directory_from_another_machine(home: Path, *, is_same: bool) -> None:
    put(store := VaultStore(home), "first", "made-up")
    there = home.with_name("there")
    if is_same:
        shutil.copytree(home, there)
        run(admin(store).rekey(None, terms()))
    put(other := VaultStore(there), "there", "made-up")
    other.close()
    for path in there.glob("vault-*"):
        shutil.copy2(path, home)
    run(admin(store).rekey(None, terms()))
    assert read(store, "first") == "made-up"
    assert [each for each in run(store.examine(terms())) if database(there).name in each.detail]
    store.close()
    name = database(there).stem
    shutil.rmtree(there)
    there.mkdir(0o700)
    for path in home.glob(f"{name}.*"):
        shutil.move(path, there)
    with pytest.warns(match="restored from its spare copy"):
        assert read(other, "there") == "made-up"
    other.close()


@pytest.mark.parametrize("is_open", [True, False], ids=["another header is there", "nothing opens it"])
def test_rekey_removes_a_leftover_database_unless_a_sync_conflict_header_exists(home: Path, *, is_open: bool) -> None:
    """As a rekey leaves a database that another program has open, on Windows."""
    put(store := VaultStore(home), "entry", "made-up")
    left = home / f"vault-{'0f' * 16}.db"
    shutil.copy2(database(home), left)
    if is_open:
        shutil.copy2(home / "vault.header", home / "vault.sync-conflict-20261222-180000-ABCDEFG.header")
    assert is_open == any(left.name in each.detail for each in run(store.examine(terms())))
    run(admin(store).rekey(None, terms()))
    assert left.exists() == is_open
    store.close()


@pytest.mark.long
def test_documented_steps_merge_a_sync_conflict_copy(command: CommandLine, tmp_path: Path) -> None:
    """The steps under *In a synchronized folder*."""
    home, apart = Path(command.env["FACTORYWAGER_HOME"]), tmp_path / "apart"
    other = _written_on_two_machines(home, NAMES[0])
    said = command.fw("doctor").output
    assert other.name in said
    assert "docs/stores/vault.md" in said
    apart.mkdir(0o700)
    for kind in ("key", "copy"):
        shutil.copy2(home / f"{other.name[:38]}.{kind}", apart)
    shutil.move(other, apart / f"{other.name[:38]}.db")
    there = {"FACTORYWAGER_HOME": str(apart)}
    command.fw("vault backup other.age", stdin="made up phrase", env=there)
    command.fw("vault restore other.age", stdin="made up phrase")
    store = VaultStore(home)
    assert [read(store, name) for name in ("first", "here", "there")] == ["made-up"] * 3
    run(admin(store).rekey(None, terms()))
    store.close()
