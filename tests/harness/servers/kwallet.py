"""`KWallet`: the real kwalletd5 on a private bus, without a display, its wallet opened as PAM does at a login."""

import contextlib
import signal

from jeepney import DBusAddress

from ..parts import require
from ..process import Process, eventually
from .bus import Bus, CallError, call
from .daemon import Daemon
from .raw_service import NAME

_OWN_NAME = "org.kde.kwalletd5"
ADDRESS = DBusAddress("/modules/kwalletd5", _OWN_NAME, "org.kde.KWallet")
WALLET = "kdewallet"
# pam_kwallet sends 56 bytes that it derives from the password; any will do, as long as they are always the same.
_KEY = bytes(range(1, 57))

_CONFIG = f"""[Wallet]
Enabled=true
First Use=false
Use One Wallet=true
Default Wallet={WALLET}
Close When Idle=false
Leave Open={{leave_open}}
Prompt on Open=false

[org.freedesktop.secrets]
apiEnabled=true
"""


class KWallet(Daemon):
    """kwalletd5 with its Secret Service and one wallet.

    Without a display (QT_QPA_PLATFORM=offscreen) its dialogs are shown to nobody and never answered.

    Args:
        leave_open: whether a wallet stays open that no program uses any more.

    Attributes:
        file: has the wallet's values; their attributes are in another one.
    """

    collection = f"/org/freedesktop/secrets/collection/{WALLET}"

    def __init__(self, bus: Bus, *, leave_open: bool = True) -> None:
        super().__init__(bus)
        self.file = bus.home / f".local/share/kwalletd/{WALLET}.kwl"
        self._settings = bus.home / ".config/kwalletrc"
        self._leave_open = leave_open
        (self._program,) = require("kwalletd5")

    def start(self, *, unlocked: bool = True) -> KWallet:
        """With its wallet, made when there is none; open, or closed as before a login."""
        if not self.file.exists():
            self._make_wallet()
        self._launch()
        if unlocked:
            self.unlock_without_prompt()
        return self

    def _make_wallet(self) -> None:
        """Wallets are listed as collections only when the daemon starts, so a first life makes one."""
        self._launch()
        self._login()
        self.process.stop(signal.SIGKILL)
        self.bus.wait_for_owner(NAME, owned=False)

    def add_wallet(self, name: str) -> str:
        """Create a second wallet, which is closed, and return its collection."""
        self._ask("pamOpen", "sayi", (name, _KEY, 0))
        self.restart()
        return self.collection.replace(WALLET, name)

    def open_wallet(self, name: str) -> None:
        self._ask("pamOpen", "sayi", (name, _KEY, 0))
        with self.raw() as raw:
            raw.complete(raw.request_unlock(self.collection.replace(WALLET, name)))

    def _launch(self) -> None:
        self._settings.parent.mkdir(exist_ok=True)
        self._settings.write_text(_CONFIG.format(leave_open=str(self._leave_open).lower()))
        self._daemon = Process([self._program], env={**self.bus.env, "QT_QPA_PLATFORM": "offscreen"})
        self.bus.wait_for_owner(NAME)
        self.bus.wait_for_owner(_OWN_NAME)

    def unlock_without_prompt(self) -> None:
        """As a login does; then as the first client: until someone asks, the collection says that it is locked."""
        self._login()
        with self.raw() as raw:
            prompt = raw.request_unlock()
            if prompt != "/":
                with contextlib.suppress(CallError):  # another client's prompt has opened it, and ended ours
                    raw.complete(prompt)
            eventually(lambda: not raw.locked(), "the wallet is open")

    def _login(self) -> None:
        self._ask("pamOpen", "sayi", (WALLET, _KEY, 0))
        assert self.is_open()

    def is_open(self) -> bool:
        return self._ask("isOpen", "s", (WALLET,))[0]

    def ask_for_each_program(self) -> None:
        """Until its next start, a program that does not use the wallet yet must be admitted in a dialog."""
        self._settings.write_text(self._settings.read_text().replace("Prompt on Open=false", "Prompt on Open=true"))
        self._ask("reconfigure", "", ())

    def admits(self, program: str) -> bool:
        return self._ask("open", "sxs", (WALLET, 0, program))[0] >= 0

    def entries(self) -> list[str]:
        """The names in the wallet, also those that the Secret Service has no attributes for."""
        (handle,) = self._ask("open", "sxs", (WALLET, 0, ""))
        (folders,) = self._ask("folderList", "is", (handle, ""))
        return [name for folder in folders for name in self._ask("entryList", "iss", (handle, folder, ""))[0]]

    def lock(self) -> None:
        with self.raw() as raw:
            raw.lock()
            eventually(raw.locked, "the wallet is locked")

    def _ask(self, member: str, signature: str, body: tuple) -> tuple:
        connection = self.bus.connect()
        try:
            return call(connection, ADDRESS, member, signature, body)
        finally:
            connection.close()
