"""Run the commands that a project's manifest specifies, if the user has allowed the project."""

import os
from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Final

from factorywager.errors import PlatformError, make_untrusted_error
from factorywager.flow import Deadline, Flow
from factorywager.model.settings import PREFIX

lazy from .processes import Command, RunProcess, find_program

if TYPE_CHECKING:
    from .processes import ProcessResult

_VAULT_PREFIX: Final = f"{PREFIX}VAULT_"  # the keys of our own vault are not for other programs


class ProjectCommandRunner:
    """Runs a project's commands without a shell, in the manifest's directory, under a deadline.

    Args:
        directory: the working directory, which relative program paths are resolved against.
        allowed: whether the project may start programs.
    """

    def __init__(self, directory: str, environment: Mapping[str, str], allowed: Callable[[], bool]) -> None:
        self._directory = directory
        self._environment = {name: text for name, text in environment.items() if not name.startswith(_VAULT_PREFIX)}
        self._allowed = allowed

    def read_output(self, argv: Sequence[str], deadline: Deadline) -> Flow[bytes]:
        """Its output, without one newline at the end.  Its error messages are not shown: they may hold a value.

        Raises:
            PlatformError: it fails; or see `run`.
            AccessDeniedError, DeadlineError: see `run`.
        """
        result = yield from self.run(argv, deadline)
        if result.status:
            raise PlatformError(
                f"{os.path.basename(argv[0])} exited with status {result.status}",
                hint="run the command yourself to see its error message",
            )
        return result.output.removesuffix(b"\n").removesuffix(b"\r")

    def run(self, argv: Sequence[str], deadline: Deadline, *, stdin_data: bytes | None = None) -> Flow[ProcessResult]:
        """Run it to its end.

        Args:
            stdin_data: its standard input.

        Raises:
            AccessDeniedError: the project is not allowed to start programs.
            PlatformError: it cannot be started, or prints more than a value.
            DeadlineError: it does not end in time.
        """
        if not self._allowed():
            raise make_untrusted_error("this project is not allowed to run commands yet")
        program = argv[0]
        if os.path.basename(program) == program:
            program = find_program(program, self._environment)
        command = Command([os.path.join(self._directory, program), *argv[1:]], self._environment, self._directory)
        result: ProcessResult = yield RunProcess(command, deadline, stdin_data=stdin_data)
        return result
