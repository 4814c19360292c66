"""Build an `argparse` parser from a command's options. It is used only for help and completion."""

import argparse
import textwrap
from collections.abc import Callable, Mapping
from typing import Any, Final

from factorywager.system.terminal.width import terminal_width, wrap_lines

from .options import CommonOptions, OptionField
from .output import adapt_program_name

Completer = Callable[..., list[str]]

_NO_COMPLETERS: Final[Mapping[str, Completer]] = {}


class _Formatter(argparse.RawDescriptionHelpFormatter):
    """Formats help to the terminal's width, with a smaller option column on narrow terminals."""

    def __init__(self, prog: str) -> None:
        super().__init__(prog, width=terminal_width(), max_help_position=min(24, terminal_width() // 3))

    def _split_lines(self, text: str, width: int) -> list[str]:
        """The values of an option have hyphens, and are copied from here."""
        return textwrap.wrap(adapt_program_name(" ".join(text.split())), width, break_on_hyphens=False)


def build_parser(
    program: str, options_class: type[CommonOptions], description: str | None, *, has_common: bool = True
) -> argparse.ArgumentParser:
    """Build the parser that formats one command's help, with or without the common options."""
    result = argparse.ArgumentParser(
        prog=program,
        usage=format_usage(program, options_class),
        description=description,
        allow_abbrev=False,
        add_help=False,
        color=False,  # argparse would ignore `--color`
        formatter_class=_Formatter,
    )
    add_options(result, options_class, has_common=has_common)
    return result


def format_usage(program: str, options_class: type[CommonOptions]) -> str:
    """The arguments; options are below, and a list of them all is wider than a terminal."""
    words = []
    for field in options_class.FIELDS:
        if not field.flags:
            word = f"{field.metavar} ..." if field.many else str(field.metavar)
            words.append(word if field.required else f"[{word}]")
    line = " ".join(["usage:", program, "[OPTIONS]", *words])
    return "\n".join(wrap_lines(line, terminal_width(), 8)).removeprefix("usage: ")


def add_options(
    parser: argparse.ArgumentParser,
    options_class: type[CommonOptions],
    completers: Mapping[str, Completer] = _NO_COMPLETERS,
    *,
    has_common: bool = True,
) -> None:
    """Add what ``options_class`` declares; the common options come last, in a group of their own."""
    common = parser.add_argument_group("common options")
    shared = {field.name for field in CommonOptions.FIELDS}
    groups: dict[tuple[str, ...], Any] = {}

    for field in options_class.FIELDS:
        if field.name in shared and not has_common:
            continue
        group: Any = common if field.name in shared else parser
        names = next((names for names in options_class.EXCLUSIVE if field.name in names), None)
        if group is parser and names is not None:
            if names not in groups:
                groups[names] = parser.add_mutually_exclusive_group()
            group = groups[names]

        action = _add_field(group, field)
        if field.name in completers:
            action.completer = completers[field.name]  # type: ignore[attr-defined]  # where argcomplete looks for it

    if has_common:
        common.add_argument("-h", "--help", action="help", help="show this help and exit")


def _add_field(group: Any, field: OptionField) -> argparse.Action:
    # SUPPRESS: a default of the inner parser would cover what was given before the command's name
    settings: dict[str, Any] = {"help": field.help.replace("%", "%%"), "default": argparse.SUPPRESS}
    if field.metavar is None:
        settings["action"] = "store_true"
    else:
        settings["metavar"] = field.metavar
        if field.choices:
            settings["choices"] = field.choices
        if field.flags and field.many:
            settings["action"] = "append"
        elif field.implied is not None:
            settings["nargs"] = "?"
        elif field.verbatim:
            settings["nargs"] = argparse.REMAINDER
        elif not field.flags and not field.required:
            settings["nargs"] = "*" if field.many else "?"

    result: argparse.Action = group.add_argument(*(sorted(field.flags, key=len) or [field.name]), **settings)
    return result
