"""`StoreError.stored` after GNOME Keyring was killed in the middle of a `set_many`: what it acknowledged."""

import threading
from collections.abc import Callable

import pytest

from factorywager import Secrets
from factorywager.errors import StoreError
from harness.caller import Caller
from harness.process import eventually
from harness.servers.gnome_keyring import GnomeKeyring
from harness.servers.raw_service import bun_attributes

from .verbs import SERVICE

pytestmark = pytest.mark.external

NAMES = [f"several-{number:03}" for number in range(200)]


def test_set_many_error_lists_the_writes_acknowledged_before_a_kill(
    keyring: GnomeKeyring, facade: str, open_secrets: Callable[..., Caller]
) -> None:
    keyring.start()
    secrets = open_secrets("secret-service", interactive=False, timeout=60)
    failures: list[StoreError] = []

    def write() -> None:
        try:
            secrets.set_many(SERVICE, {name: f"value of {name}" for name in NAMES})
        except StoreError as error:
            failures.append(error)

    writer = threading.Thread(target=write, daemon=True)
    with keyring.raw() as raw:
        writer.start()
        eventually(lambda: raw.search(bun_attributes(SERVICE, NAMES[5])), "some are written")
    keyring.kill()
    writer.join(60)
    assert not writer.is_alive()
    (error,) = failures
    assert NAMES[0] in error.stored
    assert error.name not in error.stored
    assert len(error.stored) < len(NAMES)
    keyring.start()
    with Secrets("secret-service", interactive=False) as another:
        found = another.get_many(SERVICE, NAMES)
    assert {name: found.get(name) for name in error.stored} == {name: f"value of {name}" for name in error.stored}
