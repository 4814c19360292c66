"""`VaultEntries`: inherited versions, damaged rows, derived keys, dates and limits."""

import os
from collections.abc import Iterator, Mapping
from datetime import UTC, datetime
from pathlib import Path

import pytest

from factorywager.errors import CorruptError, SecretReleasedError, TooLongError
from factorywager.model import Ref, Secret
from factorywager.model.ref import TEAM_KEYS_SERVICE, VAULT_KEYS_SERVICE
from factorywager.stores.abilities import Former
from factorywager.stores.vault.access import OpenVault
from factorywager.stores.vault.engine import VaultEngine
from factorywager.stores.vault.entries import VaultEntries, check_length, from_microseconds, to_microseconds
from factorywager.stores.vault.wire import Mode, ValueCipher
from stores.vault.workshop import SERVICE, VaultStore, admin, put, run, terms

ONE, TWO, ELSEWHERE = Ref(SERVICE, "one"), Ref(SERVICE, "two"), Ref("com.example.other", "one")
JANUARY, FEBRUARY, MARCH = (datetime(2020, month, 1, tzinfo=UTC) for month in (1, 2, 3))


@pytest.fixture
def opened(vault: VaultStore) -> Iterator[OpenVault]:
    """A transaction in a vault where `ONE` has one version, and `TWO` and `ELSEWHERE` have two."""
    put(vault, "one", "current")
    with vault.access.writing(terms().deadline) as opened:
        for value in ("old", "new"):
            opened.entries.set(TWO, Secret(value), MARCH)
            opened.entries.set(ELSEWHERE, Secret(f"{value} elsewhere"), None)
        yield opened


@pytest.fixture
def entries(opened: OpenVault) -> VaultEntries:
    return opened.entries


def reveal_all(values: Mapping[str, Secret]) -> dict[str, str]:
    return {name: value.reveal() for name, value in values.items()}


def read_history(entries: VaultEntries, ref: Ref) -> dict[int, str]:
    return {version.number: entries.get_version(ref, version.number).reveal() for version in entries.versions(ref)}


def damage_version(opened: OpenVault, ref: Ref, number: int) -> None:
    opened.engine.execute(
        "update versions set sealed = zeroblob(40) where service = ? and name = ? and number = ?", (*ref, number)
    )


def test_insert_previous_versions_numbers_them_before_the_current_version(entries: VaultEntries) -> None:
    others = entries.versions(TWO), entries.versions(ELSEWHERE)
    entries.insert_previous_versions(ONE, [Former(Secret("first"), JANUARY), Former(Secret("second"), None)], MARCH)
    assert read_history(entries, ONE) == {1: "first", 2: "second", 3: "current"}
    assert entries.versions(ONE) == [(1, JANUARY, False), (2, MARCH, False), (3, MARCH, True)]
    assert entries.get(ONE).reveal() == "current"
    assert entries.list(SERVICE)[0].modified == MARCH
    assert (entries.versions(TWO), entries.versions(ELSEWHERE)) == others


def test_insert_previous_versions_keeps_only_the_newest_ten_versions(entries: VaultEntries) -> None:
    written = entries.versions(ONE)[0].written
    entries.insert_previous_versions(ONE, [Former(Secret(str(number)), JANUARY) for number in range(1, 12)], None)
    assert read_history(entries, ONE) == {number: str(number) for number in range(3, 12)} | {12: "current"}
    assert entries.versions(ONE)[-1].written == written


def test_insert_previous_versions_does_nothing_for_a_deleted_entry(entries: VaultEntries) -> None:
    entries.delete(ONE)
    entries.insert_previous_versions(ONE, [Former(Secret("first"), JANUARY)], MARCH)
    assert (entries.get(ONE), entries.get_version(ONE, 1)) == (None, None)


def test_set_honors_the_written_and_max_versions_arguments(entries: VaultEntries) -> None:
    entries.set(TWO, Secret("newest"), None, written=to_microseconds(FEBRUARY), max_versions=2)
    assert read_history(entries, TWO) == {2: "new", 3: "newest"}
    assert entries.versions(TWO)[-1].written == FEBRUARY
    assert len(entries.versions(ELSEWHERE)) == 2


def test_previous_versions_returns_versions_of_only_the_requested_names(
    opened: OpenVault, entries: VaultEntries
) -> None:
    def list_versions(*names: str, **options: bool) -> list[tuple[str, int, bool, str | None]]:
        rows = entries.previous_versions(SERVICE, names, **options)
        return [(name, version.number, version.current, value and value.reveal()) for name, version, value in rows]

    assert list_versions("one", "two") == [("two", 1, False, "old")]
    assert list_versions("one", latest=True) == [("one", 1, False, "current")]
    damage_version(opened, TWO, 1)
    assert list_versions("two", latest=True) == [("two", 1, False, None), ("two", 2, False, "new")]


@pytest.mark.parametrize("method", ["get_many", "get_one_by_one"])
def test_damaged_value_leaves_the_other_entries_readable(opened: OpenVault, method: str) -> None:
    read = getattr(opened.entries, method)
    damage_version(opened, ONE, 1)
    for names in (None, ["one", "absent", "two"]):
        values = read(SERVICE, names)
        assert (reveal_all(values), list(values.unreadable)) == ({"two": "new"}, ["one"])
        assert values["two"].expires == MARCH
    assert read(SERVICE, ["two"]).unreadable == {}
    assert read(SERVICE, []) == {}


def test_get_many_accepts_more_names_than_sqlites_variable_limit(entries: VaultEntries) -> None:
    names = [*map(str, range(32_765)), "two"]  # with the service, one more than SQLITE_MAX_VARIABLE_NUMBER
    assert reveal_all(entries.get_many(SERVICE, names)) == {"two": "new"}


def test_get_raises_corrupt_error_if_the_row_of_the_current_version_is_missing(
    opened: OpenVault, entries: VaultEntries
) -> None:
    opened.engine.execute("delete from versions where name = 'two' and number = 2")
    with pytest.raises(CorruptError):
        entries.get(TWO)
    assert entries.list_lost() == [(TWO, [1])]


def test_list_damage_reports_every_damaged_version(vault: VaultStore, monkeypatch: pytest.MonkeyPatch) -> None:
    def list_damage() -> list[str]:
        with vault.access.borrow(terms().deadline) as opened:
            return list(opened.entries.list_damage())

    def fail_midway(engine: VaultEngine) -> Iterator[str]:
        yield "page 3 is damaged"
        raise CorruptError("the file is cut")

    for name in ("one", "one", "two", "three"):
        put(vault, name, "made-up")
    assert list_damage() == []
    with vault.access.writing(terms().deadline) as opened:
        damage_version(opened, ONE, 1)
        damage_version(opened, TWO, 1)
    first, second = list_damage()
    assert "one" in first
    assert "two" in second
    monkeypatch.setattr(VaultEngine, "list_damage", fail_midway)
    assert list_damage() == ["page 3 is damaged", "the file is cut"]


def test_list_names_returns_only_the_services_names_with_the_given_prefix(entries: VaultEntries) -> None:
    for name in ("a", "ab.", "ab/", "ab/1", "ab/é", "ab0", "ab1", "b/"):
        entries.set(Ref(SERVICE, name), Secret("made-up"), None)
    entries.set(Ref(ELSEWHERE.service, "ab/2"), Secret("made-up"), None)
    assert sorted(entries.list_names(SERVICE, "ab/")) == ["ab/", "ab/1", "ab/é"]


def test_set_and_delete_increase_the_revision_number(entries: VaultEntries) -> None:
    start, tags = entries.revision(), entries.revision_tags(SERVICE)
    entries.set(ONE, Secret("current"), None)
    assert entries.revisions(SERVICE)[ONE] == entries.revision() > start
    assert entries.revision_tags(*TWO) == {"two": tags["two"]}
    assert entries.revision_tags(*ONE)["one"] != tags["one"]
    written = entries.revision()
    assert entries.delete(Ref(SERVICE, "absent")) is False
    assert entries.revision() == written
    assert entries.delete(ONE) is True
    assert entries.revision() > written
    assert (set(entries.revisions(None)), entries.count()) == ({TWO, ELSEWHERE}, 2)


def test_modified_and_expiry_return_the_dates_of_an_entry(entries: VaultEntries) -> None:
    assert from_microseconds(entries.modified(TWO)) == entries.versions(TWO)[-1].written
    assert entries.modified(Ref(SERVICE, "absent")) == 0
    assert (entries.expiry(TWO), entries.expiry(ONE)) == (MARCH, None)


def test_get_derives_a_key_only_for_the_reserved_names_of_record_encryption_keys(entries: VaultEntries) -> None:
    refs = [Ref(VAULT_KEYS_SERVICE, "records"), Ref(TEAM_KEYS_SERVICE, "records"), Ref(TEAM_KEYS_SERVICE, "a/records")]
    assert len({bytes.fromhex(entries.get(ref).reveal()) for ref in refs * 2}) == 3
    for ref in (Ref(SERVICE, "records"), Ref(VAULT_KEYS_SERVICE, "records/a"), Ref(VAULT_KEYS_SERVICE, "my-records")):
        assert entries.get(ref) is None
    entries.set(refs[0], Secret("stored"), None)
    assert entries.get(refs[0]).reveal() == "stored"


def test_copy_to_preserves_every_version_date_and_revision(entries: VaultEntries, tmp_path: Path) -> None:
    other, reports = VaultStore(tmp_path / "other"), []
    run(admin(other).init(Mode.KEY_FILE, terms()))
    with other.access.writing(terms().deadline) as opened:
        copy = opened.entries
        entries.copy_to(copy, reports.append)
        for ref in (ONE, TWO, ELSEWHERE):
            assert (copy.versions(ref), read_history(copy, ref)) == (entries.versions(ref), read_history(entries, ref))
        assert (copy.list(None), copy.revision()) == (entries.list(None), entries.revision())
    other.close()
    assert [(report.done, report.total) for report in reports] == [(done, 5) for done in range(1, 6)]


def test_a_value_that_is_wiped_during_its_write_is_not_stored(
    entries: VaultEntries, monkeypatch: pytest.MonkeyPatch
) -> None:
    """As when an asyncio caller gives up while the worker thread encrypts."""
    value, encrypt = Secret("made-up"), ValueCipher.encrypt

    def wipe_and_encrypt(cipher: ValueCipher, ref: Ref, revision: int, view: memoryview) -> bytes:
        zeros = memoryview(bytes(len(view)))
        value.wipe()
        return encrypt(cipher, ref, revision, zeros)

    monkeypatch.setattr(ValueCipher, "encrypt", wipe_and_encrypt)
    with pytest.raises(SecretReleasedError):
        entries.set(ONE, value, None)
    assert read_history(entries, ONE) == {1: "current"}


def test_check_length_accepts_64_mib_and_rejects_one_byte_more() -> None:
    view = memoryview(bytes(64 * 1024 * 1024 + 1))
    check_length(ONE, view[1:])
    with pytest.raises(TooLongError, match="64 MiB"):
        check_length(ONE, view)


@pytest.mark.parametrize("microseconds", [-1, 0, 1_577_836_800_000_001])
def test_datetimes_convert_to_and_from_microseconds_since_1970(microseconds: int) -> None:
    if microseconds < 0 and os.name == "nt":
        pytest.skip("Windows has no timestamps before 1970")
    moment = datetime.fromtimestamp(microseconds / 1e6, UTC)
    assert (to_microseconds(moment), from_microseconds(microseconds)) == (microseconds, moment)


def test_from_microseconds_clamps_out_of_range_times_to_datetime_min_and_max() -> None:
    assert from_microseconds(2**62) == datetime.max.replace(tzinfo=UTC)
    assert from_microseconds(-(2**62)) == datetime.min.replace(tzinfo=UTC)
