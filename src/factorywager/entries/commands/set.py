"""Stores a value under a name.

Without VALUE, or with `-`, the value is read from standard input if that is a pipe or a file; one trailing newline is
dropped.  At a terminal a hidden prompt asks for the value; you can paste several lines.  At a terminal the command
asks before it replaces another value, unless `--yes` is given.

With `--generate`, the value is random, and VALUE can be its length: `fw set NAME --generate 24`.  A project's
file can define its form.  `--show` prints it, and `--copy` copies it to the clipboard.

In a project the value goes where the project looks for it, and NAME can be a variable: `run` then passes it to your
programs.  A variable that the project does not declare yet is declared, after a question at a terminal.
`--service` names another service, such as the one that all projects share (`com.factorywager.cli`).
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...cli.options import (
    ConfirmedOptions,
    CopyingOptions,
    InternalOptions,
    argument,
    flag,
    name_to_store,
    option,
    optional,
)
from ...cli.results import Result
from ...cli.session import Session
from ...cli.spans import after_now
from ...cli.terminal.secret_input import read_secret
from ...model import Secret
from ...stores.store import Options as StoreOptions

if TYPE_CHECKING:
    from datetime import datetime

    from ...model import Ref
    from .documents import Stored


class Options(ConfirmedOptions, InternalOptions, CopyingOptions):
    EXCLUSIVE = (("symbols", "words"), ("show", "copy"), ("show", "clear"), ("show", "dry_run"))

    name: str = argument("NAME", "the entry", read=name_to_store)
    value: str | None = optional("VALUE", "the value, or with --generate its length; - reads standard input")
    generate: bool = flag("--generate", help="generate a random value (default: 32 letters and digits)")
    symbols: str | None = option("--symbols", "WHICH", "generate one with symbols too: all, or these characters")
    words: str | None = option("--words", "NUMBER", "generate one of so many English words")
    show: bool = flag("--show", help="print the generated value")
    expires: datetime | None = option(
        "--expires",
        "WHEN",
        "warn when the value is read after this date, or after a span such as 90d or 12h",
        read=after_now,
    )

    @property
    def generates(self) -> bool:
        """Whether the value is random."""
        return self.generate or self.symbols is not None or self.words is not None


def run(session: Session, options: Options) -> Result[Stored]:
    if not session.in_project:
        return _stored(session, options, session.ref_to_write(options.name), options.value)
    from ...project.naming import to_store
    from .declaring import Declaring

    ref = to_store(session, options.name)
    # the hidden prompt comes first, so that no secret is pasted where it is visible
    value = options.value if _may_generate(options) else _read(session, options.value, ref)
    declaring = Declaring.of(session, options.name, ref)
    result = _stored(session, options, ref, value)
    if declaring is not None:
        result.notes = (*result.notes, declaring.done(dry_run=options.dry_run))
    return result


def _may_generate(options: Options) -> bool:
    return options.generates or options.copies or options.show


def _stored(session: Session, options: Options, ref: Ref, value: str | Secret | None) -> Result[Stored]:
    if _may_generate(options):
        from .generated import store_generated

        return store_generated(session, options, ref)
    return store(session, options, ref, value, options.expires)


def _read(session: Session, given: str | None, ref: Ref) -> Secret:
    return read_secret(session, given, f"Value of {ref.name}")


def store(
    session: Session, options: ConfirmedOptions, ref: Ref, given: str | Secret | None, expires: datetime | None = None
) -> Result[Stored]:
    """Store one value, wherever it comes from."""
    value = given if isinstance(given, Secret) else _read(session, given, ref)
    if session.in_project:
        from ...project.demands import warn_of_rules

        warn_of_rules(session, ref, value)
    session.confirm_replacing({ref: value})
    operations = session.operations.declared() if session.in_project else session.operations
    session.run(operations.set(ref, value, StoreOptions(expires=expires)))
    return Result(
        lambda: {
            "service": ref.service,
            "name": ref.name,
            "store": session.store,
            "stored": not options.dry_run,
            "dry_run": options.dry_run,
        },
        note=f"{options.done('stored', 'store')} {ref} in the {session.store} store",
    )
