"""Reject commands that write to the forwarded store, before they prompt, contact an issuer or save undo data."""

from __future__ import annotations

from typing import Final

from ...stores.forwarded.store import reject_write

_WRITING_COMMANDS: Final = frozenset(
    {
        *("set", "edit", "rename", "delete", "restore", "purge", "protect", "adopt", "rotate", "revoke"),
        *("import", "migrate", "setup", "store-token", "store-db", "generate-jwt"),
        *("sync apply", "sync watch", "sync undo"),
    }
)


def reject_writing_command(command: str) -> None:
    if command in _WRITING_COMMANDS:
        reject_write()
