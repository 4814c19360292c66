"""Runs keep their order and their undo data if the clock is wrong."""

from contextlib import closing
from unittest.mock import patch

import pytest

from factorywager.flow.blocking import run
from factorywager.model.stored_format import StoredFormat
from factorywager.operations import Operations
from factorywager.records.journal import Codec, Stage
from factorywager.records.reader import JournalKind, JournalReader
from factorywager.records.writer import UNDO_SECONDS
from factorywager.stores.vault.store import VaultStore

NOW = 1_800_000_000
YEAR = 365 * 86_400
KIND = JournalKind("examples", "example", Codec(StoredFormat("the example", 1), dict, dict))


@pytest.fixture
def writer():
    with closing(Operations(VaultStore(), timeout=60)) as operations:
        reader = JournalReader.from_operations(operations, KIND)
        with closing(reader.vault), closing(run(reader.open_writer())) as writer:
            yield writer


def record_run(writer, now):
    with patch("time.time_ns", return_value=now * 10**9):
        journal = run(writer.begin([], {}, now))
    return run(writer.set_stage(journal, Stage.DONE))


@pytest.mark.parametrize("step", [60, 0, -YEAR])
def test_runs_are_listed_in_the_order_in_which_they_began(writer, step):
    runs = [record_run(writer, NOW + number * step) for number in range(4)]
    assert run(writer.journals()) == runs


def test_dated_identity_begins_with_the_time_after_the_clock_was_set_back(writer):
    first, second = record_run(writer, NOW + YEAR), record_run(writer, NOW)
    assert first.dated_identity == first.identity
    assert second.dated_identity.startswith(f"{NOW * 10**9:020d}-")


def test_run_from_a_slow_clock_expires_with_the_run_before_it(writer):
    runs = [record_run(writer, NOW), record_run(writer, NOW - YEAR)]
    assert run(writer.drop_expired(NOW + 60)) == runs
    latest = record_run(writer, NOW + UNDO_SECONDS)
    assert run(writer.drop_expired(NOW + UNDO_SECONDS)) == [latest]


def test_run_from_a_fast_clock_does_not_make_the_next_jump_of_the_clock_plausible(writer):
    runs = [record_run(writer, NOW), record_run(writer, NOW + 2 * YEAR)]
    assert run(writer.drop_expired(NOW + YEAR)) == runs


def test_run_from_a_fast_clock_does_not_keep_later_ones_from_expiring(writer):
    misdated, _, latest = (record_run(writer, now) for now in (NOW + YEAR, NOW, NOW + UNDO_SECONDS))
    assert run(writer.drop_expired(NOW + UNDO_SECONDS)) == [misdated, latest]
