"""Find the files of a team's restricted profiles. No key is needed.

A restricted profile's entries are in ``factorywager.PROFILE.team``, an ordinary team file with a key of its own. The
main file has a marker for it. Both files keep such notes as tombstones, which older releases preserve and do not show.
"""

import os
import re
from collections.abc import Sequence
from contextlib import suppress
from typing import Final

from factorywager.errors import AccessDeniedError, StoreError
from factorywager.model.ref import TEAM_KEYS_SERVICE

from . import storage
from .file import LineNames, TeamFileContents, decode_team_file

MAIN: Final = ""  # in place of a profile, for the main file
MARKER: Final = "profile/"  # in the main file; its value is the ID of the profile's first key
VOUCHER: Final = "profile-file/"  # in the profile's file; its value shows that a member of the team created the file

_SUFFIX: Final = ".team"
_PROFILE_NAME: Final = re.compile(r"[A-Za-z0-9_.-]{1,100}")


class OutsiderError(AccessDeniedError):
    """The user is in the team, but not in a restricted profile.

    Attributes:
        profile: its name.
    """

    profile = ""


class ProfileKeyError(OutsiderError):
    """The user's key opens some restricted profiles, but not the main file.

    Attributes:
        own_profiles: their names.
    """

    own_profiles: Sequence[str] = ()


def find_profile(service: str) -> str:
    """Return the profile that a service's suffix names, or `MAIN`."""
    _, slash, suffix = service.rpartition("/")
    return suffix if slash and _PROFILE_NAME.fullmatch(suffix) else MAIN


def is_entry(names: LineNames) -> bool:
    """Whether a line is about a secret, rather than a member or a note."""
    return len(names) == 2 and names[0] != TEAM_KEYS_SERVICE


def name_note(kind: str, subject: str) -> LineNames:
    """Return the names of a note's line."""
    return TEAM_KEYS_SERVICE, kind + subject


def list_notes(contents: TeamFileContents, kind: str) -> list[str]:
    """Return the subjects of a file's notes of one kind."""
    notes = [names[1] for names in contents.lines if len(names) == 2 and names[0] == TEAM_KEYS_SERVICE]
    return sorted(note.removeprefix(kind) for note in notes if note.startswith(kind))


def locate_profile_file(main_path: str, profile: str) -> str:
    """Return the path of a profile's file, which may not exist."""
    return f"{main_path.removesuffix(_SUFFIX)}.{profile}{_SUFFIX}"


def is_restricted(main_path: str, main: TeamFileContents, profile: str) -> bool:
    """Whether a profile has a marker or its own file. After an interrupted `restrict`, it has only the file."""
    if not _PROFILE_NAME.fullmatch(profile):
        return False
    if name_note(MARKER, profile) in main.lines:
        return True
    path = locate_profile_file(main_path, profile)
    # Another team's file may have that name.
    return os.path.lexists(path) and name_note(VOUCHER, profile) in _read_if_valid(path).lines


def list_restricted_profiles(main_path: str, main: TeamFileContents) -> list[str]:
    """Return the restricted profiles, sorted by name."""
    directory, name = os.path.split(main_path)
    pattern = rf"{re.escape(name.removesuffix(_SUFFIX))}\.(.+){re.escape(_SUFFIX)}"
    candidates = set(list_notes(main, MARKER))
    with suppress(OSError):
        others = [other for other in os.listdir(directory) if other.endswith(_SUFFIX) and other != name]
        candidates.update(match[1] for other in others if (match := re.fullmatch(pattern, other)))
    return sorted(profile for profile in candidates if is_restricted(main_path, main, profile))


def list_team_files(main_path: str) -> dict[str, str]:
    """Return the paths of a team's files by profile, the main one first. A file may be missing or damaged."""
    profiles = list_restricted_profiles(main_path, _read_if_valid(main_path))
    return {MAIN: main_path} | {profile: locate_profile_file(main_path, profile) for profile in profiles}


def _read_if_valid(path: str) -> TeamFileContents:
    try:
        return decode_team_file(storage.read(path))
    except StoreError:  # whoever opens the file reports it
        return TeamFileContents((), {})
