"""Split a call of Docker Compose into its own options and its subcommand."""

from collections.abc import Mapping, Sequence
from typing import Final

from factorywager.model.named_tuple import NamedTuple

# Those before the subcommand, from `docker compose --help`.
_OPTIONS_WITH_VALUE: Final = (
    "-f", "--file", "-p", "--project-name", "--profile", "--env-file", "--project-directory", "--ansi", "--progress",
    "--parallel",
)  # fmt: skip


class ComposeCommand(NamedTuple):
    """A command such as ``docker compose -f a.yaml up -d``.

    Attributes:
        options: the values of each option before the subcommand. ``-f`` has those of ``--file`` too.
        rest: the subcommand and its arguments.
    """

    options: Mapping[str, Sequence[str]]
    rest: Sequence[str]


def parse_compose_command(words: Sequence[str]) -> ComposeCommand | None:
    """Return the parts of a step's words; ``None`` for any other program."""
    program, *arguments = words
    if program in ("docker", "podman") and "compose" in arguments:
        arguments = arguments[arguments.index("compose") + 1 :]
    elif program not in ("docker-compose", "podman-compose"):
        return None

    options: dict[str, list[str]] = {}
    while arguments and arguments[0].startswith("-"):
        word = arguments.pop(0)
        option, equals, value = word.partition("=")
        if option in _OPTIONS_WITH_VALUE and not equals:
            value = "".join(arguments[:1])
            del arguments[:1]
        elif word.startswith("-f") and option != "-f":
            option, value = "-f", word[2:]
        options.setdefault("-f" if option == "--file" else option, []).append(value)
    return ComposeCommand(options, arguments)
