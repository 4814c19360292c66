"""`AsyncSecrets` on loops that are not asyncio's own."""

import asyncio
from collections.abc import Awaitable, Callable

import anyio
import pytest
import trio
import uvloop

from factorywager import AsyncSecrets
from factorywager.errors import UnavailableError
from harness.stores import enter_bus

pytestmark = pytest.mark.external


async def _use(store: str) -> None:
    """Writes and reads side by side, and stops one call halfway."""
    async with AsyncSecrets(store, service="com.example.loops", interactive=False) as secrets:
        await asyncio.gather(*(secrets.set(f"n{number}", f"made up {number}") for number in range(8)))
        with anyio.move_on_after(0):
            await secrets.get("n0")
        found = await asyncio.gather(*(secrets.get(f"n{number}") for number in range(8)))
        assert found == [f"made up {number}" for number in range(8)]


def _with_anyio(main: Awaitable[None]) -> None:
    async def awaited() -> None:
        await main

    anyio.run(awaited, backend="asyncio", backend_options={"use_uvloop": True})


@pytest.mark.parametrize("run", [uvloop.run, _with_anyio], ids=["uvloop", "anyio"])
@pytest.mark.parametrize("store", ["vault", "secret-service"])
def test_async_secrets_works_on_uvloop_and_anyio(
    store: str, run: Callable[[Awaitable[None]], None], request: pytest.FixtureRequest, vault: object
) -> None:
    if store == "secret-service":
        enter_bus(request.getfixturevalue)
    run(_use(store))


def test_trio_is_rejected_with_a_hint_to_use_a_thread(vault: object) -> None:
    secrets = AsyncSecrets(service="com.example.loops")

    async def main() -> None:
        await secrets.get("token")

    with pytest.raises(UnavailableError) as refused:
        trio.run(main)
    assert "trio.to_thread.run_sync" in str(refused.value.hint)
