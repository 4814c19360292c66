"""Take a short tour: import an example project's `.env` file, run its app, and store a few credentials.

The demo runs the real commands in a temporary directory and cleans up afterwards. It does not read or change your own
projects or secrets.
"""

from textwrap import wrap
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.cli.options import DryRunOptions
from factorywager.cli.output import BOLD, CYAN, adapt_program_name, colorize
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.cli.terminal.interrupts import guarantee_cleanup
from factorywager.model import __version__
from factorywager.system.terminal.width import terminal_width

from .example_project import ENTRIES, ExampleProject

if TYPE_CHECKING:
    from .documents import Demonstrated, SceneShown

_NEXT_STEPS: Final = """
The example project has been deleted. To get started in your own project:
  fw import              move the secrets out of .env
  fw run -- npm start    run your app with its secrets
For more, run `fw help` or read the README."""


class Options(DryRunOptions):
    pass


class Scene(NamedTuple):
    """One command.

    Attributes:
        title: consecutive scenes may share one.
        command: as the user types it.
        call: the same in Python; empty if there is none.
    """

    title: str
    command: str
    call: str = ""


_STORING: Final = "Without a project, store a token, a database login and a signing key"
_READING: Final = "Read them back"
_PYTHON: Final = "Python has the API of Bun.secrets, and reads the same entries"

_SCENES: Final = (
    Scene("This project keeps its secrets in .env, where any process can read them", "cat .env"),
    Scene("Move the secrets into the store", "fw import"),
    Scene("The secret values are gone from .env", "cat .env"),
    Scene("Run the app with its secrets as environment variables", "fw run -- python3 app.py", "load()"),
    Scene(
        "Read one secret by its stored name, which ends its fw:// line in .env",
        "fw get api-token",
        'await secrets.get(service, "api-token")',
    ),
    Scene("Changed your mind? Undo the import", "fw import --undo"),
    Scene(_STORING, "echo made-up-token-77b2e0 | fw store-token"),
    Scene(_STORING, "echo made-up-pa55word | fw store-db localhost 5432 blog - blog"),
    Scene(_STORING, "fw generate-jwt"),
    Scene(_READING, "fw get-token"),
    Scene(_READING, "fw get-db --url"),
    Scene(_READING, "fw get jwt-signing-key"),
    Scene(_PYTHON, "cat read.py"),
    Scene(_PYTHON, "python3 read.py"),
)


def run(session: Session, options: Options) -> Result[Demonstrated]:
    sandbox = ExampleProject(session)
    output = session.output
    output.write_live_line(
        colorize(f"FactoryWager {__version__} demo with an example project (store: {sandbox.store})", BOLD)
    )
    scenes: list[SceneShown] = []

    def play() -> None:
        for scene in _SCENES:
            if not scenes or scenes[-1]["title"] != scene.title:
                output.write_live_line(colorize(f"\n{scene.title}:", BOLD))
            output.write_live_line(f"$ {colorize(adapt_program_name(scene.command), CYAN)}")
            lines = [] if options.dry_run else sandbox.run(scene.command)
            for line in lines:
                output.write_live_line(line if scene.command.startswith("cat ") else "\n".join(_wrap_line(line)))
            scenes.append({"title": scene.title, "command": scene.command, "call": scene.call, "said": lines})

    if options.dry_run:
        sandbox.check_writable()
        play()
    else:
        with guarantee_cleanup(sandbox.clear):
            sandbox.create()
            play()
    return Result(
        lambda: {
            "store": sandbox.store,
            "service": sandbox.service,
            "scenes": scenes,
            "deleted": 0 if options.dry_run else len(ENTRIES),
            "dry_run": options.dry_run,
        },
        text=None if options.dry_run else adapt_program_name(_NEXT_STEPS),
        note="Dry run: no commands were run and nothing was stored." if options.dry_run else (),
    )


def _wrap_line(line: str) -> list[str]:
    return wrap(line, terminal_width(), subsequent_indent="  ", break_long_words=False, break_on_hyphens=False)
