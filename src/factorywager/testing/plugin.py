"""The pytest plugin. It imports nothing until one of its fixtures is used.

pytest reads every name of a plugin, which would resolve a `lazy` import.
"""

from collections.abc import Callable, Iterator
from contextlib import ExitStack
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from .isolation import IsolatedSecrets
    from .secret_service import FakeSecretService, Personality


@pytest.fixture
def fake_secret_service(monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[..., "FakeSecretService"]]:  # noqa: UP037 - pytest 8 evaluates it, and it needs an extra
    """A function that starts a `FakeSecretService` and makes it the session bus until the test ends.

    Pass it the daemon to imitate, such as `KWALLET`. The default is GNOME Keyring. If no store is named,
    it also selects this one.
    """
    with ExitStack() as stack:

        def start(personality: Personality | None = None) -> FakeSecretService:
            from factorywager.model.settings import Settings  # noqa: PLC0415 - see the module's docstring

            from .secret_service import GNOME_KEYRING, FakeSecretService  # noqa: PLC0415 - the `testing` extra

            fake = stack.enter_context(FakeSecretService(personality or GNOME_KEYRING))
            monkeypatch.setenv("DBUS_SESSION_BUS_ADDRESS", fake.address)
            if Settings.current().named_store is None:  # the developer's own default may be the real vault
                monkeypatch.setenv("FACTORYWAGER_STORE", "secret-service")
            return fake

        yield start


@pytest.fixture
def isolated_secrets(tmp_path_factory: pytest.TempPathFactory) -> Iterator["IsolatedSecrets"]:  # noqa: UP037 - pytest 8 evaluates it
    """Redirect all use of FactoryWager to one in-memory store until the test ends. The keyring is not touched.

    Child processes get an empty vault in pytest's temporary directory instead; see `IsolatedSecrets`. For another
    scope, use `factorywager.testing.isolated` in your own fixture.
    """
    from .isolation import isolated  # noqa: PLC0415 - see the module's docstring

    try:
        with isolated(tmp_path_factory.mktemp("secrets") / "vault") as isolated_store:
            yield isolated_store
    except AssertionError as error:
        pytest.fail(str(error), pytrace=False)
