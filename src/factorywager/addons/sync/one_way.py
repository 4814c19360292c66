"""Decide what `fw team push` or `fw team pull` does with one secret, from the three-way merge. No I/O."""

from typing import Literal, NamedTuple

from .merging import EntryChange, SyncAction
from .side import ABSENT, ProtectedState

type Verdict = Literal[
    "add",
    "update",
    "overwrite",  # a change on the target is discarded
    "delete",
    "unchanged",
    "missing",  # only the target has ever had it
    "deleted",  # from the source, and deleting was not requested
    "behind",  # only the target has changed it, or has deleted it
    "conflict",  # also if a newer checkout knows more about it
    "withheld",  # personal or inherited, and not named
    "protected",
    "unreadable",
    "ambiguous",  # stored under more than one name
]


class Transfer(NamedTuple):
    """The direction in which secrets are copied, and what the user allows.

    Attributes:
        is_named: whether the user listed the secrets.
        force: discard the target's changes.
        prune: delete from the target what was deleted from the source.
    """

    is_push: bool
    is_named: bool = False
    force: bool = False
    prune: bool = False

    @property
    def verb(self) -> str:
        """The name of the command."""
        return "push" if self.is_push else "pull"

    def judge_change(self, change: EntryChange, *, is_override: bool = False, is_outdated: bool = False) -> Verdict:
        """Return what happens to an entry.

        Args:
            is_override: whether the user's value was set to replace the one that the team still has.
            is_outdated: whether it is a copy of one that the team has replaced.
        """
        if change.here.unreadable or change.there.unreadable:
            return "protected" if isinstance(change.here, ProtectedState) else "unreadable"
        if change.action is SyncAction.NONE:
            return "unchanged"

        source, target = (change.here, change.there) if self.is_push else (change.there, change.here)
        action = _settle_conflict(change.action, is_override=is_override, is_outdated=is_outdated)
        is_conflict = action is SyncAction.CONFLICT
        # The source is ahead if it alone has changed, so that a two-way sync would copy in the same direction.
        is_ahead = not is_conflict and action.changes_remote == self.is_push
        if source == ABSENT:
            return self._judge_deletion(is_conflict=is_conflict, is_ahead=is_ahead)
        if is_ahead:
            return "add" if target == ABSENT else "update"

        # From here on, copying would discard a change or a deletion on the target.
        if self.force:
            return "add" if target == ABSENT else "overwrite"
        # `fw team pull API_TOKEN` restores a copy that the user has deleted, even without --force.
        if target == ABSENT and self.is_named and not self.is_push:
            return "add"
        return "conflict" if is_conflict else "behind"

    def is_held_when_older(self, verdict: Verdict) -> bool:
        """Whether a verdict, or its advice, would be wrong in a checkout that is older than one the user has used."""
        if verdict == "missing":
            return self.is_named
        return verdict != "unchanged" and not (self.force and self.choose_action(verdict))

    def choose_action(self, verdict: Verdict) -> SyncAction | None:
        """Return the write that a verdict needs, if any."""
        if verdict == "delete":
            return SyncAction.DELETE_THERE if self.is_push else SyncAction.DELETE_HERE
        if verdict in ("add", "update", "overwrite"):
            return SyncAction.PUSH if self.is_push else SyncAction.PULL
        return None

    def _judge_deletion(self, *, is_conflict: bool, is_ahead: bool) -> Verdict:
        if is_conflict:
            return "delete" if self.prune and self.force else "conflict"
        if is_ahead:
            return "delete" if self.prune else "deleted"
        return "missing"


def _settle_conflict(action: SyncAction, *, is_override: bool, is_outdated: bool) -> SyncAction:
    """Return a push or a pull in place of a conflict, if it is known which value has replaced the other."""
    if action is not SyncAction.CONFLICT:
        return action
    if is_override:
        return SyncAction.PUSH
    if is_outdated:
        return SyncAction.PULL
    return SyncAction.CONFLICT
