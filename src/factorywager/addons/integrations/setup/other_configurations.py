"""Keep a second configuration of a tool from taking over the credentials of the first.

An entry is named after a user, profile or host, but not after the file that it came from. So two kubeconfigs with a
user called ``default`` would share one token, and send it to both of their servers.

A tool's module can refine each step here. `interfaces` has the protocols for that.
"""

import os
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple, cast

from factorywager.addons.integrations import registry
from factorywager.errors import ConflictError
from factorywager.flow import Flow
from factorywager.model.paths import format_path
from factorywager.model.ref import HELPERS_SERVICE
from factorywager.operations import Operations
from factorywager.records.reader import JournalReader

from .change import strip_windows_marks
from .files import ChangedFile, find_setting, read_text
from .logins import Entry, read_stored_value
from .runs import IntegrationRecord, IntegrationRun, read_run

if TYPE_CHECKING:
    from factorywager.addons.integrations.interfaces import ComparesLogins, FindsUsedEntry, NamesEntries


class _Owner(NamedTuple):
    """A configuration that gets an entry from the store.

    Attributes:
        path: the file to name in a message.
        paths: all of its files.
    """

    tool: str
    path: str
    paths: Sequence[str]


class OtherConfigurations:
    """The configurations that are set up already, apart from the one that is about to change.

    Args:
        paths: the tool's files in this environment.
        changes: the planned changes to those files.
    """

    def __init__(
        self,
        operations: Operations,
        records: JournalReader[IntegrationRecord],
        tool: str,
        paths: Sequence[str],
        changes: Sequence[ChangedFile],
    ) -> None:
        self._operations = operations
        self._records = records
        self._tool = tool
        self._module = registry.integration(tool)
        self._paths = paths
        self._source_paths = {change.path for change in changes if _loses_lines(change)}

    def reject_takeover(self, values: Mapping[Entry, str]) -> Flow[None]:
        """Check that the values which leave the files can be stored.

        Raises:
            ConflictError: another configuration would get one of them in place of its own credentials.
        """
        runs = []
        journals = yield from self._records.journals()
        for journal in journals:
            run = yield from read_run(self._records, journal)
            runs.append(run)

        for entry, value in values.items():
            used_entry = yield from self._find_used_entry(entry)
            owners = self._list_owners(used_entry, runs)
            if not owners:
                continue
            if used_entry != entry:
                raise _make_takeover_error(owners[0], used_entry)
            stored = yield from read_stored_value(self._operations, entry)
            if stored is None or self._is_same_login(stored, value):
                continue
            for owner in owners:
                if not self._is_shared_renewal(owner, entry, value, runs):
                    raise _make_takeover_error(owner, entry)

    def _is_shared_renewal(self, owner: _Owner, entry: Entry, value: str, runs: Sequence[IntegrationRun]) -> bool:
        """Whether this configuration shares the entry with the owner already, and the new value suits both."""
        if not hasattr(self._module, "accepts_renewal"):
            return False
        if not any(entry in run.entries and self._reads_sources(run) for run in runs):
            return False
        texts = list(map(_read_other_file, owner.paths))
        sources = list(map(_read_other_file, self._source_paths))
        return cast("NamesEntries", self._module).accepts_renewal(texts, sources, entry[1], value)

    def _find_used_entry(self, entry: Entry) -> Flow[Entry]:
        """Return the entry that the tool gets today, where it would get this one afterwards."""
        if hasattr(self._module, "find_used_entry"):
            return (yield from cast("FindsUsedEntry", self._module).find_used_entry(self._operations, entry))
        return entry

    def _is_same_login(self, stored: str, value: str) -> bool:
        if hasattr(self._module, "is_same_login"):
            return cast("ComparesLogins", self._module).is_same_login(stored, value)
        return stored == value

    def _list_owners(self, entry: Entry, runs: Sequence[IntegrationRun]) -> list[_Owner]:
        """Return the other configurations that get this entry."""
        tool_runs = [run for run in runs if run.tool == self._tool]
        if hasattr(self._module, "uses_entry"):
            module = cast("NamesEntries", self._module)
            if module.HAS_STANDALONE_FILES:
                return list(self._find_standalone_files(module, entry, tool_runs))
            return list(self._find_owners_by_setting(module, entry, tool_runs))

        # The other tools' settings do not name their entries, so the journals decide. Those of all tools count,
        # because pip and uv share their passwords.
        owning_runs = [run for run in runs if entry in run.entries]
        if not owning_runs:  # the user has stored it, or a command such as `cargo login`
            owning_runs = tool_runs
        if any(map(self._reads_sources, owning_runs)):  # this configuration renews its own credentials
            return []
        owners = []
        for run in owning_runs:
            path = self._find_other_file(run)
            if path is not None and find_setting(run.tool, run.paths, [*map(_read_other_file, run.paths)]):
                owners.append(_Owner(run.tool, path, run.paths))
        return owners

    def _find_standalone_files(
        self, module: NamesEntries, entry: Entry, runs: Sequence[IntegrationRun]
    ) -> Iterator[_Owner]:
        """Each file can be used alone, so one that the tool reads in this environment can be the owner too."""
        recorded_paths = [path for run in runs for path in run.paths]
        for path in dict.fromkeys([*recorded_paths, *self._paths]):
            if module.uses_entry(_read_other_file(path), entry[1]):
                yield _Owner(self._tool, path, [path])

    def _find_owners_by_setting(
        self, module: NamesEntries, entry: Entry, runs: Sequence[IntegrationRun]
    ) -> Iterator[_Owner]:
        """The first file of a configuration names each profile or registry that uses the store."""
        for run in runs:
            path = self._find_other_file(run)
            if path is None or self._reads_sources(run):
                continue
            if module.uses_entry(_read_other_file(run.paths[0]), entry[1]):
                yield _Owner(self._tool, path, run.paths)

    def _reads_sources(self, run: IntegrationRun) -> bool:
        """Whether a run's configuration includes the files that the credentials leave, so that they are its own."""
        return self._source_paths.issubset(run.paths)

    def _find_other_file(self, run: IntegrationRun) -> str | None:
        """Return a file of a run that still exists, and that the tool does not read in this environment."""
        return next((path for path in run.paths if path not in self._paths and os.path.isfile(path)), None)


def _loses_lines(change: ChangedFile) -> bool:
    """Whether credentials leave a file. Our setting only adds lines."""
    before, after = change.before or b"", change.after or b""
    return not set(before.splitlines()).issubset(after.splitlines())


def _read_other_file(path: str) -> str:
    """Return a file's text without CRLF or a BOM. One that the tool cannot read either is empty."""
    if not (os.path.isfile(path) and os.access(path, os.R_OK)):
        return ""
    return strip_windows_marks(read_text(path)) or ""


def _make_takeover_error(owner: _Owner, entry: Entry) -> ConflictError:
    service, name = entry
    login = name if service == HELPERS_SERVICE else f"the password of {name} for {service}"
    choice_hint = (
        "only one of the two can use the store: leave this one in plaintext, or run "
        f"`fw integrate {owner.tool} --undo` to restore the other's plaintext, then try again"
    )
    return ConflictError(
        f"{format_path(owner.path)} already uses {login}, and would get this configuration's credentials instead; "
        "nothing was changed",
        hint=getattr(registry.integration(owner.tool), "RENAMING_HINT", choice_hint),
    )
