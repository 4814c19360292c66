"""A plain variable whose $ a loader expands again gets a warning at every start."""

from __future__ import annotations

import pytest

from ..checkout import NEXT, NODE, Checkout

SECRET = "KEY=Hj7$kLm # comment"


@pytest.mark.parametrize(
    "files", [{".env": "KEY=***", ".env.local": SECRET}, {".env": SECRET, ".env.production": "KEY=live"}]
)
def test_run_warns_that_the_loader_may_cut_a_secret_that_another_file_also_sets(
    shop: Checkout, files: dict[str, str]
) -> None:
    shop.add(files, f"{NEXT} {NODE}")
    shop.deliver().assert_messages("warning: KEY is also set in .env*may cut the value")
    shop.deliver("KEY=my$own").assert_messages()


def test_a_secret_with_a_dollar_sign_gets_no_warning_if_only_one_file_sets_it(shop: Checkout) -> None:
    shop.add({".env": SECRET}, f"{NEXT} {NODE}")
    shop.deliver().assert_messages()
