"""The AWS Secrets Manager store passes the conformance suite, against moto."""

import pytest

from factorywager.testing import StoreConformance

pytestmark = pytest.mark.long  # moto takes its time for each request


class TestAws(StoreConformance):
    """The fixture ``store`` is the one of conftest."""
