"""AWS Secrets Manager, as moto doubles it, passes the suite that every store passes."""

from __future__ import annotations

import pytest

from factorywager.testing import StoreConformance

pytestmark = pytest.mark.long  # moto takes its time for each request


class TestAws(StoreConformance):
    """The fixture ``store`` is the one of conftest."""
