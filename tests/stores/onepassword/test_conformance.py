"""1Password Connect, as it is doubled here, passes the suite that every store passes."""

from __future__ import annotations

import pytest

from factorywager.testing import StoreConformance

pytestmark = pytest.mark.external


class TestOnePassword(StoreConformance):
    """The fixture ``store`` is the one of conftest."""
