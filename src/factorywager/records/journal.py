"""`Journal`: the plan of a multi-step run, recorded before the run begins, and its progress.

A journal never contains a secret: values and files appear as fingerprints. `HomeRelocation` finds a journal's files
after the home directory has moved.
"""

import os
import time
from collections.abc import Callable, Mapping, Sequence
from enum import StrEnum
from typing import Any, Final, NamedTuple
lazy from json import dumps, loads

from factorywager.model import Ref, Secret
from factorywager.model.home import user_home
from factorywager.model.paths import identify_path, respell_path
from factorywager.model.stored_format import StoredFormat

FORMAT: Final = StoredFormat("the run journal", 1)

JOURNAL_SERVICE: Final = "ledger"  # of everything in the records' vault
FINGERPRINT_KEY_REF: Final = Ref(JOURNAL_SERVICE, "fingerprint-key")
# Holds a previous key of `Fingerprints`. The names of further ones start with this name.
PREVIOUS_FINGERPRINT_KEY_REF: Final = Ref(JOURNAL_SERVICE, "fingerprint-key/earlier")
PROTECTED_NAME: Final = "protected"  # kept with a run: see `JournalReader.read_protected`
JOURNAL_PREFIX: Final = "journal/"


class Stage(StrEnum):
    """The progress of a run.  An item may have stages of its own, known only to the feature that defines it."""

    ACTING = "acting"  # `resume` continues
    DONE = "done"
    UNDOING = "undoing"  # `resume` continues undoing


class Journal[Item](NamedTuple):
    """The record of one run, such as an import or a rotation.

    Attributes:
        identity: a unique ID; IDs sort in the order in which the runs began, whatever the clock said.
        begun: the start time, in seconds since 1970.
        undo_until: when the run's undo data may be deleted, in seconds since 1970.
        items: what the run changes, as its `JournalKind` defines them: files, rotated logins.
    """

    identity: str
    begun: int
    undo_until: int
    stage: Stage
    items: tuple[Item, ...]

    @property
    def is_unfinished(self) -> bool:
        """Whether the run is still in progress, or was interrupted."""
        return self.stage is not Stage.DONE

    @property
    def dated_identity(self) -> str:
        """A unique ID that begins with the clock's time at the start, in nanoseconds since 1970."""
        return "-".join(self.identity.split("-")[-2:])


class Codec[Item](NamedTuple):
    """Converts the items of one `JournalKind` to and from JSON.

    Attributes:
        item_format: the items' format; raise its version whenever an earlier release could no longer read them.
        encode: converts an item to JSON values.
        decode: creates an item from JSON values in the current format.
        upgrades: convert an item's JSON values to the next format version, starting with version 1 to 2.
    """

    item_format: StoredFormat
    encode: Callable[[Item], Mapping[str, Any]]
    decode: Callable[[dict[str, Any]], Item]
    upgrades: Sequence[Callable[[dict[str, Any]], dict[str, Any]]] = ()

    def read(self, document: dict[str, Any], version: Any) -> Item:
        """Decode an item from JSON values in any past format version.

        Args:
            version: the number that was written with them, or ``None``.

        Raises:
            UnavailableError: a later version wrote them.
        """
        for upgrade in self.upgrades[self.item_format.check_version(version) - 1 :]:
            document = upgrade(document)
        return self.decode(document)


def create_journal[Item](items: Sequence[Item], begun: int, seconds: int, latest: str) -> Journal[Item]:
    """Create the journal of a new run.

    Args:
        begun: the start time, in seconds since 1970.
        seconds: how long the run can be undone.
        latest: the highest ID so far; empty if there is none.
    """
    identity = f"{time.time_ns():020d}-{os.urandom(4).hex()}"
    # The clock has been set back, or has not moved.
    if (position := latest.partition("-")[0]).isdecimal() and identity <= latest:
        identity = f"{int(position) + 1:020d}-{identity}"
    return Journal(identity, begun, begun + seconds, Stage.ACTING, tuple(items))


def encode_journal[Item](journal: Journal[Item], codec: Codec[Item]) -> bytes:
    """The journal as bytes."""
    document = journal._asdict() | {
        "version": [FORMAT.number, codec.item_format.number],
        "items": [codec.encode(item) for item in journal.items],
    }
    return dumps(document).encode()


def decode_journal[Item](raw: bytes, codec: Codec[Item]) -> Journal[Item]:
    """The journal that `encode_journal` wrote, in this version or an earlier one.

    Raises:
        UnavailableError: a later version wrote it.
    """
    document: dict[str, Any] = loads(raw)
    journal_version, item_version, *_ = document.pop("version", (None, None))
    FORMAT.check_version(journal_version)
    decoded: dict[str, Any] = {
        "stage": Stage(document["stage"]),
        "items": tuple(codec.read(item, item_version) for item in document["items"]),
    }
    return Journal(**document | decoded)


def encode_item[Item](item: Item, codec: Codec[Item]) -> bytes:
    """Encode an updated item with its own format version, because its journal may use an older one."""
    document, number = codec.encode(item), codec.item_format.number
    return dumps(document if number == 1 else [number, document]).encode()


def decode_item[Item](raw: bytes, codec: Codec[Item]) -> Item:
    """The item that `encode_item` wrote; raises what `decode_journal` raises."""
    parsed = loads(raw)
    number, document = parsed if isinstance(parsed, list) else (None, parsed)
    return codec.read(document, number)


# --- paths ------------------------------------------------------------------------------------

HOME_NAME: Final = "home"
"""The name under which a journal keeps the user's home directory."""


class HomeRelocation(NamedTuple):
    """Maps a journal's paths to the current home directory, for example on a new machine.

    Journals hold absolute paths, because older releases read them too, so the home directory is saved with each
    journal.

    Attributes:
        old_home, new_home: the home directory when the path was recorded, and the current one.
    """

    old_home: str
    new_home: str

    def __call__(self, path: str) -> str:
        """Return the current path of a recorded file.

        The old home may still exist and belong to another user, so the new path is preferred. But ``HOME`` may also be
        changed only temporarily, so a file that exists only in the old home is used there.
        """
        path = respell_path(path)
        old_prefix = f"{self.old_home}{os.sep}"
        if self.old_home == self.new_home or not path.startswith(old_prefix):
            return path
        moved = f"{self.new_home}{os.sep}{path.removeprefix(old_prefix)}"
        return path if os.path.lexists(path) and not os.path.lexists(moved) else moved

    @classmethod
    def from_saved_home(cls, saved: Secret | None) -> HomeRelocation:
        """From the home that a journal has kept; earlier versions kept none."""
        home = _resolve_home()
        if saved is None:
            return cls(home, home)
        with saved.lease() as view:
            return cls(respell_path(os.fsdecode(bytes(view))), home)


def encode_current_home() -> Secret:
    """The home directory, to be kept."""
    return Secret(os.fsencode(_resolve_home()))


def _resolve_home() -> str:
    home = user_home()
    return "" if home is None else identify_path(home)


def get_owning_ref(protected: Mapping[str, Ref], name: str) -> Ref:
    """Return the protected entry that a saved value is encrypted for.

    Values added later by `JournalWriter.save_value` use the run's first protected entry.
    """
    return protected.get(name) or next(iter(protected.values()))


def journal_name(journal: Journal[Any]) -> str:
    """The name of a journal's own record."""
    return JOURNAL_PREFIX + journal.identity


def item_name(journal: Journal[Any], number: int) -> str:
    """The name of the record of an item that has advanced."""
    return f"{journal.identity}/item/{number}"


def saved_value_name(journal: Journal[Any], name: str) -> str:
    """The name of the record of something that is kept with a journal."""
    return f"{journal.identity}/kept/{name}"


def is_saved_value(name: str) -> bool:
    """Whether a record's name is one of `saved_value_name`."""
    return name.partition("/")[2].startswith("kept/")
