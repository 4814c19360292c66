"""Browse and manage secrets in a terminal UI.

Secrets that need attention are listed first. Move with j and k or the arrow keys, filter with /, press ? for help and
q to quit. Every action shows the command that it runs, and asks before changing anything.

With a screen reader, use `fw status --all`, which prints the same findings as plain text.
"""

import os

from factorywager.cli.options import CommonOptions
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.errors import InteractionNotAllowedError, UnavailableError
lazy from factorywager.model.installation import format_extra_hint


class Options(CommonOptions):
    pass


def run(session: Session, options: Options) -> Result[None]:
    if not (os.isatty(0) and os.isatty(1)) or os.environ.get("TERM") == "dumb":
        raise InteractionNotAllowedError(
            "`fw ui` requires an interactive terminal", hint="run `fw status --all` for a plain-text summary"
        )
    for name in [name for name in os.environ if name.startswith("TEXTUAL")]:
        del os.environ[name]  # with some of them, Textual writes what is typed and shown into a file
    try:
        from factorywager.addons.ui.app import OverviewApp  # noqa: PLC0415 - the `ui` extra
    except ModuleNotFoundError as error:
        if error.name is None or not error.name.startswith(("textual", "rich")):
            raise
        raise UnavailableError("the terminal UI requires the Textual package", hint=format_extra_hint("ui")) from None
    session.interactive = False  # the screen is the app's, so no key's plugin may ask on it
    app = OverviewApp(options)
    app.run()
    if app.failure is not None:
        raise app.failure
    return Result()
