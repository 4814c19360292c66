"""`KeyModePin`: rejects a vault whose key mode or key file contradicts the user's settings.

An attacker who can write to the vault's directory can replace the vault with one that has the same ID and a known key.
Only something outside that directory can reveal this: a setting, and a marker that the vault once matched it.

``FACTORYWAGER_VAULT_MODE`` needs no marker. The two settings that name files were not enforced before 1.4, so a vault
that has never matched them still opens, with a warning.
"""

import os
from contextlib import suppress
lazy from zlib import crc32

from factorywager.errors import AuthenticationError, BestPracticeWarning, StoreError, warn
from factorywager.model.home import state_directory
from factorywager.model.settings import VAULT_KEY_FILE, VAULT_MODE, VAULT_PASSPHRASE_FILE, describe_origin
from factorywager.system.files.private import create_private, make_private_directory, try_remove

from .home import VaultDirectory
from .wire import STORE, Mode


class KeyModePin:
    """Checks a vault's key mode against ``FACTORYWAGER_VAULT_MODE`` and the key file and passphrase file settings.

    Args:
        home: the vault's directory, which provides the settings.
    """

    def __init__(self, home: VaultDirectory) -> None:
        self._home = home

    def allowed_modes(self) -> tuple[Mode, ...]:
        """The modes that the settings allow; none if they do not limit it.

        Raises:
            ArgumentValueError: the setting ``vault_mode`` names no mode.
        """
        settings = self._home.settings
        if settings.vault_mode:
            return (Mode(settings.vault_mode),)
        return (
            *((Mode.PASSPHRASE,) if settings.vault_passphrase_file else ()),
            *((Mode.KEY_FILE,) if settings.vault_key_file else ()),
        )

    def default_mode(self) -> Mode:
        """The mode of a vault that is made without naming one: the one that the settings require, else a key file."""
        modes = self.allowed_modes()
        return modes[0] if modes else Mode.KEY_FILE

    def check(self, mode: Mode) -> None:
        """Reject a vault of another mode, or warn of it if the settings are not enforced.

        Raises:
            AuthenticationError: the settings name another one, or the key of another one.
        """
        modes = self.allowed_modes()
        if not modes or mode in modes:
            return
        setting_name = self._describe_setting()
        if not self.is_enforced():
            self.warn(f"its key mode is {mode}, so {setting_name} is ignored")
            return
        raise self._make_rejection(
            f"the vault in {self._home.path} uses key mode {mode}, but {setting_name} requires {modes[0]}"
        )

    def check_new(self, mode: Mode) -> None:
        """Reject to make a vault of a mode that the user has excluded.

        Raises:
            AuthenticationError: ``FACTORYWAGER_VAULT_MODE`` names another one.
        """
        if self._home.settings.vault_mode and mode not in self.allowed_modes():
            raise self._make_rejection(
                f"the new vault would use key mode {mode}, but {self._describe_setting()} requires "
                f"{self.default_mode()}"
            )

    def is_enforced(self) -> bool:
        """Return whether the settings are enforced: they specify the mode, or the vault has matched them before."""
        if self._home.settings.vault_mode:
            return True
        marker = self._marker_path()
        return marker is not None and os.path.lexists(marker)

    def warn(self, finding: str) -> None:
        """Warn of a vault that contradicts the settings, and is opened because they are not enforced."""
        warn(
            f"the vault in {self._home.path}: {finding}; if this is unexpected, the vault may have been replaced (set "
            f"{VAULT_MODE.variable} to enforce a key mode)",
            BestPracticeWarning,
        )

    def record_match(self, mode: Mode) -> None:
        """Record that the vault has matched the settings, if they restrict it. From now on they are enforced."""
        marker = self._marker_path()
        if marker is None or mode not in self.allowed_modes() or self.is_enforced():
            return
        with suppress(StoreError, OSError):  # a home that cannot be written to: the settings are not enforced there
            make_private_directory(os.path.dirname(marker))
            create_private(marker, b"")

    def record_change(self, mode: Mode) -> None:
        """Note that the user has made this vault, or has given it this mode: earlier modes do not count."""
        marker = self._marker_path()
        if marker is not None and mode not in self.allowed_modes():
            try_remove(marker)
        self.record_match(mode)

    def _marker_path(self) -> str | None:
        """The empty file that marks the vault in this directory as one that has matched the settings."""
        state = state_directory()
        return state and f"{state}{os.sep}vaults{os.sep}{crc32(os.fsencode(self._home.path)):08x}"

    def _describe_setting(self) -> str:
        settings = self._home.settings
        setting = next(one for one in (VAULT_MODE, VAULT_PASSPHRASE_FILE, VAULT_KEY_FILE) if settings.find(one)[0])
        return describe_origin(setting, settings.find(setting)[1])

    def _make_rejection(self, finding: str) -> AuthenticationError:
        return AuthenticationError(
            finding,
            hint=f"if you changed the key mode, update {self._describe_setting()} too; "
            "otherwise the vault may have been replaced, so compare it with a backup",
            store=STORE,
        )
