"""Concurrent `get_or_create` on a real keyring, which has no atomic create-if-absent."""

import asyncio
import os
from uuid import uuid4

import pytest

from factorywager import AsyncSecrets
from factorywager.blocking import Secrets
from factorywager.testing import caller as kit
from harness.child import start_python
from harness.servers.gnome_keyring import GnomeKeyring

SERVICE = "com.example.making"


@pytest.mark.external
def test_get_or_create_returns_one_value_to_all_threads_and_tasks(keyring: GnomeKeyring) -> None:
    keyring.start()
    made: list[str] = []

    def make() -> str:
        made.append(uuid4().hex)
        return made[-1]

    async def tasks() -> list[str]:
        async with AsyncSecrets("secret-service", service=SERVICE, interactive=False) as secrets:
            return await asyncio.gather(*(secrets.get_or_create("key", make) for _ in range(10)))

    with Secrets("secret-service", service=SERVICE, interactive=False) as secrets:
        threads = [lambda: [secrets.get_or_create("key", make)]] * 10
        got = kit.in_threads([lambda: asyncio.run(tasks()), *threads])
        assert {value for values in got for value in values} == {secrets.get("key")}
    assert len(made) == 1


@pytest.mark.long
def test_get_or_create_returns_one_value_to_all_processes(keyring: GnomeKeyring) -> None:
    keyring.start()
    code = f"""
    from uuid import uuid4
    from factorywager.blocking import Secrets
    secrets = Secrets("secret-service", service={SERVICE!r}, interactive=False)
    secrets.get("key-0")
    print("ready")
    input()
    print("values", *[secrets.get_or_create(f"key-{{number}}", lambda: uuid4().hex) for number in range(10)])
    """
    programs = [start_python(code, {**os.environ, **keyring.bus.env}) for _ in range(5)]
    for program in programs:
        program.wait_for_line("ready")
    for program in programs:
        program.write(b"go\n")
    assert len({program.wait_for_line("values") for program in programs}) == 1
    for program in programs:
        program.stop()
