"""`FakeSecretService`: a mock Secret Service with fault injection, on a private bus."""

import os
import shutil
import subprocess
import tempfile
import threading
from pathlib import Path

from factorywager.testing.waiting import eventually

from .bus import MessageBus
from .daemon import Daemon
from .faults import Fault, Faults
from .keyring import LOGIN, Item, Keyring
from .personality import GNOME_KEYRING, Personality
from .prompts import User
from .server import Server

# Bun's entries on Linux, as every program that shares them finds them.
_SCHEMA = "com.oven-sh.bun.Secret"


class FakeSecretService:
    """A mock Secret Service daemon and session bus, running in a thread of this process.

    Start it with ``with``. Clients that connect to `address` find an empty, unlocked keyring.

    Args:
        personality: the daemon to imitate: `GNOME_KEYRING`, `KWALLET` or `KEEPASSXC`.

    Attributes:
        keyring: the stored items, which survive a restart of the daemon.
        dialogs: one line for each dialog that a user would have seen.
    """

    def __init__(self, personality: Personality = GNOME_KEYRING) -> None:
        self.personality = personality
        self.keyring = Keyring()
        self.dialogs: list[str] = []
        self._user = User.AGREES
        self._faults = Faults()
        self._lock = threading.RLock()
        self._stand_in: subprocess.Popen[bytes] | None = None
        self._directory: Path | None = None
        self._server: Server | None = None
        self.bus = MessageBus(self._make_daemon, self._process, self._faults)

    def __enter__(self) -> FakeSecretService:
        self._directory = Path(tempfile.mkdtemp(prefix="fw-fake-"))  # short: a socket's path may have 107 bytes
        self.bus.start()
        self._server = Server(self.bus, str(self._directory / "bus"), self._lock)
        return self

    def __exit__(self, *exception: object) -> None:
        if self._server is not None:
            self._server.close()
        if self._stand_in is not None:
            self._stand_in.communicate()  # it ends with its input
        if self._directory is not None:
            shutil.rmtree(self._directory)

    @property
    def address(self) -> str:
        """The value for ``DBUS_SESSION_BUS_ADDRESS``."""
        return f"unix:path={self._directory}/bus"

    # --- what goes wrong ----------------------------------------------------------------------

    def arm(self, fault: Fault, member: str | None = None, *, skip: int = 0, times: int | None = None) -> None:
        """Inject a fault; see `Faults.arm`. ``member`` is the D-Bus method, for faults that affect a whole call."""
        with self._lock:
            self._faults.arm(fault, member, skip=skip, times=times)

    def reset(self, personality: Personality | None = None) -> None:
        """Restart with an empty keyring, no faults, and a user who accepts prompts. Connections stay open."""
        with self._lock:
            self.disarm()
            self.user = User.AGREES
            self.keyring = Keyring()
            self.dialogs.clear()
            if personality is not None:
                self.personality = personality
                self._end_stand_in()
            self.bus.activates = True
            self.restart()
            self.bus.calls.clear()

    def disarm(self) -> None:
        """Remove all injected faults."""
        with self._lock:
            self._faults.disarm()

    @property
    def user(self) -> User:
        """How the simulated user responds to a dialog."""
        return self._user

    @user.setter
    def user(self, user: User) -> None:
        with self._lock:
            self._user = user
            if self.bus.daemon is not None:
                self.bus.daemon.prompts.user = user

    # --- the daemon's life --------------------------------------------------------------------

    def kill(self, *, activates: bool = False) -> None:
        """Stop the daemon. With ``activates``, the next call starts a new one."""
        with self._lock:
            self.bus.activates = activates
            self.bus.kill()
        self._nudge()

    def restart(self) -> None:
        """Restart the daemon. The keyring is kept, and sessions are lost."""
        with self._lock:
            self.bus.kill()
            self.bus.start()
        self._nudge()

    def calls(self) -> list[str]:
        """The D-Bus methods called so far, in order."""
        with self._lock:
            return list(self.bus.calls)

    # --- what it holds ------------------------------------------------------------------------

    def put(self, service: str, name: str, value: bytes) -> Item:
        """Add an entry in Bun's format directly to the keyring."""
        with self._lock:
            attributes = {"xdg:schema": _SCHEMA, "service": service, "account": name}
            return self.keyring.add(self.keyring.collections[LOGIN], attributes, value, f"{service}/{name}")

    def values(self, service: str, name: str) -> list[bytes]:
        """Return the values of all items with this service and name."""
        wanted = {"xdg:schema": _SCHEMA, "service": service, "account": name}
        with self._lock:
            return [item.value for _, item in self.keyring.items() if item.matches(wanted)]

    def lock(self, locked: bool = True) -> None:
        """Lock every collection, or unlock them without a prompt."""
        with self._lock:
            for collection in self.keyring.collections.values():
                collection.locked = locked

    # --- internals ----------------------------------------------------------------------------

    def _make_daemon(self, name: str) -> Daemon:
        return Daemon(name, self.personality, self.keyring, self._faults, self._user, self.dialogs)

    def _process(self) -> int:
        """A process with the daemon's name, for clients that look at it; it does nothing."""
        if self._stand_in is None:
            assert self._directory is not None
            program = self._directory / self.personality.program
            if not program.exists():
                program.symlink_to(shutil.which("cat") or os.devnull)
            self._stand_in = subprocess.Popen([program], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)  # noqa: S603 - cat
            comm = Path(f"/proc/{self._stand_in.pid}/comm")
            if comm.exists():  # execve(2) lets the parent go on a moment before the process has its new name
                eventually(lambda: program.name.startswith(comm.read_text().strip()), "the stand-in has its name")
        return self._stand_in.pid

    def _end_stand_in(self) -> None:
        if self._stand_in is not None:
            self._stand_in.communicate()
            self._stand_in = None

    def _nudge(self) -> None:
        if self._server is not None:
            self._server.nudge()
