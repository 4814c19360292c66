"""What the tests of backups share: computers with a home of their own, and what is in their stores."""

import os
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from factorywager.addons.backup.collector import BackupCollector
from factorywager.addons.backup.file import open_backup, write_backup
from factorywager.addons.backup.lines import BackupHeader, encode_backup
from factorywager.addons.backup.restorer import BackupRestorer
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.operations import Operations
from factorywager.operations.dry_run import DryRunOperations
from factorywager.stores.store import Store
from factorywager.stores.vault.store import VaultStore
from harness.backups import KEY

SERVICE = "com.example.tool"


class Computer:
    """One with a home and a store of its own, in this process.

    Args:
        home: is made.
        store: ``None`` for the vault in this home.
    """

    def __init__(self, home: Path, store: Store | None = None, **options: Any) -> None:
        self.home = home
        self.enter()
        self.operations = Operations(store or VaultStore(**options), history=True, timeout=60)

    def enter(self) -> None:
        """Have this process use its home; the environment of each test is put back at its end."""
        os.environ["FACTORYWAGER_HOME"] = str(self.home)

    def put(self, name: str, *values: str, service: str = SERVICE) -> None:
        self.enter()
        for value in values:
            run(self.operations.set(Ref(service, name), Secret(value)))

    def back_up(self, path: Path) -> BackupCollector:
        self.enter()
        gathering = BackupCollector(self.operations)
        write_backup(
            str(path),
            [KEY.public],
            encode_backup(BackupHeader("vault", datetime.now(UTC), "made up"), gathering.collect_items()),
            overwrite=True,
        )
        return gathering

    def restore(self, path: Path, *, dry_run: bool = False) -> BackupRestorer:
        self.enter()
        operations = DryRunOperations(self.operations.store) if dry_run else self.operations
        restoring = BackupRestorer(operations)
        with open_backup(str(path), lambda stanzas: [KEY]) as backup:
            restoring.restore(backup)
        return restoring

    def histories(self) -> dict[Ref, list[str]]:
        """The values of each entry, the oldest first."""
        self.enter()
        found = {}
        for info in run(self.operations.list()):
            ref = Ref(info.service, info.name)
            versions = run(self.operations.versions(ref))
            found[ref] = [run(self.operations.get_version(ref, each.number)).reveal() for each in versions]
        return found
