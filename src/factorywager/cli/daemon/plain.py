"""``factorywager-plain``: the Python entry point that the C client executes.

It starts the daemon, or runs a command that the daemon did not answer.
"""

import os
import sys
lazy from functools import partial

from factorywager.cli.main import program

lazy from .resume import report_write_error, run_after_wait

# Nothing else here: `program` prepares the interpreter before anything large is imported.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Final, NoReturn

HELPERS: Final = {
    "git-credential-factorywager": ("helper", "git"),
    "docker-credential-factorywager": ("helper", "docker"),
}
"""The words that the client's names stand for; see ``cli/helpers.py``."""


def main() -> NoReturn:
    """The first argument is the client's own path, or ``serve``.

    Before the path, the client can put ``--waited=MILLISECONDS`` or ``--write-error=ERRNO``; see ``resume.py``.
    """
    del sys.argv[0]
    if sys.platform == "linux" and sys.argv[0] == "serve":
        from .server import serve  # noqa: PLC0415 - Linux only

        serve(sys.argv[1])
        sys.exit()
    run = None
    option, _, number = sys.argv[0].partition("=")
    if option in ("--waited", "--write-error"):
        del sys.argv[0]
        is_late = option == "--waited"
        run = partial(run_after_wait, int(number) / 1000) if is_late else partial(report_write_error, int(number))
    program(*HELPERS.get(os.path.basename(sys.argv[0]), ()), run=run)
