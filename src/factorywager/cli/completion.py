"""Tab completion for commands, options and their values: secret names, services, stores and durations.

It never prompts, and gives up after two seconds because the user is waiting.
"""

from __future__ import annotations

import os
import re
import sys
import warnings
from argparse import ArgumentParser, Namespace
from typing import Any, Final

from ..errors import FactoryWagerError
from ..model import Info
from ..stores.registry import PROVIDERS
from .command_session import CommandSession
from .command_tree import DESCRIPTIONS, VISIBLE
from .options import CommonOptions
from .output import Output
from .parser import Completer, add_options
from .registry import GROUPS, SPELLINGS, load

_TIMEOUT = 2.0


def complete() -> None:
    """Answer the shell and end the process; returns only if the shell's request is malformed."""
    import argcomplete

    warnings.simplefilter("ignore")  # stderr is the terminal on which the user is typing
    if request := os.environ.get("_ARGCOMPLETE_WORDS"):
        from .powershell_completion import answer_request

        sys.stdout.write(answer_request(build_full_parser(request), request))
        sys.stdout.flush()
        os._exit(0)
    parser = build_full_parser(os.environ.get("COMP_LINE", ""))
    argcomplete.autocomplete(parser, always_complete_options=False)  # options only after a `-`


def build_full_parser(line: str = "") -> ArgumentParser:
    """Build the parser of all visible commands, and of the hidden ones that ``line`` already names. This is slow."""
    root = ArgumentParser(prog="factorywager", add_help=False)
    add_options(root, CommonOptions, _COMPLETERS)
    commands = root.add_subparsers(metavar="COMMAND")
    help_parser = commands.add_parser("help", help="show help for a command", add_help=False)
    help_parser.add_argument("--all", action="store_true", help="list all commands")
    help_parser.add_argument("command", nargs="*").completer = _complete_commands  # type: ignore[attr-defined]
    typed = set(re.findall(r"[\w-]+", line))
    hidden = [name for name in sorted({*GROUPS, *SPELLINGS} - {*VISIBLE}) if _find_hidden_word(name) in typed]
    subparsers = {"": commands}
    for name in (*VISIBLE, *hidden):
        group, _, last = name.rpartition(" ")
        summary = DESCRIPTIONS[name].summary if name in VISIBLE else ""
        parser = subparsers[group].add_parser(last, help=summary, add_help=name in GROUPS)
        if name in GROUPS:
            subparsers[name] = parser.add_subparsers(metavar="COMMAND")
        else:
            command = load(name)
            add_options(parser, command.Options, _COMPLETERS | getattr(command, "COMPLETERS", {}))
    return root


def _find_hidden_word(name: str) -> str:
    """Return the first word of a hidden name that completion does not offer."""
    first, *rest = name.split()
    return rest[0] if first in VISIBLE else first


def complete_names(prefix: str, parsed_args: Namespace, **_: object) -> list[str]:
    """The names in the service that the line so far selects; in a project, its own and those that all share."""
    names = dict.fromkeys(info.name for info in _list_secrets(parsed_args))
    return [name for name in names if _can_offer(name, prefix) and (_options_ended() or not name.startswith("-"))]


def complete_services(prefix: str, parsed_args: Namespace, **_: object) -> list[str]:
    """The services in the store that the line so far selects."""
    found = dict.fromkeys(info.service for info in _list_secrets(parsed_args, everywhere=True))
    return [service for service in found if _can_offer(service, prefix)]


def _list_secrets(parsed_args: Namespace, *, everywhere: bool = False) -> list[Info]:
    option_values: dict[str, Any] = {name: getattr(parsed_args, name, None) for name in ("store", "service", "profile")}
    output = Output()
    output.quiet = True
    session = CommandSession("completion", CommonOptions(**option_values, timeout=_TIMEOUT, no_input=True), output)
    try:
        services = (
            (None,)
            if everywhere
            else session.services
            if session.shared_service is None
            else (*session.services, session.shared_service)
        )
        return [info for service in services for info in session.run(session.operations.list(service))]
    except FactoryWagerError:
        return []  # a locked store offers no names, and TAB is not the moment for an error
    finally:
        session.close()


def _options_ended() -> bool:
    """Whether the line has a ``--``: before it, a name that begins with ``-`` is taken for an option."""
    return "--" in os.environ.get("COMP_LINE", "").split()


def _can_offer(text: str, prefix: str) -> bool:
    # argcomplete quotes neither the home directory of `~` nor the comment of `#` nor zsh's `=command`
    return text.startswith(prefix) and text.isprintable() and not text.startswith(("~", "#", "="))


def _complete_commands(parsed_args: Namespace, **_: object) -> list[str]:
    before = getattr(parsed_args, "command", None) or []
    return [words[len(before)] for name in VISIBLE if (words := name.split())[: len(before)] == before != words]


def _complete_formats(**_: object) -> list[str]:
    from ..formats.registry import NAMES as FORMATS

    return list(FORMATS)


def _complete_from(*values: str) -> Completer:
    return lambda **_: list(values)


def _complete_stores(**_: object) -> list[str]:
    return list(PROVIDERS.names())


def _complete_nothing(**_: object) -> list[str]:
    return []  # otherwise file names would be offered as secrets


# By the name of the field. A command's module can add or replace some with its own `COMPLETERS`.
_COMPLETERS: Final[dict[str, Completer]] = {
    **dict.fromkeys(("name", "names", "pattern", "only", "excepted"), complete_names),
    **dict.fromkeys(("service", "to_service"), complete_services),
    **dict.fromkeys(("store", "to_store"), _complete_stores),
    "format": _complete_formats,
    "span": _complete_from("15m", "1h", "8h", "1d", "7d"),
    "expires": _complete_from("30d", "90d", "180d", "52w"),
    "symbols": _complete_from("all", "none"),
    "since": _complete_from("1h", "1d", "7d", "4w"),
    "writers": _complete_from("python-keyring", "keytar", "go-keyring", "keyring-rs"),
    **dict.fromkeys(
        (
            "target",
            "places",
            "text",
            "words",
            "clear",
            "value",
            "token",
            "host",
            "port",
            "user",
            "password",
            "database",
            "version",
            "timeout",
        ),
        _complete_nothing,
    ),
}
