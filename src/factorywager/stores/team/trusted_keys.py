"""`TrustedKeys`: the records, in the user's own store, of the team key that they last used with a team file.

A record is named after the file's path. Releases up to 1.5.0 took the path as it was typed, and a folder may have been
replaced by a link to its new place. A file without a record is trusted, so every spelling's record must be found.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Collection, Sequence
from typing import Final

from ...flow import Flow, Work
from ...model import Ref, Secret
from ...model.paths import identify_path
from ...model.ref import TEAM_KEYS_SERVICE
from ..abilities import Lists
from ..store import PLAIN, Store, Terms

_PREVIOUS_SUFFIX: Final = " before"  # of the record that lists the keys before the trusted one


class TrustedKeys:
    """The records of one team file.

    Args:
        path: the file's absolute path, with the links that the user typed.
    """

    def __init__(self, store: Store, path: str) -> None:
        self._store = store
        self._path = path
        self._key_ids: dict[str, str | None] = {}  # by the name of the record; `None` if it is still to be written

    def load(self, keys: Collection[str], terms: Terms) -> Flow[None]:
        """Read the records.

        Args:
            keys: the IDs of the keys in the file.
        """
        identity = identify_path(self._path)
        if identity == self._path and sys.platform != "win32":  # there, even the current directory has many spellings
            name = _encode_name(identity)
            key_id = yield from self._read(name, terms)
            if key_id in keys:
                self._key_ids = {name: key_id}
                return
        for name in (yield from self._list_names(identity, terms)):
            self._key_ids[name] = yield from self._read(name, terms)

    def list_unmatched(self, keys: Collection[str]) -> list[Ref]:
        """Return the records whose key is not among these."""
        names = [name for name, key_id in self._key_ids.items() if key_id is not None and key_id not in keys]
        return [Ref(TEAM_KEYS_SERVICE, name) for name in names]

    def is_previous_key(self, record: Ref, key_id: str, terms: Terms) -> Flow[bool]:
        """Whether the team had this key before the one in a record."""
        previous_ids = yield from self._read(record.name + _PREVIOUS_SUFFIX, terms)
        return key_id in (previous_ids or "").split()

    def save(self, keys: Sequence[str], terms: Terms) -> Flow[None]:
        """Trust the first of these keys, which replaced the others."""
        current, *previous = keys
        for name in [name for name, key_id in self._key_ids.items() if key_id != current]:
            if previous:
                yield from self._write(name + _PREVIOUS_SUFFIX, " ".join(previous), terms)
            yield from self._write(name, current, terms)
            self._key_ids[name] = current

    def _list_names(self, identity: str, terms: Terms) -> Flow[list[str]]:
        """The names of the file's records, with those that are still to be written.

        The path as it was typed gets a record too, so that redirecting one of its links does not bring in a new key.
        """
        entries = (yield from self._store.list(TEAM_KEYS_SERVICE, terms)) if isinstance(self._store, Lists) else []
        stored = sorted({entry.name.removesuffix(_PREVIOUS_SUFFIX) for entry in entries})
        names: list[str] = yield Work(lambda: [name for name in stored if _is_spelling(name, identity)], terms.deadline)
        for name in map(_encode_name, (identity, self._path)):
            if name.lower() not in map(str.lower, names):  # Credential Manager cannot hold both
                names.append(name)
        return names

    def _read(self, name: str, terms: Terms) -> Flow[str | None]:
        found = yield from self._store.get(Ref(TEAM_KEYS_SERVICE, name), terms)
        return None if found is None else found.reveal()

    def _write(self, name: str, text: str, terms: Terms) -> Flow[None]:
        yield from self._store.set(Ref(TEAM_KEYS_SERVICE, name), Secret(text), terms, PLAIN)


def _is_spelling(name: str, identity: str) -> bool:
    try:
        return os.path.isabs(name) and identify_path(name) == identity
    except OSError:  # another project's, on a network drive that cannot be reached
        return False


def _encode_name(path: str) -> str:
    return path.encode(errors="backslashreplace").decode()
