"""A team for tests of the command line: Alice, whose key is in a file, and Bob, of whom nobody has the private key.

`pair` has a project whose entries are kept in step with that team's file.
"""

import pyrage

from .command_line import CommandLine

SOMEBODY = "age1usduegqzu3meqlw2w6jzq7rlp0y0c542jse9409zyvk03fvjqdasutzyyr"


def have_key(command: CommandLine) -> None:
    """Give its user a key that no store keeps."""
    file = command.directory / "identity"
    file.touch(0o600)
    file.write_text(str(pyrage.x25519.Identity.generate()))
    command.env["FACTORYWAGER_TEAM_IDENTITY_FILE"] = str(file)


def begin(command: CommandLine) -> None:
    """A team of two in the command's directory, with one entry, ``token``."""
    have_key(command)
    for line in ("team init alice", f"team add bob {SOMEBODY}", "set token --store team"):
        command.fw(line, stdin="made-up")


def share(command: CommandLine) -> None:
    """A project ``p`` that reads the team file. Only the user has ``MINE``, and only the team has ``THEIRS``."""
    have_key(command)
    (command.directory / "factorywager.toml").write_text('[project]\nname = "p"\n[secrets.MINE]\n[secrets.THEIRS]\n')
    for line in ("team init alice", "set MINE", "set THEIRS --store team"):
        command.fw(line, stdin="made-up")


def pair(command: CommandLine) -> None:
    """A project ``p`` in the command's directory, whose file names the team's as its other store."""
    begin(command)
    text = '[project]\nname = "p"\n[secrets.TOKEN]\n[sync.company]\nstore = "team"\n'
    (command.directory / "factorywager.toml").write_text(text)


def add_profile(command: CommandLine) -> None:
    """A project ``p`` with the profile ``production``."""
    (command.directory / "factorywager.toml").write_text('[project]\nname = "p"\n[profiles.production]\n')


def turn_back(command: CommandLine) -> None:
    """After `begin`: remove Bob, and then restore the file that had him."""
    file = command.directory / "factorywager.team"
    before = file.read_bytes()
    command.fw("team remove bob")
    file.write_bytes(before)
