"""What really happened to the team's values and members, and which part of it a checkout contains.

Each change of a team file is committed with an empty file in ``notes/``, so git itself tracks what is on which branch.
A *view* is a set of the changes' numbers: those in a checkout, or those in all checkouts that somebody has used.
"""

from typing import NamedTuple

from .files import PRODUCTION


class Roster(NamedTuple):
    """The members. ``production`` is ``None`` until that profile is restricted."""

    team: frozenset[str]
    production: frozenset[str] | None = None

    def list_readers(self, profile):
        return self.production if profile == PRODUCTION and self.production is not None else self.team


class Change(NamedTuple):
    """One command's effect on the team files.

    Attributes:
        past: the view of the checkout in which it was made.
        values: the new value of each entry that it wrote; ``None`` for a deletion.
        lines: the lines that it encrypted.
        roster: the index of the roster that it made, or 0.
    """

    past: frozenset[int]
    values: dict
    lines: list
    roster: int


class History:
    """All changes, on all branches. Members change on one branch at a time, so the rosters form a sequence.

    Attributes:
        reverted: by a roster's index, its new member, if git has undone the addition. They still have the key.
        undone: the numbers of the changes that `git revert` has undone.
    """

    def __init__(self, founder):
        self.changes = []
        self.rosters = [Roster(frozenset([founder]))]
        self.reverted = {}
        self.undone = set()

    def record(self, folder, values, lines, roster):
        if roster is not None:
            self.rosters.append(roster)
        index = 0 if roster is None else len(self.rosters) - 1
        (folder / "notes").mkdir(exist_ok=True)
        self.changes.append(Change(read_view(folder), values, lines, index))
        (folder / "notes" / str(len(self.changes) - 1)).write_text(f"{len(self.changes)}\n")

    def find_roster_index(self, view):
        return max((self.changes[number].roster for number in view), default=0)

    def find_roster(self, view):
        return self.rosters[self.find_roster_index(view)]

    def has_latest_roster(self, view):
        return self.find_roster_index(view) == len(self.rosters) - 1

    def list_entitled(self, profile, view):
        """Who may read what is written with this view: its members, and later ones, who get all earlier keys."""
        rosters = self.rosters[self.find_roster_index(view) :]
        if rosters[0].production is None:
            return {name for roster in rosters for name in roster.team}
        return {name for roster in rosters for name in roster.list_readers(profile)}

    def list_entries(self, view):
        return sorted({entry for number in view for entry in self.changes[number].values})

    def list_values(self, entry, view):
        """The entry's newest values; there are several if branches changed it without knowing of each other."""
        return {self.changes[number].values[entry] for number in self._list_heads(entry, view)}

    def was_shared(self, entry, value):
        """Whether the entry had this value on any branch, also on one that is gone."""
        return any(change.values.get(entry) == value for change in self.changes)

    def is_replaced(self, entry, value, view):
        was_written = any(self.changes[number].values[entry] == value for number in self._list_writes(entry, view))
        return was_written and value not in self.list_values(entry, view)

    def is_settled(self, entry, view):
        """Whether no other branch changed the entry, or the members, while it got its value."""
        heads = self._list_heads(entry, view)
        others = [number for number in view if self.changes[number].roster]
        return not heads[1:] and all(self._are_ordered(head, other) for head in heads for other in others)

    def _are_ordered(self, one, other):
        return one == other or min(one, other) in self.changes[max(one, other)].past

    def _list_writes(self, entry, view):
        return [number for number in sorted(view) if entry in self.changes[number].values]

    def _list_heads(self, entry, view):
        writes = self._list_writes(entry, view)
        return [number for number in writes if not any(number in self.changes[later].past for later in writes)]


def read_view(folder):
    return frozenset(int(path.name) for path in folder.glob("notes/*"))
