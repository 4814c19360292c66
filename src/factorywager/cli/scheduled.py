"""The entry point of Windows scheduled tasks: ``pythonw -m factorywager.cli.scheduled NAME=VALUE ... -- WORD ...``.

A task cannot set environment variables, and cmd.exe would open a window at every run.  Registered tasks contain this
module's name and arguments, so neither may change.
"""

import os
import sys

from factorywager.system.files.descriptor import redirect_to_null

from .main import program


def run_task() -> None:
    """Set the variables, and run the command that follows them."""
    end = sys.argv.index("--")
    os.environ.update(dict(word.split("=", 1) for word in sys.argv[1:end]))
    del sys.argv[1 : end + 1]
    if sys.stdout is None:  # pythonw.exe starts without standard streams
        redirect_to_null(0, 1, 2)
        sys.stdin, sys.stdout, sys.stderr = os.fdopen(0), os.fdopen(1, "w"), os.fdopen(2, "w", errors="replace")
    program()


if __name__ == "__main__":
    run_task()
