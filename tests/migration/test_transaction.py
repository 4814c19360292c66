"""A value leaves its file only after a new connection has read it back, and a failed migration leaves no draft."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence

import pytest

from factorywager.errors import PlatformError
from factorywager.flow import Flow
from factorywager.flow.progress import Progress
from factorywager.migration.transaction import MigrationPhase
from factorywager.model import Secret
from factorywager.stores.store import Options, Terms
from factorywager.stores.vault.store import VaultStore
from migration.workshop import Workshop

_FILE = "ONE=made-up-1\nTWO=made-up-2\n"


class _TruncatingVault(VaultStore):
    """Stores only the beginning of each value, and reports success."""

    def create_many(
        self, service: str, values: Mapping[str, Secret], terms: Terms, options: Options
    ) -> Flow[Sequence[str]]:
        truncated = {name: Secret(value.reveal()[:4]) for name, value in values.items()}
        return super().create_many(service, truncated, terms, options)


class _UncommittedVault(VaultStore):
    """Keeps new entries in the connection that wrote them, and reports success."""

    def __init__(self, home: str) -> None:
        super().__init__(home)
        self._pending: dict[str, str] = {}

    def create_many(
        self, service: str, values: Mapping[str, Secret], terms: Terms, options: Options
    ) -> Flow[Sequence[str]]:
        self._pending |= {name: value.reveal() for name, value in values.items()}
        return super().create_many(service, {}, terms, options)

    def get_many(self, service: str, names: Sequence[str] | None, terms: Terms) -> Flow[dict[str, Secret]]:
        stored = yield from super().get_many(service, names, terms)
        return stored | {name: Secret(value) for name, value in self._pending.items() if name in (names or ())}


@pytest.mark.parametrize("vault", [_TruncatingVault, _UncommittedVault])
def test_the_file_keeps_values_that_the_store_did_not(on_vault: Workshop, vault: type[VaultStore]) -> None:
    on_vault.file.write_text(_FILE)
    faulty = on_vault._replace(make=lambda: vault(os.environ["FACTORYWAGER_HOME"]))
    with pytest.raises(PlatformError, match="verification failed"):
        faulty.migrate()
    assert on_vault.file.read_text() == _FILE


@pytest.mark.parametrize("phase", [MigrationPhase.DRAFTING, MigrationPhase.STORING, MigrationPhase.VERIFYING])
def test_an_interrupted_migration_leaves_no_draft(on_vault: Workshop, phase: MigrationPhase) -> None:
    def interrupt(progress: Progress) -> None:
        if progress.what is phase:
            raise KeyboardInterrupt

    on_vault.file.write_text(_FILE)
    with pytest.raises(KeyboardInterrupt):
        on_vault.migrate(progress=interrupt)
    assert on_vault.file.read_text() == _FILE
    assert on_vault.left_over() == []
