"""Doppler, as it is doubled here, passes the suite that every store passes."""

from __future__ import annotations

import pytest

from factorywager.testing import StoreConformance


@pytest.mark.long  # test_store.py has the odd names and values
class TestDoppler(StoreConformance):
    """The fixture ``store`` is the one of conftest."""
