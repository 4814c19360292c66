"""`run_user_program`: run a program that may ask its user to unlock something, such as sops or op."""

import os
from collections.abc import Sequence
from typing import Final

from factorywager.errors import PlatformError
from factorywager.flow import Deadline, Flow, Work
from factorywager.model.settings import PREFIX

from .processes import Command, ProcessResult, RunProcess, find_program
from .start import capture_at_terminal

_MAX_OUTPUT: Final = 16 << 20  # bytes of output


def is_installed(name: str) -> bool:
    """Whether a program is on the user's ``PATH``."""
    try:
        find_program(name, os.environ)
    except PlatformError:
        return False
    return True


def run_user_program(
    argv: Sequence[str], timeout: float | None, *, at_terminal: bool, stdin_data: bytes = b""
) -> Flow[ProcessResult]:
    """Run a program from ``PATH`` in the current directory, with the user's environment.

    Args:
        at_terminal: whether it shares the user's terminal.  It can then ask for a passphrase, and has no deadline.
        stdin_data: its standard input.

    Raises:
        PlatformError: it cannot be started.
        DeadlineError: it did not end in time.
    """
    environment = {name: text for name, text in os.environ.items() if not name.startswith(f"{PREFIX}VAULT_")}
    command = Command([find_program(argv[0], environment), *argv[1:]], environment)
    if not at_terminal:
        result: ProcessResult = yield RunProcess(
            command, Deadline(timeout), stdin_data=stdin_data, max_output=_MAX_OUTPUT
        )
        return result
    completed = yield Work(lambda: capture_at_terminal(command, stdin_data), Deadline(None))
    return ProcessResult(completed.returncode, completed.stdout, "", completed.stderr.decode(errors="replace"))
