"""The Google Secret Manager store passes the conformance suite, against a mock server."""

import pytest

from factorywager.testing import StoreConformance

pytestmark = pytest.mark.external


class TestGoogle(StoreConformance):
    """The fixture ``store`` is the one of conftest."""
