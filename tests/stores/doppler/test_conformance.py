"""The Doppler store passes the conformance suite, against a mock server."""

import pytest

from factorywager.testing import StoreConformance


@pytest.mark.long  # test_store.py has the odd names and values
class TestDoppler(StoreConformance):
    """The fixture ``store`` is the one of conftest."""
