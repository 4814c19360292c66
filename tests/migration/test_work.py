"""How much a migration does: a file is parsed as often as its proof needs, and no more."""

import sys
from types import FrameType

import pytest

from factorywager.formats.document import Document
from factorywager.project.migrated.file_records import FileTreatment
from migration.workshop import Workshop


@pytest.mark.parametrize(
    ("treatment", "parses"),
    [
        # 1. the values; 2. a copy with a marker in each place, which proves that the places are the values' places
        (FileTreatment.KEEP, 2),
        # 3. the file as it is to be, which proves that it says what it should, and that nothing else in it has changed
        (FileTreatment.BLANK, 3),
        (FileTreatment.REPLACE, 3),
    ],
)
def test_migrate_parses_a_file_at_most_three_times(on_vault: Workshop, treatment: FileTreatment, parses: int) -> None:
    on_vault.file.write_text("ONE=made-up-1\nTWO='made up 2'\n")
    parsed: list[str] = []

    def watch(frame: FrameType, event: str, argument: object) -> None:
        if event == "call" and frame.f_code is Document.__init__.__code__:
            parsed.append(frame.f_locals["file"])

    sys.setprofile(watch)
    try:
        on_vault.migrate(treatment)
    finally:
        sys.setprofile(None)
    assert parsed == [str(on_vault.file)] * parses
