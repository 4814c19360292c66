"""python-keyring's own tests of a backend, unchanged, over every store."""

import sys
from pathlib import Path

import pytest
from keyring.testing.backend import BackendBasicTests

from factorywager.contrib.keyring import Keyring
from harness.stores import KEEPASSXC, KWALLET, OS_STORE, enter_bus

pytestmark = pytest.mark.external

OTHER_DAEMONS = (KWALLET, KEEPASSXC) if sys.platform == "linux" else ()


@pytest.fixture(autouse=True, params=["memory", OS_STORE, *OTHER_DAEMONS, "vault"])
def store(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """The store that the environment names."""
    kind: str = request.param
    if kind == KEEPASSXC:  # it may ask before it deletes; as it is set up here, it does not
        monkeypatch.setenv("FACTORYWAGER_INTERACTIVE", "1")
    if kind.startswith("secret service"):
        enter_bus(request.getfixturevalue, kind)
        kind = "secret-service"
    monkeypatch.setenv("FACTORYWAGER_STORE", kind.replace(" ", "-"))
    monkeypatch.setenv("FACTORYWAGER_HOME", str(tmp_path))


class TestKeyring(BackendBasicTests):
    """What every backend must do."""

    def init_keyring(self) -> Keyring:
        return Keyring()
