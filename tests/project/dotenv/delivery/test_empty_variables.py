"""An empty variable is the caller's own, unless a loader may have expanded a reference to it."""

from __future__ import annotations

import pytest

from ..checkout import PYTHON, REFERENCE, Checkout

_FILE = {".env": "KEY=dev # reference\nOTHER=b # reference\nA=a # comment\nPORT=80\nHOST=localhost"}


@pytest.mark.parametrize(
    ("caller", "expected"),
    [
        ("KEY=", ""),
        ("KEY= OTHER=", ""),
        ("KEY= A=mine", ""),
        ("KEY= OTHER= PORT=80 HOST=localhost", "dev"),
        ("KEY= OTHER= PORT=80 HOST=localhost TURBO_FW_LOADED=A,KEY", ""),
        ("KEY= PORT=81", "dev"),  # an older version of the file
        ("KEY= CI=true", "dev"),
    ],
)
def test_an_empty_variable_stays_empty_unless_the_dotenv_file_may_have_been_read(
    shop: Checkout, caller: str, expected: str
) -> None:
    shop.add(_FILE, PYTHON)
    assert shop.deliver(f"{caller} python").environment["KEY"] == expected


@pytest.mark.parametrize(
    ("loader", "caller", "expected"),
    [
        ("shell", "KEY=", "dev"),
        ("make", "KEY= MAKELEVEL=1", "dev"),
        ("make", "KEY=", ""),
        (PYTHON, "KEY= MAKELEVEL=1", ""),
    ],
)
def test_a_single_empty_variable_gets_the_secret_if_a_script_or_make_may_have_set_it(
    shop: Checkout, loader: str, caller: str, expected: str
) -> None:
    shop.add(_FILE, loader)
    assert shop.deliver(f"{caller} python").environment["KEY"] == expected


def test_an_empty_variable_gets_the_secret_if_an_inherited_setting_matches_the_file(
    shop: Checkout, monkeypatch: pytest.MonkeyPatch
) -> None:
    shop.add({".env": f"{REFERENCE['.env']}\nPORT=80"}, PYTHON)
    monkeypatch.setenv("PORT", "80")
    assert shop.deliver("KEY= python").environment["KEY"] == "dev"
