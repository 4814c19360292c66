"""`check_transcripts`: run a page's ``console`` blocks without a terminal. `journey` describes the notation."""

from collections.abc import Callable

from ..runner import Result
from .journey import Command, read_steps


def check_transcripts(text: str, run: Callable[[str], Result]) -> None:
    """Pass each command whose output is shown to ``run``, as a shell script. It must succeed and print that output."""
    commands = [step for step in read_steps(text) if isinstance(step, Command) and step.output is not None]
    assert commands
    for command in commands:
        done = run(f"exec 2>&1\n{command.line}")
        shown = done.out.decode() + done.err
        assert command.matches(shown), f"$ {command.line}\n--- on the page\n{command.output}--- printed\n{shown}"
        assert done.status == 0, command.line
