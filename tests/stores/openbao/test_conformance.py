"""A real server passes the suite that every store passes."""

import pytest

from factorywager.testing import StoreConformance

pytestmark = pytest.mark.external


class TestOpenBao(StoreConformance):
    """The fixture ``store`` is the one of conftest."""
