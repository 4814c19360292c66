"""The environment of a program that `run` starts.

Names and values are bytes, because an environment need not be valid text (environ(7)). The program gets its caller's
variables plus those that `fw` delivers. It never gets FactoryWager's keys or passphrases, variables outside its scope,
or the copies of such values that tools like direnv keep in a variable of their own (a "stash").
"""

import os
import sys
from collections.abc import Collection, Mapping
from typing import Final
lazy from base64 import b64decode
lazy from zlib import decompressobj, error

from factorywager.model.settings import BROKER, BROKER_ENV, PREFIX, SETTINGS, WITHHELD_VARIABLE
lazy from factorywager.formats.classification import find_suspicion

# Variables that programs need to run at all, and others that reveal no secret (POSIX, 8.3; the XDG base directories).
_BASIC_VARIABLES: Final = frozenset(
    b"COLORTERM COLUMNS DISPLAY HOME LANG LINES LOGNAME NO_COLOR PATH PWD SHELL TEMP TERM TMP TMPDIR TZ USER "
    b"WAYLAND_DISPLAY XDG_CACHE_HOME XDG_CONFIG_HOME XDG_DATA_HOME XDG_RUNTIME_DIR XDG_STATE_HOME "
    b"WSL_DISTRO_NAME WSL_INTEROP "
    b"APPDATA COMSPEC HOMEDRIVE HOMEPATH LOCALAPPDATA OS PATHEXT PROGRAMDATA PROGRAMFILES SYSTEMDRIVE SYSTEMROOT "
    b"USERNAME USERPROFILE WINDIR".split()
)

# Variables in which other tools keep their changes to an environment, with values, each in an encoding of its own.
_ENV_SNAPSHOT_VARIABLES: Final = (
    b"DIRENV_DIFF",
    b"__MISE_DIFF",
    b"__MISE_SESSION",
    b"__VARLOCK_ENV",
    b"__FNOX_DIFF",
    b"__FNOX_SESSION",
)

# The shortest value that is looked for in a stash; a shorter one can occur in any text by chance.
_MIN_VALUE_BYTES: Final = 4
_MAX_STASH_BYTES: Final = 1 << 24  # bytes, unpacked

_PREFIX: Final = PREFIX.encode()
_PUBLIC_FW_VARIABLES: Final = frozenset(
    [BROKER.encode(), BROKER_ENV.encode(), *(setting.variable.encode() for setting in SETTINGS if setting.public)]
)


def read_own_environment() -> Mapping[bytes, bytes]:
    """The environment of this process, with the names as `encode_name` has them."""
    if sys.platform == "win32":
        return {os.fsencode(name): os.fsencode(value) for name, value in os.environ.items()}
    else:
        return os.environb


def may_be_filtered_by_agent(parent: int) -> bool:
    """Whether the parent process runs behind the broker, or is an agent that has started us as an MCP server."""
    try:
        with open(f"/proc/{parent}/environ", "rb") as file:
            variables = b"\0" + file.read()
        if f"\0{BROKER_ENV}=".encode() in variables:
            return True
        if "GEMINI_CLI" in os.environ:  # Gemini sets it for its children
            return b"\0GEMINI_CLI=" not in variables
        if "PWD" in os.environ:  # a shell has started us
            return False
        with open(f"/proc/{parent}/comm", "rb") as file:
            return file.read().startswith(b"codex")
    except OSError:  # not Linux, or the parent's environment is private
        return False


def encode_name(name: str) -> bytes:
    """A variable's name as it is compared: on Windows in capitals, which `respell_names` undoes."""
    return os.fsencode(name.upper()) if os.name == "nt" else name.encode("utf-8", "surrogateescape")


def respell_names(variables: dict[bytes, bytes], spellings: Collection[str]) -> dict[bytes, bytes]:
    """The variables as a program gets them: on Windows, spelled as in ``spellings`` or else in our own environment."""
    if sys.platform == "win32":
        from factorywager.system.windows_environment import restore_case  # noqa: PLC0415 - Windows only

        names = restore_case({os.fsdecode(name): os.fsdecode(name) for name in variables}, spellings)
        return {os.fsencode(name): variables[os.fsencode(key)] for name, key in names.items()}
    else:
        return variables


def build_environment(
    parent: Mapping[bytes, bytes],
    given: Mapping[bytes, bytes],
    withheld: Collection[bytes] = (),
    *,
    inherit: bool = True,
) -> dict[bytes, bytes]:
    """All variables of the program.

    Args:
        parent: the caller's environment.
        given: the variables that the program is given; they override the caller's.
        withheld: variables that the program may not see, even if its caller sets them.
        inherit: whether the program gets the caller's environment; without that, only what every program needs.
    """
    variables = {name: value for name, value in parent.items() if _is_passed_on(name) and (inherit or _is_basic(name))}

    # `restore_variables` has taken these from an agent's environment, only so that `fw` can open the store.
    for name in parent.get(WITHHELD_VARIABLE.encode(), b"").split(b","):
        variables.pop(name, None)

    variables.update(given)
    for name in withheld:
        variables.pop(name, None)

    # A tool such as direnv stashes copies of variables in one of its own, where the program could still read them.
    stashes = [name for name in _ENV_SNAPSHOT_VARIABLES if name in variables and name not in given]
    if not stashes:
        return variables

    names = {*given, *withheld}
    withheld_values = [parent.get(name, b"") for name in withheld]
    values = {value for value in (*given.values(), *withheld_values) if len(value) >= _MIN_VALUE_BYTES}
    for stash in stashes:
        if _stash_mentions(variables[stash], names, values):
            del variables[stash]
    return variables


def _is_passed_on(name: bytes) -> bool:
    """Whether the program inherits a variable: of FactoryWager's own, only the public ones are passed on."""
    return not name.startswith(_PREFIX) or name in _PUBLIC_FW_VARIABLES


def _is_basic(name: bytes) -> bool:
    return name in _BASIC_VARIABLES or name.startswith((b"LC_", _PREFIX))


def _stash_mentions(stash: bytes, names: Collection[bytes], values: Collection[bytes]) -> bool:
    """Whether a stash mentions a variable or a value; one that cannot be read may."""
    text = _decompress_stash(stash)
    if text is None or any(value in text for value in values):
        return True
    text = text.upper() if os.name == "nt" else text
    return any(name in text for name in names)


def _decompress_stash(stash: bytes) -> bytes | None:
    """The contents of a stash: JSON as it is, or compressed and in base64, as direnv and mise write it."""
    if stash[:1] in (b"{", b"["):
        return stash
    try:
        compressed = b64decode(stash + b"=" * (-len(stash) % 4), altchars=b"-_" if {*b"-_"} & {*stash} else None)
        decompressor = decompressobj()
        text = decompressor.decompress(compressed, _MAX_STASH_BYTES)
    except ValueError, error:
        return None
    return text if decompressor.eof else None


def looks_secret(name: bytes, value: bytes) -> bool:
    """Whether a variable looks as if its value were a secret."""
    return find_suspicion(name.decode(errors="replace"), value.decode(errors="replace")) is not None
