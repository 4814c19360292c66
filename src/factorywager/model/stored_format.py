"""`StoredFormat`: version numbers of the formats in which data is stored.

Readers convert every older version and reject only newer ones. ``STORED-FORMATS.md`` lists them all.
"""

from __future__ import annotations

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

    .. versionadded:: 1.4
    """

    what: str
    number: int

    def check_version(self, found: Any, store: str | None = None) -> int:
        """Return the format version found in stored data, or raise if this release cannot read it.

        Args:
            found: the number, or its digits; ``None`` where the data names none: it was written before this form had
                a number, and is of form 1.
            store: the one that errors name.

        Raises:
            UnavailableError: a later version wrote it.  The caller must leave the data as it is.
            CorruptError: that is not the number of a format.
        """
        if found is None:
            return 1
        if isinstance(found, str) and found.isdecimal():
            found = int(found)
        if type(found) is not int or found < 1:
            raise CorruptError(f"{self.what}: damaged (invalid format version)", store=store)
        if found > self.number:
            raise UnavailableError.for_now(
                f"{self.what}: written by a newer version of factorywager (format {found}; this version supports up "
                f"to {self.number})",
                hint="upgrade factorywager",
                store=store,
            )
        return found

    def check_version_record(self, record: Secret | None) -> int:
        """Check a format version that is stored as a separate record, which is ``None`` if it is missing."""
        return self.check_version(None if record is None else record.reveal())
