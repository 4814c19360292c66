"""Google's Secret Manager, as it is doubled here, passes the suite that every store passes."""

from __future__ import annotations

from factorywager.testing import StoreConformance


class TestGoogle(StoreConformance):
    """The fixture ``store`` is the one of conftest."""
