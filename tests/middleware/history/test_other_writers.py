"""`fw secret restore` after a program that keeps no versions has written a keyring's entry."""

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import CorruptError, NotFoundError
from harness.in_process import fw
from harness.servers.raw_service import bun_attributes

pytestmark = [pytest.mark.external, pytest.mark.linux("the Secret Service")]

SERVICE = "com.example.history"
TOKEN = f"token --service {SERVICE} --store secret-service"


@pytest.fixture
def library(keyring):
    keyring.start()
    with Secrets("secret-service", service=SERVICE, interactive=False) as secrets:
        for value in ("one", "two"):
            fw(f"set {TOKEN}", stdin=value)
        yield secrets


def test_a_bare_restore_needs_a_version_if_the_replaced_value_was_not_saved(library):
    library.set("token", "three")
    done = fw(f"secret restore {TOKEN}", status=NotFoundError.exit_status)
    assert "was not saved" in done.unwrapped
    assert library.get("token") == "three"

    fw(f"secret restore {TOKEN} 1")
    assert library.get("token") == "one"
    fw(f"secret restore {TOKEN}")
    assert library.get("token") == "three"


def test_a_bare_restore_works_if_the_library_has_written_the_same_value(library):
    library.set("token", "two")
    fw(f"secret restore {TOKEN}")
    assert library.get("token") == "one"


def test_an_emptied_entry_can_be_listed_and_restored(library, keyring):
    with keyring.raw() as raw:
        raw.create(bun_attributes(SERVICE, "token"), b"")
    fw(f"get {TOKEN}", status=CorruptError.exit_status)
    assert [each["version"] for each in fw(f"secret history {TOKEN} --json").json()] == [1]
    fw(f"secret restore {TOKEN}")
    assert library.get("token") == "one"
