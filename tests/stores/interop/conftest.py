"""A real GNOME Keyring, started and unlocked, and real Bun beside it."""

import pytest

from harness.bun import Bun
from harness.servers.gnome_keyring import GnomeKeyring


@pytest.fixture
def daemon(keyring: GnomeKeyring) -> GnomeKeyring:
    return keyring.start()


@pytest.fixture
def bun(daemon: GnomeKeyring) -> Bun:
    return Bun(daemon.bus.env)
