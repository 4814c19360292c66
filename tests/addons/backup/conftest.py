import os

import pytest


@pytest.fixture(autouse=True)
def home_is_put_back(own_environment: None, monkeypatch: pytest.MonkeyPatch) -> None:
    """A `Computer` changes it."""
    monkeypatch.setenv("FACTORYWAGER_HOME", os.environ["FACTORYWAGER_HOME"])
