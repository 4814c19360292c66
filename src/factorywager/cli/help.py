"""Help output, and the handling of command lines without a command. Listing the commands imports none of them."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from typing import Final

from ..errors import ArgumentValueError
from .mistyped import unknown_command
from .output import name_program, say, write
from .reader import CommandLine
from .registry import FAMILIES, FORMER, GROUPS, HIDDEN, NAMES, CommandModule, load
from .terminal.width import columns, wrapped

_COLUMNS: Final = "   "  # separates two columns in a command's docstring

_ABOUT: Final = """\
FactoryWager (fw) keeps your development secrets in the system keyring or an encrypted vault instead of .env files.
"""

_RUN: Final = {"run -- npm start": "run your app with its secrets"}

# The two commands of a folder, by its contents.
_FIRST: Final = {
    "a project": {"setup": "enter the secrets that are missing"} | _RUN,
    "a .env file": {"import": "move the secrets out of .env"} | _RUN,
}

_DAILY: Final = {
    "set, get, list": "store, print and list secrets",
    "ui": "browse and manage secrets in a terminal UI",
    "status": "show the secrets that need attention",
    "check, setup": "check a project's variables; enter missing values",
    "checkup": "find the plaintext credentials on this computer",
    "scan, rotate": "find plaintext copies; replace a secret",
    "doctor": "diagnose problems with your setup",
}

_MORE: Final = "Run `fw help --all` for all commands, or `fw help COMMAND` for details."

_USAGE: Final = "usage: fw COMMAND [OPTIONS]\n"

_END: Final = """\
Common options: --service, --store, --json, --timeout, --no-input, --color and --quiet. Run `fw help COMMAND` for
details on a command. To enter a secret, pipe it in or type it at the prompt.
"""


def answer(line: CommandLine) -> int:
    """Handle ``--help``, ``--version`` and ``help``. Any other line without a command is an error."""
    if {"-h", "--help"} & set(line.arguments) and (not line.command or line.command in FAMILIES):
        return _help([line.command] if line.command else [], line.arguments)
    if line.arguments[:1] in (["--version"], ["-V"]) and not line.command:
        from .commands.version import text

        write(text().encode() + b"\n")
        return 0
    if line.command == "help":
        return _help([word for word in line.arguments if not word.startswith("-")], line.arguments)
    if not line.arguments and (not line.command or line.command in FAMILIES):
        say(name_program(family(line.command) if line.command else screen()), end="")
        return ArgumentValueError.exit_status
    if not line.command:
        raise ArgumentValueError("missing command", hint="run `fw help --all` to list the commands")
    raise unknown_command(line.command)


def _help(words: Sequence[str], options: Sequence[str]) -> int:
    """Serve ``factorywager help [--all] [COMMAND]``."""
    name = " ".join(words)
    if name in NAMES or name in FORMER:
        return explain(f"fw {name}", load(name))
    if name and name not in FAMILIES:
        raise unknown_command(name, explained=True)
    write(name_program(family(name) if name else everything() if "--all" in options else screen()).encode())
    return 0


def screen() -> str:
    """Return the short help for newcomers, which fits a terminal of 80 columns and 24 lines."""
    from ..project.location import here, may_have_project

    title, first = "Get started, in a project with a .env file", _FIRST["a .env file"]
    if may_have_project(here()):
        title, first = "In this project", _FIRST["a project"]
    elif os.path.lexists(".env"):
        title = "Get started with the .env file in this directory"
    commands = {f"fw {words}": summary for words, summary in first.items()}
    return "\n".join([reflowed(_ABOUT), _group(title, commands), _group("Common commands", _DAILY), reflowed(_MORE)])


def everything() -> str:
    """All commands with their summaries; a family has one line."""
    groups = {
        title: {name: summary for name, summary in commands.items() if " " not in name and name not in HIDDEN}
        for title, commands in GROUPS.items()
    }
    parts = [_group(title, commands) for title, commands in groups.items() if commands]
    parts.insert(-1, _group("Command groups (see `fw help GROUP`)", FAMILIES))
    return "\n".join([_USAGE, *parts, reflowed(_END)])


def family(first: str) -> str:
    """The commands whose name begins with this word."""
    commands = {name: summary for group in GROUPS.values() for name, summary in group.items()}
    members = {name: summary for name, summary in commands.items() if name.startswith(f"{first} ")}
    usage = "\n".join(wrapped(f"usage: fw {first} COMMAND [OPTIONS]", columns(), 8))
    return "\n".join([f"{usage}\n", _group(FAMILIES[first][0].upper() + FAMILIES[first][1:], members), reflowed(_END)])


def _group(title: str, rows: Mapping[str, str]) -> str:
    """Rows in two columns below their title, or each summary below its name if the terminal is too narrow."""
    left = max(15, *map(len, rows))
    beside = left + max(map(len, rows.values())) < columns() - 4 or left < columns() // 2 - 4
    lines = wrapped(f"{title}:", columns(), 2)
    for name, summary in rows.items():
        if beside:
            lines += wrapped(f"  {name:<{left}}  {summary}", columns(), left + 4)
        else:
            lines += wrapped(f"  {name}", columns(), 4) + wrapped(f"    {summary}", columns(), 4)
    return "\n".join(lines) + "\n"


def reflowed(text: str) -> str:
    """Paragraphs as wide as the terminal; a line in two columns stays one, and goes on below its second column."""
    return "\n\n".join(_paragraph(part) for part in text.strip().split("\n\n")) + "\n"


def _paragraph(text: str) -> str:
    if _COLUMNS not in text:
        return "\n".join(wrapped(text.replace("\n", " "), columns()))
    lines: list[str] = []
    for line in text.splitlines():
        right = line.partition(_COLUMNS)[2].lstrip()
        second = len(line) - len(right)
        lines += wrapped(line, columns(), second if second < columns() // 2 else 4)
    return "\n".join(lines)


def explain(program: str, command: CommandModule) -> int:
    """Print the help of one command."""
    from .parser import parser

    description = reflowed(name_program(command.__doc__ or ""))
    write(name_program(parser(name_program(program), command.Options, description).format_help()).encode())
    return 0
