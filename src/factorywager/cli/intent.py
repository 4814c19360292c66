"""`Intent`: what a command's changes mean, for the step that follows them (`Session.finish_changes`)."""

from typing import Final, Literal

from factorywager.model.named_tuple import NamedTuple

type Cause = Literal[
    "edit",  # any change without a cause of its own, such as `set`, `delete` or `team pull`
    "move",  # the values of deleted entries are under other names now
    "protection",  # only the way in which the values are stored changes
    "rotation",  # the new values are the successors of the old ones
    "cleanup",  # a whole service is deleted
    "sync",  # the values are exchanged with a remote
    "restore",  # the values come from a backup
    "import",  # the values come from files
    "undo",  # the imported values go back to their files
    "undo_all",  # the current values go back to the files unchanged, with `--all` or `--only`
]

type Check = Literal[
    # These update the records.
    "record_moves",  # a deleted entry's value lives on elsewhere
    "forget_released",  # a deleted entry no longer belongs to an undone import
    "forget_choices",  # a new value is no longer the one that the user chose over the team's
    "keep_imported",  # an imported value that differs from the team's is personal
    # These ask what `fw run` delivers.
    "delivery",  # would a start reject the new value, or fail to pass it on?
    "remaining_values",  # does another place still have a deleted variable's value?
    "undeclared",  # does the manifest lack a written entry?
    # These name the copies that differ. None of them runs without the first.
    "copies",
    "team_in_dry_run",  # the team's copies are named in a dry run too
    "team_values",  # does the team have another value?
    "team_deletions",  # does the team still have a deleted entry?
    "team_replaced",  # is the new value one that the team has replaced?
    "remotes",
    "hosts",
]

_OF_EDIT: Final[frozenset[Check]] = frozenset(
    {
        "forget_released",
        "forget_choices",
        "delivery",
        "remaining_values",
        "copies",
        "team_in_dry_run",
        "team_values",
        "team_deletions",
        "remotes",
        "hosts",
    }
)
# An undo deletes the user's entries, and must not advise deleting the ones that teammates use.
_OF_FILES: Final[frozenset[Check]] = _OF_EDIT - {"forget_released", "team_deletions"}

_CHECKS: Final[dict[Cause, frozenset[Check]]] = {
    "edit": _OF_EDIT,
    "move": _OF_EDIT | {"record_moves"},
    "protection": _OF_EDIT - {"forget_choices", "hosts"},
    # The successor of a personal value is for the same personal account.
    "rotation": _OF_EDIT - {"forget_choices"},
    # Whoever deletes a whole service needs no advice to delete the other copies.
    "cleanup": _OF_EDIT - {"forget_released", "remaining_values", "copies"},
    # A sync reports on its remote itself.
    "sync": _OF_EDIT - {"team_in_dry_run", "remotes"},
    # A backup is no choice of a value. Each start that it concerns warns of the same.
    "restore": (_OF_EDIT - {"delivery", "team_values"}) | {"undeclared", "team_replaced"},
    "import": _OF_FILES | {"record_moves", "team_replaced", "keep_imported"},
    "undo": _OF_FILES | {"record_moves", "team_replaced"},
    "undo_all": (_OF_FILES - {"hosts"}) | {"record_moves", "team_replaced"},
}


class Intent(NamedTuple):
    """What a command means by the entries that it writes and deletes. Its options return it from `get_intent`.

    Attributes:
        cause: why the entries change, which selects the checks.
        checks_itself: it checks what `run` delivers on its own, or only moves values.
        names_secrets: the user named what changed, unlike in a plain `team pull`.
        chooses_value: the user chooses a value, or brings an earlier one back.
        overrides_team: the user chooses a value in place of the one that `run` has used.
        names_files: its result names the dotenv files that get a line, so no note does.
        names_hosts: it lists the hosts itself, and knows when a push is wrong.
        purges: a deletion includes the previous versions.
        undeclares: the variable leaves the manifest, so no profile gets its value any more.
        prefers_shared_service: it writes to the shared service unless the project's has the entry.
    """

    cause: Cause = "edit"
    checks_itself: bool = False
    names_secrets: bool = False
    chooses_value: bool = False
    overrides_team: bool = False
    names_files: bool = False
    names_hosts: bool = False
    purges: bool = False
    undeclares: bool = False
    prefers_shared_service: bool = False

    def runs(self, check: Check) -> bool:
        """Whether this check follows the command's changes."""
        return check in _CHECKS[self.cause]
