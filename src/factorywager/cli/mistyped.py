"""The error for an unknown command, with a suggestion.  The typed word is never repeated: it could be a secret."""

from __future__ import annotations

from collections.abc import Sequence
from types import MappingProxyType
from typing import Final

from ..errors import ArgumentValueError
from ..model.suggestions import suggest_name
from .registry import FAMILIES, HIDDEN, NAMES

# Names of these commands in pass, gopass, chamber, fnox, dotenvx and the shell.  Some resemble the name of a command
# that does the opposite: `unset` and `set`.
_SYNONYMS: Final = MappingProxyType(
    {
        "cat": "get",
        "cp": "copy",
        "create": "set",
        "decrypt": "get",
        "del": "delete",
        "env": "export",
        "exec": "run",
        "generate": "set",
        "insert": "set",
        "log": "audit show",
        "login": "vault unlock",
        "logout": "vault lock",
        "ls": "list",
        "move": "rename",
        "mv": "rename",
        "printenv": "get",
        "put": "set",
        "read": "get",
        "remove": "delete",
        "rm": "delete",
        "rollback": "restore",
        "search": "find",
        "show": "get",
        "store": "set",
        "totp": "otp",
        "trust": "allow",
        "tui": "ui",
        "undo": "import --undo",
        "unset": "delete",
        "untrust": "deny",
        "write": "set",
        "x": "run",
    }
)
_SUBCOMMAND_SYNONYMS: Final = MappingProxyType({"ls": "list", "rm": "remove", "enable": "on", "disable": "off"})

_SIMILARITY_CUTOFF: Final = 0.8  # difflib's ratio: `improt` is close to `import`, but `reset` is not close to `set`


def make_unknown_command_error(name: str, *, in_help: bool = False) -> ArgumentValueError:
    """The error for a name that the registry does not have.

    Args:
        in_help: the name was given to `fw help`.
    """
    if name in FAMILIES:
        hint = f"run `fw {name} --help` to list the subcommands"
        return ArgumentValueError(f"`fw {name}` requires a subcommand", hint=hint)
    first, _, rest = name.partition(" ")
    family, word = (first, rest) if first in FAMILIES else ("", name)
    closest = _suggest_subcommand(family, word.lower()) if family else _suggest_command(word.lower())
    suggestion = ""
    if closest is not None:
        suggestion = (
            f"; did you mean `fw help {closest.partition(' --')[0]}`?" if in_help else f"; did you mean `fw {closest}`?"
        )
    hint = f"run `fw help {family or '--all'}` to list the commands"
    return ArgumentValueError(f"unknown command{suggestion}", hint=hint)


def _suggest_command(word: str) -> str | None:
    if word in _SYNONYMS:
        return _SYNONYMS[word]
    commands = [*(name for name in NAMES if " " not in name and name not in HIDDEN), *FAMILIES, "help"]
    # `backup` for `vault backup`; commands come first, so `lsit` becomes `list` and not `team list`
    subcommands = {name.partition(" ")[2]: name for name in reversed(NAMES) if " " in name}
    if word in subcommands and word not in commands:
        return subcommands[word]
    return _find_typo(word, commands) or subcommands.get(_find_typo(word, list(subcommands)) or "")


def _suggest_subcommand(family: str, word: str) -> str | None:
    members = [name.removeprefix(f"{family} ") for name in NAMES if name.startswith(f"{family} ")]
    if (closest := _find_typo(_SUBCOMMAND_SYNONYMS.get(word, word), members)) is not None:
        return f"{family} {closest}"
    command = _SYNONYMS.get(word, word)
    if family in ("vault", "team") and command in ("get", "set", "list", "delete"):  # they are also stores
        return f"{command} --store {family}"
    return None


def _find_typo(word: str, names: Sequence[str]) -> str | None:
    """The name of which the word is a slight misspelling or an abbreviation; never `delete` for `undelete`."""
    names = [name for name in names if word not in (f"un{name}", f"de{name}")]
    swapped = [name for name in names if sorted(name) == sorted(word)]
    abbreviated = [name for name in names if len(word) > 2 and name.startswith(word)]
    return (
        next(iter(swapped), None)
        or suggest_name(word, names, cutoff=_SIMILARITY_CUTOFF)
        or next(iter(abbreviated), None)
    )
