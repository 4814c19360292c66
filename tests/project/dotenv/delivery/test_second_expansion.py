"""A plain variable whose $ a loader expands again gets a warning at every start."""

from __future__ import annotations

import pytest

from ..checkout import NEXT, NODE, Checkout

SECRET = "KEY=Hj7$kLm # comment"


@pytest.mark.parametrize(
    "files", [{".env": "KEY=***", ".env.local": SECRET}, {".env": SECRET, ".env.production": "KEY=live"}]
)
def test_another_line_for_the_variable(shop: Checkout, files: dict[str, str]) -> None:
    shop.add(files, f"{NEXT} {NODE}")
    shop.deliver().assert_messages("warning: KEY is also set in .env*may cut the value")
    shop.deliver("KEY=my$own").assert_messages()


def test_the_only_line_needs_no_warning(shop: Checkout) -> None:
    shop.add({".env": SECRET}, f"{NEXT} {NODE}")
    shop.deliver().assert_messages()
