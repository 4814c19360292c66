"""Opens a screen with all entries: what needs you stands on top, and a key for each thing you do.

Each key shows the command that it runs.  The screen needs a terminal and the package Textual.  A screen reader reads
`fw status`, which says the same as text.
"""

from __future__ import annotations

import os

from ...cli.options import CommonOptions
from ...cli.results import Result
from ...cli.session import Session
from ...errors import InteractionNotAllowedError, UnavailableError


class Options(CommonOptions):
    pass


def run(session: Session, options: Options) -> Result[None]:
    if not (os.isatty(0) and os.isatty(1)) or os.environ.get("TERM") == "dumb":
        raise InteractionNotAllowedError(
            "there is no terminal that shows a screen", hint="`fw status --all` says the same as text"
        )
    for name in [name for name in os.environ if name.startswith("TEXTUAL")]:
        del os.environ[name]  # with some of them, Textual writes what is typed and shown into a file
    try:
        from ..app import OverviewApp
    except ModuleNotFoundError as error:
        if error.name is None or not error.name.startswith(("textual", "rich")):
            raise
        from ...model.installation import with_extra

        raise UnavailableError("the screen needs the package Textual", hint=with_extra("ui")) from None
    app = OverviewApp(options)
    app.run()
    if app.failure is not None:
        raise app.failure
    return Result()
