"""Hides the developer's own keyring from quick tests, their fixtures and their commands, which then use the vault.

Another home directory is not enough: Credential Manager belongs to the account, and a test may unset HOME.
"""

import errno
import os
import sys
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

import pytest

from factorywager.errors import FactoryWagerError
from factorywager.stores.credential_manager import advapi
from factorywager.stores.keychain import frameworks
from factorywager.system.bus.address import session_bus_addresses

from .startup.sitecustomize import hide_keyring_functions

_STARTUP: Final = str(Path(__file__).with_name("startup"))
_user_buses: Final[set[str]] = set()
_is_hidden = True


def is_quick_test(item: pytest.Item) -> bool:
    return not (item.get_closest_marker("external") or item.get_closest_marker("long"))


def is_hidden_from_child(environment: Mapping[str, str]) -> bool:
    return environment.get("PYTHONPATH", "").startswith(_STARTUP)


def pytest_configure() -> None:
    if sys.platform != "win32":
        _user_buses.add(f"/run/user/{os.getuid()}/bus")
    with suppress(FactoryWagerError):
        _user_buses.update(address.path for address in session_bus_addresses())
    sys.addaudithook(_hide_keyring)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item: pytest.Item) -> Iterator[None]:
    is_quick = is_quick_test(item)
    with pytest.MonkeyPatch.context() as patch:
        patch.setitem(globals(), "_is_hidden", is_quick)
        if is_quick and sys.platform != "linux":  # there, a command's environment has no bus
            patch.setenv("PYTHONPATH", _STARTUP, prepend=os.pathsep)
            advapi._advapi.cache_clear()  # an external test may have loaded them
            frameworks.load.cache_clear()
        return (yield)


def _hide_keyring(event: str, arguments: tuple[Any, ...]) -> None:
    if not _is_hidden:
        return
    if event == "socket.connect" and arguments[1] in _user_buses:
        raise FileNotFoundError(errno.ENOENT, "a quick test may not use the developer's session bus")
    hide_keyring_functions(event, arguments)
