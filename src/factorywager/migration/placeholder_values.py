"""Resolve the placeholders (comments and references) in a project's files to their values, as `run` would."""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import closing, nullcontext
from typing import TYPE_CHECKING

from factorywager.errors import CanceledError, FactoryWagerError
from factorywager.flow.progress import track_search
from factorywager.model import Ref, Secret
from factorywager.operations.follow import reject_reserved_service
from factorywager.project.dotenv.syntax.lines import get_shadowed_entry_name
from factorywager.project.inventory import take_inventory
from factorywager.project.outcome import ValueStatus, wipe_outcomes
from factorywager.project.team.copies import update_shadowed_value

from .checkout import open_resolver
from .write_back import FileWithPlaceholders, Placeholder, StoredEntry

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.operations import Operations
    from factorywager.project.resolver import Resolver


class PlaceholderValues:
    """Reads the values of `Placeholder` lines.  The caller wipes them.

    Args:
        open_store: opens a store that a reference names.
        is_needed: whether they are to be written; otherwise nothing is unlocked, and no failure is raised.

    Attributes:
        delivered: by file and variable, the value that `run` delivers, or why it cannot be read.
        reference_values: the values of the referenced entries, for placeholders that no manifest resolves.
        absent: the places of references that have no value.
    """

    def __init__(self, operations: Operations, open_store: Callable[[str], Operations], *, is_needed: bool) -> None:
        self.delivered: dict[str, dict[str, Secret | str]] = {}
        self.reference_values: dict[StoredEntry, Secret] = {}
        self.absent: set[StoredEntry] = set()
        self._operations = operations if is_needed else operations.locked()
        self._resolved: list[dict[str, Secret | str]] = []  # kept only to be wiped
        self._open_store = open_store
        self._is_needed = is_needed

    def resolve(self, files: Iterable[FileWithPlaceholders]) -> Flow[None]:
        """Fill `delivered`.  The first file with a variable's mark decides its value."""
        for file in track_search(files):
            values = self.delivered.setdefault(file.path, {})
            marks = [mark for mark in file.placeholders if mark.is_declared and mark.variable not in values]
            if file.project is not None and marks:
                with closing(open_resolver(self._operations, file.project)) as resolver:
                    try:
                        yield from self._resolve_marks(resolver, marks, values)
                    except FactoryWagerError as error:
                        values |= {
                            mark.variable: self._describe(error) for mark in marks if mark.variable not in values
                        }

    def resolve_variables(self, resolver: Resolver, names: Sequence[str]) -> Flow[dict[str, Secret | str]]:
        """Return what `run` delivers from a source for these variables, or why no file can hold it."""
        declared = resolver.manifest.declarations
        marks = [Placeholder(-1, name, (), is_template=bool(declared[name].expand)) for name in names]
        values: dict[str, Secret | str] = {}
        self._resolved.append(values)
        try:
            yield from self._resolve_marks(resolver, marks, values, files_first=True)
        except FactoryWagerError as error:
            values |= dict.fromkeys((name for name in names if name not in values), self._describe(error))
        as_files = [name for name in values if declared[name].file is not None]
        return values | dict.fromkeys(as_files, "`fw run` delivers it as a file")

    def read_entries(self, refs: Iterable[Ref]) -> Flow[dict[Ref, Secret]]:
        """Return those of these entries that can be read; they are added to `reference_values` or `absent`."""
        places = [StoredEntry(None, ref) for ref in refs]
        names: dict[str, set[str]] = {}
        for place in places:
            if place not in self.reference_values and place not in self.absent:
                names.setdefault(place.ref.service, set()).add(place.ref.name)
        for service, entry_names in names.items():
            entry_values = yield from self._operations.get_readable(service, sorted(entry_names))
            self._add_entries(None, service, entry_names, entry_values)
        return {place.ref: self.reference_values[place] for place in places if place in self.reference_values}

    def follow_references(self, files: Iterable[FileWithPlaceholders]) -> Flow[None]:
        """Fill `reference_values` and `absent` for the placeholders that `resolve` has not answered."""
        names: dict[tuple[str | None, str], set[str]] = {}
        for file in files:
            for mark in file.placeholders:
                if not (mark.is_foreign or (mark.is_declared and mark.variable in self.delivered[file.path])):
                    for store, ref in mark.entries:
                        names.setdefault((store, ref.service), set()).add(ref.name)

        for (store, service), entry_names in names.items():
            try:
                reject_reserved_service(self._operations, service)
                with nullcontext(self._operations) if store is None else closing(self._open_store(store)) as opened:
                    entry_values = yield from (opened if self._is_needed else opened.locked()).get_many(
                        service, sorted(entry_names)
                    )
            except FactoryWagerError:
                if self._is_needed:
                    raise
                continue
            self._add_entries(store, service, entry_names, entry_values)

    def wipe(self) -> None:
        """Zero the values."""
        for value in (
            *self.reference_values.values(),
            *(secret for values in (*self.delivered.values(), *self._resolved) for secret in values.values()),
        ):
            if isinstance(value, Secret):
                value.wipe()

    def _add_entries(self, store: str | None, service: str, names: Iterable[str], values: Mapping[str, Secret]) -> None:
        self.reference_values |= {StoredEntry(store, Ref(service, name)): value for name, value in values.items()}
        self.absent |= {StoredEntry(store, Ref(service, name)) for name in names if name not in values}

    def _resolve_marks(
        self,
        resolver: Resolver,
        marks: Sequence[Placeholder],
        values: dict[str, Secret | str],
        *,
        files_first: bool = False,
    ) -> Flow[None]:
        """Add each variable's value, or why it has none, to ``values``. After an error, the caller wipes those too."""
        # A line gets the stored text if `run` would expand it, or would prefer the value of `.env.local`.
        read_as_stored = {mark.variable: mark for mark in marks if mark.is_shadowed or mark.is_template}
        shadowed = [name for name, mark in read_as_stored.items() if mark.is_shadowed]
        names_to_resolve = [mark.variable for mark in marks if mark.variable not in read_as_stored]

        invalid = []
        outcomes = yield from resolver.resolve_all(names_to_resolve, files_first=files_first)
        try:
            for name, outcome in outcomes.items():
                if outcome.error is not None:
                    values[name] = self._describe(outcome.error)
                elif outcome.status in (ValueStatus.WOULD_ASK, ValueStatus.WOULD_LEASE):
                    values[name] = "each run gets a new value"
                elif outcome.status is ValueStatus.INVALID:
                    invalid.append(name)
                elif outcome.value is not None and not resolver.dotenv.is_from_file(outcome):
                    values[name] = Secret(outcome.value.bytes)  # a copy, because the outcome is wiped
        finally:
            wipe_outcomes(outcomes)

        # A value that `run` would reject also goes back as it is stored.
        names_to_read = [*read_as_stored, *invalid]
        if names_to_read:
            yield from _read_stored(resolver, names_to_read, shadowed, values)

    def _describe(self, error: FactoryWagerError) -> str:
        """The error as a clause; one that only needs the user's consent is raised before any file is changed."""
        if isinstance(error, CanceledError) or (self._is_needed and error.is_protected):
            raise error
        return error.message if error.hint is None else f"{error.message} ({error.hint})"


def _read_stored(
    resolver: Resolver, names: Collection[str], shadowed: Collection[str], values: dict[str, Secret | str]
) -> Flow[None]:
    inventory = yield from take_inventory(resolver, names, everywhere=False)
    for name in names:
        entry = get_shadowed_entry_name(resolver.manifest.declarations[name].entry)
        for place in inventory.list_places(name):
            is_wanted = place.ref is not None and place.ref.name == entry if name in shadowed else place.is_used
            if is_wanted and place.kind != "dotenv" and (value := (yield from inventory.read_value(place))):
                if name in shadowed:
                    value = yield from update_shadowed_value(resolver, name, value)
                values[name] = value
                break
