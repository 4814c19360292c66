"""A backup for tests of commands, and the key that opens it."""

from typing import Final

from factorywager.formats.age.keys import PrivateKey

from .command_line import CommandLine

KEY: Final = PrivateKey(bytes(range(32)))  # made up
PUBLIC: Final = str(KEY.public)


def back_up(command: CommandLine) -> None:
    """Make the backup ``saved`` of what is in the store, with the file ``key`` beside it."""
    (command.directory / "key").write_text(f"{KEY}\n")
    command.fw("vault backup saved --to", PUBLIC)
