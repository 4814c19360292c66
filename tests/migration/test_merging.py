"""Undoing a migration of a file that was changed since: the values come back, and the changes stay."""

from __future__ import annotations

from itertools import count

import pytest

from factorywager.errors import ConflictError
from factorywager.migration.plan import Treatment
from harness.forks import fork, status_of
from migration.workshop import Workshop, die_at

_BEFORE = "# ours\nA=made-up-a\nB='made-up-b\nin two lines'  # kept\nC=made-up-c\n"


@pytest.mark.parametrize("treatment", [Treatment.BLANK, Treatment.REPLACE])
def test_changes_to_other_lines_stay(treatment: Treatment, on_vault: Workshop) -> None:
    on_vault.file.write_text(_BEFORE)
    on_vault.migrate(treatment)
    changed = on_vault.file.read_text().replace("# ours", "# ours and mine")
    on_vault.file.write_text(f"FIRST=1\n{changed}LAST=2\n")
    on_vault.undo()
    assert on_vault.file.read_text() == f"FIRST=1\n{_BEFORE.replace('# ours', '# ours and mine')}LAST=2\n"
    assert on_vault.held() == {}
    assert not on_vault.left_over()


def test_a_line_that_is_gone_comes_back(on_vault: Workshop) -> None:
    on_vault.file.write_text(_BEFORE)
    on_vault.migrate(Treatment.REPLACE)
    lines = on_vault.file.read_text().splitlines(keepends=True)
    on_vault.file.write_text("".join(line for line in lines if not line.startswith("A=")))
    on_vault.undo()
    assert on_vault.file.read_text() == _BEFORE.replace("# ours\nA=made-up-a\n", "A=made-up-a\n# ours\n")


def test_a_value_that_was_given_since_is_not_replaced(on_vault: Workshop) -> None:
    on_vault.file.write_text(_BEFORE)
    on_vault.migrate()
    on_vault.file.write_text(on_vault.file.read_text().replace("C=", "C=newer"))
    on_vault.undo()
    assert on_vault.in_file() == {"A": "made-up-a", "B": "made-up-b\nin two lines", "C": "newer"}
    on_vault.file.write_text(_BEFORE)
    on_vault.migrate()
    on_vault.file.write_text(f"C=first\n{on_vault.file.read_text()}".replace("C=\n", ""))
    with pytest.raises(ConflictError, match="was changed since"):
        on_vault.undo()


@pytest.mark.long
def test_an_undoing_that_is_killed_goes_on(on_vault: Workshop) -> None:
    for moment in count(1):
        on_vault.file.write_text(_BEFORE)
        on_vault.migrate(Treatment.REPLACE)
        with on_vault.file.open("a") as file:
            file.write("LAST=2\n")
        status = status_of(fork(lambda moment=moment: on_vault.undo(die_at(moment))))
        on_vault.undo()
        assert on_vault.file.read_text() == f"{_BEFORE}LAST=2\n"
        assert on_vault.held() == {}
        assert not on_vault.left_over()
        if status == 0:
            break
    assert moment > 3
