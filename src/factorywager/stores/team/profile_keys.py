"""The main file's list of *profile keys*: keys that are members of restricted profiles, but not of the team. No I/O.

Each is a note under the main file's current key. A removed member holds a profile's key until the removal is finished,
and so could forge a mark in that file, but cannot pass for a profile key here.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from factorywager.errors import ConflictError
from factorywager.model.shell import quote_argument

from .file import STORE, TeamFileContents, TeamLine, join_keys
from .profiles import list_notes, name_note

if TYPE_CHECKING:
    from .unlocked_file import UnlockedTeamFile

_NOTE: Final = "profile-key/"  # followed by the name; the line has the public keys, or none after a removal


def list_profile_keys(main: UnlockedTeamFile) -> dict[str, TeamLine]:
    """Return the profile keys by name, each in the form of a member's line."""
    keys = {}
    for name in list_notes(main.contents, _NOTE):
        names = name_note(_NOTE, name)
        lines = main.list_intact_lines(names)
        # A removal on one branch wins over anything on another, even over a new key for the file.
        replaced = {identity for line in main.contents.lines[names] for identity in line.replaces}
        if lines and all(line.public and line.identity not in replaced for line in lines):
            keys[name] = lines[0]._replace(names=(name,), gone=False)
    return keys


def list_everyone(main: UnlockedTeamFile) -> dict[str, TeamLine]:
    """Return everybody who may be in a restricted profile: the team's members, and the profile keys."""
    return list_profile_keys(main) | main.members(strict=False)


def was_in_team(main: TeamFileContents, publics: Sequence[str]) -> bool:
    """Whether the main file lists one of these keys as a member's or a removed member's. No key is needed."""
    people = (line for names, lines in main.lines.items() if len(names) == 1 for line in lines)
    return any(key in line.public_keys for line in people for key in publics)


def find_dropped_addition(main: TeamFileContents, name: str, publics: Sequence[str], profile: str) -> list[str] | None:
    """Return the arguments of `team add` for a leaver whom nobody has removed; ``None`` for any other.

    A merge with a member's removal leaves an addition under the old key, where it does not count. The removed member
    could have written that line, so the arguments leave it to the user to get the key.
    """
    as_member = main.lines.get((name,), ())
    as_profile_key = main.lines.get(name_note(_NOTE, name), ())
    if any(line.gone for line in as_member) or any(not line.public for line in as_profile_key):
        return None
    if any({*line.public_keys} == {*publics} for line in as_member):
        return [name, "KEY"]
    if any({*line.public_keys} == {*publics} for line in as_profile_key):
        return [name, "KEY", "--profile", profile]
    return None


def check_name_and_keys(main: UnlockedTeamFile, name: str, publics: Sequence[str]) -> None:
    """Raise `ConflictError` unless a name means the same keys in every file, so that removing it removes them all."""
    for other, line in list_everyone(main).items():
        if other == name and {*line.public_keys} != {*publics}:
            raise ConflictError(
                f"{name} is already a member, with another key",
                hint="choose another name; or to change their key, remove and add them again",
                store=STORE,
            )
        if other != name and {*line.public_keys} & {*publics}:
            raise ConflictError(
                f"this key already belongs to {other}",
                hint=f"use the name {quote_argument(other)}, or another key",
                store=STORE,
            )


def add_profile_key(main: UnlockedTeamFile, name: str, publics: Sequence[str]) -> TeamFileContents:
    """Return the main file's contents with a profile key.

    Raises:
        ConflictError: the key was a member's, and so opens the main file in git history.
    """
    if name in list_profile_keys(main):
        return main.contents
    if was_in_team(main.contents, publics):
        raise ConflictError(
            "this key was in the team, so it opens more than one profile in git history",
            hint=f"use a new key; or to give {name} the whole team again, first run this command without `--profile`",
            store=STORE,
        )
    note = TeamLine(name_note(_NOTE, name), public=join_keys(publics), gone=True)
    return main.contents.with_lines([main.build_replacement(note)])


def remove_profile_key(main: UnlockedTeamFile, name: str) -> TeamFileContents:
    """Return the main file's contents without a profile key. It never had the file's key, so that stays."""
    if name not in list_notes(main.contents, _NOTE):
        return main.contents
    return main.contents.with_lines([main.build_replacement(TeamLine(name_note(_NOTE, name), gone=True))])
