"""Recovery sheets of every release give their key, and sheets that do not fit are rejected without quoting a word.

``recorded/sheets.json`` has example sheets that the releases wrote, without the printed private key. Do not edit it.
"""

from __future__ import annotations

import json
import random
from pathlib import Path
from typing import Any

import pytest

from factorywager.cli.protect.sheet_text import find_sheets
from factorywager.cli.protect.sheets import Sheet, recover_key

RECORDED = json.loads((Path(__file__).parent / "recorded/sheets.json").read_text())


def read_sheets(lines: list[str]) -> list[Sheet]:
    sheets, draft = find_sheets("\n".join(lines))
    assert draft is None
    return sheets


def name_record(record: dict[str, Any]) -> str:
    return f"{record['release']}, {record['needed']} of {len(record['sheets'])}"


@pytest.mark.parametrize("record", RECORDED, ids=name_record)
def test_the_sheets_of_a_release_give_their_key(record: dict[str, Any]) -> None:
    sheets = read_sheets(record["sheets"])
    assert [" ".join(sheet.words) for sheet in sheets] == record["sheets"]
    assert str(recover_key(random.sample(sheets, record["needed"])).public) == record["public_key"]
    assert str(recover_key([*sheets, sheets[0]]).public) == record["public_key"]
    if "printed" in record:
        assert read_sheets(record["printed"]) == sheets
