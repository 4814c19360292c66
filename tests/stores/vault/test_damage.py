"""Damage and substitution: the right value or a clear error, never a wrong value, never an empty vault.

One wrong byte costs nothing: the header and the key exist twice, and a page has enough in it to be put right.
"""

import contextlib
import os
import random
import shutil
import warnings
from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager import Secrets
from factorywager.errors import (
    AuthenticationError,
    BestPracticeWarning,
    CorruptError,
    ExpiredWarning,
    NotFoundError,
    StoreError,
    UnreadableWarning,
)
from factorywager.flow import Deadline
from factorywager.model import Ref
from factorywager.model.locked import LockedBuffer
from factorywager.stores.vault import pages, salvage
from factorywager.stores.vault.entries import VaultEntries
from harness.plugin.repeats import often
from stores.vault.workshop import SERVICE, VaultStore, admin, database, key_file, problems, put, read, run, terms

VALUES = {f"entry-{number}": f"made-up-{number}-" * (1 + 60 * number) for number in range(5)}
CLEAR = (CorruptError, AuthenticationError, NotFoundError)  # the last: a key file that is not there


@pytest.fixture
def pristine(tmp_path: Path) -> Path:
    """A closed vault with a few entries, one of them over several pages, one with versions, one deleted."""
    path = tmp_path / "pristine"
    store = VaultStore(path)
    for name, value in VALUES.items():
        put(store, name, value)
    put(store, "entry-0", "made-up-later")
    put(store, "entry-0", VALUES["entry-0"])
    put(store, "gone", "made-up-and-gone")
    run(store.delete(Ref(SERVICE, "gone"), terms()))
    store.close()
    return path


def check(home: Path, what: str) -> None:
    """Every read gives the right value or a clear error, at least one thing is reported, nothing is made anew."""
    before = sorted(os.listdir(home))
    store = VaultStore(home)
    try:
        for name, value in VALUES.items():
            with contextlib.suppress(*CLEAR):
                assert read(store, name) == value, what
        assert problems(store), f"{what}: not noticed by the examination"
        assert [name for name in sorted(os.listdir(home)) if "journal" not in name] == [
            name for name in before if "journal" not in name
        ], what
    finally:
        store.close()


def each_change(pristine: Path, home: Path, find: Callable[[Path], Path], changes: Callable[[bytes], object]) -> None:
    shutil.copytree(pristine, home)
    path = find(home)
    original = path.read_bytes()
    for what, changed in changes(original):
        path.write_bytes(changed)
        check(home, f"{path.name} {what}")


def header(home: Path) -> Path:
    return home / "vault.header"


def flips(offsets: Callable[[int], list[int]]) -> Callable[[bytes], object]:
    def changes(original: bytes) -> object:
        for offset in offsets(len(original)):
            changed = bytearray(original)
            changed[offset] ^= 1 << random.randrange(8)
            yield f"flipped at {offset}", bytes(changed)

    return changes


def cuts(sizes: Callable[[int], list[int]]) -> Callable[[bytes], object]:
    def changes(original: bytes) -> object:
        for size in sizes(len(original)):
            yield f"cut to {size}", original[:size]

    return changes


def copy(home: Path) -> Path:
    (path,) = home.glob("vault-*.copy")
    return path


def mend_each(pristine: Path, home: Path, find: Callable[[Path], Path], changes: Callable[[bytes], object]) -> None:
    """After each change everything is read, and a repair leaves the very bytes that were there before."""
    shutil.copytree(pristine, home)
    path = find(home)
    original = path.read_bytes()
    for what, changed in changes(original):
        path.write_bytes(changed)
        store = VaultStore(home)
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", BestPracticeWarning)
            assert {name: read(store, name) for name in VALUES} == VALUES, what
            assert run(admin(store).repair(terms())).lost == [], what
        assert problems(store) == [], what
        store.close()
        assert path.read_bytes() == original or path == copy(home), what


# the database's plain first bytes, and the ends of pages
_EDGES = [0, 15, 16, 17, 18, 20, 23, 24, 99, 100, 4063, 4064, 4079, 4080, 4095, 4096]


@pytest.mark.parametrize("find", [header, key_file, copy, database])
def test_vault_stays_readable_and_repairable_after_a_bit_flip_in_one_of_its_files(
    pristine: Path, home: Path, find: Callable[[Path], Path]
) -> None:
    mend_each(
        pristine,
        home,
        find,
        flips(lambda size: [at for at in _EDGES if at < size] + random.sample(range(size), 5) + [size - 1]),
    )


@pytest.mark.parametrize("find", [header, key_file, copy])
def test_vault_stays_readable_and_repairable_if_its_header_key_file_or_spare_copy_is_truncated(
    pristine: Path, home: Path, find: Callable[[Path], Path]
) -> None:
    mend_each(pristine, home, find, cuts(lambda size: [0, 1, 15, 16, size // 2, size - 1]))


def test_truncated_database_is_reported_and_never_yields_a_wrong_value(pristine: Path, home: Path) -> None:
    edges = [0, 1, 15, 16, 100, 511, 512, 4095, 4096, 8192]
    each_change(
        pristine,
        home,
        database,
        cuts(lambda size: [at for at in edges if at < size] + random.sample(range(size), min(size, 20)) + [size - 1]),
    )


@pytest.mark.long
@pytest.mark.parametrize("find", [header, key_file, copy, database])
def test_vault_stays_readable_and_repairable_after_random_bit_flips_in_a_long_run(
    pristine: Path, home: Path, find: Callable[[Path], Path]
) -> None:
    mend_each(pristine, home, find, flips(lambda size: random.sample(range(size), min(size, often(1000)))))


@pytest.mark.long
def test_database_truncated_at_random_offsets_never_yields_a_wrong_value_in_a_long_run(
    pristine: Path, home: Path
) -> None:
    each_change(
        pristine,
        home,
        database,
        cuts(lambda size: random.sample(range(size), often(size // 16))),
    )


def test_get_raises_corrupt_error_for_ciphertext_copied_from_a_different_entry(pristine: Path) -> None:
    store = VaultStore(pristine)
    assert read(store, "entry-1") == VALUES["entry-1"]
    with store.access.writing(terms().deadline) as opened:
        sealed = opened.engine.fetch_value("select sealed from versions where name = 'entry-2'")
        opened.engine.execute("update versions set sealed = ? where name = 'entry-1'", (sealed,))
    with pytest.raises(CorruptError, match=f"{SERVICE}/entry-1"):
        read(store, "entry-1")
    assert read(store, "entry-2") == VALUES["entry-2"]
    assert any("entry-1" in found for found in problems(store))
    # nor with all that belongs to it: the revision it was sealed for is bound as well
    with store.access.writing(terms().deadline) as opened:
        opened.engine.execute("delete from versions where name = 'entry-1'")
        opened.engine.execute("update versions set name = 'entry-1' where name = 'entry-2'")
        opened.engine.execute("delete from entries where name = 'entry-1'")
        opened.engine.execute("update entries set name = 'entry-1' where name = 'entry-2'")
    with pytest.raises(CorruptError):
        read(store, "entry-1")
    store.close()


def test_get_raises_corrupt_error_if_an_older_versions_ciphertext_replaces_the_current_one(pristine: Path) -> None:
    store = VaultStore(pristine)
    put(store, "entry-1", "made-up-newer")
    with store.access.writing(terms().deadline) as opened:
        old = opened.engine.fetch_value("select sealed from versions where name = 'entry-1' and number = 1")
        opened.engine.execute("update versions set sealed = ? where name = 'entry-1' and number = 2", (old,))
    with pytest.raises(CorruptError):
        read(store, "entry-1")
    store.close()


def test_get_raises_corrupt_error_for_an_entry_whose_version_rows_are_missing(pristine: Path) -> None:
    store = VaultStore(pristine)
    assert read(store, "entry-3") == VALUES["entry-3"]
    with store.access.writing(terms().deadline) as opened:
        opened.engine.execute("delete from versions where name = 'entry-3'")
    with pytest.raises(CorruptError):
        read(store, "entry-3")
    assert any("entry-3" in found for found in problems(store))
    store.close()


@pytest.mark.smoke
@pytest.mark.long
def test_another_vaults_database_is_refused(pristine: Path, home: Path, tmp_path: Path) -> None:
    shutil.copytree(pristine, home)
    other = tmp_path / "other"
    store = VaultStore(other)
    put(store, "entry-0", "made-up-stranger")
    store.close()
    shutil.copyfile(database(other), database(home))
    check(home, "another vault's database")


def test_get_tries_nonce_recovery_on_only_three_pages_of_a_fully_corrupted_database(
    pristine: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each takes a tenth of a second or more: minutes for a file of some megabytes."""
    original = database(pristine).read_bytes()
    assert len(original) > 3 * pages.PAGE_SIZE
    database(pristine).write_bytes(original[:24] + random.randbytes(len(original) - 24))  # the head is not encrypted
    guessed = []
    monkeypatch.setattr(pages, "_guess_nonce", lambda text, tag, number, key: guessed.append(number))
    with contextlib.closing(VaultStore(pristine)) as store, pytest.raises(CorruptError):
        read(store, "entry-0")
    assert guessed == [1, 2, 3]


def test_repair_pages_stops_when_the_deadline_passes(pristine: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    tried = []
    monkeypatch.setattr(salvage, "repair_page", lambda raw, number, key, guess_nonce: tried.append(number))
    monkeypatch.setattr(Deadline, "passed", property(lambda self: len(tried) >= 2))
    assert not salvage.repair_pages(str(database(pristine)), LockedBuffer(32), Deadline(60))
    assert tried == [1, 2]


def test_get_and_set_raise_corrupt_error_if_the_database_file_is_missing(pristine: Path) -> None:
    database(pristine).unlink()
    store = VaultStore(pristine)
    with pytest.raises(CorruptError, match="missing"):
        read(store, "entry-0")
    with pytest.raises(CorruptError, match="missing"):
        put(store, "entry-0", "made-up")
    assert not list(pristine.glob("vault-*.db"))


@pytest.mark.parametrize("find", [header, key_file])
def test_missing_header_or_key_file_is_restored_with_a_warning(pristine: Path, find: Callable[[Path], Path]) -> None:
    path = find(pristine)
    before = path.read_bytes()
    path.unlink()
    store = VaultStore(pristine)
    with pytest.warns(BestPracticeWarning, match="check this disk"):
        put(store, "entry-0", "made-up")
    assert read(store, "entry-1") == VALUES["entry-1"]
    assert path.read_bytes() == before
    store.close()


def test_missing_header_and_spare_copy_raise_corrupt_error_instead_of_creating_a_new_vault(pristine: Path) -> None:
    header(pristine).unlink()
    copy(pristine).unlink()
    store = VaultStore(pristine)
    with pytest.raises(CorruptError, match="missing"):
        read(store, "entry-0")
    with pytest.raises(CorruptError, match="missing"):
        put(store, "entry-0", "made-up")
    with pytest.raises(CorruptError, match="missing"):
        run(admin(store).status(terms()))
    assert not header(pristine).exists()


def test_set_raises_not_found_instead_of_creating_a_new_key_if_the_key_file_is_lost(pristine: Path) -> None:
    key_file(pristine).unlink()
    copy(pristine).unlink()
    store = VaultStore(pristine)
    with pytest.raises(NotFoundError, match="key file") as caught:
        put(store, "entry-0", "made-up")
    assert "backup" in (caught.value.hint or "")
    assert not list(pristine.glob("vault-*.key"))


def test_leftovers_without_a_header_or_database_are_not_a_vault(pristine: Path) -> None:
    # a key file, a journal and an editor's copy: nothing that a header could be missing from
    header(pristine).unlink()
    database(pristine).unlink()
    (pristine / "vault.header~").write_text("x")
    store = VaultStore(pristine)
    assert read(store, "entry-0") is None
    put(store, "entry-0", "made-up-anew")
    assert read(store, "entry-0") == "made-up-anew"
    store.close()


def test_a_rekey_of_a_damaged_vault_changes_nothing(pristine: Path) -> None:
    store = VaultStore(pristine)
    assert read(store, "entry-1") == VALUES["entry-1"]
    with store.access.writing(terms().deadline) as opened:
        opened.engine.execute("update versions set sealed = cast(x'00' || sealed as blob) where name = 'entry-1'")
    before = {path.name: path.read_bytes() for path in pristine.iterdir()}
    with pytest.raises(StoreError, match="damaged"):
        run(admin(store).rekey(None, terms()))
    assert {path.name: path.read_bytes() for path in pristine.iterdir()} == before
    assert read(store, "entry-2") == VALUES["entry-2"]
    store.close()


def test_one_damaged_value_leaves_the_others_readable(pristine: Path, tmp_path: Path) -> None:
    """The row is damaged inside the encrypted database, as by a program that has the key."""
    store = VaultStore(pristine)
    run(store.access.write(_damage("entry-1"), terms()))
    with Secrets(store, interactive=False) as secrets:
        with pytest.warns(UnreadableWarning, match="entry-1"):
            found = secrets.get_many(SERVICE)
        assert found == {name: value for name, value in VALUES.items() if name != "entry-1"}
        with pytest.raises(CorruptError, match=f"vault: {SERVICE}/entry-1"):
            found["entry-1"]
        with pytest.raises(CorruptError):
            run(secrets.operations.get_many(SERVICE))  # for what must not take it for absent


def _damage(name: str) -> Callable[[VaultEntries], None]:
    def act(entries: VaultEntries) -> None:
        entries._engine.execute("update versions set sealed = zeroblob(60) where name = ?", (name,))

    return act


@pytest.mark.parametrize("microseconds", [253402300800000000, 253402340400000000, -62135636400000000])
def test_entry_with_an_out_of_range_expiry_date_from_an_older_release_is_readable(
    tmp_path: Path, microseconds: int
) -> None:
    store = VaultStore(tmp_path / "vault")
    put(store, "dated", "made-up")
    put(store, "other", "made-up-too")

    def act(entries: VaultEntries) -> None:
        entries._engine.execute("update entries set expires = ? where name = 'dated'", (microseconds,))

    run(store.access.write(act, terms()))
    with Secrets(store, interactive=False) as secrets, warnings.catch_warnings():
        warnings.simplefilter("ignore", ExpiredWarning)
        assert secrets.get(SERVICE, "dated") == "made-up"
        assert secrets.get_many(SERVICE) == {"dated": "made-up", "other": "made-up-too"}
        years = {info.name: info.expires and info.expires.year for info in secrets.list(SERVICE)}
        assert years == {"dated": 9999 if microseconds > 0 else 1, "other": None}


@pytest.mark.parametrize("whose", ["another vault's", "of before a rekey"])
def test_a_foreign_or_outdated_header_is_restored_from_its_copy(pristine: Path, tmp_path: Path, whose: str) -> None:
    """The state after only this file was put back."""
    store = VaultStore(pristine if whose == "of before a rekey" else tmp_path / "other")
    put(store, "new", "made-up")
    former = header(Path(store.home)).read_bytes()
    if whose == "of before a rekey":
        run(admin(store).rekey(None, terms()))
    store.close()
    own = header(pristine).read_bytes()
    header(pristine).write_bytes(former)
    store = VaultStore(pristine)
    with pytest.warns(BestPracticeWarning, match="restored from its spare copy"):
        assert read(store, "entry-1") == VALUES["entry-1"]
    assert header(pristine).read_bytes() == own
    store.close()
