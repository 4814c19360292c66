"""Loads the terminal UI's data. One background thread queries the store, so that keys never wait for it."""

from __future__ import annotations

import os
import shlex
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from ..cli.output import Output
from ..cli.reader import read, split
from ..cli.registry import load
from ..cli.session import Session
from ..errors import ArgumentValueError, FactoryWagerError
from ..model.home import default_home, state_directory
from ..overview.current import gathering
from ..overview.details import Details, details
from ..overview.overview import Overview
from ..project import current
from ..project.location import LOCAL, NAME, PYPROJECT
from ..stores.team.file import FILE

if TYPE_CHECKING:
    from ..cli.options import CommonOptions
    from ..cli.results import Result
    from ..model import Ref
    from ..stores.abilities import Watch

_FILES: Final = (NAME, LOCAL, PYPROJECT, FILE)


class Source:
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
            anew: read the settings and the project's file again, and open the store again.

        Raises:
            FactoryWagerError: the entries cannot be listed.
        """
        if anew:
            self._end()
        session = self._opened()
        try:
            found = gathering(session, everywhere=None)
        except ArgumentValueError as error:  # the project's file has a mistake; its entries are there all the same
            found = gathering(session, everywhere=None, services=(session.settings.service,))
            found.miss("the manifest", error)
        parts = list(found.parts())
        for name, part in parts:
            try:
                session.run(part)
            except FactoryWagerError as error:
                if name == "entries":
                    raise
                found.miss(name, error)
            if self._is_closed:
                return
            show(found.overview._replace(is_partial=part is not parts[-1][1]))

    def details(self, overview: Overview, ref: Ref) -> Details:
        """What is known about one entry."""
        session = self._opened()
        resolver = partial(current.resolver, session)
        variable = overview.variables.get(ref) if ref.service in overview.services else None
        if (origin := overview.origins.get(ref)) is None:
            return session.run(details(session.operations, resolver, variable, ref))
        if origin.store is None:
            return Details()
        with closing(session.another(origin.store)) as operations:
            return session.run(details(operations, resolver, variable, ref))

    def perform(self, words: str) -> Result[Any]:
        """Run a command that asks nothing, and return its outcome.

        Raises:
            FactoryWagerError: it fails.
        """
        line = split(shlex.split(words))
        command = load(line.command)
        session = Session(line.command, read(command.Options, line.arguments, "fw"), _silent())
        session.stop_asking()
        try:
            return command.run(session, session.options)
        finally:
            session.close()

    def watch(self, changed: Callable[[], object]) -> None:
        """Report each change of the store by another program until this is closed; for a thread of its own.

        Raises:
            FactoryWagerError: the store reports no changes.
        """
        session = Session("ui", self._options, _silent())
        session.stop_asking()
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
        self.thread.submit(self._end)
        self.thread.shutdown(wait=False)  # a server may take long to answer

    def _opened(self) -> Session:
        if self._session is None:
            self._session = Session("ui", self._options, _silent())
            self._session.stop_asking()
        return self._session

    def _end(self) -> None:
        if self._session is not None:
            self._session.close()
            self._session = None


def _silent() -> Output:
    """Notes and warnings would be written over the screen."""
    output = Output()
    output.quiet = True
    return output


def state_of_files() -> tuple[object, ...]:
    """Changes whenever a file does that the overview depends on: the project's, the audit log, refused requests."""
    paths = [os.path.join(os.getcwd(), name) for name in _FILES]
    with suppress(FactoryWagerError):
        paths.append(os.path.join(default_home(), "audit", "state"))
    state = state_directory()
    with suppress(OSError):
        uses = os.path.join(state or "", "uses")
        paths += [os.path.join(uses, name) for name in sorted(os.listdir(uses)) if name.endswith(".log")]
    return tuple(map(_mark, paths))


def _mark(path: str) -> object:
    try:
        found = os.stat(path)
    except OSError:
        return None
    return found.st_mtime_ns, found.st_size, found.st_ino
