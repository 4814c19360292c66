"""Help output, and the handling of command lines without a command. Listing the commands imports none of them."""

import os
import sys
from collections.abc import Mapping, Sequence
from typing import Final

from factorywager.errors import ArgumentValueError
from factorywager.model import __version__
from factorywager.system.terminal.width import terminal_width, wrap_lines
lazy from factorywager.model.paths import get_current_directory
lazy from factorywager.project.location import may_have_project

from .command_tree import DESCRIPTIONS, GUIDE_COMMANDS, SECTIONS, TOP_LEVEL, UTILITIES, format_example
from .mistyped import make_unknown_command_error
from .output import adapt_program_name, write, write_stderr
from .reader import CommandLine
from .registry import DISPLAY_NAMES, GROUPS, NAMES, SPELLINGS, get_display_name, load
lazy from .parser import build_parser

_COLUMN_SEPARATOR: Final = "   "  # separates two columns in a command's docstring

_ABOUT: Final = """\
FactoryWager (fw) keeps your development secrets in the system keyring or an encrypted vault instead of .env files.
"""

_RUN: Final = {"run -- npm start": "run your app with its secrets"}

# The two commands of a folder, by its contents.
_FIRST_STEPS: Final = {
    "a project": {"setup": DESCRIPTIONS["setup"].summary} | _RUN,
    "a .env file": {"import": "move the secrets out of .env"} | _RUN,
}

_FOOTER: Final = f"""\
Also: rename (a secret), allow (trust a manifest), {", ".join(UTILITIES)}.
From the Bun.secrets guide: {", ".join(GUIDE_COMMANDS)}.
Run `fw help COMMAND` for details.
"""


def handle_non_command(line: CommandLine) -> int:
    """Handle ``--help``, ``--version`` and ``help``. Any other line without a command is an error."""
    # `fw` and `fw team` list their commands: as help with --help, and as a usage error with no arguments.
    has_subcommands = not line.command or line.command in GROUPS
    if has_subcommands:
        if {"-h", "--help"} & set(line.arguments):
            return _help(line.command.split(), line.arguments)
        if not line.arguments:
            usage = format_group_help(line.command) if line.command else format_overview()
            write_stderr(adapt_program_name(usage), end="")
            return ArgumentValueError.exit_status

    if line.command == "help":
        return _help([word for word in line.arguments if not word.startswith("-")], line.arguments)
    if line.command:
        raise make_unknown_command_error(line.command)

    if line.arguments[:1] in (["--version"], ["-V"]):
        write(format_version().encode() + b"\n")
        return 0
    raise ArgumentValueError("missing command", hint="run `fw help` to list the commands")


def _help(words: Sequence[str], options: Sequence[str]) -> int:
    """Serve ``fw help [--all] [COMMAND]``."""
    name = " ".join(words)
    if name in SPELLINGS:
        return print_command_help(name, full=True)
    if name and name not in GROUPS:
        raise make_unknown_command_error(name, in_help=True)
    text = format_group_help(name) if name else format_all_commands() if "--all" in options else format_overview()
    write(adapt_program_name(text).encode())
    return 0


def format_overview() -> str:
    """Return the top-level commands, and then the first steps in this directory, which stay on a short screen."""
    title, first = "Get started, in a project with a .env file", _FIRST_STEPS["a .env file"]
    if may_have_project(get_current_directory()):
        title, first = "In this project", _FIRST_STEPS["a project"]
    elif os.path.lexists(".env"):
        title = "Get started with the .env file in this directory"
    steps = _format_section(title, {f"fw {words}": summary for words, summary in first.items()})
    sections = [_format_commands(heading, names) for heading, names in SECTIONS.items()]
    return "\n".join([reflow(_ABOUT), *sections, reflow(_FOOTER), steps])


def format_all_commands() -> str:
    """Return the top-level commands, and the subcommands of each group."""
    sections = [_format_commands(heading, names) for heading, names in SECTIONS.items()]
    groups = [_format_subcommands(name) for name in TOP_LEVEL if name in GROUPS]
    return "\n".join(["usage: fw COMMAND [OPTIONS]\n", *sections, *groups, reflow(_FOOTER)])


def format_group_help(group: str) -> str:
    """Return a group's help. A hidden group, such as ``vault``, gets that of the group which has its commands now."""
    if group not in DESCRIPTIONS:
        member = next(name for name in NAMES if name.startswith(f"{group} "))
        group = DISPLAY_NAMES.get(member, "store sync").rpartition(" ")[0]
    usage = "\n".join(wrap_lines(adapt_program_name(f"usage: fw {group} COMMAND [OPTIONS]"), terminal_width(), 8))
    more = reflow(f"Run `fw help {group} COMMAND` for details.")
    return "\n".join([f"{usage}\n", _format_subcommands(group), more])


def _format_subcommands(group: str) -> str:
    summary = DESCRIPTIONS[group].summary
    names = [name for name in DESCRIPTIONS if name.startswith(f"{group} ") and name not in GROUPS]
    return _format_commands(summary[0].upper() + summary[1:], names)


def _format_commands(title: str, names: Sequence[str]) -> str:
    return _format_section(title, {name: DESCRIPTIONS[name].summary for name in names})


def _format_section(title: str, rows: Mapping[str, str]) -> str:
    """Rows in two columns below their title, or each summary below its name if the terminal is too narrow."""
    rows = {adapt_program_name(name): adapt_program_name(summary) for name, summary in rows.items()}
    name_width = max(10, *map(len, rows))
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
    return "\n\n".join(_reflow_paragraph(part) for part in adapt_program_name(text).strip().split("\n\n")) + "\n"


def _reflow_paragraph(text: str) -> str:
    if text.startswith(" "):  # commands, which could not be pasted if they were wrapped
        return text
    if _COLUMN_SEPARATOR not in text:
        return "\n".join(wrap_lines(text.replace("\n", " "), terminal_width()))
    lines: list[str] = []
    for line in text.splitlines():
        right = line.partition(_COLUMN_SEPARATOR)[2].lstrip()
        second = len(line) - len(right)
        lines += wrap_lines(line, terminal_width(), second if second < terminal_width() // 2 else 4)
    return "\n".join(lines)


def print_command_help(typed: str, *, full: bool) -> int:
    """Print a command's purpose, an example and its own options.

    Args:
        full: also print the rest of its docstring and the common options, as ``fw help COMMAND`` does.
    """
    command, name = load(typed), get_display_name(SPELLINGS[typed])
    purpose, _, details = (command.__doc__ or "").strip().partition("\n\n")
    parts = [reflow(purpose)]
    if name in DESCRIPTIONS:
        parts.append(f"example:\n  {format_example(name)}\n")
    if full and details:
        parts.append(reflow(details))
    parser = build_parser(adapt_program_name(f"fw {typed}"), command.Options, "\n".join(parts), has_common=full)
    more = f"Run `fw help {name}` for {'details and ' if details else ''}common options, such as --json."
    write(adapt_program_name(parser.format_help() + ("" if full else f"\n{reflow(more)}")).encode())
    return 0


def format_version() -> str:
    """The version of this program, and what runs it."""
    return f"factorywager {__version__} (Python {format_python_version()}, {sys.platform})"


def format_python_version() -> str:
    return ".".join(map(str, sys.version_info[:3]))
