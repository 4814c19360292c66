from __future__ import annotations

import pytest

from .user import User, start_machine


@pytest.fixture(params=["secret-service", "vault"])
def store(request):
    """The store that `auto` must choose; no test here names it to the program."""
    return request.param


@pytest.fixture
def user(request, store, tmp_path):
    if store == "vault":
        yield User(tmp_path / "ada")
        return
    bus = request.getfixturevalue("keyring").start().bus
    link = start_machine()[1] / "bus"
    link.symlink_to(bus.address.partition("path=")[2].partition(",")[0])
    yield User(tmp_path / "ada", bus)
    link.unlink()
