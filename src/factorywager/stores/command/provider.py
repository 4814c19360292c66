"""Providers for the stores that the user defines in ``stores.toml``, in FactoryWager's configuration directory."""

import os
from typing import TYPE_CHECKING, Any, Final
lazy import tomllib

from factorywager.errors import ArgumentValueError
from factorywager.model.home import config_directory, is_in_closed_home
from factorywager.stores.provider import BUILT_IN_NAMES
from factorywager.system.files.reading import FileKind, read_trusted_file
lazy from factorywager.formats.document import describe_encoding_error
lazy from factorywager.formats.structured.toml_text import describe_toml_error

from .config import StoreCommands, parse_store_commands
lazy from .store import CommandStore, ListingStore

if TYPE_CHECKING:
    from factorywager.model.settings import Settings
    from factorywager.stores.store import Store

FILE: Final = "stores.toml"
_MAX_FILE_SIZE: Final = 1 << 20  # bytes


class CommandProvider:
    """Opens the store of one table."""

    platforms: tuple[str, ...] = ()

    def __init__(self, name: str, commands: StoreCommands) -> None:
        self.name = self.scheme = name
        self.summary = f"runs {commands.get[0]}"
        self._commands = commands

    def open(self, settings: Settings) -> Store:
        return (CommandStore if self._commands.list is None else ListingStore)(self.name, self._commands)


def load_command_providers() -> dict[str, CommandProvider]:
    """The providers of the user's file, by name; none if there is no such file.

    Raises:
        AccessDeniedError: others may write the file, and so would decide what is run.
        ArgumentValueError: it is not TOML, or a table is not usable.
        TooLongError: it is over the limit.
    """
    directory = config_directory()
    path = f"{directory}{os.sep}{FILE}"
    raw = None if directory is None or is_in_closed_home(directory) else read_trusted_file(path, _MAX_FILE_SIZE + 1)
    if raw is None:
        return {}
    FileKind(FILE, _MAX_FILE_SIZE).check_size(path, len(raw))
    try:
        tables: dict[str, Any] = tomllib.loads(raw.decode("utf-8-sig"))
    except (ValueError, RecursionError) as error:
        tables = {}
        what = (
            ": ".join(describe_encoding_error(raw))
            if isinstance(error, UnicodeError)
            else describe_toml_error(str(error))
        )
        raise ArgumentValueError(
            f"{path} is not valid TOML: {what}", hint="see docs/stores/command.md for examples"
        ) from None
    if taken := tables.keys() & BUILT_IN_NAMES:
        raise ArgumentValueError(
            f"{path} defines a store with a built-in name: {min(taken)}", hint="give your store a different name"
        )
    return {name: CommandProvider(name, parse_store_commands(name, table, path)) for name, table in tables.items()}
