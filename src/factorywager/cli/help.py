"""Help output, and the handling of command lines without a command. Listing the commands imports none of them."""

from __future__ import annotations

import os
import sys
from collections.abc import Mapping, Sequence
from typing import Final

from ..errors import ArgumentValueError
from ..model import __version__
from ..system.terminal.width import terminal_width, wrap_lines
from .mistyped import make_unknown_command_error
from .output import adapt_program_name, write, write_stderr
from .reader import CommandLine
from .registry import FAMILIES, FORMER, GROUPS, HIDDEN, NAMES, CommandModule, load

_COLUMNS: Final = "   "  # separates two columns in a command's docstring

_ABOUT: Final = """\
FactoryWager (fw) keeps your development secrets in the system keyring or an encrypted vault instead of .env files.
"""

_RUN: Final = {"run -- npm start": "run your app with its secrets"}

# The two commands of a folder, by its contents.
_FIRST_STEPS: Final = {
    "a project": {"setup": "enter the secrets that are missing"} | _RUN,
    "a .env file": {"import": "move the secrets out of .env"} | _RUN,
}

_COMMON_COMMANDS: Final = {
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

_FOOTER: Final = """\
Common options: --service, --store, --json, --timeout, --no-input, --color and --quiet. Run `fw help COMMAND` for
details on a command. To enter a secret, pipe it in or type it at the prompt.
"""


def handle_non_command(line: CommandLine) -> int:
    """Handle ``--help``, ``--version`` and ``help``. Any other line without a command is an error."""
    if {"-h", "--help"} & set(line.arguments) and (not line.command or line.command in FAMILIES):
        return _help([line.command] if line.command else [], line.arguments)
    if line.arguments[:1] in (["--version"], ["-V"]) and not line.command:
        write(format_version().encode() + b"\n")
        return 0
    if line.command == "help":
        return _help([word for word in line.arguments if not word.startswith("-")], line.arguments)
    if not line.arguments and (not line.command or line.command in FAMILIES):
        write_stderr(adapt_program_name(format_family(line.command) if line.command else format_overview()), end="")
        return ArgumentValueError.exit_status
    if not line.command:
        raise ArgumentValueError("missing command", hint="run `fw help --all` to list the commands")
    raise make_unknown_command_error(line.command)


def _help(words: Sequence[str], options: Sequence[str]) -> int:
    """Serve ``factorywager help [--all] [COMMAND]``."""
    name = " ".join(words)
    if name in NAMES or name in FORMER:
        return print_command_help(f"fw {name}", load(name))
    if name and name not in FAMILIES:
        raise make_unknown_command_error(name, in_help=True)
    write(
        adapt_program_name(
            format_family(name) if name else format_all_commands() if "--all" in options else format_overview()
        ).encode()
    )
    return 0


def format_overview() -> str:
    """Return the short help for newcomers, which fits a terminal of 80 columns and 24 lines."""
    from ..project.location import get_current_directory, may_have_project

    title, first = "Get started, in a project with a .env file", _FIRST_STEPS["a .env file"]
    if may_have_project(get_current_directory()):
        title, first = "In this project", _FIRST_STEPS["a project"]
    elif os.path.lexists(".env"):
        title = "Get started with the .env file in this directory"
    commands = {f"fw {words}": summary for words, summary in first.items()}
    return "\n".join(
        [
            reflow(_ABOUT),
            _format_group(title, commands),
            _format_group("Common commands", _COMMON_COMMANDS),
            reflow(_MORE),
        ]
    )


def format_all_commands() -> str:
    """All commands with their summaries; a family has one line."""
    groups = {
        title: {name: summary for name, summary in commands.items() if " " not in name and name not in HIDDEN}
        for title, commands in GROUPS.items()
    }
    parts = [_format_group(title, commands) for title, commands in groups.items() if commands]
    parts.insert(-1, _format_group("Command groups (see `fw help GROUP`)", FAMILIES))
    return "\n".join([_USAGE, *parts, reflow(_FOOTER)])


def format_family(first: str) -> str:
    """The commands whose name begins with this word."""
    commands = {name: summary for group in GROUPS.values() for name, summary in group.items()}
    members = {name: summary for name, summary in commands.items() if name.startswith(f"{first} ")}
    usage = "\n".join(wrap_lines(f"usage: fw {first} COMMAND [OPTIONS]", terminal_width(), 8))
    return "\n".join(
        [f"{usage}\n", _format_group(FAMILIES[first][0].upper() + FAMILIES[first][1:], members), reflow(_FOOTER)]
    )


def _format_group(title: str, rows: Mapping[str, str]) -> str:
    """Rows in two columns below their title, or each summary below its name if the terminal is too narrow."""
    name_width = max(15, *map(len, rows))
    fits_beside = (
        name_width + max(map(len, rows.values())) < terminal_width() - 4 or name_width < terminal_width() // 2 - 4
    )
    lines = wrap_lines(f"{title}:", terminal_width(), 2)
    for name, summary in rows.items():
        if fits_beside:
            lines += wrap_lines(f"  {name:<{name_width}}  {summary}", terminal_width(), name_width + 4)
        else:
            lines += wrap_lines(f"  {name}", terminal_width(), 4) + wrap_lines(f"    {summary}", terminal_width(), 4)
    return "\n".join(lines) + "\n"


def reflow(text: str) -> str:
    """Paragraphs as wide as the terminal; a line in two columns stays one, and goes on below its second column."""
    return "\n\n".join(_reflow_paragraph(part) for part in text.strip().split("\n\n")) + "\n"


def _reflow_paragraph(text: str) -> str:
    if _COLUMNS not in text:
        return "\n".join(wrap_lines(text.replace("\n", " "), terminal_width()))
    lines: list[str] = []
    for line in text.splitlines():
        right = line.partition(_COLUMNS)[2].lstrip()
        second = len(line) - len(right)
        lines += wrap_lines(line, terminal_width(), second if second < terminal_width() // 2 else 4)
    return "\n".join(lines)


def print_command_help(program: str, command: CommandModule) -> int:
    """Print the help of one command."""
    from .parser import build_parser

    description = reflow(adapt_program_name(command.__doc__ or ""))
    write(
        adapt_program_name(
            build_parser(adapt_program_name(program), command.Options, description).format_help()
        ).encode()
    )
    return 0


def format_version() -> str:
    """The version of this program, and what runs it."""
    return f"factorywager {__version__} (Python {format_python_version()}, {sys.platform})"


def format_python_version() -> str:
    return ".".join(map(str, sys.version_info[:3]))
