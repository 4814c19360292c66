"""`Result`: the outcome of a command, and the code that prints it as JSON, a table, text or raw bytes."""

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

from factorywager.model.named_tuple import NamedTuple

if TYPE_CHECKING:
    from factorywager.model import Secret

    from .output import Output


class Table(NamedTuple):
    """A table to print. Cells are escaped on output.

    Attributes:
        headers: the column headers.
        droppable: the headers of the columns to drop on a narrow terminal, the least important first.
    """

    headers: Sequence[str]
    rows: Sequence[Sequence[str]]
    droppable: Sequence[str] = ()


class Result[D]:
    """The outcome of a command.

    Args:
        document: makes what ``--json`` prints; called only then, so that a secret becomes a `str` only for JSON.
            Its type is the command's schema in docs/reference/cli.schema.json (`schemas.py`); ``None`` prints nothing.
        value: a secret that is printed byte for byte from locked memory, and wiped afterwards.
        newline: whether a newline follows the value.
        table: what is printed as a table.
        text: lines that are printed as they are, after the table; the command has escaped what it did not write itself.
        summary: the outcome in a line, for people, on stderr, before the data.
        note: for people, on stderr, after the data.
        status: the exit status.
        failure: the error that stopped the command halfway; raised once the data, which shows the progress, is written.
        json: print the document even without ``--json``.
    """

    __slots__ = ("document", "failure", "json", "newline", "notes", "status", "summary", "table", "text", "value")

    def __init__(
        self,
        document: Callable[[], D] | None = None,
        *,
        value: Secret | None = None,
        newline: bool = True,
        table: Table | None = None,
        text: str | None = None,
        summary: str | None = None,
        note: str | Sequence[str] = (),
        status: int = 0,
        failure: BaseException | None = None,
        json: bool = False,
    ) -> None:
        self.document = document
        self.value = value
        self.newline = newline
        self.table = table
        self.text = text
        self.summary = summary
        self.notes = (note,) if isinstance(note, str) else note
        self.status = status
        self.failure = failure
        self.json = json


def print_result[D](result: Result[D], output: Output) -> int:
    """Write a result; returns the exit status."""
    if result.summary is not None:
        output.note(result.summary)

    try:
        if output.as_json or result.json:
            if result.document is not None:
                output.write_json(result.document())
        elif result.value is not None:
            with result.value.lease() as view:
                output.write_secret(view, newline=result.newline)
        else:
            if result.table is not None:
                output.write_table(*result.table)
            if result.text is not None:
                output.write_line(result.text)
    finally:
        if result.value is not None:
            result.value.wipe()

    for note in result.notes:
        output.note(note)
    if result.failure is not None:
        raise result.failure
    return result.status
