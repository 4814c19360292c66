"""Copy keyring entries from python-keyring, keytar, go-keyring or keyring-rs.

These libraries store their entries in a layout that `fw` does not read. `adopt` copies the entries that you specify,
or all entries of the service, and verifies each copy. With `--all`, it copies the entries of every service.

The original entries are kept, so the other program continues to work. Use `--remove` to delete them.
"""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Final, cast

from factorywager.cli.intent import Intent
from factorywager.cli.options import DryRunOptions, flag, remaining, repeated
from factorywager.cli.results import Result, Table
from factorywager.cli.session import Session
from factorywager.cli.terminal import progress as line
from factorywager.migration import adopt
from factorywager.migration.adopt import Adoption

if TYPE_CHECKING:
    from .documents import Adopted, Adoptions

_NAMELESS: Final = "the entry has no user name"
_SET: Final = "fw set --service SERVICE NAME"
_COLUMNS: Final = ("SERVICE", "NAME", "WRITER", "OUTCOME", "REMOVED")


class Options(DryRunOptions):
    EXCLUSIVE = (("all", "names"), ("all", "service"))

    names: tuple[str, ...] = remaining("NAME", "entries to adopt (default: all entries of the service)")
    all: bool = flag("--all", help="adopt the entries of every service")
    writers: tuple[str, ...] = repeated(
        "--from", "WRITER", "only entries written by python-keyring, keytar, go-keyring or keyring-rs (repeatable)"
    )
    remove: bool = flag("--remove", help="delete each original entry after copying it")

    def get_intent(self) -> Intent:
        return Intent(names_secrets=bool(self.names))


def run(session: Session, options: Options) -> Result[Adoptions]:
    operations = session.operations
    service = None if options.all else session.settings.service
    chosen = session.run(adopt.choose_entries(operations, service, options.names, options.writers))
    session.allow_protected(entry.ref for entry in chosen if entry.name)  # to compare; adopting never overwrites
    with line.make_step_progress(session.output) as progress:
        adoptions = session.run(adopt.plan_adoptions(operations, chosen, progress=progress))

    done: dict[str, bool] = {}  # for each entry that was copied, whether its original was removed
    failure: BaseException | None = None
    try:
        with line.make_step_progress(session.output) as progress:
            session.run(adopt.apply_adoptions(operations, adoptions, done, remove=options.remove, progress=progress))
    except BaseException as error:  # noqa: BLE001 - Ctrl-C too: the report must say what was written
        failure = error
    if options.dry_run:  # it raises the same errors as a real run, but has written nothing
        done.clear()

    entries = []
    nameless = []
    for adoption in adoptions:
        if adoption.entry.name:
            entries.append(_describe_adoption(adoption, done, dry_run=options.dry_run))
        else:
            nameless.append(adoption)

    notes = []
    if done and not options.remove and failure is None:
        notes.append("The original entries were kept. To delete them, run again with --remove.")
    if nameless:
        notes.append(_advise_on_nameless(nameless))

    left = [
        {"service": adoption.entry.service, "writer": adoption.entry.writer, "why": _NAMELESS} for adoption in nameless
    ]
    return Result(
        lambda: cast(
            "Adoptions", {"store": session.store, "dry_run": options.dry_run, "entries": entries, "left": left}
        ),
        table=Table(_COLUMNS, [_format_row(entry) for entry in entries]) if entries else None,
        note=notes,
        failure=failure,
    )


def _advise_on_nameless(adoptions: Sequence[Adoption]) -> str:
    """Say how to copy by hand the entries that have no user name."""
    entries = [adoption.entry for adoption in adoptions]
    services = ", ".join(dict.fromkeys(entry.service for entry in entries))

    # python-keyring finds the other libraries' entries only in the Secret Service.
    is_readable = all(entry.writer == "python-keyring" or entry.store == "secret-service" for entry in entries)
    source = 'keyring get SERVICE ""' if is_readable else "COMMAND-THAT-PRINTS-IT"
    return f"Skipped a password in {services}: {_NAMELESS}. To copy it, run: {source} | {_SET}"


def _describe_adoption(adoption: Adoption, done: Mapping[str, bool], *, dry_run: bool) -> Adopted:
    outcome: str = adoption.state
    if adoption.state == "new" and not dry_run:
        outcome = "adopted" if adoption.entry.handle in done else "not-written"
    return cast(
        "Adopted",
        {
            "service": adoption.entry.service,
            "name": adoption.entry.name,
            "writer": adoption.entry.writer,
            "outcome": outcome,
            "removed": done.get(adoption.entry.handle, False),
        },
    )


def _format_row(entry: Adopted) -> Sequence[str]:
    return (entry["service"], entry["name"], entry["writer"], entry["outcome"], "yes" if entry["removed"] else "-")
