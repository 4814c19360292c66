"""A project with a protected secret, and a search of everything that the store's own key opens."""

import os
from base64 import b64encode
from collections.abc import Iterator, Sequence
from contextlib import closing
from pathlib import Path

from factorywager.addons.backup.file import open_backup
from factorywager.addons.backup.lines import BackupEntry
from factorywager.flow.blocking import run
from factorywager.operations import Operations
from factorywager.records.vaults import list_record_directories, open_record_vault
from factorywager.stores.full_entry import FullEntry
from factorywager.stores.secret_service.store import SecretServiceStore
from factorywager.stores.store import Store
from factorywager.stores.vault.store import VaultStore
from harness import protection
from harness.backups import KEY, PUBLIC
from harness.command_line import CommandLine
from harness.runner import Result
from harness.terminal import at_terminal

SERVICE = "local.shop"
MARK = "sk_live_guarded"  # every value that must stay protected starts with it
FIRST = f"{MARK}_first_4eC39HqLyjWD"
SECOND = f"{MARK}_second_T1zdp7dcXk2m"


class ProtectedProject(CommandLine):
    def __init__(self, directory: Path, store: str = "vault") -> None:
        super().__init__(directory)
        self.store = self.env["FACTORYWAGER_STORE"] = store
        (directory / "key").write_text(f"{KEY}\n")

    def check_output(self, arguments: Sequence[str], result: Result) -> None:
        """No command prints the stored form of a protected value."""
        assert b"fw-protected:" not in result.out + result.err.encode()

    def declare(self, more: str = "") -> None:
        (self.directory / "factorywager.toml").write_text(
            f'[project]\nname = "shop"\nservice = "{SERVICE}"\n[secrets.STRIPE_KEY]\n{more}'
        )
        self.fw("allow")

    def unlock(self, *words: str, answers: tuple[tuple[str, str], ...] = (), **variables: str) -> str:
        """Run a command on a terminal, and return the screen. A second prompt would make it time out."""
        terminal = at_terminal(self, *words, **variables)
        for question, answer in (("assphrase", protection.PASSPHRASE), *answers):
            terminal.expect(question)
            terminal.expect(":", "]")
            terminal.type(f"{answer}\n")
        assert terminal.end() == 0, terminal.screen
        return terminal.screen

    def open_store(self) -> closing[Store]:
        return closing(VaultStore() if self.store == "vault" else SecretServiceStore())

    def protect(self, name: str = "stripe-key", value: str = FIRST) -> None:
        with self.open_store() as store:
            protection.protect(store, SERVICE, name, value)

    def protect_stored(self, *words: str) -> None:
        """Run `fw protect`, with a key that is quick to unlock."""
        with self.open_store() as store:
            protection.create_key(store)
        self.fw("protect", *(words or ["STRIPE_KEY"]), "--yes")

    def reveal(self, name: str = "stripe-key", service: str = SERVICE) -> str:
        """Return the value of an entry, which must be protected."""
        with self.open_store() as store:
            assert protection.read_stored(store, service, name).startswith("fw-protected:")
            return protection.reveal(store, service, name)

    def count_versions(self, name: str) -> int:
        return len(self.fw("history", name, "--json").json())

    def back_up(self, name: str) -> None:
        self.fw("vault backup", name, "--to", PUBLIC)

    def find_exposed(self, *values: str, backups: tuple[str, ...] = ()) -> list[str]:
        """Return the entries, records and files that have `MARK` or one of these values."""
        texts = [text.encode() for text in (MARK, *values)]
        forms = [*texts, *(text.hex().encode() for text in texts), *(b64encode(text)[:16] for text in texts)]
        return [place for place, raw in self._read_all(backups) if any(form in raw for form in forms)]

    def _read_all(self, backups: tuple[str, ...]) -> Iterator[tuple[str, bytes]]:
        with self.open_store() as store:
            operations = Operations(store).internally("test").stored()
            for service in {info.service for info in run(operations.list())}:
                for name, value in run(operations.get_many(service)).items():
                    yield f"{service}/{name}", bytes(value.bytes)
            vaults = [open_record_vault(directory, store) for directory in list_record_directories()]
            for vault in [*vaults, VaultStore()] if self.store == "vault" else vaults:
                with closing(vault):
                    for whole in run(vault.snapshot(operations.terms())):
                        yield from _read_versions(vault.home, whole)
        for name in backups:
            with open_backup(str(self.directory / name), lambda _: [KEY]) as backup:
                for piece in backup.read_items():
                    if isinstance(piece, BackupEntry):
                        yield from _read_versions(name, piece.whole)
        for top in (self.directory, Path(os.environ["HOME"])):
            yield from ((str(path), path.read_bytes()) for path in top.rglob("*") if path.is_file())


def _read_versions(place: str, whole: FullEntry) -> Iterator[tuple[str, bytes]]:
    assert whole.current is not None
    for each in (*whole.former, whole.current):
        yield f"{place}: {whole.ref}", bytes(each.value.bytes)
