"""After a rotation no copy of either value is left in the process that did it."""

import os
import secrets as random

import pytest

from factorywager import Secrets
from harness.child import start_python
from harness.memory import occurrences

SERVICE = "com.example.memory"

_CODE = f"""
import sys
from factorywager.blocking import Rotation, Secrets
def step(name):
    print("STEP", name, flush=True)
    sys.stdin.readline()
secrets = Secrets(service={SERVICE!r})
rotation = Rotation(secrets)
with secrets.lease("login") as view:
    step("leased")
assert rotation.rotate("login", "generated", options={{"length": 48}}).state == "done"
step("rotated")
"""


@pytest.mark.long
def test_no_copy_of_either_value_is_left(own_environment: None) -> None:
    environment = {**os.environ, "FACTORYWAGER_STORE": "vault"}
    old = "needle-" + random.token_hex(24)
    with Secrets("vault", service=SERVICE) as own:
        own.set("login", old)
        child = start_python(_CODE, environment)
        try:
            child.wait_for_line("STEP leased")
            assert len(occurrences(child.pid, old.encode())) == 1  # were the search blind, it would find nothing here
            child.write(b"\n")
            child.wait_for_line("STEP rotated")
            new = own.get("login")
            assert new is not None
            assert new != old
            assert (occurrences(child.pid, old.encode()), occurrences(child.pid, new.encode())) == ([], [])
        finally:
            child.stop()
