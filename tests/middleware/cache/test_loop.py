"""Nothing holds up the event loop: while a store keeps everybody waiting, what else runs on the loop goes on.

The store is released by a ticker on that loop, so a loop that waited would wait until the deadline.  By how much the
loop is late is a figure, and `benchmarks/lateness.py` measures it.
"""

import asyncio
from collections.abc import Awaitable, Callable
from pathlib import Path

import pytest

from factorywager import AsyncSecrets
from factorywager.flow import Deadline, asynchronous
from factorywager.model import Ref
from factorywager.stores.store import Terms
from factorywager.stores.vault.store import VaultStore
from harness.servers.gnome_keyring import GnomeKeyring

from .conftest import SERVICE

NAMES = [f"name{number}" for number in range(50)]

_TICKS = 20
_INTERVAL = 0.002  # seconds

Work = Callable[[AsyncSecrets], Awaitable[object]]


async def first_reads(secrets: AsyncSecrets) -> None:
    await asyncio.gather(*(secrets.get(SERVICE, NAMES[number % len(NAMES)]) for number in range(1000)))


async def streams(secrets: AsyncSecrets) -> None:
    async def reader() -> None:
        for name in NAMES:
            await secrets.get(SERVICE, name)

    await asyncio.gather(*(reader() for _ in range(20)))


async def bulk_and_writes(secrets: AsyncSecrets) -> None:
    await asyncio.gather(
        *(secrets.get_many(SERVICE) for _ in range(4)),
        secrets.set_many(SERVICE, dict.fromkeys(NAMES, "x" * 100)),
        secrets.list(SERVICE),
    )


async def held_up(work: Awaitable[object], release: Callable[[], object]) -> None:
    """Do the work, and release what it waits for when a ticker on this loop has ticked."""
    loop = asyncio.get_running_loop()
    ticks = 0

    def tick() -> None:
        nonlocal ticks
        ticks += 1
        if ticks == _TICKS:
            release()
        else:
            loop.call_later(_INTERVAL, tick)

    tick()
    await work
    assert ticks == _TICKS, "the work did not wait for the store"


@pytest.mark.long
@pytest.mark.parametrize("known", [False, True], ids=["unknown items", "known items"])
@pytest.mark.parametrize("work", [first_reads, streams, bulk_and_writes])
def test_frozen_keyring_does_not_block_the_event_loop(keyring: GnomeKeyring, work: Work, known: bool) -> None:
    keyring.start()

    async def main() -> None:
        async with AsyncSecrets("secret-service", interactive=False, timeout=60) as secrets:
            await secrets.set_many(SERVICE, {name: f"value of {name}" for name in NAMES})
            if known:
                await secrets.get_many(SERVICE, NAMES)
            keyring.freeze()
            try:
                await held_up(work(secrets), keyring.thaw)
            finally:
                keyring.thaw()

    asyncio.run(main())


def test_waiting_for_the_vault_write_lock_does_not_block_the_event_loop(tmp_path: Path) -> None:
    other = VaultStore(tmp_path / "vault")

    async def main() -> None:
        async with AsyncSecrets(VaultStore(tmp_path / "vault"), interactive=False, timeout=60) as secrets:
            await secrets.set(SERVICE, "token", "one")
            assert await asynchronous.run(other.get(Ref(SERVICE, "token"), Terms(Deadline(60), False))) is not None
            writing = other.access.writing(Deadline(60))
            writing.__enter__()
            await held_up(secrets.set(SERVICE, "token", "two"), lambda: writing.__exit__(None, None, None))
            assert await secrets.get(SERVICE, "token") == "two"

    asyncio.run(main())
