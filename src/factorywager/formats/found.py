"""`FoundValue`: a value in a file and its positions, so that the file can be rewritten without it."""

from collections.abc import Callable, Iterable, Mapping
from typing import Protocol

from factorywager.model.named_tuple import NamedTuple


class Slot(NamedTuple):
    """The location of a value in a file, and how to write a replacement there.

    Attributes:
        begin, end: byte offsets of the text to replace, including its quotes.
        write: quotes or escapes a new value for this location. Raises `ArgumentValueError` if the format cannot
            represent it.
    """

    begin: int
    end: int
    write: Callable[[str], bytes]


class ValueOrigin(NamedTuple):
    """Explains why a value differs from the text in the file.

    Attributes:
        description: a short description, such as ``made of ${HOME}, which this file does not set``.
        is_external: whether all or part of the value comes from outside the file.
    """

    description: str
    is_external: bool


class ValueOwner(NamedTuple):
    """The service and name that the file's own tool uses to look a value up."""

    service: str
    name: str


class FoundValue(NamedTuple):
    """A value that was read from a file.

    Attributes:
        key: its name, unique within the file: ``API_TOKEN``, ``default.aws_secret_access_key``.
        value: the value, as the file's own tool reads it.
        line: its line, counted from 1; ``None`` if the format has no lines.
        slots: every place where it is written; empty if the file cannot be rewritten in place (a KeePass database).
        remarks: warnings to show before the value is imported. They never contain a value.
        secret: whether the format defines the value as a secret; ``None`` if the format does not say.
        label: a name next to the value, as in ``- NAME=value``; ``None`` if only the key names it.
        origin: see `ValueOrigin`; ``None`` if the file contains the value literally.
        overridden_values: the values of duplicate lines that this one overrides. They stay in the file.
        overridden_slots: the places of ``overridden_values``, in a ``.env`` file.
        owner: the entry that the value belongs to, if the file's tool has services, too.
        title: a more descriptive entry name: ``GitHub.password`` for ``items[3].login.password``.
        short_title: the title without the account, if it has one; an earlier migration may have used that name.
        is_exported: whether it is a secret of a password manager's item. No program expands such a text, and it is lost
            when the user deletes the export.
        item: the name of the item that has it, in a password manager's export.
    """

    key: str
    value: str
    line: int | None = None
    slots: tuple[Slot, ...] = ()
    remarks: tuple[str, ...] = ()
    secret: bool | None = None
    label: str | None = None
    origin: ValueOrigin | None = None
    overridden_values: tuple[str, ...] = ()
    owner: ValueOwner | None = None
    title: str | None = None
    overridden_slots: tuple[Slot, ...] = ()
    short_title: str | None = None
    is_exported: bool = False
    item: str | None = None

    def __repr__(self) -> str:
        return f"FoundValue({self.key!r}, line={self.line})"


class Format(Protocol):
    """The interface of each format's module."""

    @property
    def name(self) -> str:
        """The name for ``--format``."""
        ...

    def recognizes(self, file: str) -> bool:
        """Whether a file with this path most likely has this format."""
        ...

    def read(self, raw: bytes, file: str, environment: Mapping[str, str]) -> list[FoundValue]:
        """All values of a file, in the file's order.

        Args:
            file: its name, for errors.
            environment: the variables for ``${NAME}``, in the formats that replace it.

        Raises:
            CorruptError: the file does not have this format; the error names file and line, and never quotes the file.
        """
        ...

    def read_values(self, raw: bytes, file: str, environment: Mapping[str, str]) -> Mapping[str, str]:
        """Return the values by key. Unlike `read`, this parses the file once and does not verify their positions.

        Raises:
            CorruptError: see `read`.
        """
        ...


def rewrite_values(raw: bytes, changes: Iterable[tuple[FoundValue, str]]) -> bytes:
    """The file with other values in these places (``""`` blanks one) and every other byte unchanged.

    Raises:
        ArgumentValueError: the format cannot hold one of the values.
    """
    parts: list[bytes] = []
    offset = 0
    places = sorted(
        ((place, text) for found_value, text in changes for place in found_value.slots),
        key=lambda change: change[0][:2],
    )
    for place, text in places:
        parts += [raw[offset : place.begin], place.write(text)]
        offset = place.end
    return b"".join([*parts, raw[offset:]])


def path_ends_with(file: str, *paths: str) -> bool:
    """Whether a path ends in one of these, as whole names, with slashes or backslashes, in either case."""
    slashed = "/" + file.replace("\\", "/").lower()
    return any(slashed.endswith("/" + path.lower()) for path in paths)
