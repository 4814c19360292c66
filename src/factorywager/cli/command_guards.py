"""Reject the commands that are disabled behind the broker, or with the forwarded store."""

from __future__ import annotations

from typing import Final, NoReturn

from ..errors import AccessDeniedError

_WRITING_COMMANDS: Final = frozenset(
    {
        *("set", "edit", "rename", "delete", "restore", "purge", "protect", "adopt", "rotate", "revoke"),
        *("import", "migrate", "store-token", "store-db", "generate-jwt"),
        *("sync apply", "sync watch", "sync undo", "team push", "team pull", "push"),
    }
)


def reject_writing_command(command: str) -> None:
    """Reject a write to the forwarded store before the command prompts, contacts an issuer or saves undo data."""
    if command in _WRITING_COMMANDS:
        from ..stores.forwarded.store import reject_write

        reject_write()


# Commands that give a value to their caller, or decide what it may do.
_REVEALING_COMMANDS: Final = frozenset(
    {"get", "get-db", "get-token", "export", "env-file", "inject", "otp", "edit", "ui", "ssh", "forward"}
)
_REVEALING_OPTIONS: Final = {
    **dict.fromkeys(("list", "set", "generate-jwt"), ("show",)),
    **dict.fromkeys(("import", "migrate"), ("undo",)),  # which write the values back to files
    "vault backup": ("sheet", "split"),
}
_POLICY_COMMANDS: Final = frozenset({"allow", "rule add", "rule remove", "project remove", "team push", "push"})


def check_command_allowed(command: str, options: object, typed: str) -> None:
    """Refuse commands that a program behind the broker must not use.  This prevents accidents, and nothing more.

    Raises:
        AccessDeniedError: it is one of them.
    """
    giving = [f"--{name}" for name in _REVEALING_OPTIONS.get(command, ()) if getattr(options, name)]
    if command in _REVEALING_COMMANDS or giving:
        _reject(
            " ".join([typed, *giving]),
            "is disabled under `fw agent run` because it would reveal secrets",
            "use the placeholder in the environment variable; the broker replaces it in allowed requests",
        )
    if command in _POLICY_COMMANDS:
        _reject(
            typed,
            "is disabled under `fw agent run`",
            "run it in another terminal; if you are an agent, ask the user to do so",
        )


def _reject(command: str, why: str, hint: str) -> NoReturn:
    raise AccessDeniedError(f"`fw {command}` {why}", hint=hint)
