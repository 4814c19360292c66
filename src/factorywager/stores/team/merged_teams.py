"""Recognize a file into which git has merged two teams that were created apart, and keep the first of them. No I/O."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from ...errors import AccessDeniedError, CorruptError
from .file import STORE, TeamFileContents, TeamLine, decode_keys
from .profiles import is_entry

if TYPE_CHECKING:
    from .identity import TeamIdentity


def reject_merged_teams(contents: TeamFileContents) -> None:
    """Raise `CorruptError` if the file has more than one team."""
    first, *others = _split_teams(contents)
    if others:
        founders = " and ".join(line.by for team in others for line in team if _is_founder(line))
        raise CorruptError(
            f"{contents.name} contains two unrelated teams: {founders} ran `fw team init` on a branch without "
            "the file, and git merged the two",
            hint=f"a member of the first team ({_join_members(first)}) can run `fw team repair` to keep only that one",
            store=STORE,
        )


def keep_first_team(
    contents: TeamFileContents, identities: Sequence[TeamIdentity]
) -> tuple[TeamFileContents, list[str]]:
    """Return the contents without any team that was created later, and the entries of such teams.

    Raises:
        AccessDeniedError: there are several teams, and this user is not in the first.
    """
    first, *others = _split_teams(contents)
    if not others:
        return contents, []
    own_keys = {line.key for line in first}
    envelopes = tuple(each for each in contents.envelopes if _list_key_ids(each, identities) & own_keys)
    if not envelopes:
        raise AccessDeniedError(
            f"{contents.name} contains two unrelated teams, and you are not a member of the first",
            hint=f"ask one of its members ({_join_members(first)}) to run `fw team repair`, and to add you",
            store=STORE,
        )
    other_keys = {line.key for team in others for line in team}
    kept = {names: [line for line in lines if line.key not in other_keys] for names, lines in contents.lines.items()}
    dropped = [line for lines in contents.lines.values() for line in lines if line.key in other_keys]
    lost = {f"{'/'.join(line.names)} of the second team" for line in dropped if is_entry(line.names) and not line.gone}
    lines = {names: each for names, each in kept.items() if each}
    return contents._replace(envelopes=envelopes, lines=lines), sorted(lost)


def _split_teams(contents: TeamFileContents) -> list[list[TeamLine]]:
    """Return the member lines of each team, the oldest team first.

    A line keeps its ID under a new key, and lists those that it replaces, so the keys of one team share IDs.
    """
    if len(contents.envelopes) < 2:
        return [[]]
    groups: list[tuple[set[str], list[TeamLine]]] = []
    for line in (line for names, lines in contents.lines.items() if len(names) == 1 for line in lines):
        ids = {line.key, line.identity, *line.replaces}
        related = [group for group in groups if group[0] & ids]
        groups = [group for group in groups if group not in related]
        members = [each for _, lines in related for each in lines]
        groups.append((ids.union(*(known for known, _ in related)), [*members, line]))
    teams = sorted((lines for _, lines in groups), key=lambda lines: min(line.made for line in lines))
    return [teams[0], *(team for team in teams[1:] if any(map(_is_founder, team)))] if teams else [[]]


def _is_founder(line: TeamLine) -> bool:
    return line.by == line.names[0] and not line.gone


def _join_members(team: Sequence[TeamLine]) -> str:
    return ", ".join(sorted({line.names[0] for line in team if not line.gone}))


def _list_key_ids(envelope: bytes, identities: Sequence[TeamIdentity]) -> set[str]:
    """The keys in an envelope; none if it is not for this user."""
    text = next(filter(None, (identity.open(envelope) for identity in identities)), None)
    return set() if text is None else set(decode_keys(text))
