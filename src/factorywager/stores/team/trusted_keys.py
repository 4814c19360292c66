"""Read the team keys that releases up to 1.5.0 recorded in the user's own store, to start a `SeenRecord` with them.

Such a record is named after the file's path as it was typed, and holds the key that the user last wrote with.
"""

from collections.abc import Sequence
from typing import Final

from factorywager.flow import Flow, Work
from factorywager.model import Ref
from factorywager.model.named_tuple import NamedTuple
from factorywager.model.paths import identify_path
from factorywager.model.ref import TEAM_KEYS_SERVICE
from factorywager.stores.abilities import Lists
from factorywager.stores.store import Store, Terms

from .seen_files import is_spelling

_PREVIOUS_SUFFIX: Final = " before"  # of the record that lists the keys before the trusted one


class TrustedKeys(NamedTuple):
    """What the records say about a team file.

    Attributes:
        is_foreign: whether another team's file was at its path.
        newer_keys: the team's key IDs, the newest first, if any checkout had a key that this file lacks.
    """

    is_foreign: bool = False
    newer_keys: Sequence[str] = ()


def read_trusted_keys(store: Store, path: str, keys: Sequence[str], terms: Terms) -> Flow[TrustedKeys]:
    """Compare a file's key IDs, the newest first, with the records."""
    identity = identify_path(path)
    entries = (yield from store.list(TEAM_KEYS_SERVICE, terms)) if isinstance(store, Lists) else []
    stored = {entry.name for entry in entries}
    own_names: set[str] = yield Work(lambda: {name for name in stored if is_spelling(name, identity)}, terms.deadline)
    if not isinstance(store, Lists):
        own_names = {name.encode(errors="backslashreplace").decode() for name in (identity, path)}
    rekeyed = {name.removesuffix(_PREVIOUS_SUFFIX) for name in stored if name.endswith(_PREVIOUS_SUFFIX)}

    newer_keys: Sequence[str] = ()
    for name in sorted(own_names | rekeyed):
        trusted = yield from _read_key_ids(store, name, terms)
        if not trusted or trusted[0] in keys:
            continue
        trusted += yield from _read_key_ids(store, name + _PREVIOUS_SUFFIX, terms)
        if trusted[-1] == keys[-1]:
            newer_keys = max(newer_keys, trusted, key=len)
        elif name in own_names:
            return TrustedKeys(is_foreign=True)
    return TrustedKeys(newer_keys=newer_keys)


def _read_key_ids(store: Store, name: str, terms: Terms) -> Flow[list[str]]:
    record = yield from store.get(Ref(TEAM_KEYS_SERVICE, name), terms)
    return [] if record is None else record.reveal().split()
