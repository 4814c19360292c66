"""`isolated`: keep tests away from the real keyring and from each other, like the ``isolated_secrets`` fixture."""

import os
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, NoReturn
from unittest.mock import patch

from factorywager.blocking import Secrets
from factorywager.errors import UnavailableError
from factorywager.flow import forks
from factorywager.stores.choice import ISOLATED_BUS, end_isolation_in_child, set_isolated_store
from factorywager.stores.memory import ProcessMemory
lazy from factorywager.stores.credential_manager import advapi
lazy from factorywager.stores.keychain.frameworks import Frameworks
lazy from factorywager.stores.vault.store import VaultStore
lazy from factorywager.system.bus.requests import BusCall, ConnectBus

_PREFIX = "FACTORYWAGER_"


class IsolatedSecrets:
    """The in-memory store of an isolated test, and a record of any attempts to reach the real keyring.

    Attributes:
        store: the memory store. It starts empty and is wiped at the end.
        secrets: a blocking `Secrets` object on that store, for setup and assertions.
        home: the directory of the temporary vault used by child processes, which cannot share the memory store.
        attempts: the blocked attempts to reach the keyring.
    """

    def __init__(self, home: Path) -> None:
        self.store = ProcessMemory()
        self.secrets = Secrets(self.store, interactive=False)
        self.home = home
        self.attempts: list[str] = []
        forks.reset_in_child(self)

    def children(self) -> Secrets:
        """Return a `Secrets` object on the vault that child processes use.

        That vault is separate from the memory store: a child only sees the secrets that the test puts there.
        """
        return Secrets(VaultStore(self.home), interactive=False)

    def after_fork(self) -> None:
        """A forked child uses that vault, too."""
        end_isolation_in_child()

    def _reject(self, what: str) -> NoReturn:
        self.attempts.append(what)
        raise UnavailableError(
            f"isolated_secrets blocked this test from accessing {what}",
            hint="select the store by name or with FACTORYWAGER_STORE instead of creating a store object",
        )


@contextmanager
def isolated(home: str | os.PathLike[str] | None = None) -> Iterator[IsolatedSecrets]:
    """Redirect all use of this library to one in-memory store until the block ends. The keyring is not touched.

    Use it in fixtures of any scope, or without pytest. Blocks can be nested: the inner block starts with an empty
    store, and the outer store is used again afterwards. On exit, the environment is restored, which also removes
    variables set by `load`.

    Args:
        home: the directory of the vault for child processes. Defaults to a temporary directory.

    Raises (on exit):
        AssertionError: code in the block tried to reach the keyring.
    """
    with ExitStack() as stack:
        isolated_store = IsolatedSecrets(Path(home or f"{stack.enter_context(TemporaryDirectory())}/vault"))
        stack.enter_context(patch.dict(os.environ))  # which restores it
        for name in [name for name in os.environ if name.startswith(_PREFIX)]:
            del os.environ[name]
        os.environ.update(_environment(isolated_store.home))
        _guard(isolated_store._reject, stack)

        before = set_isolated_store(isolated_store.store)
        try:
            yield isolated_store
        finally:
            set_isolated_store(before)
            isolated_store.store.clear()

    if isolated_store.attempts:
        tried = ", ".join(dict.fromkeys(isolated_store.attempts))
        raise AssertionError(f"this test tried to access {tried}, which isolated_secrets blocked")


def _environment(home: Path) -> dict[str, str]:
    """For child processes: a vault of their own, and no bus."""
    return {
        "FACTORYWAGER_STORE": "vault",
        "FACTORYWAGER_HOME": str(home),
        "FACTORYWAGER_INTERACTIVE": "0",
        "DBUS_SESSION_BUS_ADDRESS": ISOLATED_BUS,
    }


def _guard(reject: Callable[[str], NoReturn], stack: ExitStack) -> None:
    """Close every way from this process to an OS store."""

    async def refuse_awaited(*_: Any) -> NoReturn:
        reject("the session bus")

    for request in (ConnectBus, BusCall):
        stack.enter_context(patch.object(request, "perform", lambda *_: reject("the session bus")))
        stack.enter_context(patch.object(request, "perform_async", refuse_awaited))
    stack.enter_context(patch.object(Frameworks, "__init__", lambda *_: reject("the Keychain")))
    stack.enter_context(patch.object(Frameworks, "check_process", lambda *_: reject("the Keychain")))
    stack.enter_context(patch.object(advapi, "_advapi", lambda: reject("Windows Credential Manager")))
