"""`export --all`: every entry of the store, and the current project's other secrets, for another password manager."""

import sys
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from factorywager.cli.project import current
from factorywager.cli.results import Result
from factorywager.cli.statuses import EXIT_NEEDS_ATTENTION
from factorywager.cli.times import format_iso
from factorywager.errors import (
    AccessDeniedError,
    ArgumentValueError,
    CanceledError,
    CorruptError,
    FactoryWagerError,
    NotFoundError,
)
from factorywager.model import Ref, Secret
from factorywager.model.plurals import format_count
from factorywager.project.inventory import take_inventory
from factorywager.running.exports.managers import (
    MANAGER_FORMATS,
    MANAGERS,
    ExportedEntry,
    PasswordManager,
    describe_steam_seed,
)
from factorywager.running.exports.seeds import find_seed
lazy from factorywager.running.pass_export import PassExporter

from .export_file import write_output

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.project.inventory import Inventory, ValueLocation

    from .documents import ExportedAll
    from .export import Options


class _ExportCandidate(NamedTuple):
    """One entry; without a value, ``why`` tells the reason."""

    ref: Ref
    value: Secret | None
    expires: str | None
    why: str = ""


def export_all(session: Session, options: Options) -> Result[Any]:
    """Export every entry, and report the skipped ones with the reason.

    Raises:
        ArgumentValueError: the format is not a password manager's, or a terminal would show the values.
        ConflictError: there is a file of that name.
        NotFoundError: there is nothing to write.
    """
    # `Options.EXCLUSIVE` has rejected a scope, unless it is empty.
    options.reject_other_options("--all", allowed=("format", "force", "output", "reason", "scope"))
    if options.format not in MANAGER_FORMATS:
        raise ArgumentValueError(
            "specify the password manager to export to", hint=f"add --format with one of: {', '.join(MANAGER_FORMATS)}"
        )

    if options.format not in MANAGERS:
        if options.output is not None:
            raise ArgumentValueError(
                "--output cannot be used with --format pass, which writes to the pass store", hint="remove --output"
            )
        return _export_to_pass(session)

    if options.output is None and (options.json or (sys.stdout.isatty() and not options.force)):
        raise ArgumentValueError(
            "this would print every secret in plaintext", hint="write the export to a file with --output FILE"
        )

    manager = MANAGERS[options.format]
    exportable, skipped = _split_exportable(session, manager)
    text = manager.write(exportable)
    altered = [(Ref(entry.service, entry.name), how) for entry in exportable if (how := manager.explain_change(entry))]

    if options.output is None:
        return _build_result(session, None, len(exportable), skipped, altered, text.removesuffix("\n"))
    write_output(session, options, text)
    return _build_result(session, options.output, len(exportable), skipped, altered)


def _split_exportable(session: Session, manager: PasswordManager) -> tuple[list[ExportedEntry], list[tuple[Ref, str]]]:
    """The entries that a password manager can have, and the others with the reason."""
    exportable, skipped = [], []
    for ref, value, expires, reason in _read_entries(session):
        if value is None:
            skipped.append((ref, reason))
            continue

        try:
            entry = ExportedEntry(*ref, value.reveal(), expires)
        except CorruptError:
            skipped.append((ref, f"the value is binary, and {manager.title} only supports text"))
        else:
            if why := manager.explain_rejection(entry):
                skipped.append((ref, why))
            else:
                exportable.append(entry)
        finally:
            value.wipe()
    return exportable, skipped


def _export_to_pass(session: Session) -> Result[Any]:
    exporter = PassExporter()
    count, skipped, altered = 0, [], []
    for ref, value, _, reason in _read_entries(session):
        why: str | None = reason
        how = None
        if value is not None:
            written, how = _convert_seed(ref, value)
            why = session.run(exporter.add(ref, written, session.operations.terms()))
            written.wipe()
            value.wipe()
        if why:
            skipped.append((ref, why))
        else:
            count += 1
            altered += [(ref, how)] if how else []
    return _build_result(session, None, count, skipped, altered)


def _convert_seed(ref: Ref, value: Secret) -> tuple[Secret, str | None]:
    """The value with its seed as the ``otpauth://`` line that `pass otp` reads, and any warning about it."""
    try:
        text = value.reveal()
    except CorruptError:
        return value, None
    seed = find_seed(ref.name, text)
    if seed is None:
        return value, None
    return Secret(seed.before + seed.url + seed.after), describe_steam_seed(ExportedEntry(*ref, text))


def _read_entries(session: Session) -> Iterator[_ExportCandidate]:
    """Yield the store's entries, and then the secrets that the current project keeps in other places."""
    infos = session.run(session.operations.list())
    stored = [Ref(info.service, info.name) for info in infos]

    try:
        inventory = session.get_cached(_take_inventory)
    except (ArgumentValueError, AccessDeniedError) as error:
        session.output.warning(f"exporting only the store, not this project's other sources: {error}")
        inventory = None
    places = inventory.places if inventory else ()
    elsewhere = [place for place in places if _is_elsewhere(place, session.store)]
    if not infos and not elsewhere:
        raise NotFoundError(
            "the store has no secrets to export", hint="run `fw doctor` to see which other stores are available"
        )

    session.allow_protected(stored)
    for service in sorted({info.service for info in infos}):
        service_infos = {info.name: info for info in infos if info.service == service}
        values = session.run(session.operations.get_readable(service, list(service_infos)))
        # An unreadable entry is reported with its reason. One that is gone since the listing is left out.
        for name, info in service_infos.items():
            if name in values.unreadable:
                yield _ExportCandidate(Ref(service, name), None, None, values.unreadable[name].message)
            elif name in values:
                yield _ExportCandidate(Ref(service, name), values[name], format_iso(info.expires))

    if inventory is not None:
        taken = set(stored)
        for place in elsewhere:
            candidate = _read_place(session, inventory, place, taken)
            if candidate is not None:
                yield candidate


def _take_inventory(session: Session) -> Inventory | None:
    """Every deployment's values are exported, and each is the one that it would start with."""
    if current.manifest(session) is None:
        return None
    return session.run(take_inventory(current.resolver(session), follows_main="always"))


def _is_elsewhere(place: ValueLocation, store: str) -> bool:
    """Whether a place keeps a secret for the project outside of this store, or may do so."""
    if place.operations is not None:
        return place.operations.name != store
    is_used = place.is_used and place.kind in ("store", "file", "forwarded", "command")
    return place.error is not None or (is_used and place.declaration.secret)


def _read_place(
    session: Session, inventory: Inventory, place: ValueLocation, taken: set[Ref]
) -> _ExportCandidate | None:
    """Read a value kept outside the store, unless the store has the same.  A taken name gets the source's name too."""
    ref = place.ref or Ref(place.resolver.manifest.find_home_service(place.variable), place.declaration.entry)
    if place.kind == "command":
        return _ExportCandidate(ref, None, None, f"it comes from {place.description}")

    try:
        value = session.run(inventory.read_value(place))
        if ref in taken and value == session.run(session.operations.get(ref)):
            return None
    except CanceledError:
        raise
    except FactoryWagerError as error:
        return _ExportCandidate(ref, None, None, f"cannot read {place.description}: {error.message}")

    while ref in taken:  # a team's entry can have one value in the checkout, and another on the main branch
        ref = Ref(ref.service, f"{ref.name}.{place.kind if place.source is None else place.source.name}")
    taken.add(ref)
    return _ExportCandidate(
        ref, value, format_iso(place.info and place.info.expires), f"it is no longer in {place.description}"
    )


def _build_result(
    session: Session,
    output: str | None,
    count: int,
    skipped: Sequence[tuple[Ref, str]],
    altered: Sequence[tuple[Ref, str]],
    text: str | None = None,
) -> Result[Any]:
    """The result: the entries that were written, and those that were not.

    Args:
        output: the file; ``None`` for `pass`, or for ``text``, which is printed.
    """
    document: ExportedAll = {
        "store": session.store,
        "file": output,
        "entries": count,
        "left": [{"service": ref.service, "name": ref.name, "why": why} for ref, why in skipped],
        "altered": [{"service": ref.service, "name": ref.name, "why": how} for ref, how in altered],
    }

    for ref, how in altered:
        session.output.warning(f"{ref}: {how}")

    notes = [f"Exported {format_count(count, 'secret')}"]
    notes[0] += "." if output is None else f" to {output}. The file is not encrypted, so delete it after importing."
    if skipped:
        notes.append("Not exported:")
        notes += [f"{ref}: {why}" for ref, why in skipped]
    return Result(lambda: document, text=text, note=notes, status=EXIT_NEEDS_ATTENTION if skipped else 0)
