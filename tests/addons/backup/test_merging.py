"""What restoring does with entries that have changed since: as the guide says, in random histories."""

import random
from datetime import UTC, datetime, timedelta
from itertools import groupby
from pathlib import Path
from typing import NamedTuple

import pytest
from hypothesis import given
from hypothesis import strategies as st

from addons.backup.workshop import SERVICE, Computer
from factorywager.addons.backup.merging import RestoreOutcome, merge_entry
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.stores.abilities import Former
from factorywager.stores.full_entry import FullEntry
from harness.plugin.repeats import often

_FIRST = datetime(2026, 1, 1, 0, 0, 0, 1, UTC)
_REF = Ref(SERVICE, "token")
_TEXTS = "abcdefghijklmnop"


class Value(NamedTuple):
    """A value, and the minute in which it was written."""

    minute: int
    text: str


# A history: its values by their dates, as somebody writes them who uses few passwords.
_HISTORIES = st.dictionaries(st.integers(0, 15), st.sampled_from(_TEXTS), min_size=1, max_size=10).map(
    lambda found: [Value(*each) for each in sorted(found.items())]
)


def _whole(history: list[Value]) -> FullEntry:
    values = [Former(Secret(text), _FIRST + timedelta(minutes=minute)) for minute, text in history]
    return FullEntry(_REF, values[-1], values[:-1], values[0].written)


def _texts(whole: FullEntry) -> list[str]:
    assert whole.current is not None
    return [each.value.reveal() for each in (*whole.former, whole.current)]


def _model(here: list[Value], there: list[Value]) -> tuple[RestoreOutcome, list[str]]:
    """The same in plain words: who has the later value keeps it, and nothing that only one of them has is lost."""
    mine, theirs = here[-1], there[-1]
    if mine.text == theirs.text:
        return RestoreOutcome.SAME, [each.text for each in here]
    fate = (
        RestoreOutcome.CONFLICT
        if mine.minute == theirs.minute
        else RestoreOutcome.NEWER
        if mine.minute > theirs.minute
        else RestoreOutcome.REPLACED
    )
    other, last = (there[:-1], theirs) if fate is RestoreOutcome.REPLACED else (there, mine)
    # a value counts once, with its last date, and not if the entry has had it here since
    more = [each for at, each in enumerate(other) if each.text not in [later.text for later in other[at + 1 :]]]
    more = [each for each in more if not any(one.text == each.text and one.minute >= each.minute for one in here)]
    previous = [each.text for each in sorted([*more, *here[:-1]], key=lambda each: each.minute)]
    if fate is RestoreOutcome.REPLACED:  # where `fw secret restore` finds it
        previous.append(mine.text)
    if len(previous) > 9:  # repeats go first
        previous = [text for text, _ in groupby([*previous, last.text])][-10:-1]
    loser = mine if fate is RestoreOutcome.REPLACED else theirs
    if loser.text not in previous:
        previous[0] = loser.text
    return fate, [*previous, last.text]


@given(_HISTORIES, _HISTORIES)
def test_merge_keeps_the_later_value_and_puts_the_other_in_the_history(here: list[Value], there: list[Value]) -> None:
    fate, made = merge_entry(_whole(here), _whole(there))
    expected, texts = _model(here, there)
    assert (fate, _texts(_whole(here) if made is None else made)) == (expected, texts)
    if made is not None:  # a second time changes nothing
        assert merge_entry(made, _whole(there)).whole is None


def _history() -> list[Value]:
    return [Value(minute, random.choice(_TEXTS)) for minute in sorted(random.sample(range(16), random.randint(1, 10)))]


def test_restore_into_a_vault_matches_the_merge_model(tmp_path: Path) -> None:
    histories = [(_history(), _history()) for _ in range(often(500))]
    one, other = Computer(tmp_path / "one"), Computer(tmp_path / "other")
    for at, computer in enumerate((one, other)):
        computer.enter()
        store, terms = run(computer.operations.serving(computer.operations.terms())), computer.operations.terms()
        wholes = [_whole(pair[at])._replace(ref=Ref(SERVICE, str(number))) for number, pair in enumerate(histories)]
        run(store.merge_entries(wholes, lambda _, there: there, terms))
    one.back_up(tmp_path / "file")
    before = other.histories()
    rehearsed = other.restore(tmp_path / "file", dry_run=True)
    assert other.histories() == before
    restored = other.restore(tmp_path / "file")
    expected = {Ref(SERVICE, str(at)): _model(there, here) for at, (here, there) in enumerate(histories)}
    assert restored.outcomes == rehearsed.outcomes == {ref: fate for ref, (fate, _) in expected.items()}
    assert other.histories() == {ref: texts for ref, (_, texts) in expected.items()}


@pytest.mark.parametrize("is_backup_newer", [True, False])
def test_restore_keeps_the_older_value_if_the_newer_has_a_full_history(tmp_path: Path, is_backup_newer: bool) -> None:
    older, newer = Computer(tmp_path / "older"), Computer(tmp_path / "newer")
    older.put("token", "only-copy")
    newer.put("token", *map(str, range(1, 13)))
    source, target = (newer, older) if is_backup_newer else (older, newer)
    source.back_up(tmp_path / "file")

    target.restore(tmp_path / "file")

    newest = [*map(str, range(4, 12))]
    previous = [*newest, "only-copy"] if is_backup_newer else ["only-copy", *newest]
    assert target.histories() == {_REF: [*previous, "12"]}


def test_values_within_one_second_conflict_if_the_store_has_whole_seconds() -> None:
    there = _whole([Value(1, "a")])
    assert there.current is not None
    date = there.current.written
    assert date is not None
    here = FullEntry(_REF, Former(Secret("b"), date.replace(microsecond=0)))
    assert merge_entry(here, there).fate is RestoreOutcome.CONFLICT


def test_existing_value_without_a_date_is_a_conflict() -> None:
    assert (
        merge_entry(FullEntry(_REF, Former(Secret("b"), None)), _whole([Value(1, "a")])).fate is RestoreOutcome.CONFLICT
    )


def test_merge_restores_a_value_that_became_unreadable() -> None:
    made = merge_entry(
        FullEntry(_REF, None, [Former(Secret("a"), _FIRST)], _FIRST, unreadable_count=1), _whole([Value(1, "b")])
    )
    assert made.fate is RestoreOutcome.RESTORED
    assert made.whole is not None
    assert _texts(made.whole) == ["a", "b"]
