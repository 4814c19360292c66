"""The history archive for GNOME Keyring: who writes it, where, for how long, and what happens if that fails.

That every store has versions is in the conformance suite (tests/stores/conformance).
"""

import os
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from factorywager import Secrets
from factorywager.addons.scan.scan import Scope, scan
from factorywager.cli.secrets.purging import purge
from factorywager.errors import DeadlineError, ExpiredWarning, HistoryWarning, PlatformError
from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.middleware.history.archive import HistoryArchive
from factorywager.middleware.history.store import HistoryStore
from factorywager.model import Ref, Secret
from factorywager.model.ref import SCAN_SERVICE, VAULT_KEYS_SERVICE
from factorywager.operations import Operations
from factorywager.stores.memory import MemoryStore
from factorywager.stores.secret_service.store import SecretServiceStore
from factorywager.stores.store import Options, Terms
from harness.command_line import CommandLine
from harness.in_process import fw
from harness.stores import enter_bus

pytestmark = pytest.mark.external

SERVICE = "com.example.history"


@pytest.fixture
def store(
    own_environment: None, request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> Iterator[SecretServiceStore]:
    enter_bus(request.getfixturevalue)
    monkeypatch.setenv("FACTORYWAGER_HOME", str(tmp_path / "home"))  # the daemon's own is shared, as the daemon is
    store = SecretServiceStore()
    yield store
    store.close()


@pytest.fixture
def secrets(store: SecretServiceStore) -> Iterator[Secrets]:
    with Secrets(store, service=SERVICE, interactive=False, history=True) as secrets:
        yield secrets
        for info in secrets.list():
            secrets.delete(info.name)


@pytest.fixture
def home() -> Path:
    """Where the history is; each test has its own."""
    return Path(os.environ["FACTORYWAGER_HOME"]) / "history"


def _values(secrets: Secrets, name: str = "token") -> list[str | None]:
    return [secrets.get_version(name, number=version.number) for version in secrets.versions(name)]


def test_setting_a_new_entry_or_an_unchanged_value_creates_no_history_file(secrets: Secrets, home: Path) -> None:
    for _ in range(2):
        secrets.set("token", "one")
        secrets.set_many({"other": "one", "third": "one"})
    assert _values(secrets) == ["one"]
    assert not home.exists()


def test_library_keeps_history_only_if_the_history_argument_or_variable_enables_it(
    secrets: Secrets, store: SecretServiceStore, home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def write(value: str, **options: bool) -> None:
        Secrets(store, service=SERVICE, interactive=False, **options).set("token", value)

    write("one")
    write("two")
    assert _values(secrets) == ["two"]
    monkeypatch.setenv("FACTORYWAGER_HISTORY", "1")
    write("three", history=False)
    assert not home.exists()
    write("four")
    assert _values(secrets) == ["three", "four"]


def test_cli_keeps_history_unless_it_is_disabled(secrets: Secrets, monkeypatch: pytest.MonkeyPatch) -> None:
    options = f"--store secret-service --service {SERVICE} --quiet"
    monkeypatch.setenv("FACTORYWAGER_HISTORY", "0")
    fw(f"{options} set token one")
    fw(f"{options} set token two")
    monkeypatch.delenv("FACTORYWAGER_HISTORY")
    fw(f"{options} set token three")
    assert fw(f"{options} get token --version 1").out == b"two\n"
    assert fw(f"{options} get fw://{SERVICE}/token?version=2").out == b"three\n"
    fw(f"{options} restore token")  # the previous one
    assert fw(f"{options} get token").out == b"two\n"
    fw("restore absent", status=3)
    rows = [line.split() for line in fw(f"{options} history token").text.splitlines()[1:]]
    assert [(row[0], row[-1] == "*") for row in rows] == [("1", False), ("2", False), ("3", True)]


def test_scan_finds_previous_versions_of_a_secret(secrets: Secrets, store: SecretServiceStore, tmp_path: Path) -> None:
    for value in ("made-up-one", "made-up-two", "made-up-three"):
        secrets.set("token", value)
    (tmp_path / "notes").write_text("made-up-one made-up-three")
    report = run(scan(Operations(store), Scope([str(tmp_path / "notes")], service=SERVICE)))
    assert (report.values, report.earlier) == (3, 0)
    assert [finding.is_replaced for finding in report.findings] == [True, False]


def test_history_keeps_the_last_ten_versions_including_the_current_one(secrets: Secrets) -> None:
    for number in range(1, 14):
        secrets.set("token", f"value {number}")
    assert _values(secrets) == [f"value {number}" for number in range(4, 14)]
    assert [version.number for version in secrets.versions("token")] == list(range(4, 14))


def test_set_many_keeps_the_previous_version_of_each_entry(secrets: Secrets) -> None:
    secrets.set_many({"token": "one", "other": "uno"})
    secrets.set_many({"token": "two", "other": "dos", "third": "new"})
    assert [_values(secrets, name) for name in ("token", "other", "third")] == [["one", "two"], ["uno", "dos"], ["new"]]


def test_value_written_by_another_program_can_be_restored(secrets: Secrets, store: SecretServiceStore) -> None:
    other = Secrets(store, service=SERVICE, interactive=False)
    other.set("token", "theirs")
    secrets.set("token", "ours")
    run(store.delete(Ref(SERVICE, "token"), secrets.operations.terms()))
    assert [(version.number, version.current) for version in secrets.versions("token")] == [(1, False)]
    secrets.restore("token", number=1)
    assert secrets.get("token") == "theirs"


def test_deleting_an_entry_removes_its_history_whoever_deletes_it(secrets: Secrets, store: SecretServiceStore) -> None:
    for delete in (
        Secrets(store, service=SERVICE, interactive=False).delete,
        lambda name: secrets.set(name, ""),
        lambda name: secrets.set_many({name: ""}),
        lambda name: run(secrets.operations.delete_many(SERVICE, [name])),
    ):
        for value in ("one", "two"):
            secrets.set("token", value)
        delete("token")
        assert secrets.versions("token") == []


def test_interrupted_set_does_not_duplicate_a_version(
    secrets: Secrets, store: SecretServiceStore, monkeypatch: pytest.MonkeyPatch
) -> None:
    """As after a kill between archiving the old value and writing the new one."""
    secrets.set("token", "one")
    with monkeypatch.context() as patched:
        patched.setattr(SecretServiceStore, "set", _killed)
        with pytest.raises(KeyboardInterrupt):
            secrets.set("token", "two")
    assert [(version.number, version.current) for version in secrets.versions("token")] == [(1, True)]
    secrets.set("token", "two")
    assert _values(secrets) == ["one", "two"]


def _killed(*_: object) -> None:
    raise KeyboardInterrupt


def test_internal_entries_have_no_history(secrets: Secrets, home: Path) -> None:
    internal = secrets.operations.internally("a test")
    for value in ("one", "two"):
        run(internal.set(Ref(SCAN_SERVICE, "made-up"), Secret(value)))
    run(internal.delete(Ref(SCAN_SERVICE, "made-up")))
    assert not home.exists()


def _fill_the_place(home: Path) -> None:
    for path in (home / "secret-service").iterdir():
        path.unlink()
    (home / "secret-service").rmdir()
    (home / "secret-service").write_text("no directory")


def test_an_expiry_date_applies_only_to_its_own_value(
    secrets: Secrets, store: SecretServiceStore, home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    later = datetime.now(UTC) + timedelta(days=9)

    def dates() -> list[datetime | None]:
        return [info.expires for info in secrets.list()]

    secrets.set_many({"one": "1", "two": "2"})
    assert not home.exists()
    secrets.set("one", "11", expires=later)
    assert dates() == [later, None]
    secrets.set("one", "12")
    assert dates() == [None, None]
    secrets.restore("one", number=2)  # the date was of the value, and the entry has none now
    assert dates() == [None, None]
    secrets.set("one", "13", expires=later)
    secrets.restore("one", number=1)  # as in the vault, the entry's date stays
    assert dates() == [later, None]
    monkeypatch.setattr(
        "factorywager.middleware.history.store._TIMESTAMP_TOLERANCE", -60.0
    )  # another program wrote it a minute later
    assert dates() == [None, None]


def test_every_program_is_warned_of_a_value_that_expired(secrets: Secrets, store: SecretServiceStore) -> None:
    secrets.set("token", "one", expires=datetime.now(UTC) - timedelta(days=1))
    secrets.set("other", "one", expires=datetime.now(UTC) + timedelta(days=1))
    program = Secrets(store, service=SERVICE, interactive=False)
    assert program.get("other") == "one"
    for read in (program.get, lambda name: program.get_many([name, "other"])[name]):
        with pytest.warns(ExpiredWarning, match=f"{SERVICE}/token expired") as caught:
            assert read("token") == "one"
        assert len(caught) == 1


def test_get_does_not_open_the_history_archive_while_no_secret_has_expired(
    secrets: Secrets, store: SecretServiceStore, monkeypatch: pytest.MonkeyPatch
) -> None:
    secrets.set("token", "one", expires=datetime.now(UTC) + timedelta(days=1))
    monkeypatch.setattr(HistoryArchive, "__init__", _killed)
    program = Secrets(store, service=SERVICE, interactive=False)
    assert program.get("token") == "one"
    assert program.get_many(["token"]) == {"token": "one"}


@pytest.mark.filterwarnings("ignore::factorywager.errors.HistoryWarning")
@pytest.mark.filterwarnings("ignore:former values")  # of the deletion that ends the test
def test_set_warns_and_succeeds_if_the_history_is_damaged(secrets: Secrets, home: Path) -> None:
    for value in ("value one", "value two"):
        secrets.set("token", value)
    secrets.operations.close()
    _fill_the_place(home)
    with pytest.warns(HistoryWarning, match=f"could not save the previous version of {SERVICE}/token") as caught:
        secrets.set("token", "value three")
    assert not any(value in str(caught[0].message) for value in ("value one", "value two", "value three"))
    assert secrets.get("token") == "value three"


def test_set_stores_the_value_but_raises_if_the_expiry_date_cannot_be_saved(secrets: Secrets, home: Path) -> None:
    home.parent.mkdir(0o700)
    home.touch()  # in the place of the directory
    with pytest.raises(PlatformError, match="the value was stored, but its expiry date could not be saved: "):
        secrets.set("token", "one", expires=datetime.now(UTC) + timedelta(1))
    assert secrets.get("token") == "one"
    secrets.set("token", "one")  # has no date


def test_purge_fails_if_previous_versions_cannot_be_removed(secrets: Secrets, monkeypatch: pytest.MonkeyPatch) -> None:
    for value in ("value one", "value two"):
        secrets.set("token", value)

    def fail(*entry: object) -> None:
        raise DeadlineError("another process uses them")

    ref = Ref(SERVICE, "token")
    with monkeypatch.context() as busy:
        busy.setattr(HistoryArchive, "forget", fail)
        with pytest.warns(HistoryWarning), pytest.raises(PlatformError, match="could not be removed"):
            run(purge(secrets.operations, ref))
    assert run(purge(secrets.operations, ref)).versions == 1
    assert _values(secrets) == []


def test_history_files_are_private_and_unreadable_without_the_keyring(secrets: Secrets, home: Path) -> None:
    for value in ("needle-one-7Qb2", "needle-two-7Qb2"):
        secrets.set("token", value)
    secrets.operations.close()
    files = [path for path in home.rglob("*") if path.is_file()]
    assert files
    for path in files:
        assert path.stat().st_mode & 0o077 == 0
        held = path.read_bytes()
        assert all(word not in held for word in (b"needle", b"token", SERVICE.encode()))
    archive = HistoryArchive(str(home / "secret-service"), MemoryStore())
    assert run(archive.read_history(Ref(SERVICE, "token"), secrets.operations.terms())) == ((), None, None, None)


def test_set_starts_a_new_history_if_the_keyring_has_lost_the_history_key(
    secrets: Secrets, store: SecretServiceStore, command: CommandLine
) -> None:
    """As after a lost password: the key of the history is gone, and there is no vault."""
    others = {info.name for info in run(secrets.operations.list(VAULT_KEYS_SERVICE))}  # of vaults that other tests use
    for value in ("one", "two"):
        secrets.set("token", value)
    for name in {info.name for info in run(secrets.operations.list(VAULT_KEYS_SERVICE))} - others:
        run(store.delete(Ref(VAULT_KEYS_SERVICE, name), secrets.operations.terms()))
    secrets.operations.close()
    command.env["FACTORYWAGER_STORE"] = "secret-service"
    entry = ("--service", SERVICE, "token")
    assert command.fw("set", *entry, stdin="three").err.count("warning") == 0
    command.fw("vault repair --start-anew", status=14)  # it moves only the old files
    assert command.fw("history", *entry).out.count(b"\n") == 3


def test_storing_a_vault_key_in_a_reset_keyring_does_not_start_a_new_history(home: Path) -> None:
    """A restore writes those keys first, and one of them may open the old history."""
    terms = Terms(Deadline(60), False)
    before = HistoryStore(MemoryStore(), keeps_versions=True)
    run(before.set(Ref(SERVICE, "token"), Secret("one"), terms, Options(datetime.now(UTC) + timedelta(1))))
    before.close()
    after_reset = HistoryStore(MemoryStore(), keeps_versions=True)
    run(after_reset.set(Ref(VAULT_KEYS_SERVICE, "other"), Secret("key"), terms, Options()))
    assert [path.name for path in home.iterdir()] == ["memory"]
