"""A merge keeps the replaced lines of a team file. Damage to a newer line must not bring their values back."""

from contextlib import suppress

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import CorruptError, UnreadableWarning
from factorywager.model import Ref

from .conftest import MAIN_FILE
from .damage import cut, erase, forge, is_separator, repair

ONE = Ref("com.example.shop", "one")
TWO = Ref("com.example.shop", "two")
CHANGES = {
    "cut": cut,
    "forged": forge,
    "only names": lambda row: row[: row.index(b'"by"')] + b"\n",
    "no IDs": lambda row: row[: row.index(b'"made"')] + b"\n",
    "no start": lambda row: row[50:],
    "name": lambda row: row.replace(b'"one"', b'"onf"'),
    "service": lambda row: row.replace(b".shop", b".shoq"),
    "like the keys": lambda row: row.replace(b'"key"', b'"keys"'),
    "after a marker": lambda row: b"=======" + row,
}

pytestmark = pytest.mark.filterwarnings("ignore::factorywager.errors.UnreadableWarning")


class Merge:
    """Two branches have each changed one of two neighbouring secrets."""

    def __init__(self, alice):
        self.alice = alice
        alice.init("alice")
        Secrets(alice.store).set_many(ONE.service, {"one": "old", "two": "old"})
        self.base = alice.commit()[MAIN_FILE]
        alice.set(ONE, "new")
        branch = alice.commit()
        alice.check_out({MAIN_FILE: self.base})
        alice.set(TWO, "new")
        alice.check_out(branch, alice.commit())
        self.raw = alice.commit()[MAIN_FILE]
        rows = self.raw.splitlines(keepends=True)
        self.new, self.old = (row for row in rows if b'"one"' in row and not is_separator(row))

    def replace_row(self, row, damaged_row):
        raw = self.raw.replace(row, damaged_row)
        self.alice.check_out({MAIN_FILE: raw})
        return raw


@pytest.fixture
def merge(clone):
    return Merge(clone("alice"))


@pytest.mark.parametrize("change", CHANGES)
def test_get_raises_corrupt_error_for_a_damaged_line_of_a_merged_team_file_until_repair(merge, change):
    merge.replace_row(merge.new, CHANGES[change](merge.new))
    with pytest.raises(CorruptError):
        merge.alice.get(ONE)
    assert Secrets(merge.alice.store).get_many(ONE.service) == {"two": "new"}
    assert repair(merge.alice, merge.raw) == []
    assert (merge.alice.get(ONE), merge.alice.team().damaged) == ("new", [])


@pytest.mark.parametrize("is_committed", [True, False])
@pytest.mark.parametrize("change", ["cut", "forged", "name", "only names"])
def test_repair_reports_a_secret_as_lost_if_git_has_no_intact_copy_of_its_line(merge, change, is_committed):
    raw = merge.replace_row(merge.new, CHANGES[change](merge.new))
    assert "/".join(ONE) in repair(merge.alice, raw if is_committed else merge.base)
    assert merge.alice.get(ONE) is None or change == "only names"  # which may be all that is left of an older line


@pytest.mark.parametrize("change", ["cut", "no IDs", "no start", "name"])
def test_damaged_superseded_line_does_not_affect_the_current_value(merge, change):
    merge.replace_row(merge.old, CHANGES[change](merge.old))
    assert merge.alice.get(ONE) == "new"
    repair(merge.alice, merge.base)
    assert merge.alice.get(ONE) == "new"


def test_get_warns_that_the_value_may_be_outdated_if_a_line_of_a_merged_team_file_is_erased(merge):
    merge.replace_row(merge.new, erase(merge.new))
    with pytest.warns(UnreadableWarning, match="older value"):
        merge.alice.get(ONE)
    with pytest.warns(UnreadableWarning, match="older value"):
        Secrets(merge.alice.store).get_many(ONE.service, ["one"])
    assert (repair(merge.alice, merge.raw), merge.alice.get(ONE)) == ([], "new")


@pytest.mark.long
def test_get_never_returns_the_superseded_value_if_a_byte_of_a_merged_team_file_changes(merge):
    for row in (merge.new, merge.old):
        for index in range(0, len(row), 3):
            for byte in (b"", b"\n", b'"', b"9"):
                damaged_row = row[:index] + byte + row[index + 1 :]
                merge.replace_row(row, damaged_row)
                with suppress(CorruptError):
                    assert merge.alice.get(ONE) == "new", damaged_row
                repair(merge.alice, merge.raw)
                assert (merge.alice.get(ONE), merge.alice.get(TWO)) == ("new", "new"), damaged_row
