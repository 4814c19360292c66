"""`Repository`: projects on disk that share a store, for tests that need dotenv files, apps or nested runs."""

import os
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from factorywager.errors import LockedError
from factorywager.flow import Flow
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret, __version__
from factorywager.model.settings import Settings
from factorywager.operations import Operations
from factorywager.project.dotenv.syntax.header import HEADER
from factorywager.project.nested_runs.inheritance import build_record_variables
from factorywager.project.outcome import ValueOutcome
from factorywager.project.project import load_project
from factorywager.project.resolver import Resolver
from factorywager.stores.memory import MemoryStore
from factorywager.stores.store import Terms
from factorywager.stores.vault.store import VaultStore
from harness.protection import make_unlocker

PROFILES = '[profiles.production]\ninherits = ["default"]\n[profiles.test]\ninherits = ["default"]\n'
STORED_LINE = "# KEY=fw://shop/key"  # what `fw import` leaves in a dotenv file


class LockableStore(MemoryStore):
    """Like a keyring: while it is locked, a read shows a dialog, or fails if dialogs are not allowed."""

    is_locked = False
    dialogs = 0

    def get_many(self, service: str, names: Sequence[str] | None, terms: Terms) -> Flow[dict[str, Secret]]:
        if self.is_locked and not terms.interactive:
            raise LockedError("the store is locked")
        if self.is_locked:
            self.dialogs += 1
        return (yield from super().get_many(service, names, terms))


class Repository:
    """A git repository. Its resolvers see this process's environment.

    Attributes:
        prompts: the entries that each prompt for the passphrase of protected secrets has named.
    """

    def __init__(self, root: Path) -> None:
        self.root = root
        self.store: Any = LockableStore()
        self.operations = Operations(self.store)
        self.prompts: list[Sequence[Ref]] = []
        self.resolvers: list[Resolver] = []
        self.write(".git/HEAD", "")

    def use_vault(self) -> None:
        """Switch to a store that can have protected secrets."""
        self.store = VaultStore(os.environ["FACTORYWAGER_HOME"])
        self.operations = Operations(self.store, unlocker=make_unlocker(self.prompts))

    def write(self, path: str, text: str) -> None:
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(f"{text}\n")

    def add(self, text: str, dotenvs: Mapping[str, str] | None = None, folder: str = "", name: str = "shop") -> None:
        """Write a project's manifest, in which ``text`` continues ``[project]``, and its imported files."""
        table = f"[dotenv]\nfiles = {list(dotenvs)}" if dotenvs else ""
        manifest = f'[project]\nname = "{name}"\nservice = "{name}"\n{text}\n{table}'
        self.write(os.path.join(folder, "factorywager.toml"), manifest)
        for file, lines in (dotenvs or {}).items():
            self.write(os.path.join(folder, file), "\n".join([*HEADER, lines]))

    def set(self, entry: str, value: str) -> None:
        """Store a value as ``SERVICE/NAME``."""
        service, _, name = entry.rpartition("/")
        run(self.operations.set(Ref(service, name), Secret(value)))

    def open(self, folder: str = "", profile: str = "", store: str = "", **options: Any) -> Resolver:
        """Return the resolver of a command with ``--profile`` and ``--store``, which only count as selected."""
        settings = Settings.current(profile=profile, store=store)
        project = load_project(str(self.root / folder), settings.profiles, os.environ, __version__)
        resolver = Resolver(project, self.operations, environment=dict(os.environ), settings=settings, **options)
        self.resolvers.append(resolver)
        return resolver

    def close(self) -> None:
        for resolver in self.resolvers:
            resolver.close()
        self.operations.close()


def enter_run(outer: Resolver | None, values: Mapping[str, str], **options: Any) -> None:
    """Continue as a program to which `fw run` has delivered these values; ``None`` stands for no project."""
    os.environ.update({**values, **build_record_variables(values, outer, **options)})


def reveal(flow: Flow[dict[str, ValueOutcome]]) -> dict[str, str]:
    """Return each variable's value, or else its state in angle brackets."""
    return {
        name: f"<{outcome.state}>" if outcome.value is None else outcome.value.reveal()
        for name, outcome in run(flow).items()
    }
