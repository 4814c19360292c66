"""Fixtures with a `BareHook`."""

import pytest

from .bare_hook import RUNTIMES, BareHook


@pytest.fixture(params=RUNTIMES)
def hook(request):
    return BareHook(request.param)


@pytest.fixture
def node():
    return BareHook("node")


@pytest.fixture
def python():
    return BareHook("python")
