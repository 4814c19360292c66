"""`Info`, `Foreign`, `Version`, `Change` and its kinds: an entry's metadata, without its value."""

from enum import StrEnum
lazy import datetime

from .named_tuple import NamedTuple
from .ref import Ref


class Info(NamedTuple):
    """A secret's metadata, as returned by ``list``. It never contains the value.

    Attributes:
        created, modified: UTC datetimes, or ``None`` if the store does not record them.
        expires: a UTC datetime, or ``None`` if the secret has no expiry date.
    """

    service: str
    name: str
    store: str
    created: datetime.datetime | None = None
    modified: datetime.datetime | None = None
    expires: datetime.datetime | None = None


class Foreign(NamedTuple):
    """A keyring entry that another library wrote in its own format. It never contains the value.

    Attributes:
        writer: the library: ``python-keyring``, ``keytar``, ``go-keyring`` or ``keyring-rs``.
        name: that library's account or user name.
        handle: the entry's identifier in the keyring, such as an item path or a credential target.
        created, modified: see `Info`.
    """

    writer: str
    service: str
    name: str
    store: str
    handle: str
    created: datetime.datetime | None = None
    modified: datetime.datetime | None = None

    @property
    def ref(self) -> Ref:
        """The entry it would be here."""
        return Ref(self.service, self.name)


class Version(NamedTuple):
    """The metadata of a secret's current or previous version. It never contains the value.

    Attributes:
        number: starts at 1, and is never reused for the same secret.
        written: a UTC datetime, or ``None`` if it was not recorded.
        current: whether this is the current version.
    """

    number: int
    written: datetime.datetime | None
    current: bool


class VersionAfterGap(Version):
    """A current version whose predecessor was not saved, so that the one listed before it is older."""

    __slots__ = ()


class ChangeKind(StrEnum):
    """What happened to a secret. Members compare equal to their strings: ``ChangeKind.CREATED == "created"``."""

    CREATED = "created"
    CHANGED = "changed"
    DELETED = "deleted"


class Change(NamedTuple):
    """A change to a secret, made by this or another process, as yielded by ``watch``."""

    kind: ChangeKind
    service: str
    name: str
    store: str
