"""Finish a command that the C client began with the daemon: deduct the time it waited, or report its write error."""

import os
from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, NoReturn

from factorywager.cli.command_session import CommandSession
from factorywager.cli.main import run_command_line
from factorywager.cli.output import Output, make_write_error, set_color_mode
from factorywager.cli.reader import parse_options, split_command_line
from factorywager.cli.registry import load
from factorywager.flow import Deadline, Flow

if TYPE_CHECKING:
    from factorywager.cli.options import CommonOptions
    from factorywager.middleware.stack import CallNext, OperationContext
    from factorywager.model.operation import Operation


def run_after_wait(spent: float, argv: Sequence[str], output: Output, ends_process: bool) -> int:
    """Run a command whose time limit includes the ``spent`` seconds that the client has waited."""
    return run_command_line(argv, output, ends_process, partial(_DelayedSession, spent))


def report_write_error(number: int, argv: Sequence[str], output: Output, ends_process: bool) -> NoReturn:
    """Raise the error for the client's failed write (errno ``number``); running the command would repeat output."""
    line = split_command_line(argv)
    if line.command is not None:
        set_color_mode(parse_options(load(line.command).Options, line.arguments, "fw", line.leading_count).color)
    raise make_write_error(OSError(number, os.strerror(number)))


def _shorten(deadline: Deadline, spent: float) -> Deadline:
    """Return a deadline that passes earlier, but whose error still states the user's limit."""
    remaining = deadline.remaining()
    if remaining is None:
        return deadline
    earlier = Deadline(remaining - spent)
    earlier.seconds = deadline.seconds
    return earlier


class _ShortenDeadline:
    """Middleware that subtracts the time that the client has waited from each operation's deadline."""

    verbs = None
    every_read = False

    def __init__(self, spent: float) -> None:
        self._spent = spent

    def __call__(self, operation: Operation, context: OperationContext, call_next: CallNext) -> Flow[Any]:
        context.terms = context.terms._replace(deadline=_shorten(context.terms.deadline, self._spent))
        return (yield from call_next())


class _DelayedSession(CommandSession):
    def __init__(
        self, spent: float, command: str, options: CommonOptions, output: Output, *, ends_process: bool
    ) -> None:
        super().__init__(command, options, output, ends_process=ends_process)
        self._spent = spent
        self.middleware = (_ShortenDeadline(spent),)

    def start_deadline(self) -> Deadline:
        return _shorten(super().start_deadline(), self._spent)
