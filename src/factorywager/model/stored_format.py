"""`StoredFormat`: version numbers of the formats in which data is stored.

Readers convert every older version and reject only newer ones. ``STORED-FORMATS.md`` lists them all.
"""

from typing import TYPE_CHECKING, Any

from factorywager.errors import CorruptError, UnavailableError

from .named_tuple import NamedTuple

if TYPE_CHECKING:
    from .secret import Secret


class StoredFormat(NamedTuple):
    """A storage format and its current version.

    Attributes:
        what: what is stored, for messages: ``the audit log's state``.
        number: the format version that this release writes, starting at 1.
    """

    what: str
    number: int

    def check_version(self, version: Any, store: str | None = None) -> int:
        """Return the format version found in stored data, or raise if this release cannot read it.

        Args:
            version: the number, or its digits; ``None`` if the data has none: it was written before the format had
                a number, and is version 1.
            store: the one that errors name.

        Raises:
            UnavailableError: a later version wrote it.  The caller must leave the data as it is.
            CorruptError: that is not the number of a format.
        """
        if version is None:
            return 1
        if isinstance(version, str) and version.isdecimal():
            version = int(version)
        if type(version) is not int or version < 1:
            raise CorruptError(f"{self.what}: damaged (invalid format version)", store=store)
        if version > self.number:
            raise UnavailableError.for_now(
                f"{self.what}: written by a newer version of factorywager (format {version}; this version supports up "
                f"to {self.number})",
                hint="upgrade factorywager",
                store=store,
            )
        return version

    def check_version_record(self, record: Secret | None) -> int:
        """Check a format version that is stored as a separate record, which is ``None`` if it is missing."""
        return self.check_version(None if record is None else record.reveal())
