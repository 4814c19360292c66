"""Read a secret from the argument list, a pipe, or a hidden prompt."""

import os
from collections.abc import Callable
from typing import TYPE_CHECKING, Final

from factorywager.errors import ArgumentValueError, InteractionNotAllowedError, TooLongError
from factorywager.flow import Deadline
from factorywager.model import Secret
from factorywager.model.locked import MAX_INPUT_SIZE, LockedBuffer
from factorywager.system.files.descriptor import find_value_span, read_into
lazy from factorywager.model.storable import require_storable

if TYPE_CHECKING:
    from factorywager.cli.session import Session


_STDIN = 0

_NEWLINE: Final = ord("\n")

_ARGUMENT_WARNING = (
    f"a secret passed as an argument is saved in your shell history and visible "
    f"{'in Task Manager' if os.name == 'nt' else 'in `ps`'}; pipe it in, or omit it and type it at the prompt"
)
_CONVERSION_WARNING = (
    "Git Bash turns an argument that starts with a slash into a Windows path, and this value looks like one; "
    "if you typed something else, store it again at the prompt"
)


def read_secret(
    session: Session, argument: str | None, question: str, check: Callable[[Secret], None] = lambda _: None
) -> Secret:
    """The value for an entry: ``argument``; stdin for ``-``, or if stdin is not a terminal; else a hidden prompt.

    Args:
        check: may reject the value, before any warning that takes it for a secret.

    Raises:
        ArgumentValueError: it is empty, holds a NUL, or is not UTF-8 text.
        TooLongError: stdin holds more than `MAX_INPUT_SIZE` bytes.
        DeadlineError: stdin did not end in time.
        InteractionNotAllowedError, CanceledError: see `Prompts`.
    """
    if argument is not None and argument != "-":
        raw = Secret(argument)
        check(raw)
        session.output.warning(_ARGUMENT_WARNING)
        if os.name == "nt" and "MSYSTEM" in os.environ and argument.lstrip("+")[1:3] == ":/":
            session.output.warning(_CONVERSION_WARNING)
        return require_storable(raw)
    if os.isatty(_STDIN):
        try:
            raw = session.prompts.secret(question)
        except InteractionNotAllowedError as error:
            error.hint = f"pipe the value in, or {error.hint}"
            raise
    else:
        raw = Secret.adopt(read_stdin(Deadline(session.options.timeout)))
    check(raw)
    return require_storable(raw)


def read_password(session: Session, file: str) -> Secret:
    """The password of a file: from a pipe, if standard input is one and not the file itself; else from a hidden prompt.

    Raises:
        TooLongError, DeadlineError, InteractionNotAllowedError, CanceledError: see `read_secret`.
    """
    if not os.isatty(_STDIN):
        piped = Secret.adopt(read_stdin(Deadline(session.options.timeout)))  # empty if it was read as the file
        if piped:
            return piped
    return session.prompts.passphrase(f"Password for {file}")


def read_stdin(deadline: Deadline, *, line: bool = False) -> LockedBuffer:
    """All of stdin in locked memory that grows with it, without what `find_value_span` leaves out.

    Args:
        line: stop at the end of a line, where its writer waits for an answer.

    Raises:
        TooLongError: it holds more than `MAX_INPUT_SIZE` bytes.
        DeadlineError: it did not end in time.
    """
    buffer, size = LockedBuffer(4096), 0
    try:
        while size <= MAX_INPUT_SIZE + 1 and (count := _read_some(buffer.view[size:], deadline)):
            size += count
            if line and buffer.view[size - 1] == _NEWLINE:
                break
            if size == len(buffer.view):
                buffer = buffer.grow()

        begin, end = find_value_span(buffer.view, size)
        size = end - begin
        if begin:
            buffer.view[:size] = buffer.view[begin:end]
        if size > MAX_INPUT_SIZE:
            raise TooLongError(f"standard input is longer than {MAX_INPUT_SIZE:,} bytes; nothing was stored")
        buffer.shrink(size)
        return buffer
    except BaseException:
        buffer.wipe()
        raise


def _read_some(into: memoryview, deadline: Deadline) -> int:
    with into:
        try:
            size = read_into(_STDIN, into, deadline)
        except OSError as error:
            raise ArgumentValueError(f"cannot read standard input: {error.strerror}") from None
    if size is None:
        raise deadline.error(
            "standard input was not closed", hint="close standard input, or increase the timeout (--timeout)"
        )
    return size
