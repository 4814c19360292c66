"""The error for an unknown command, with a suggestion.  The typed word is never repeated: it could be a secret."""

from collections.abc import Sequence
from typing import Final

from factorywager.errors import ArgumentValueError
from factorywager.model.suggestions import suggest_name

from .command_tree import TOP_LEVEL, VISIBLE
from .registry import ALIASES, DISPLAY_NAMES, GROUPS, SPELLINGS, get_display_name

# What these commands are called in pass, gopass, chamber, fnox, dotenvx and the shell. Some of the words resemble a
# command that does the opposite, such as `unset` and `set`.
_OTHER_NAMES: Final = {
    "get": "cat decrypt printenv read show view",
    "set": "create generate insert put write update",
    "delete": "del unset",
    "audit show": "log logs",
    "secret move": "move",
    "secret restore": "rollback",
    "secret find": "search",
    "secret otp": "totp",
    "project allow": "trust",
    "project deny": "untrust",
    "ui": "tui",
    "import --undo": "undo",
    "run": "x start",
    "team add": "invite",
    "team key": "join",
    "team push": "share",
    "push": "deploy upload",
    "agent run": "broker proxy",
    "run --sandbox": "sandbox",
    "doctor": "config info",
    "project init": "new",
}
_SYNONYMS: Final = {word: command for command, words in _OTHER_NAMES.items() for word in words.split()}

# Commands that other tools have and this one does not need, each with its hint.
_NOT_NEEDED: Final = {
    **dict.fromkeys(("login", "logout", "signin", "auth"), "there is no account to log in to; start with `fw import`"),
    "daemon": "the daemon starts and stops by itself; set FACTORYWAGER_READY=0 to turn it off",
    "uninstall": "first get your secrets back with `fw import --undo` or `fw store export`, then remove the package",
}
_SUBCOMMAND_SYNONYMS: Final = frozendict({"ls": "list", "rm": "remove", "enable": "on", "disable": "off"})

_SIMILARITY_CUTOFF: Final = 0.8  # difflib's ratio: `improt` is close to `import`, but `reset` is not close to `set`


def make_unknown_command_error(name: str, *, in_help: bool = False) -> ArgumentValueError:
    """The error for a name that the registry does not have.

    Args:
        in_help: the name was given to `fw help`.
    """
    if name in GROUPS:
        hint = f"run `fw {name} --help` to list the subcommands"
        return ArgumentValueError(f"`fw {name}` requires a subcommand", hint=hint)
    if name.lower() in _NOT_NEEDED:
        return ArgumentValueError("unknown command", hint=_NOT_NEEDED[name.lower()])

    group = max((prefix for prefix in GROUPS if name.startswith(f"{prefix} ")), key=len, default="")
    word = name.removeprefix(group).strip().lower()
    closest = _suggest_subcommand(group, word) if group else _suggest_command(word)

    suggestion = ""
    if closest is not None:
        suggestion = (
            f"; did you mean `fw help {closest.partition(' --')[0]}`?" if in_help else f"; did you mean `fw {closest}`?"
        )
    hint = f"run `{f'fw help {group}'.rstrip()}` to list the commands"
    return ArgumentValueError(f"unknown command{suggestion}", hint=hint)


def _suggest_command(word: str) -> str | None:
    if word in _SYNONYMS:
        return _SYNONYMS[word]
    # `backup` for `store backup`; top-level commands come first, so `lsit` becomes `list` and not `team list`
    subcommands = {name.rpartition(" ")[2]: name for name in reversed(VISIBLE) if " " in name}
    subcommands |= {"vault": "store"} | {name: grouped for name, grouped in DISPLAY_NAMES.items() if " " not in name}
    if word in subcommands and word not in TOP_LEVEL:
        return subcommands[word]
    return _find_typo(word, [*TOP_LEVEL, "help"]) or subcommands.get(_find_typo(word, list(subcommands)) or "")


def _suggest_subcommand(group: str, word: str) -> str | None:
    members = [name.rpartition(" ")[2] for name in (*SPELLINGS, *sorted(GROUPS)) if name.rpartition(" ")[0] == group]
    if _SYNONYMS.get(word, "").startswith(f"{group} "):  # `team invite` is not a typo of `team init`
        return _SYNONYMS[word]
    if (closest := _find_typo(_SUBCOMMAND_SYNONYMS.get(word, word), members)) is not None:
        name = f"{group} {closest}"
        return get_display_name(SPELLINGS.get(name, name))
    command = ALIASES.get(word) or _SYNONYMS.get(word, word)
    if group in ("vault", "team") and command in ("get", "set", "list", "delete"):  # they are also stores
        return f"{command} --store {group}"
    return command if command in TOP_LEVEL or command.startswith(f"{group} ") else None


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
