"""A daemon is recognized by its program, or by how it describes itself."""

import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest

from factorywager.errors import InteractionNotAllowedError
from factorywager.flow import Deadline, blocking
from factorywager.stores.secret_service import daemon as daemons
from factorywager.stores.secret_service.store import SecretServiceStore
from factorywager.stores.store import Terms
from harness.caller import Caller
from harness.servers.bus import Bus
from harness.servers.daemon import Daemon
from harness.servers.gnome_keyring import GnomeKeyring
from harness.servers.keepassxc import KeePassXC
from harness.servers.kwallet import KWallet
from harness.timing import GRACE, under

from .verbs import SERVICE

pytestmark = pytest.mark.external


@pytest.mark.parametrize(
    ("program", "product"), [("kwalletd6", "KWallet"), ("ksecretd", "KWallet"), ("keepassxc", "KeePassXC")]
)
def test_kwallet_and_keepassxc_are_identified_by_their_executable_name(
    program: str, product: str, tmp_path: Path
) -> None:
    cat = shutil.which("cat")
    assert cat is not None
    shutil.copy(cat, tmp_path / program)
    with subprocess.Popen([tmp_path / program], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdin is not None
        assert process.stdout is not None
        process.stdin.write(b"it runs\n")
        process.stdin.flush()
        process.stdout.readline()
        assert daemons.KeyringDaemon.from_pid(process.pid).product == product
        process.stdin.close()


@pytest.mark.parametrize("kind", [GnomeKeyring, KWallet, KeePassXC])
def test_keyring_daemon_works_if_its_executable_has_an_unknown_name(
    kind: type[Daemon], bus: Bus, secrets: Caller, tmp_path: Path
) -> None:
    """As with a Flatpak's proxy, NixOS's wrappers, or a client in a container."""
    daemon: Any = kind(bus)
    hidden = tmp_path / "hidden"
    hidden.symlink_to(daemon._program)
    daemon._program = str(hidden)
    daemon.start()
    try:
        secrets.set(SERVICE, "token", "\ufeffone")
        assert secrets.get(SERVICE, "token") == "\ufeffone"  # Qt's programs strip this mark from what is called text
        store = SecretServiceStore()
        found = {finding.what: finding.detail for finding in blocking.run(store.examine(Terms(Deadline(20), False)))}
        assert ", hidden (" in found["daemon"]
        store.close()
        daemon.lock()
        with under(GRACE), pytest.raises(InteractionNotAllowedError):
            secrets.get(SERVICE, "token")
    finally:
        daemon.stop()


def test_daemon_with_gnome_keyrings_interface_is_not_taken_for_gnome_keyring() -> None:
    """As oo7-daemon does, so that GNOME's settings can change its passwords."""
    imitated = '<node><interface name="org.gnome.keyring.InternalUnsupportedGuiltRiddenInterface"/></node>'
    assert daemons.KeyringDaemon().identify_by_interface(imitated) == daemons.KeyringDaemon()
