"""uv: it asks the command ``keyring`` for the password of an index whose URL has a user, as pip does.

Passwords in the URLs of its configuration go to the store.
"""

import tomllib
from collections.abc import Mapping, Sequence
from functools import partial
from typing import Final

from factorywager.errors import ArgumentValueError, CorruptError
from factorywager.flow import Flow

from . import keyring
from .change import Exists, LoginCall, ToolChange, ToolLogin, expect_output, setting_conflict_error
from .index_urls import strip_passwords
from .keyring import MARK
from .logins import StoredLogins

PROGRAM: Final = keyring.PROGRAM
find_setting: Final = keyring.find_setting

_KEY: Final = "keyring-provider"
_INDEX_KEYS: Final = ("index", "url", "index-url", "extra-index-url", "find-links", "publish-url", "check-url")


def paths(environment: Mapping[str, str], home: str, exists: Exists) -> Sequence[str]:
    """The user's configuration, or the one that is named, and the command."""
    # on macOS as on Linux (uv's reference, "Storage")
    directory = environment.get("APPDATA") or environment.get("XDG_CONFIG_HOME") or f"{home}/.config"
    return (
        environment.get("UV_CONFIG_FILE") or f"{directory}/uv/uv.toml",
        keyring.command_path(environment, home, exists),
    )


def change(paths: Sequence[str], texts: Sequence[str | None], places: Sequence[str], program: str) -> ToolChange:
    if places:
        raise ArgumentValueError(
            "uv is set up for all indexes at once", hint="run `fw integrate uv` without further arguments"
        )
    text, logins = strip_passwords(paths[0], texts[0] or "", _INDEX_KEYS, str, ("https:443", "http:80"))
    try:
        provider = tomllib.loads(text).get(_KEY)
    except tomllib.TOMLDecodeError:
        raise CorruptError(f"{paths[0]} is not valid TOML", hint="fix the file, then try again") from None
    if provider not in (None, "subprocess"):
        raise setting_conflict_error(paths[0], f"{_KEY} is already set to {provider}")
    if MARK not in text:
        text = f"{MARK}{'' if provider else f'{_KEY} = {chr(34)}subprocess{chr(34)}{chr(10)}'}{text}"
    return ToolChange((text, keyring.command(paths[1], texts[1], program)), index_logins=logins)


plan_change: Final = partial(keyring.plan_change, "uv", change)


def revert(paths: Sequence[str], texts: Sequence[str | None], logins: StoredLogins) -> Flow[Sequence[str | None]]:
    return keyring.revert(paths, texts, logins, str, "pip")


def calls(login: ToolLogin, paths: Sequence[str], texts: Sequence[str | None]) -> Sequence[LoginCall]:
    return (LoginCall(("keyring", "get", login.entry, login.user), expect_output(login.value)),)
