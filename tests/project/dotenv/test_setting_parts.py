"""Which secrets are read for a setting that is built from them."""

import pytest

from factorywager.flow.blocking import run
from factorywager.project.outcome import reveal_and_wipe

from .checkout import PYTHON, Checkout


@pytest.mark.parametrize(("keys", "values"), [("", {"URL": "db://dev@host"}), ('deliver = "never"', {})])
def test_read_settings_omits_a_setting_built_from_a_secret_with_deliver_never(
    shop: Checkout, keys: str, values: dict[str, str]
) -> None:
    shop.add({".env": "KEY=dev # reference\nURL=db://${KEY}@host"}, PYTHON, declare={"KEY": keys})
    assert reveal_and_wipe(run(shop.open().read_settings(["URL"]))) == values
