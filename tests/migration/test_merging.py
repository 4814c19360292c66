"""Undoing a migration of a file that was changed since: the values come back, and the changes stay."""

from itertools import count

import pytest

from factorywager.errors import ConflictError
from factorywager.migration.merging_edits import revert_edit
from factorywager.project.migrated.file_records import FileTreatment
from harness.forks import fork, status_of
from migration.workshop import Workshop, die_at

_BEFORE = "# ours\nA=made-up-a\nB='made-up-b\nin two lines'  # kept\nC=made-up-c\n"


@pytest.mark.parametrize("treatment", [FileTreatment.BLANK, FileTreatment.REPLACE])
def test_undo_keeps_later_edits_to_lines_that_were_not_migrated(treatment: FileTreatment, on_vault: Workshop) -> None:
    on_vault.file.write_text(_BEFORE)
    on_vault.migrate(treatment)
    changed = on_vault.file.read_text().replace("# ours", "# ours and mine")
    on_vault.file.write_text(f"FIRST=1\n{changed}LAST=2\n")
    on_vault.undo()
    assert on_vault.file.read_text() == f"FIRST=1\n{_BEFORE.replace('# ours', '# ours and mine')}LAST=2\n"
    assert on_vault.held() == {}
    assert not on_vault.left_over()


def test_undo_restores_a_migrated_line_that_the_user_deleted(on_vault: Workshop) -> None:
    on_vault.file.write_text(_BEFORE)
    on_vault.migrate(FileTreatment.REPLACE)
    lines = on_vault.file.read_text().splitlines(keepends=True)
    on_vault.file.write_text("".join(line for line in lines if not line.startswith("A=")))
    on_vault.undo()
    assert on_vault.file.read_text() == _BEFORE.replace("# ours\nA=made-up-a\n", "A=made-up-a\n# ours\n")


def test_undo_keeps_a_value_that_was_entered_after_the_migration(on_vault: Workshop) -> None:
    on_vault.file.write_text(_BEFORE)
    on_vault.migrate()
    on_vault.file.write_text(on_vault.file.read_text().replace("C=", "C=newer"))
    on_vault.undo()
    assert on_vault.in_file() == {"A": "made-up-a", "B": "made-up-b\nin two lines", "C": "newer"}
    on_vault.file.write_text(_BEFORE)
    on_vault.migrate()
    on_vault.file.write_text(f"C=first\n{on_vault.file.read_text()}".replace("C=\n", ""))
    with pytest.raises(ConflictError, match="was modified after the migration"):
        on_vault.undo()


@pytest.mark.long
def test_a_killed_undo_can_be_repeated_and_keeps_later_edits(on_vault: Workshop) -> None:
    for moment in count(1):
        on_vault.file.write_text(_BEFORE)
        on_vault.migrate(FileTreatment.REPLACE)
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


_A, _B = "# A=fw://shop/a", "B=${FW_B_0123ABCD}"
_ORIGINAL = "# ours\nA='made-up\nin two lines' # note\nPORT=80\nB=made-up-b\n"
_IMPORTED = f"# ours\n{_A} # note\nPORT=80\n{_B}\n"


@pytest.mark.parametrize(
    ("now", "expected"),
    [
        pytest.param(f"NEW=1\n{_IMPORTED}# last", f"NEW=1\n{_ORIGINAL}# last", id="added lines"),
        pytest.param(f"{_B}\n{_A} # note", "B=made-up-b\nA='made-up\nin two lines' # note", id="reordered"),
        pytest.param(_IMPORTED.replace("# note", "# mine"), _ORIGINAL.replace("# note", "# mine"), id="own comment"),
        pytest.param(_IMPORTED.replace(f"{_B}\n", "Z=1"), f"{_ORIGINAL}Z=1", id="deleted"),
        pytest.param(_IMPORTED.replace(_B, "B=made-up-b"), _ORIGINAL, id="pasted back"),
        pytest.param(
            f"A=newer\n{_IMPORTED}",
            "A=newer\n# ours\n# A='made-up\n# in two lines' # note\nPORT=80\nB=made-up-b\n",
            id="assigned again",
        ),
        pytest.param(f"\ufeff{_A} # note\r\n{_B}\r\n", "\ufeffA='made-up\nin two lines' # note\r\nB=made-up-b\r\n"),
    ],
)
def test_an_import_is_reverted_line_by_line(now: str, expected: str) -> None:
    assert revert_edit(_ORIGINAL.encode(), _IMPORTED.encode(), now.encode()).decode() == expected


@pytest.mark.parametrize("first", [_B, f"# {_B}", "# B=fw://shop/b"])
def test_revert_edit_restores_both_assignments_of_a_duplicated_variable(first: str) -> None:
    before, after = "B=made-up-1\nPORT=80\nB=made-up-2\n", f"{first}\nPORT=80\n{_B}\n"
    merged = revert_edit(before.encode(), after.encode(), f"{after}Z=1\n".encode()).decode()
    assert [line for line in merged.splitlines() if line.startswith("B")] == ["B=made-up-1", "B=made-up-2"]
    assert sorted(merged.splitlines()) == sorted([*before.splitlines(), "Z=1"])
