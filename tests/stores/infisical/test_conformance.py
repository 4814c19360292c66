"""The Infisical store passes the conformance suite against a mock, except for values that Infisical would change."""

import pytest

from factorywager.stores.store import Store
from factorywager.testing import StoreConformance
from factorywager.testing.caller import Caller
from harness.samples import ODD_TEXTS


@pytest.mark.long  # test_store.py has the odd names and values
class TestInfisical(StoreConformance):
    """The fixture ``store`` is the one of conftest."""

    @pytest.mark.parametrize("text", [text for text in ODD_TEXTS if text == text.strip(" \r\n\N{BYTE ORDER MARK}")])
    def test_values_round_trip_exactly(self, secrets: Caller, service: str, text: str, store: Store) -> None:
        super().test_values_round_trip_exactly(secrets, service, text, store)
