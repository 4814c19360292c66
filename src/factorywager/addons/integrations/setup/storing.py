"""`LoginWriter`: stores the credentials that leave a tool's files, without losing the values that they replace."""

from collections.abc import Mapping, Sequence
from copy import copy

from factorywager.addons.integrations.passwords import Passwords, encode_password, locate_password
from factorywager.errors import ConflictError
from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.model.ref import HELPERS_SERVICE
from factorywager.model.settings import Settings
from factorywager.operations import Operations
from factorywager.stores.abilities import KeepsVersions
from factorywager.stores.provider import is_system_keyring

from .logins import Entry


class LoginWriter:
    """Writes the entries of one setup, and can roll them back.

    It never changes an entry in python-keyring's own format, which has no history and may be another tool's, such as
    twine's. Ours takes precedence over it.

    Attributes:
        replaced: the entries that had another value.
    """

    def __init__(self, operations: Operations) -> None:
        # The tool dictates the names and the form of the values, so advice about them would be of no use.
        self._operations = copy(operations)
        self._operations.strict = None
        self._earlier: dict[Ref, bytes | None] = {}
        self._superseded: list[tuple[Ref, bytes]] = []
        self.replaced: list[Entry] = []

    def store(self, values: Mapping[Entry, str], surplus: Sequence[tuple[str, str]]) -> Flow[None]:
        """Store the credentials that are removed from the files.

        Args:
            surplus: further values of the same entries. They are written first, so that the history keeps them.

        Raises:
            ConflictError: a value would be replaced, and the store keeps no history.
        """
        for entry, value in values.items():
            ref, wanted = _encode_entry(entry, value)
            versions = [_encode(other) for name, other in surplus if (HELPERS_SERVICE, name) == entry]
            present = yield from self._read(ref)
            if present == wanted and not versions:
                continue
            # A copy of python-keyring's password would hide a later `keyring set` from pip.
            if present is None and (yield from self._is_in_python_keyring(entry, value)):
                continue

            superseded = list(versions)
            if present is not None and present != wanted:
                superseded.append(present)
                self.replaced.append(entry)
            if superseded and not (yield from self._keeps_history()):
                raise self._make_history_error(ref, has_surplus=bool(versions))

            self._earlier[ref] = present
            self._superseded += [(ref, version) for version in superseded]
            # The stored value is written again after the surplus, so that `fw secret restore` brings it back.
            for version in (*superseded, wanted) if versions else (wanted,):
                yield from self._operations.set(ref, Secret(version))

    def verify_history(self) -> Flow[None]:
        """Raise unless the history has each superseded value. A write succeeds even if it is full or damaged."""
        for ref, value in self._superseded:
            if not (yield from self._has_version(ref, Secret(value))):
                raise self._make_history_error(ref, has_surplus=value != self._earlier[ref])

    def roll_back(self) -> Flow[None]:
        """Give each entry that was written its former value."""
        for ref, value in self._earlier.items():
            if value is None:
                yield from self._operations.delete(ref)
            else:
                yield from self._operations.set(ref, Secret(value))

    def _read(self, ref: Ref) -> Flow[bytes | None]:
        value = yield from self._operations.get(ref)
        if value is None:
            return None
        with value.lease() as view:
            return bytes(view)

    def _is_in_python_keyring(self, entry: Entry, value: str) -> Flow[bool]:
        if entry[0] == HELPERS_SERVICE:
            return False
        return (yield from Passwords(self._operations).get(*entry)) == value

    def _keeps_history(self) -> Flow[bool]:
        store = yield from self._operations.serving(self._operations.terms())
        return isinstance(store, KeepsVersions) or (
            is_system_keyring(store.name) and Settings.current().history is not False
        )

    def _has_version(self, ref: Ref, value: Secret) -> Flow[bool]:
        for version in (yield from self._operations.versions(ref)):
            if (yield from self._operations.get_version(ref, version.number)) == value:
                return True
        return False

    def _make_history_error(self, ref: Ref, *, has_surplus: bool) -> ConflictError:
        if has_surplus:
            return ConflictError(
                f"the files have several values for {ref.name}, and no history can keep them all; no file was changed",
                hint="remove those that you do not need from the tool's files, then try again",
            )
        return self._operations.error(
            ConflictError,
            "the stored value differs from the one in the tool's file, and has no history; nothing was changed",
            ref,
            hint="delete the stored secret or remove the value from the file, then try again",
        )


def _encode_entry(entry: Entry, value: str) -> tuple[Ref, bytes]:
    """Return where and how the store has a credential."""
    if entry[0] == HELPERS_SERVICE:
        return Ref(*entry), _encode(value)
    return locate_password(*entry), encode_password(_encode(value))


def _encode(value: str) -> bytes:
    return value.encode("utf-8", "surrogateescape")
