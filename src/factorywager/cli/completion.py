"""Tab completion for commands, options and their values: secret names, services, stores and durations.

It never prompts, and gives up after two seconds because the user is waiting.
"""

import os
import re
import sys
import warnings
from argparse import ArgumentParser, Namespace
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from typing import TYPE_CHECKING, Any, Final, TextIO

lazy from argcomplete import CompletionFinder

from factorywager.errors import FactoryWagerError
lazy from factorywager.formats.registry import NAMES as FORMATS
lazy from factorywager.operations.named_listing import list_names
lazy from factorywager.stores.registry import PROVIDERS

from .command_tree import DESCRIPTIONS, VISIBLE
from .options import CommonOptions
from .parser import Completer, add_options
from .registry import GROUPS, SPELLINGS, load
lazy from .command_session import CommandSession
lazy from .entries.naming import find_manifest
lazy from .output import Output
lazy from .powershell_completion import answer_request
lazy from .project import current

if TYPE_CHECKING:
    from .session import Session

_TIMEOUT = 2.0


def complete(
    open_session: Callable[..., Session] | None = None,
    stream: TextIO | None = None,
    finish: Callable[[int], object] = os._exit,
) -> None:
    """Answer the shell and end the process; returns only if the shell's request is malformed.

    Args:
        open_session: makes the session in which a name is looked up, as `CommandSession` does.
        stream, finish: get the answer and the exit status, in place of the shell and the system.
    """

    class Finder(CompletionFinder):
        def _init_debug_stream(self) -> None:
            """Keep stderr for that. In the daemon, descriptor 9 is not the shell's."""

    warnings.simplefilter("ignore")  # stderr is the terminal on which the user is typing
    if request := os.environ.get("_ARGCOMPLETE_WORDS"):
        sys.stdout.write(answer_request(build_line_parser(request), request))
        sys.stdout.flush()
        os._exit(0)

    parser = build_line_parser(os.environ.get("COMP_LINE", ""))
    parser.set_defaults(open_session=open_session)
    Finder()(
        parser,
        always_complete_options=False,  # options only after a `-`
        exit_method=finish,
        output_stream=stream,
        default_completer=_complete_files,  # type: ignore[arg-type]  # any callable will do
    )


def build_line_parser(line: str) -> ArgumentParser:
    """Build the parser of the commands that ``line`` names, and of the visible ones that may follow."""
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
        if not typed.issuperset(group.split()):
            continue

        summary = DESCRIPTIONS[name].summary if name in VISIBLE else ""
        parser = subparsers[group].add_parser(last, help=summary, add_help=name in GROUPS)
        if name in GROUPS:
            subparsers[name] = parser.add_subparsers(metavar="COMMAND")
        elif typed.issuperset(name.split()):  # importing every command would take most of a second
            command = load(name)
            completers = _COMPLETERS | getattr(command, "COMPLETERS", {})
            if SPELLINGS[name] == "vault restore":
                del completers["name"]  # it is a file
            elif name in ("team init", "team add", "team remove", "team restrict"):
                completers["name"] = _complete_nothing  # it is a member or a profile
            add_options(parser, command.Options, completers)
    return root


def _find_hidden_word(name: str) -> str:
    """Return the first word of a hidden name that completion does not offer."""
    first, *rest = name.split()
    return rest[0] if first in VISIBLE else first


def complete_names(prefix: str, parsed_args: Namespace, **_: object) -> list[str]:
    """The variables of the project and its apps, and the other names in the services that the line so far selects."""
    names: list[str] = []
    with _open_session(parsed_args) as session:
        # The manifests come first, so that their variables are offered even if the store is locked.
        manifest = find_manifest(session)
        if manifest is not None:
            names += manifest.declarations
            for folder in current.project(session).list_member_folders():
                names += current.load_project(session, (), folder).manifest.declarations

        # The entry stripe-key is left out if its variable, STRIPE_KEY, is offered for this prefix.
        for service in filter(None, (*session.services, session.shared_service)):
            for name in session.run(list_names(session.operations, service)):
                declarations = manifest.list_declarations(name) if manifest else ()
                if not any(declaration.variable.startswith(prefix) for declaration in declarations):
                    names.append(name)

    # Before `--`, a name that starts with a dash would be taken for an option.
    offers = [name for name in dict.fromkeys(names) if _can_offer(name, prefix)]
    return [name for name in offers if _options_ended() or not name.startswith("-")]


def complete_services(prefix: str, parsed_args: Namespace, **_: object) -> list[str]:
    """The services in the store that the line so far selects."""
    services: list[str] = []
    with _open_session(parsed_args) as session:
        services += [info.service for info in session.run(session.operations.list(None))]
    return [service for service in dict.fromkeys(services) if _can_offer(service, prefix)]


def _complete_profiles(parsed_args: Namespace, **_: object) -> list[str]:
    with _open_session(parsed_args) as session:
        return list(current.load_project(session, ()).profiles)
    return []


@contextmanager
def _open_session(parsed_args: Namespace) -> Iterator[Session]:
    """An error, such as a locked store, ends the block silently: TAB is not the moment for it."""
    option_values: dict[str, Any] = {name: getattr(parsed_args, name, None) for name in ("store", "service", "profile")}
    output = Output()
    output.quiet = True
    options = CommonOptions(**option_values, timeout=_TIMEOUT, no_input=True)
    open_session = getattr(parsed_args, "open_session", None) or CommandSession
    session = open_session("completion", options, output, ends_process=False)
    with suppress(FactoryWagerError), closing(session):
        yield session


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
    return list(FORMATS)


def _complete_from(*values: str) -> Completer:
    return lambda **_: list(values)


def _complete_stores(**_: object) -> list[str]:
    return list(PROVIDERS.names())


def _complete_files(prefix: str, **_: object) -> list[str]:
    """The files and folders that start with a word. argcomplete's own completer starts bash twice for that."""
    start = os.path.basename(prefix)
    folder = prefix.removesuffix(start)
    directory = os.path.expanduser(folder) or os.curdir
    try:
        names = [*os.listdir(directory), *((os.curdir, os.pardir) if start else ())]
    except OSError:
        return []
    names = [name for name in names if name.startswith(start) and name.isprintable()]
    return [folder + name + "/" * os.path.isdir(os.path.join(directory, name)) for name in names]


def _complete_nothing(**_: object) -> list[str]:
    return []  # otherwise file names would be offered as secrets


# By the name of the field. A command's module can add or replace some with its own `COMPLETERS`.
_COMPLETERS: Final[dict[str, Completer]] = {
    **dict.fromkeys(("name", "names", "pattern", "only", "excepted", "besides", "give"), complete_names),
    **dict.fromkeys(("also", "secret", "adopt", "here", "there", "newer"), complete_names),
    **dict.fromkeys(("service", "to_service"), complete_services),
    **dict.fromkeys(("store", "to_store"), _complete_stores),
    "profile": _complete_profiles,
    "format": _complete_formats,
    "span": _complete_from("15m", "1h", "8h", "1d", "7d"),
    "expires": _complete_from("30d", "90d", "180d", "52w"),
    "symbols": _complete_from("all", "none"),
    "since": _complete_from("1h", "1d", "7d", "4w"),
    "writers": _complete_from("python-keyring", "keytar", "go-keyring", "keyring-rs"),
    **dict.fromkeys(("target", "places", "text", "words", "clear", "version", "timeout"), _complete_nothing),
    **dict.fromkeys(("value", "token", "host", "port", "user", "password", "database"), _complete_nothing),
}
