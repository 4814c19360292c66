"""How much a warm call does: how many of this library's functions it enters, which is the same on every machine.

The times are in the benchmarks; here is what keeps them.  To enter a function, or to continue a flow, takes 0.05 to
0.1 µs, and two to three times as long right after the wait for a daemon (CPython 3.11, benchmarks/README.md).
"""

import asyncio
from collections import Counter
from collections.abc import Callable, Iterator

import pytest

from factorywager import AsyncSecrets
from factorywager.blocking import Secrets
from factorywager.testing import FakeSecretService
from harness.work import counted

pytestmark = pytest.mark.external

SERVICE = "com.example.work"
NAMES = [f"name-{number}" for number in range(50)]
# Not counted: whether a call fills a slab of locked memory depends on the secrets that earlier tests still hold.
_SLABS = tuple(
    f"model/locked.py:{name}"
    for name in (
        "_SizeClass._offer",
        "_SizeClass._grow",
        "_SizeClass._retire",
        "_sweep",
        "Slab.",
        "_map_anonymous",
        "_lock",
    )
)
_UNCOUNTED = (*_SLABS, "flow/request.py:Deadline._now")  # entered once any earlier test has shown a dialog


def within(most: int, found: list[Counter[str]]) -> None:
    """The least of several, because a reply can come in two pieces."""
    found = [Counter({name: n for name, n in each.items() if not name.startswith(_UNCOUNTED)}) for each in found]
    entered = min(found, key=Counter.total)
    assert 0 < entered.total() <= most, "\n".join(f"{count} {name}" for name, count in entered.most_common())


def does(most: int, act: Callable[[], object]) -> None:
    found: list[Counter[str]] = []
    for _ in range(5):
        with counted(found):
            act()
    within(most, found)


@pytest.fixture
def secrets(monkeypatch: pytest.MonkeyPatch) -> Iterator[Secrets]:
    """A facade that is connected, and knows the paths of fifty entries."""
    with FakeSecretService() as fake:
        monkeypatch.setenv("DBUS_SESSION_BUS_ADDRESS", fake.address)
        with Secrets("secret-service") as secrets:
            secrets.set_many(SERVICE, dict.fromkeys(NAMES, "made-up"))
            assert len(secrets.get_many(SERVICE, NAMES)) == len(NAMES)
            yield secrets


def test_secret_service_get_stays_within_its_call_budget(secrets: Secrets) -> None:
    does(120, lambda: secrets.get(SERVICE, NAMES[0]))


def test_secret_service_get_many_stays_within_its_call_budget(secrets: Secrets) -> None:
    does(1076, lambda: secrets.get_many(SERVICE, NAMES))


def test_secret_service_set_stays_within_its_call_budget(secrets: Secrets) -> None:
    does(293, lambda: secrets.set(SERVICE, NAMES[0], "made-up"))  # with the sync of the keyring's folder


def test_async_secret_service_get_stays_within_its_call_budget(secrets: Secrets) -> None:
    async def main() -> None:
        found: list[Counter[str]] = []
        async with AsyncSecrets("secret-service") as secrets:
            for _ in range(6):  # the first one connects
                with counted(found):
                    await secrets.get(SERVICE, NAMES[0])
        within(135, found)

    asyncio.run(main())


@pytest.mark.parametrize(("store", "most"), [("vault", 76), ("memory", 45)])
def test_vault_and_memory_get_stay_within_their_call_budgets(store: str, most: int) -> None:
    with Secrets(store) as secrets:
        secrets.set(SERVICE, NAMES[0], "made-up")
        does(most, lambda: secrets.get(SERVICE, NAMES[0]))
        secrets.delete(SERVICE, NAMES[0])


def test_cached_get_stays_within_its_call_budget() -> None:
    with Secrets("memory", cache=60) as secrets:
        secrets.set(SERVICE, NAMES[0], "made-up")
        secrets.get(SERVICE, NAMES[0])
        does(3, lambda: secrets.get(SERVICE, NAMES[0]))
        secrets.delete(SERVICE, NAMES[0])
