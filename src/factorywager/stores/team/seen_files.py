"""`SeenFiles`: keeps a user's `SeenRecord` of each team on disk, and which team was seen at each path.

They are in ``team-seen/IDENTITY/``. A user who cannot write there can still read a team file, but not change it.
"""

import json
import os
from collections.abc import Callable
from contextlib import nullcontext, suppress
from typing import TYPE_CHECKING, Final

from factorywager.errors import CorruptError, StoreError, UnreadableWarning, warn
from factorywager.flow import Deadline, Flow, Work
from factorywager.flow.abandoned_calls import run_after_abandoned_calls
from factorywager.model.digests import blake2b
from factorywager.model.home import records_directory
from factorywager.model.paths import identify_path, make_relative_path
from factorywager.system.files import lock
from factorywager.system.files.descriptor import FileErrors
from factorywager.system.files.private import make_private_directory
from factorywager.system.files.reading import read_regular_file
from factorywager.system.files.writing import write_atomically
from factorywager.system.repositories import find_repository, find_worktree_root

from .file import MAX_FILE_SIZE, STORE
from .seen import FORMAT, SeenRecord, make_record_error

if TYPE_CHECKING:
    from .unlocked_file import UnlockedTeamFile

_FILE_ERRORS: Final = FileErrors(STORE, {})
_PATHS: Final = "paths"
_MAX_PATHS: Final = 1000  # a CI runner has a new one for each job
_LOCK_TIMEOUT: Final = 5  # seconds


class SeenFiles:
    """One user's records of the team whose main file they have opened.

    Args:
        public: the user's public key.

    Attributes:
        problem: why a record could not be read, if so. It then counts as empty, and is not overwritten.
    """

    def __init__(self, main: UnlockedTeamFile, public: str) -> None:
        self.problem: StoreError | None = None
        self._has_warned = False
        self._team = main.first_key_id
        self._first_key = main.keys[self._team]
        self._identity = blake2b(public.encode(), digest_size=8).hexdigest()
        self._loaded: tuple[bytes | None, SeenRecord] | None = None
        self._unsaved: list[Callable[[SeenRecord], None]] = []

    def load_record(self) -> SeenRecord:
        """Return the team's record, which is empty if there is none."""
        try:
            raw = self._read_file(self._team)
            if self._loaded is None or self._loaded[0] != raw:
                self._loaded = raw, self._decode_record(raw)
        except StoreError as error:
            self.problem = error
            if self._loaded is None:
                self._loaded = None, self._decode_record(None)
        return self._loaded[1]

    def warn_if_unreadable(self) -> None:
        """Warn once of a `problem`."""
        if self.problem is not None and not self._has_warned:
            self._has_warned = True
            warn(f"{self.problem.message}; {self.problem.hint}", UnreadableWarning)

    def require_readable(self) -> None:
        """Raise the `problem`, if there is one."""
        self.load_record()
        if self.problem is not None:
            raise self.problem

    def update_record(self, change: Callable[[SeenRecord], None], *, is_optional: bool = False) -> Flow[None]:
        """Change the team's record, while no other process does.

        Args:
            is_optional: if the record cannot be written, keep the change for this process only.
        """

        def update() -> None:
            record = self._decode_record(self._read_file(self._team))  # a copy: other threads may read the loaded one
            change(record)
            self._write_record(record)

        try:
            yield from self._run_locked(update)
        except StoreError:
            if not is_optional:
                raise
            self._unsaved.append(change)
            change(self.load_record())

    def replace_record(self, fill: Callable[[SeenRecord], None]) -> Flow[None]:
        """Like `update_record`, but a damaged record is replaced by a new one."""

        def replace() -> None:
            record = SeenRecord(self._first_key)
            with suppress(CorruptError):
                record = self._decode_record(self._read_file(self._team))
            fill(record)
            self._write_record(record)

        yield from self._run_locked(replace)

    @property
    def has_unsaved(self) -> bool:
        """Whether this process knows something that the stored record lacks."""
        return bool(self._unsaved)

    def _decode_record(self, raw: bytes | None) -> SeenRecord:
        record = SeenRecord(self._first_key)
        if raw is not None:
            record.load(raw)
        for change in self._unsaved:
            change(record)
        return record

    def _write_record(self, record: SeenRecord) -> None:
        raw = record.encode()
        write_atomically(self._locate_file(self._team), raw, 0o600, _FILE_ERRORS)
        self._loaded = raw, record
        self._unsaved = []

    def find_teams(self, path: str) -> dict[str, str | None]:
        """Return the team that was seen under each name of a file; ``None`` for a name that is new."""
        seen: dict[str, str] = {}
        try:
            seen = self._load_paths()
        except StoreError as error:
            self.problem = error
        teams = {name: seen.get(name) for name in _list_names(path)}
        if None in teams.values():  # a folder may have been replaced by a link to its new place
            identity = identify_path(path)
            teams |= {name: team for name, team in seen.items() if is_spelling(name, identity)}
        return teams

    def record_path(self, path: str, *, may_replace: bool = False) -> Flow[None]:
        """Record that this team's file is at a path, in place of any other team's.

        Args:
            may_replace: whether a damaged list of paths is replaced by a new one.
        """

        def update() -> None:
            seen: dict[str, str] = {}
            with suppress(CorruptError) if may_replace else nullcontext():
                seen = self._load_paths()
            identity = identify_path(path)
            names = [*_list_names(path), *(name for name in seen if is_spelling(name, identity))]
            kept = [(name, team) for name, team in seen.items() if name not in names][-_MAX_PATHS:]
            document = {"format": FORMAT.number, "paths": dict(kept) | dict.fromkeys(names, self._team)}
            write_atomically(self._locate_file(_PATHS), json.dumps(document).encode(), 0o600, _FILE_ERRORS)

        yield from self._run_locked(update)

    def _load_paths(self) -> dict[str, str]:
        raw = self._read_file(_PATHS)
        if raw is None:
            return {}
        try:
            document = json.loads(raw)
            FORMAT.check_version(document["format"], STORE)
            return {**document["paths"]}
        except ValueError, TypeError, LookupError, RecursionError, CorruptError:
            raise make_record_error() from None

    def _locate_file(self, name: str) -> str:
        return os.path.join(records_directory("team-seen", self._identity), name)

    def _read_file(self, name: str) -> bytes | None:
        try:
            path = self._locate_file(name)
        except StoreError:  # there is no home directory, so nothing was recorded
            return None
        try:
            # An oversized file reads as an empty one, which is damaged too.
            return read_regular_file(path, MAX_FILE_SIZE) if os.path.getsize(path) <= MAX_FILE_SIZE else b""
        except OSError as error:
            if not os.path.lexists(path):
                return None
            raise _FILE_ERRORS.translate(error, path, "read") from None

    def _run_locked(self, action: Callable[[], object]) -> Flow[None]:
        path = self._locate_file("lock")
        own = os.path.dirname(path)
        for directory in (os.path.dirname(os.path.dirname(own)), os.path.dirname(own), own):
            make_private_directory(directory, _FILE_ERRORS)
        deadline = Deadline(_LOCK_TIMEOUT)
        busy_message = f"another process did not finish writing {FORMAT.what}"
        held = yield from lock.acquire(path, deadline, busy_message=busy_message, hint="try again", errors=_FILE_ERRORS)
        try:
            yield Work(action, Deadline(None))
        finally:
            run_after_abandoned_calls(held.close)


def is_spelling(name: str, identity: str) -> bool:
    """Whether a recorded path leads to the file with this `identify_path`."""
    try:
        return os.path.isabs(name) and identify_path(name) == identity
    except OSError:  # another project's, on a network drive that cannot be reached
        return False


def _list_names(path: str) -> list[str]:
    """Return the names under which a team file is remembered.

    The path as it was typed is one, so that redirecting a link brings in no other team. Its place in the repository
    is another, so that a new worktree does not.
    """
    identity = identify_path(path)
    names = [identity, path]
    top = find_worktree_root(os.path.dirname(identity))
    repository = None if top is None else find_repository(top)
    if top is not None and repository is not None:
        names.append(os.path.join(identify_path(repository), make_relative_path(identity, top)))
    return names
