"""Recognize a file into which git has merged two teams that were created apart, and keep the first of them. No I/O."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from factorywager.errors import AccessDeniedError, CorruptError

from .file import STORE, LineNames, TeamFileContents, TeamLine, decode_keys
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

    # An envelope does not name its team, so only a member who can open it can tell which to keep.
    first_keys = {line.key for line in first}
    envelopes = tuple(envelope for envelope in contents.envelopes if _list_key_ids(envelope, identities) & first_keys)
    if not envelopes:
        raise AccessDeniedError(
            f"{contents.name} contains two unrelated teams, and you are not a member of the first",
            hint=f"ask one of its members ({_join_members(first)}) to run `fw team repair`, and to add you",
            store=STORE,
        )

    other_keys = {line.key for team in others for line in team}
    kept: dict[LineNames, list[TeamLine]] = {}
    lost = set()
    for names, lines in contents.lines.items():
        for line in lines:
            if line.key not in other_keys:
                kept.setdefault(names, []).append(line)
            elif is_entry(line.names) and not line.gone:  # a member's line or a deletion holds no secret
                lost.add(f"{'/'.join(line.names)} of the second team")
    return contents._replace(envelopes=envelopes, lines=kept), sorted(lost)


def _split_teams(contents: TeamFileContents) -> list[list[TeamLine]]:
    """Return the member lines of each team, the oldest team first. There is at least one list, which may be empty."""
    if len(contents.envelopes) < 2:  # each team brings its own envelope of keys
        return [[]]

    member_lines = [line for names, lines in contents.lines.items() if len(names) == 1 for line in lines]
    if not member_lines:
        return [[]]

    # A later group is another team only if somebody has added themselves to it, as `fw team init` does.
    oldest, *later = sorted(_group_related_lines(member_lines), key=lambda group: min(line.made for line in group))
    return [oldest, *(group for group in later if any(map(_is_founder, group)))]


def _group_related_lines(lines: Sequence[TeamLine]) -> list[list[TeamLine]]:
    """Group the lines that share a key or an ID, directly or through other lines.

    A line keeps its ID under a new key, and lists those that it replaces, so the keys of one team share IDs.
    """
    groups: list[tuple[set[str], list[TeamLine]]] = []
    for line in lines:
        line_ids = {line.key, line.identity, *line.replaces}
        joined_ids = set(line_ids)
        joined_lines: list[TeamLine] = []
        unrelated = []
        for group_ids, group_lines in groups:
            if group_ids & line_ids:
                joined_ids |= group_ids
                joined_lines += group_lines
            else:
                unrelated.append((group_ids, group_lines))
        groups = [*unrelated, (joined_ids, [*joined_lines, line])]
    return [group_lines for _, group_lines in groups]


def _is_founder(line: TeamLine) -> bool:
    return line.by == line.names[0] and not line.gone


def _join_members(team: Sequence[TeamLine]) -> str:
    return ", ".join(sorted({line.names[0] for line in team if not line.gone}))


def _list_key_ids(envelope: bytes, identities: Sequence[TeamIdentity]) -> set[str]:
    """The keys in an envelope; none if it is not for this user."""
    text = next(filter(None, (identity.open(envelope) for identity in identities)), None)
    return set() if text is None else set(decode_keys(text))
