"""Every kind of journal converts records of earlier versions and rejects those of later ones."""

import os
from collections.abc import Callable
from typing import Any, NamedTuple

import pytest

from factorywager.addons.integrations.setup.integrations import INTEGRATIONS
from factorywager.addons.leases.lease import JOURNAL_KIND as LEASES
from factorywager.addons.rotation.record import JOURNAL_KIND as ROTATIONS
from factorywager.addons.sync.record import JOURNAL_KIND as SYNCS
from factorywager.errors import UnavailableError
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.model.stored_format import StoredFormat
from factorywager.operations import Operations
from factorywager.project.migrated.file_records import MIGRATION_JOURNALS
from factorywager.records.journal import (
    JOURNAL_SERVICE,
    Codec,
    Journal,
    Stage,
    decode_item,
    decode_journal,
    encode_item,
    encode_journal,
)
from factorywager.records.reader import JournalKind, JournalReader
from factorywager.stores.store import Options
from factorywager.stores.vault.store import VaultStore

ROOMS = (MIGRATION_JOURNALS, ROTATIONS, SYNCS, INTEGRATIONS, LEASES)
NOW = 1_800_000_000


class First(NamedTuple):
    """An item of form 1."""

    label: str


class Third(NamedTuple):
    """The same in form 3."""

    name: str
    done: bool


FIRST = Codec(StoredFormat("the record of a trial", 1), First._asdict, lambda said: First(**said))
THIRD = Codec(
    StoredFormat("the record of a trial", 3),
    Third._asdict,
    lambda said: Third(**said),
    (lambda said: {"name": said["label"]}, lambda said: said | {"done": False}),
)


def records_of(codec: Codec[Any]) -> JournalReader[Any]:
    operations = Operations(VaultStore(os.environ["FACTORYWAGER_HOME"]), timeout=30)
    return JournalReader.from_operations(operations, JournalKind("trials", "trial", codec))


def test_journal_items_in_an_older_format_are_converted_on_read() -> None:
    ledger = run(records_of(FIRST).open_writer())
    run(ledger.begin([First("one"), First("two"), First("three")], {}, NOW))
    run(ledger.update_item(run(ledger.journals())[0], 2, First("third")))
    ledger.close()
    ledger = run(records_of(THIRD).open_writer())
    (journal,) = run(ledger.journals())
    assert journal.items == (Third("one", False), Third("two", False), Third("third", False))
    run(ledger.update_item(journal, 1, Third("two", True)))
    ledger.close()
    assert run(records_of(THIRD).journals())[0].items == (
        Third("one", False),
        Third("two", True),
        Third("third", False),
    )
    with pytest.raises(
        UnavailableError, match=r"the record of a trial: written by a newer version .*format 3"
    ) as caught:
        run(records_of(FIRST).journals())
    assert caught.value.hint == "upgrade factorywager"


def test_old_format_journal_is_readable_in_the_latest_format_after_an_update() -> None:
    ledger = run(records_of(FIRST).open_writer())
    run(ledger.begin([First("one")], {}, NOW))
    ledger.close()
    ledger = run(records_of(THIRD).open_writer())
    run(ledger.set_stage(run(ledger.journals())[0], Stage.DONE))
    assert run(ledger.journals())[0].items == (Third("one", False),)
    ledger.close()


@pytest.mark.parametrize("act", [JournalReader.journals, JournalReader.open_writer])
def test_opening_journals_fails_if_their_storage_format_is_from_a_newer_release(
    act: Callable[[JournalReader[Any]], Any],
) -> None:
    ledger = run(records_of(FIRST).open_writer())
    run(ledger.begin([First("one")], {}, NOW))
    run(ledger.reader.vault.set(Ref(JOURNAL_SERVICE, "format"), Secret("2"), ledger.reader.terms(), Options()))
    ledger.close()
    with pytest.raises(UnavailableError, match="the records of earlier runs: written by a newer version"):
        run(act(records_of(FIRST)))


@pytest.mark.parametrize("room", ROOMS, ids=lambda room: room.name)
def test_every_journal_codec_rejects_items_of_a_newer_version(room: JournalKind[Any]) -> None:
    form = room.codec.item_format
    later = room.codec._replace(item_format=form._replace(number=form.number + 1), encode=lambda item: item)
    said = f"^{form.what}: written by a newer version of factorywager"
    with pytest.raises(UnavailableError, match=said):
        decode_journal(encode_journal(Journal("1", NOW, NOW, Stage.DONE, ({"new": 1},)), later), room.codec)
    with pytest.raises(UnavailableError, match=said):
        decode_item(encode_item({"new": 1}, later), room.codec)
