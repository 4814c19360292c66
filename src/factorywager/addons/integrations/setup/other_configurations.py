"""Keep a second configuration of a tool from taking over the credentials of the first.

An entry is named after a user, profile or host, but not after the file that it came from. So two kubeconfigs with a
user called ``default`` would share one token, and send it to both of their servers.
"""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from ....errors import ConflictError
from ....flow import Flow
from ....model.credential_request import CredentialRequest, parse_credential_name
from ....model.paths import format_path
from ....model.ref import HELPERS_SERVICE
from ....operations import Operations
from ....records.reader import JournalReader
from .files import ChangedFile, find_setting, read_text
from .logins import Entry, read_stored_value
from .runs import IntegrationRecord, IntegrationRun, read_run

# The user chooses the names of these tools' entries. The others are named after a host.
_RENAMING_HINTS: Final = {
    "kubectl": "rename the user in the kubeconfig that you are adding, under `users` and `contexts`, then try again",
    "aws": "rename the profile in the files that you are adding, try again, and select it with AWS_PROFILE",
}


class _Owner(NamedTuple):
    """A configuration that gets an entry from the store."""

    tool: str
    path: str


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
            owner = self._find_owner(used_entry, runs)
            if owner is None:
                continue
            if used_entry == entry:
                stored = yield from read_stored_value(self._operations, entry)
                if stored is None or self._is_same_login(stored, value):
                    continue
            raise _make_takeover_error(owner, used_entry)

    def _find_used_entry(self, entry: Entry) -> Flow[Entry]:
        """Return the entry that the tool gets today, where it would get this one afterwards."""
        if self._tool != "docker":
            return entry
        from ....operations.tool_credentials import find_candidates
        from ..helpers.docker import question

        # Docker asks for a registry without naming a user, and gets the account that was stored last.
        registry, _ = parse_credential_name("docker", entry[1]) or ("", "")
        request = question(["get"], registry.encode(), {})
        if not isinstance(request, CredentialRequest):
            return entry
        candidates = yield from find_candidates(self._operations, HELPERS_SERVICE, request)
        return (HELPERS_SERVICE, candidates[0].name) if candidates else entry

    def _is_same_login(self, stored: str, value: str) -> bool:
        if self._tool != "aws":
            return stored == value
        from ..helpers.aws import parse_keys

        # The value is a profile's lines, in any order and spacing.
        return parse_keys(stored) == parse_keys(value)

    def _find_owner(self, entry: Entry, runs: Sequence[IntegrationRun]) -> _Owner | None:
        """Return another configuration that gets this entry."""
        tool_runs = [run for run in runs if run.tool == self._tool]
        if self._tool == "kubectl":
            return self._find_kubeconfig(entry, tool_runs)
        if self._tool in ("aws", "docker"):
            return self._find_owner_by_setting(entry, tool_runs)

        # The other tools' settings do not name their entries, so the journals decide. Those of all tools count,
        # because pip and uv share their passwords.
        owning_runs = [run for run in runs if entry in run.entries]
        if not owning_runs:  # the user has stored it, or a command such as `cargo login`
            owning_runs = tool_runs
        if any(map(self._reads_sources, owning_runs)):  # this configuration renews its own credentials
            return None
        for run in owning_runs:
            path = self._find_other_file(run)
            if path is not None and find_setting(run.tool, run.paths, [*map(_read_other_file, run.paths)]):
                return _Owner(run.tool, path)
        return None

    def _find_kubeconfig(self, entry: Entry, runs: Sequence[IntegrationRun]) -> _Owner | None:
        """Each kubeconfig can be used alone, so one that ``KUBECONFIG`` lists now can be the owner too."""
        from .kubectl import uses_entry

        recorded_paths = [path for run in runs for path in run.paths]
        for path in dict.fromkeys([*recorded_paths, *self._paths]):
            if uses_entry(_read_other_file(path), entry[1]):
                return _Owner(self._tool, path)
        return None

    def _find_owner_by_setting(self, entry: Entry, runs: Sequence[IntegrationRun]) -> _Owner | None:
        """The first file of AWS and Docker names each profile or registry that uses the store."""
        from . import aws, docker

        uses_entry = aws.uses_entry if self._tool == "aws" else docker.uses_entry
        for run in runs:
            path = self._find_other_file(run)
            if path is None or self._reads_sources(run):
                continue
            if uses_entry(_read_other_file(run.paths[0]), entry[1]):
                return _Owner(self._tool, path)
        return None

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
    """Return a file's text without CRLF. One that the tool cannot read either is empty."""
    if not (os.path.isfile(path) and os.access(path, os.R_OK)):
        return ""
    return (read_text(path) or "").replace("\r\n", "\n")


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
        hint=_RENAMING_HINTS.get(owner.tool, choice_hint),
    )
