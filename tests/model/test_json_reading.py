"""What is read quickly is what `json` reads, with and without the scanner that it is made of."""

from __future__ import annotations

import json
import sys
from typing import Any

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from factorywager.model.json_reading import read

_DOCUMENTS = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats(allow_nan=False) | st.text(),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(), inner, max_size=3),
    max_leaves=8,
)


@pytest.mark.long
@given(_DOCUMENTS)
@example([float("inf"), float("-inf")])  # TOML has them, so a project's file may
def test_valid_json_round_trips(document: Any) -> None:
    assert read(json.dumps(document)) == document


@pytest.mark.parametrize("scanner", [True, False])
def test_invalid_json_is_an_error(scanner: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    if not scanner:
        monkeypatch.setitem(sys.modules, "_json", None)
    assert read('{"a": [1, 2.5, null]}') == {"a": [1, 2.5, None]}
    assert read("[]\n") == []
    for text in ("", "{", "[1,", "nothing", "[] []"):
        with pytest.raises(ValueError, match=r"JSON|Expecting|Extra"):
            read(text)
