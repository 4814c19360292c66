"""`isolated`: keeps tests from every OS store and from each other; the fixture ``isolated_secrets`` is the same."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, NoReturn
from unittest.mock import patch

from ..blocking import Secrets
from ..errors import UnavailableError
from ..flow import forks
from ..stores import isolation
from ..stores.memory import ProcessMemory

_PREFIX = "FACTORYWAGER_"

# No transport of the D-Bus Specification: a child process is told that there is no bus, and looks for none elsewhere.
_NO_BUS = "disabled:"


class IsolatedSecrets:
    """One memory store for every way in, and proof that no OS store was touched.

    Attributes:
        store: the memory store; empty at first, wiped at the end.
        secrets: a blocking facade on it, to arrange and to assert with.
        home: the directory of the vault that child processes use, because they cannot share memory; it is temporary.
        attempts: what tried to reach an OS store, and was refused.

    .. versionadded:: 1.4
    """

    def __init__(self, home: Path) -> None:
        self.store = ProcessMemory()
        self.secrets = Secrets(self.store, interactive=False)
        self.home = home
        self.attempts: list[str] = []
        forks.reset_in_child(self)

    def children(self) -> Secrets:
        """A facade on the vault of the child processes: what they have stored, and what they will find.

        It is a store of its own: entries of this process are not in it unless the test puts them there.
        """
        from ..stores.vault.store import VaultStore

        return Secrets(VaultStore(self.home), interactive=False)

    def after_fork(self) -> None:
        """A forked child uses that vault, too."""
        isolation.after_fork()

    def _refuse(self, what: str) -> NoReturn:
        self.attempts.append(what)
        raise UnavailableError(
            f"isolated_secrets blocked this test from accessing {what}",
            hint="select the store by name or with FACTORYWAGER_STORE instead of creating a store object",
        )


@contextmanager
def isolated(home: str | os.PathLike[str] | None = None) -> Iterator[IsolatedSecrets]:
    """One memory store for every way into this library, until the block ends; no OS store is touched.

    For fixtures of any scope, and for tests without pytest.  Blocks may be nested: the inner one begins with an empty
    store, and the outer one's serves again afterwards.  The end restores the environment, with what `load` has set.

    Args:
        home: where the vault of child processes is made; by default a temporary directory.

    Raises (at the end):
        AssertionError: something tried to reach an OS store all the same.

    .. versionadded:: 1.4
    """
    with ExitStack() as stack:
        made = IsolatedSecrets(Path(home or f"{stack.enter_context(TemporaryDirectory())}/vault"))
        stack.enter_context(patch.dict(os.environ))  # which restores it
        for name in [name for name in os.environ if name.startswith(_PREFIX)]:
            del os.environ[name]
        os.environ.update(_environment(made.home))
        _guard(made._refuse, stack)
        before = isolation.begin(made.store)
        try:
            yield made
        finally:
            isolation.begin(before)
            made.store.clear()
    if made.attempts:
        tried = ", ".join(dict.fromkeys(made.attempts))
        raise AssertionError(f"this test tried to access {tried}, which isolated_secrets blocked")


def _environment(home: Path) -> dict[str, str]:
    """For child processes: a vault of their own, and no bus."""
    return {
        "FACTORYWAGER_STORE": "vault",
        "FACTORYWAGER_HOME": str(home),
        "FACTORYWAGER_INTERACTIVE": "0",
        "DBUS_SESSION_BUS_ADDRESS": _NO_BUS,
    }


def _guard(refuse: Callable[[str], NoReturn], stack: ExitStack) -> None:
    """Close every way from this process to an OS store."""
    from ..stores.credential_manager import advapi
    from ..stores.keychain.frameworks import Frameworks
    from ..transports.bus.requests import Call, Connect

    async def refuse_awaited(*_: Any) -> NoReturn:
        refuse("the session bus")

    for request in (Connect, Call):
        stack.enter_context(patch.object(request, "perform", lambda *_: refuse("the session bus")))
        stack.enter_context(patch.object(request, "perform_async", refuse_awaited))
    stack.enter_context(patch.object(Frameworks, "__init__", lambda *_: refuse("the Keychain")))
    stack.enter_context(patch.object(Frameworks, "check_process", lambda *_: refuse("the Keychain")))
    stack.enter_context(patch.object(advapi, "_advapi", lambda: refuse("Windows Credential Manager")))
