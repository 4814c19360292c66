"""Measures by how much reads hold up the event loop: ``python benchmarks/lateness.py``.

A ticker runs on the loop that reads; the longest time by which it was late is printed, the best of five runs.  A loop
that only makes a thousand tasks is measured beside.
"""

# ruff: noqa: T201 - a program for the terminal

import asyncio
import gc
import os
import sys
import tempfile
from collections.abc import Awaitable, Callable
from contextlib import ExitStack
from pathlib import Path

sys.path.insert(1, str(Path(__file__).parent.parent / "tests"))  # the script's own directory comes first

from daemons import Keyring

from factorywager import AsyncSecrets
from factorywager.stores.vault.store import VaultStore

SERVICE = "com.example.lateness"
NAMES = [f"name{number}" for number in range(50)]
INTERVAL = 0.002  # seconds


async def nothing(secrets: AsyncSecrets) -> None:
    await asyncio.gather(*(asyncio.sleep(0) for _ in range(1000)))


async def at_once(secrets: AsyncSecrets) -> None:
    await asyncio.gather(*(secrets.get(SERVICE, NAMES[number % len(NAMES)]) for number in range(1000)))


async def streams(secrets: AsyncSecrets) -> None:
    async def reader() -> None:
        for name in NAMES:
            await secrets.get(SERVICE, name)

    await asyncio.gather(*(reader() for _ in range(20)))


async def bulk(secrets: AsyncSecrets) -> None:
    await asyncio.gather(*(secrets.get_many(SERVICE) for _ in range(4)), secrets.list(SERVICE))


WORK: dict[str, Callable[[AsyncSecrets], Awaitable[None]]] = {
    "1,000 tasks that read nothing": nothing,
    "1,000 reads at once": at_once,
    "20 tasks with 50 reads each": streams,
    "bulk reads and a list": bulk,
}


async def lateness(work: Awaitable[object]) -> float:
    """The longest time by which a ticker was late while ``work`` was done, in seconds."""
    loop = asyncio.get_running_loop()
    latest = 0.0
    over = False

    def tick(due: float) -> None:
        nonlocal latest
        now = loop.time()
        latest = max(latest, now - due)
        if not over:
            loop.call_at(now + INTERVAL, tick, now + INTERVAL)

    gc.freeze()
    tick(loop.time())
    await work
    over = True
    tick(loop.time())
    gc.unfreeze()
    return latest


async def measured(store: VaultStore | str, work: Callable[[AsyncSecrets], Awaitable[None]]) -> float:
    async with AsyncSecrets(store, interactive=False, timeout=60) as secrets:
        await secrets.set_many(SERVICE, {name: f"value of {name}" for name in NAMES})
        return min([await lateness(work(secrets)) for _ in range(5)])


def main() -> None:
    with tempfile.TemporaryDirectory(prefix="fw-lateness-") as directory, ExitStack() as stack:
        os.environ.update(Keyring(stack, 0).env)
        for what, work in WORK.items():
            vault = asyncio.run(measured(VaultStore(Path(directory, "vault")), work))
            service = asyncio.run(measured("secret-service", work))
            print(f"{what}: vault {vault * 1000:.1f} ms, GNOME Keyring {service * 1000:.1f} ms")


if __name__ == "__main__":
    main()
