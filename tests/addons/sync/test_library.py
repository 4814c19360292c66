"""`Sync`, in both facades; docs/guides/sync.md has an example that runs."""

import asyncio
from pathlib import Path

import pytest

from factorywager import AsyncSecrets, Sync, blocking
from factorywager.errors import ArgumentError, ConflictError
from factorywager.stores.vault.store import VaultStore

from .machines import SERVICE, fill, held


def test_blocking_sync_plans_applies_and_undoes(tmp_path: Path, other: VaultStore) -> None:
    mine = VaultStore(tmp_path / "home")
    fill(mine, {"a": "1", "old": "2"})
    with blocking.Secrets(mine, service=SERVICE) as here, blocking.Secrets(other) as there:
        sync = blocking.Sync(here, other=there)
        seal = sync.plan().seal
        fill(other, {"b": "3"})
        with pytest.raises(ConflictError, match="out of date"):
            sync.apply(seal=seal)
        assert [each.done for each in sync.apply(seal=sync.plan().seal).changes] == [True] * 3
        fill(mine, {"old": None, "new": "2"})
        (new, old) = sync.apply(prune=True).changes
        assert new.action == "push"
        assert old.action == "delete-there"
        assert old.renamed == "new"
        assert old.done is True
        assert held(other) == {"a": "1", "b": "3", "new": "2"}
        assert sync.undo() == {"new": True, "old": True}
        assert held(other) == {"a": "1", "b": "3", "old": "2"}


def test_async_sync_applies_changes(tmp_path: Path, other: VaultStore) -> None:
    async def work() -> list[tuple[str, str, bool]]:
        sync = Sync(AsyncSecrets(VaultStore(tmp_path / "home"), service=SERVICE), other=AsyncSecrets(other))
        return [(each.name, each.action, each.done) for each in (await sync.apply()).changes]

    fill(other, {"a": "1"})
    assert asyncio.run(work()) == [("a", "pull", True)]


def test_sync_rejects_invalid_arguments(other: VaultStore) -> None:
    secrets = blocking.Secrets(other, service=SERVICE)
    with pytest.raises(ArgumentError, match="cannot sync a service with itself"):
        blocking.Sync(secrets, other=secrets)
    sync = blocking.Sync(secrets, other=blocking.Secrets(other, service="com.example.there"))
    with pytest.raises(ArgumentError, match="a list of names"):
        sync.apply(here="a")
    with pytest.raises(ArgumentError, match="unexpected keyword argument 'prunes'"):
        sync.plan(prunes=True)  # type: ignore[call-arg]
