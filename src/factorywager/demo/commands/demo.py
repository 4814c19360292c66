"""Moves a made-up project's secrets out of its `.env` file, starts its program with them, and takes everything back.

Each command is the real one, in a folder of its own.  None of your projects and entries is read or changed, and nothing
is left at the end.
"""

from __future__ import annotations

from textwrap import wrap
from typing import TYPE_CHECKING, Final, NamedTuple

from ... import __version__
from ...cli.options import RehearsedOptions
from ...cli.output import BOLD, CYAN, painted
from ...cli.results import Result
from ...cli.session import Session
from ...cli.terminal.interrupts import cleaning_up
from ...cli.terminal.width import columns
from .sandbox import ENTRIES, Sandbox

if TYPE_CHECKING:
    from ...health.commands.documents import Demonstrated, SceneShown

_INDENT: Final = "  "

_NEXT: Final = """
Nothing is left of it. In your own project, two commands are enough:
  factorywager import                moves the secrets of .env into your store
  factorywager run -- npm start      starts your program with them
Read on in docs/start/ of the clone, or with `fw --help`."""


class Options(RehearsedOptions):
    pass


class Scene(NamedTuple):
    """One command.

    Attributes:
        command: as the user types it.
        call: the same in Python; empty if there is none.
    """

    title: str
    command: str
    call: str = ""


_SCENES: Final = (
    Scene("A project has its secrets in a file, where every program can read them", "cat .env"),
    Scene("One command moves them into the store", "factorywager import"),
    Scene("The file keeps their names", "cat .env"),
    Scene("The program gets them when it starts", "factorywager run -- python3 app.py", "load()"),
    Scene("You can read one", "factorywager get api-token", 'await secrets.get(service, "api-token")'),
    Scene("And you can take everything back", "factorywager import --undo"),
)


def run(session: Session, options: Options) -> Result[Demonstrated]:
    sandbox = Sandbox(session)
    output = session.output
    output.stream(painted(f"FactoryWager {__version__} on a made-up project, in the {sandbox.store} store", BOLD))
    scenes: list[SceneShown] = []

    def play() -> None:
        for scene in _SCENES:
            output.stream(f"\n{scene.title}:\n{_INDENT}$ {painted(scene.command, CYAN)}")
            said = [] if options.dry_run else sandbox.run(scene.command)
            for line in said:
                output.stream("\n".join(_wrapped(line)))
            scenes.append({"title": scene.title, "command": scene.command, "call": scene.call, "said": said})

    if options.dry_run:
        sandbox.rehearse()
        play()
    else:
        with cleaning_up(sandbox.clear):
            sandbox.make()
            play()
    return Result(
        lambda: {
            "store": sandbox.store,
            "service": sandbox.service,
            "scenes": scenes,
            "deleted": 0 if options.dry_run else len(ENTRIES),
            "dry_run": options.dry_run,
        },
        text=None if options.dry_run else _NEXT,
        note="nothing was run and nothing was stored" if options.dry_run else (),
    )


def _wrapped(line: str) -> list[str]:
    return wrap(
        line,
        columns(),
        initial_indent=_INDENT,
        subsequent_indent=2 * _INDENT,
        break_long_words=False,
        break_on_hyphens=False,
    )
