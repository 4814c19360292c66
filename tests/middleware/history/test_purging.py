"""`purge`: nothing of a value is left in anything that this program keeps, and what needs the value is not broken."""

from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from factorywager import Secrets
from factorywager.addons.integrations.setup.runs import INTEGRATIONS
from factorywager.addons.rotation.record import JOURNAL_KIND as ROTATIONS
from factorywager.addons.sync.record import JOURNAL_KIND as SYNCS
from factorywager.cli.secrets.purging import purge
from factorywager.errors import ConflictError, DeadlineError, NotFoundError
from factorywager.flow import Deadline, Flow
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.model.home import records_directory
from factorywager.model.stored_format import StoredFormat
from factorywager.project.migrated.file_records import MIGRATION_JOURNALS
from factorywager.records.journal import Codec, Stage
from factorywager.records.reader import JournalKind, JournalReader
from factorywager.stores.store import Options, Terms
from factorywager.stores.vault.store import VaultStore
from harness.in_process import fw

pytestmark = pytest.mark.external

SERVICE = "com.example.purge"
TOKEN = Ref(SERVICE, "token")
NOW = 2_000_000_000  # later than any sweep

Begin = Callable[..., None]


@pytest.fixture
def secrets(own_environment: None) -> Iterator[Secrets]:
    with Secrets(VaultStore(), service=SERVICE, interactive=False) as secrets:
        yield secrets


@pytest.fixture
def begin(secrets: Secrets) -> Begin:
    """Has a room keep something, as a migration or a rotation does."""

    def write(room: str, item: dict[str, object], kept: str, stage: Stage = Stage.DONE) -> None:
        raw = JournalKind(room, "run", Codec(StoredFormat("a run", 1), dict[str, object], dict[str, object]))
        records = JournalReader.from_operations(secrets.operations, raw)
        ledger = run(records.open_writer())
        journal = run(ledger.begin([item], {"old/0": Secret(kept)}, NOW))
        run(ledger.set_stage(journal, stage))
        ledger.close()
        records.close()

    return write


def _journals(secrets: Secrets, room: str) -> int:
    (known,) = [each for each in (MIGRATION_JOURNALS, ROTATIONS, SYNCS, INTEGRATIONS) if each.name == room]
    records = JournalReader.from_operations(secrets.operations, known)
    try:
        return len(run(records.journals()))
    finally:
        records.close()


def _rotated(name: str) -> dict[str, object]:
    return {
        "service": SERVICE,
        "names": [name],
        "driver": "generated",
        "options": {},
        "directory": "/",
        "settling": 0,
        "overlap": 0,
        "leaked": False,
        "refused": False,
        "state": "revoking",
        "since": NOW,
    }


def test_purge_removes_versions_and_undo_data_of_only_that_entry(secrets: Secrets, begin: Begin) -> None:
    for value in ("made-up-one", "made-up-two"):
        secrets.set("token", value)
    secrets.set("other", "another")
    begin("rotations", _rotated("token"), "made-up-zero")  # about the entry
    begin("rotations", _rotated("copy"), "url://user:made-up-one@host")  # has a former value of it
    begin("rotations", _rotated("other"), "another")
    (header,) = Path(records_directory("rotations", "vault")).glob("vault.header")
    before = header.read_bytes()
    rehearsed = run(purge(secrets.operations, TOKEN, dry_run=True))
    assert (secrets.get("token"), _journals(secrets, "rotations")) == ("made-up-two", 3)
    assert run(purge(secrets.operations, TOKEN)) == rehearsed == (2, {"rotations": 2})
    assert secrets.versions("token") == []
    assert (secrets.get("other"), _journals(secrets, "rotations")) == ("another", 1)
    assert header.read_bytes() != before  # a copy from before opens with a key that is gone
    with pytest.raises(NotFoundError):
        run(purge(secrets.operations, TOKEN))


def test_purge_removes_the_undo_data_of_an_already_deleted_entry(secrets: Secrets, begin: Begin) -> None:
    secrets.set("token", "made-up-one")
    begin("rotations", _rotated("token"), "made-up-zero")
    secrets.delete("token")  # and no more
    assert run(purge(secrets.operations, TOKEN)) == (0, {"rotations": 1})
    assert _journals(secrets, "rotations") == 0


def test_purge_changes_nothing_if_it_times_out_waiting_for_a_lock(secrets: Secrets, begin: Begin) -> None:
    """The next call needs the values to find the records that contain them."""
    secrets.set("token", "made-up-one")
    begin("rotations", _rotated("copy"), "url://user:made-up-one@host")
    known = ROTATIONS
    rotating = run(JournalReader.from_operations(secrets.operations, known).open_writer())
    for seconds in (1, 20):
        with pytest.raises(DeadlineError) as caught:
            run(purge(secrets.operations.until(Deadline(seconds)), TOKEN))
        if "the vault did not open" not in str(caught.value):  # otherwise, the time was up before it reached the lock
            break
    caught.match("another rotation did not finish")
    rotating.close()
    assert secrets.get("token") == "made-up-one"
    assert run(purge(secrets.operations, TOKEN)) == (1, {"rotations": 1})
    assert (secrets.get("token"), _journals(secrets, "rotations")) == (None, 0)


def test_purge_keeps_a_value_stored_concurrently_after_the_delete(
    secrets: Secrets, monkeypatch: pytest.MonkeyPatch
) -> None:
    secrets.set("token", "made-up-one")
    delete = VaultStore.delete

    def deleted(store: VaultStore, ref: Ref, terms: Terms) -> Flow[bool]:
        done = yield from delete(store, ref, terms)
        yield from store.set(ref, Secret("made-up-two"), terms, Options())
        return done

    monkeypatch.setattr(VaultStore, "delete", deleted)
    assert run(purge(secrets.operations, TOKEN)).versions == 1
    assert secrets.get("token") == "made-up-two"


def test_purge_fails_during_an_unfinished_rotation(secrets: Secrets, begin: Begin) -> None:
    secrets.set("token", "made-up-one")
    begin("rotations", _rotated("token"), "made-up-zero", Stage.ACTING)
    with pytest.raises(ConflictError, match=r"an unfinished rotation"):
        run(purge(secrets.operations, TOKEN))
    assert secrets.get("token") == "made-up-one"


def test_migrate_undo_cannot_restore_a_purged_secret(
    own_environment: None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / ".env").write_text("API_TOKEN=made_up_token_123456\n")
    fw(f"--service {SERVICE} migrate --all --replace")
    done = fw(f"--service {SERVICE} purge api-token --json")
    assert f"{tmp_path}/.env refers to {SERVICE}/api-token; " in done.err
    said = done.json()
    assert (said["versions"], said["runs"]) == (1, {"migrations": 1})
    fw(f"--service {SERVICE} migrate --undo", status=3)
    assert "made_up" not in (tmp_path / ".env").read_text()
