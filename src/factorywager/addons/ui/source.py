"""Loads the terminal UI's data. One background thread queries the store, so that keys never wait for it."""

import glob
import os
import shlex
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from factorywager.addons.diagnostics.overview.current import create_overview_builder
from factorywager.addons.diagnostics.overview.details import EntryDetails, read_entry_details
from factorywager.addons.diagnostics.overview.overview import Overview
from factorywager.cli.command_session import CommandSession
from factorywager.cli.output import Output
from factorywager.cli.project import current
from factorywager.cli.reader import parse_options, split_command_line
from factorywager.cli.registry import load
from factorywager.cli.session import Session
from factorywager.errors import ArgumentValueError, FactoryWagerError
from factorywager.model.home import default_vault_directory, state_directory
from factorywager.model.paths import get_unresolved_directory
from factorywager.project.location import LOCAL_MANIFEST_NAME, MANIFEST_NAME, PYPROJECT
from factorywager.stores.team import storage
from factorywager.stores.team.profiles import locate_profile_file

if TYPE_CHECKING:
    from factorywager.cli.options import CommonOptions
    from factorywager.cli.results import Result
    from factorywager.model import Ref
    from factorywager.stores.abilities import Watch

_FILES: Final = (MANIFEST_NAME, LOCAL_MANIFEST_NAME, PYPROJECT)


class OverviewSource:
    """Reads overviews and entry details from the store, and watches it for changes.

    Args:
        options: those of `fw ui`.
    """

    def __init__(self, options: CommonOptions) -> None:
        self._options = options
        self._session: Session | None = None
        self._watch: Watch | None = None
        self._is_closed = False
        self.thread = ThreadPoolExecutor(1, "factorywager-ui")

    def gather(self, show: Callable[[Overview], object], *, anew: bool) -> None:
        """Gather an overview, and show it after each part.

        Args:
            anew: read the settings and the manifest again, and open the store again.

        Raises:
            FactoryWagerError: the entries cannot be listed.
        """
        if anew:
            self._close_session()

        session = self._get_session()
        try:
            builder = create_overview_builder(session, everywhere=None)
        except ArgumentValueError as error:  # the manifest is invalid, but its entries can still be listed
            builder = create_overview_builder(session, everywhere=None, services=(session.settings.service,))
            builder.record_failure("the manifest", error)

        parts = list(builder.list_steps())
        parts.insert(2, ("protected secrets", builder.load_protected()))  # after the entries and the project
        for name, part in parts:
            try:
                session.run(part)
            except FactoryWagerError as error:
                if name == "entries":
                    raise
                builder.record_failure(name, error)
            if self._is_closed:
                return
            show(builder.overview._replace(is_partial=part is not parts[-1][1]))

    def read_details(self, overview: Overview, ref: Ref) -> EntryDetails:
        """What is known about one entry."""
        session = self._get_session()
        resolver = partial(current.resolver, session)
        variable = overview.variables.get(ref) if ref.service in overview.services else None
        if (origin := overview.origins.get(ref)) is None:
            return session.run(read_entry_details(session.operations, resolver, variable, ref))
        if origin.store is None:
            return EntryDetails()
        with closing(session.open_store(origin.store)) as operations:
            return session.run(read_entry_details(operations, resolver, variable, ref))

    def run_command(self, words: str) -> Result[Any]:
        """Run a command that asks nothing, and return its outcome.

        Raises:
            FactoryWagerError: it fails.
        """
        line = split_command_line(shlex.split(words))
        command = load(line.command)
        session = CommandSession(
            line.command, parse_options(command.Options, line.arguments, "fw"), _create_quiet_output()
        )
        session.disable_prompts()
        try:
            return command.run(session, session.options)
        finally:
            session.close()

    def watch(self, changed: Callable[[], object]) -> None:
        """Report each change of the store by another program until this is closed; for a thread of its own.

        Raises:
            FactoryWagerError: the store reports no changes.
        """
        session = CommandSession("ui", self._options, _create_quiet_output())
        session.disable_prompts()
        try:
            self._watch = session.run(session.operations.watch(None))
            while not self._is_closed:
                session.run(self._watch.next())
                changed()
        finally:
            session.close()

    def close(self) -> None:
        """End what runs, and close the store."""
        self._is_closed = True
        if self._watch is not None:
            self._watch.close()
        self.thread.submit(self._close_session)
        self.thread.shutdown(wait=False)  # a server may take long to answer

    def _get_session(self) -> Session:
        if self._session is None:
            self._session = CommandSession("ui", self._options, _create_quiet_output())
            self._session.disable_prompts()
        return self._session

    def _close_session(self) -> None:
        if self._session is not None:
            self._session.close()
            self._session = None


def _create_quiet_output() -> Output:
    """Notes and warnings would be written over the screen."""
    output = Output()
    output.quiet = True
    return output


def stat_watched_files() -> tuple[object, ...]:
    """Return a value that changes with the files: manifests, team files, audit log, rejected requests."""
    paths = [os.path.join(get_unresolved_directory(), name) for name in _FILES]
    with suppress(FactoryWagerError, OSError):  # by name, because reading the files at each poll would take too long
        team_path = storage.find("")
        paths += [team_path, *sorted(glob.glob(locate_profile_file(glob.escape(team_path), "*")))]
    with suppress(FactoryWagerError):
        paths.append(os.path.join(default_vault_directory(), "audit", "state"))
    state = state_directory()
    with suppress(OSError):
        uses = os.path.join(state or "", "uses")
        paths += [os.path.join(uses, name) for name in sorted(os.listdir(uses)) if name.endswith(".log")]
    return tuple(map(_stat_file, paths))


def _stat_file(path: str) -> object:
    try:
        status = os.stat(path)
    except OSError:
        return None
    return status.st_mtime_ns, status.st_size, status.st_ino
