"""In a Flatpak the session bus is a proxy, which lets a program talk only to what the user has granted."""

import socket
from collections.abc import Callable, Iterator

import pytest

from factorywager.errors import AccessDeniedError, FallbackWarning, UnavailableError
from harness.caller import Caller
from harness.parts import require
from harness.process import Process, eventually
from harness.servers.bus import Bus
from harness.servers.gnome_keyring import GnomeKeyring
from harness.timing import GRACE, under

from .verbs import SERVICE

pytestmark = pytest.mark.external

# What every Flatpak may do, with `flatpak run`.
_PORTALS = ("--call=org.freedesktop.portal.*=*", "--broadcast=org.freedesktop.portal.*=@/org/freedesktop/portal/*")


def _listens(place: str) -> bool:
    with socket.socket(socket.AF_UNIX) as client:
        return client.connect_ex(place) == 0  # the file is there some time before


@pytest.fixture
def enter(filled: GnomeKeyring, monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[..., None]]:
    """Puts this process behind a proxy with more rules than those of every Flatpak."""
    (program,) = require("xdg-dbus-proxy")
    bus: Bus = filled.bus
    place = str(bus.directory / "proxy")
    started = []

    def enter(*rules: str) -> None:
        argv = [program, bus.address, place, "--filter", *_PORTALS, *rules]
        started.append(Process(argv, env=bus.env))
        eventually(lambda: _listens(place), "the proxy listens")
        monkeypatch.setenv("DBUS_SESSION_BUS_ADDRESS", f"unix:path={place}")
        monkeypatch.setenv("container", "flatpak")

    yield enter
    for process in started:
        process.stop()


def test_a_program_with_the_permission_uses_the_keyring(
    enter: Callable[..., None], open_secrets: Callable[..., Caller]
) -> None:
    enter("--talk=org.freedesktop.secrets")
    secrets = open_secrets("auto", interactive=False, cache=60)
    for value in ("two", "three"):
        secrets.set(SERVICE, "token", value)
        assert secrets.get(SERVICE, "token") == value


def test_flatpak_without_keyring_permission_falls_back_to_the_vault(
    enter: Callable[..., None], open_secrets: Callable[..., Caller]
) -> None:
    enter()
    secrets = open_secrets("auto", interactive=False, timeout=60)
    with under(GRACE), pytest.warns(FallbackWarning, match="no keyring service"):
        secrets.set(SERVICE, "token", "two")
    with under(GRACE), pytest.raises(UnavailableError):
        open_secrets("secret-service", interactive=False, timeout=60).get(SERVICE, "token")


def test_flatpak_with_only_see_permission_gets_access_denied_with_a_hint(
    enter: Callable[..., None], open_secrets: Callable[..., Caller]
) -> None:
    enter("--see=org.freedesktop.secrets")
    with under(GRACE), pytest.raises(AccessDeniedError) as caught:
        open_secrets("auto", interactive=False, timeout=60).get(SERVICE, "token")
    assert "Flatpak" in (caught.value.hint or "")
