"""Fixtures with a `BareHook`."""

import pytest


def _create_hook(runtime):
    from .bare_hook import BareHook  # it needs the `test` extra, and a conftest.py cannot be skipped

    return BareHook(runtime)


@pytest.fixture(params=["node", "python"])
def hook(request):
    return _create_hook(request.param)


@pytest.fixture
def node():
    return _create_hook("node")


@pytest.fixture
def python():
    return _create_hook("python")
