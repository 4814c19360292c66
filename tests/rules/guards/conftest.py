from contextlib import closing

import pytest

from factorywager.operations import Operations
from factorywager.stores.registry import open_store
from project.dotenv.checkout import Checkout

from .local_user import LocalUser


@pytest.fixture
def ada(monkeypatch):
    return LocalUser(monkeypatch)


@pytest.fixture
def shop(ada):
    """An empty project in ~/shop, whose values are in the user's own store."""
    ada.directory = ada.home / "shop"
    checkout = Checkout(ada.directory)
    with closing(Operations(open_store())) as checkout.operations:
        yield checkout
