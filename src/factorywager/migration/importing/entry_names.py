"""Choose the store entries for the variables of one folder."""

import os
from collections.abc import Sequence
from contextlib import closing, suppress
from typing import TYPE_CHECKING, Final

from factorywager.errors import ArgumentValueError, CorruptError
from factorywager.formats.found import FoundValue
from factorywager.migration.checkout import load_project, open_resolver
from factorywager.model import Ref, standard_names
from factorywager.model.reference import is_reference, parse
from factorywager.project import legacy_names, variable_names
from factorywager.project.dotenv.syntax.lines import get_shadowed_entry_name
from factorywager.project.outcome import reveal_and_wipe

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.operations import Operations
    from factorywager.project.dotenv.layout import DotenvFile

    from .targets import ImportTarget

UNREAD_VALUE: Final = "unread-value"  # stands in for an earlier secret that is protected, missing or out of reach


class EntryNamer:
    """Gives each variable its own entry name, reusing the names from earlier imports."""

    def __init__(self, operations: Operations, target: ImportTarget) -> None:
        self._operations = operations
        self._target = target
        self._names = {name: declaration.entry for name, declaration in target.declarations.items()}
        self._claims: dict[tuple[str, str], tuple[str, str]] = {}
        self.protected: set[str] = set()  # the variables that `list_already_imported` has found to be protected

    def assign_entries(self, service: str, values: Sequence[FoundValue], file: DotenvFile) -> Flow[None]:
        """Choose the entries of these values, and of the lines that an earlier import left in their file."""
        texts = {line.name: line.text for line in file.lines.values() if line.form != "value" and not line.is_shadowed}
        texts |= {value.key: value.value for value in values}
        new = [name for name in texts if name not in self._names]
        existing_names = yield from legacy_names.find_legacy_names(self._operations, service, new)  # of version 1.3.8
        spelled = yield from variable_names.select_stored_verbatim(self._operations, service, new)
        existing_names = {name: name for name in spelled} | existing_names

        taken = set(self._names.values())
        for name in new:
            entry = (
                _find_entry(texts[name], service)
                or existing_names.get(name)
                or standard_names.name_for_variable(service, name)
            )
            self._names[name] = name if entry in taken else entry
            taken.add(self._names[name])

    def get_name(self, name: str) -> str:
        """The entry of a variable."""
        return self._names[name]

    def claim(self, service: str, entry: str, value: str, file: str) -> str | None:
        """Reserve an entry for a file's value; returns why that is not possible, as a clause."""
        other, owner = self._claims.setdefault((service, entry), (value, file))
        if other == value:
            return None
        advice = "import each file from its own folder"
        if os.path.dirname(owner) == os.path.dirname(file):  # such as dev.env and eu.env
            advice = "for a profile each, undo the import, rename the files to .env and .env.PROFILE, and import again"
        return f"{owner} sets it to a different value; {advice}"

    def list_already_imported(self, profile: str | None, file: DotenvFile) -> Flow[list[tuple[FoundValue, str]]]:
        """The variable and the entry of each comment or reference in a file.  It never prompts.

        Each has the value that `run` delivers, or else `UNREAD_VALUE`.  Those of a manifest without ``[dotenv]`` stay
        as they are.  Those that it does not declare count if their entry exists.
        """
        target = self._target
        governed = set(target.dotenv_table.variables)
        declared_outside_dotenv = set(target.manifest_tables.get("secrets", {})) - governed

        entries = {}
        names_to_read = []
        for name, line in file.lines.items():
            if line.form == "value" or name not in self._names or name in declared_outside_dotenv:
                continue
            if line.is_shadowed:
                # `run` delivers the value of .env.local for this variable, so it cannot tell this line's value.
                entries[name] = get_shadowed_entry_name(self._names[name])
            else:
                entries[name] = self._names[name]
                if name in governed:
                    names_to_read.append(name)

        undeclared = entries.keys() - governed
        for name in undeclared:
            if not (yield from self._operations.exists(Ref(target.get_profile_service(profile), entries[name]))):
                del entries[name]

        values, protected = yield from self._read_stored_values(profile, names_to_read)
        self.protected.update(protected)
        return [(FoundValue(name, values.get(name, UNREAD_VALUE)), entry) for name, entry in entries.items()]

    def _read_stored_values(self, profile: str | None, names: list[str]) -> Flow[tuple[dict[str, str], set[str]]]:
        """Return the stored values that can be read without a prompt, and the variables that are protected."""
        if not names:
            return {}, set()
        project = load_project(self._target.folder, [profile] if profile else ())
        if project is None:
            return {}, set()

        values: dict[str, str] = {}
        protected: set[str] = set()
        # A profile that requires a reason raises ArgumentValueError without one.
        with closing(open_resolver(self._operations.locked(), project)) as resolver, suppress(ArgumentValueError):
            outcomes = yield from resolver.resolve_all(names, unlock=False)
            protected = {name for name, outcome in outcomes.items() if outcome.is_protected}
            values = reveal_and_wipe(outcomes)
            # The resolver may also take a value from a dotenv file's line, which is not the one in the entry.
            values = {name: values[name] for name in values if resolver.dotenv.is_stored(outcomes[name])}
        return values, protected


def _find_entry(text: str, service: str) -> str | None:
    """The entry to which a text refers, if it is one of this service."""
    with suppress(CorruptError):
        if is_reference(text) and (ref := parse(text).ref).service == service:
            return ref.name
    return None
