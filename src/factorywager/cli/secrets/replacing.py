"""Ask before a value is replaced for good."""

from contextlib import contextmanager
from typing import TYPE_CHECKING

from factorywager.cli.entries.labels import label_secret
from factorywager.flow.request import pause_deadlines
from factorywager.model.ref import describe_store, escape_text

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from factorywager.cli.session import Session
    from factorywager.model import Ref


def ask_to_replace(session: Session, refs: Sequence[Ref]) -> None:
    """Ask once for all of these entries, as `Session.confirm` does."""
    names = escape_text(", ".join(label_secret(session, ref) for ref in refs))
    session.confirm(refs[0], f"Replace {names} in {describe_store(session.store)}?")


@contextmanager
def confirm_unsaved_version(session: Session, ref: Ref) -> Iterator[Sequence[BaseException]]:
    """In this block, ask before replacing a value that the history could not save. Yields the errors of saving it."""
    errors: list[BaseException] = []

    def ask(error: BaseException) -> None:
        errors.append(error)
        with pause_deadlines():
            ask_to_replace(session, [ref])

    with session.operations.reporting_unsaved(ask):
        yield errors
