"""Locate the vault's directory and the platform's directories for state, caches and configuration.

Linux and other Unix systems follow the XDG Base Directory Specification, which ignores relative paths.
"""

import os
import sys
from collections.abc import Mapping
from typing import Final

from factorywager.errors import UnavailableError

from .settings import Settings
lazy from .windows_home import choose_folder_in_profile, ensure_unredirected_folder


def user_home() -> str | None:
    """The user's home directory, absolute; ``None`` if there is none.

    ``HOME``, unless it is empty or relative: `os.path.expanduser` makes the root directory of an empty one, and of a
    relative one a folder below the working directory.  Then the system's list of users (getpwuid(3)).
    """
    if sys.platform == "win32":
        expanded = os.path.expanduser("~")
        return expanded if os.path.isabs(expanded) else None
    home = os.environ.get("HOME", "")
    if not home.startswith("/"):
        try:
            import pwd  # noqa: PLC0415 - not on Windows

            home = pwd.getpwuid(os.getuid()).pw_dir
        except ImportError, KeyError:
            return None
    return home if home.startswith("/") else None


_STORE: Final = "vault"


def default_vault_directory(settings: Settings | None = None) -> str:
    """The directory of the user's vault: the setting ``home``, or else the platform's place for a user's data.

    Args:
        settings: by default, this process's.

    Raises:
        UnavailableError: the user has no home directory.
    """
    configured = (settings or Settings.current()).home
    # The setting may come from a place where no shell expands the tilde.
    if configured == "~" or (configured and configured.startswith(("~/", f"~{os.sep}"))):
        configured = _require_user_home() + configured[1:]
    try:
        # Not `identify_path`: the names of a vault's pin and backups contain a digest of this spelling.
        return os.path.realpath(configured or _data_directory(os.environ) or _require_user_home())  # noqa: TID251
    except OSError as error:  # a relative path, and the working directory is gone
        raise UnavailableError(
            f"cannot determine the vault directory: {(error.strerror or 'unknown error').lower()}",
            hint="set FACTORYWAGER_HOME to an absolute path",
            store=_STORE,
        ) from None


def vault_directory_without_env() -> str:
    """What `default_vault_directory` is for a process that has no variables but HOME.

    Raises:
        UnavailableError: the user has no home directory.
    """
    return _data_directory({}) or _require_user_home()


def records_directory(kind: str, store: str) -> str:
    """Return the directory that holds one kind of records about a store's secrets.

    Args:
        kind: the kind of records, such as ``migrations`` or ``history``.

    Raises:
        UnavailableError: the user has no home directory.
    """
    return f"{default_vault_directory()}{os.sep}{kind}{os.sep}{store}"


def _require_user_home() -> str:
    home = user_home()
    if home is None:
        raise UnavailableError(
            "cannot determine the vault directory: the current user has no home directory",
            hint="set FACTORYWAGER_HOME to a directory that you own",
            store=_STORE,
        )
    return home


def data_home(environment: Mapping[str, str] = os.environ) -> str:
    """Where programs keep a user's data, on Linux the keyrings among them; empty without a home."""
    return os.path.dirname(_data_directory(environment) or "")


def start_hooks_directory(environment: Mapping[str, str] = os.environ) -> str:
    """Where the start hooks keep their files; empty without a home. Unless it exists, no hook gets anything."""
    data = _data_directory(environment)
    return os.path.join(data, "start-hooks") if data else ""


def _data_directory(environment: Mapping[str, str]) -> str | None:
    return _directory("XDG_DATA_HOME", ".local/share", "Application Support", environment)


def state_directory(environment: Mapping[str, str] = os.environ) -> str | None:
    """For data that outlives the program and is not configuration: notices, permissions; ``None`` without a home."""
    return _directory("XDG_STATE_HOME", ".local/state", "Application Support", environment)


def cache_directory(environment: Mapping[str, str] = os.environ) -> str | None:
    """For data that can be made anew at any time; ``None`` without a home."""
    return _directory("XDG_CACHE_HOME", ".cache", "Caches", environment)


def config_directory(environment: Mapping[str, str] = os.environ) -> str | None:
    """For files that a person writes; ``None`` without a home."""
    return _directory("XDG_CONFIG_HOME", ".config", "Application Support", environment)


def is_in_closed_home(directory: str) -> bool:
    """Whether even the parent of one of these directories is out of reach, as with systemd's ``ProtectHome``."""
    try:
        os.stat(os.path.dirname(directory))
    except OSError as error:
        return isinstance(error, PermissionError)
    return False


def _directory(variable: str, home_subdir: str, macos_subdir: str, environment: Mapping[str, str]) -> str | None:
    home = user_home()
    if os.name == "nt":
        local_app_data = environment.get("LOCALAPPDATA", "")
        if os.path.isabs(local_app_data):
            return ensure_unredirected_folder(local_app_data)
        return home and choose_folder_in_profile(home)
    base: str | None
    if sys.platform == "darwin":
        base = home and f"{home}/Library/{macos_subdir}"
    else:
        base = environment.get(variable, "")
        if not base.startswith("/"):
            base = home and f"{home}/{home_subdir}"
    return base and f"{base}{os.sep}factorywager"


def shorten_path(path: str) -> str:
    """A path for people, with ``~`` for the home directory."""
    home = (user_home() or "").rstrip(os.sep)
    return "~" + path[len(home) :] if home and (path + os.sep).startswith(home + os.sep) else path
