"""The stores that the user's own ``stores.toml`` names, in the directory of this program's configuration."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, Any, Final

from ...errors import ArgumentValueError
from ...model.home import config_directory
from ...transports.files.reading import FileKind, read_owned
from ..provider import NAMES
from .lines import StoreCommands, parsed

if TYPE_CHECKING:
    from ...model.settings import Settings
    from ..store import Store

FILE: Final = "stores.toml"
_LONGEST: Final = 1 << 20  # bytes


class CommandProvider:
    """Opens the store of one table."""

    platforms: tuple[str, ...] = ()

    def __init__(self, name: str, commands: StoreCommands) -> None:
        self.name = self.scheme = name
        self.summary = f"runs {commands.get[0]}"
        self._commands = commands

    def open(self, settings: Settings) -> Store:
        from .store import CommandStore, ListingStore

        return (CommandStore if self._commands.list is None else ListingStore)(self.name, self._commands)


def providers() -> dict[str, CommandProvider]:
    """The providers of the user's file, by name; none if there is no such file.

    Raises:
        AccessDeniedError: others may write the file, and so would decide what is run.
        ArgumentValueError: it is not TOML, or a table is not usable.
        TooLongError: it is over the limit.
    """
    directory = config_directory()
    path = f"{directory}{os.sep}{FILE}"
    raw = None if directory is None else read_owned(path, _LONGEST + 1)
    if raw is None:
        return {}
    FileKind(FILE, _LONGEST).check_size(path, len(raw))
    import tomllib

    try:
        tables: dict[str, Any] = tomllib.loads(raw.decode("utf-8-sig"))
    except (ValueError, RecursionError) as error:
        from ...formats.document import not_utf8
        from ...formats.toml_text import cause

        tables = {}
        what = ": ".join(not_utf8(raw)) if isinstance(error, UnicodeError) else cause(str(error))
        raise ArgumentValueError(
            f"{path} is not valid TOML: {what}", hint="see docs/stores/command.md for examples"
        ) from None
    if taken := tables.keys() & NAMES:
        raise ArgumentValueError(
            f"{path} defines a store with a built-in name: {min(taken)}", hint="give your store a different name"
        )
    return {name: CommandProvider(name, parsed(name, table, path)) for name, table in tables.items()}
