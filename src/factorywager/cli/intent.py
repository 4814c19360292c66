"""`Intent`: what a command's changes mean, for the step that follows them (`Session.finish_changes`)."""

from __future__ import annotations

from factorywager.model.named_tuple import NamedTuple


class Intent(NamedTuple):
    """What a command means by the entries that it writes and deletes. Its options return it from `get_intent`.

    Attributes:
        checks_itself: it checks what `run` delivers on its own, or only moves values.
        names_secrets: the user named what changed, unlike in a plain `team pull`.
        chooses_value: the user chooses a value, or brings an earlier one back.
        overrides_team: the user chooses a value in place of the one that `run` has used.
        is_import: the values come from files, or go back to them.
        is_undo_all: `import --undo` with ``--all`` or ``--only``, which writes the current values back unchanged.
        is_restore: the values come from a backup.
        is_sync: it exchanges values with a remote, and reports on that itself.
        is_cleanup: it deletes a whole service, so nothing advises deleting the other copies.
        keeps_values: it changes only how the values are stored.
        names_files: its result names the dotenv files that get a line, so no note does.
        is_move: the values of deleted entries are under other names now.
        names_hosts: it lists the hosts itself, and knows when a push is wrong.
        purges: a deletion includes the previous versions.
        undeclares: the variable leaves the manifest, so no profile gets its value any more.
        prefers_shared_service: it writes to the shared service unless the project's has the entry.
    """

    checks_itself: bool = False
    names_secrets: bool = False
    chooses_value: bool = False
    overrides_team: bool = False
    is_import: bool = False
    is_undo_all: bool = False
    is_restore: bool = False
    is_sync: bool = False
    is_cleanup: bool = False
    keeps_values: bool = False
    names_files: bool = False
    is_move: bool = False
    names_hosts: bool = False
    purges: bool = False
    undeclares: bool = False
    prefers_shared_service: bool = False
