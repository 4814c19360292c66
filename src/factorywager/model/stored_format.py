"""`StoredFormat`: the number of a form in which this program stores something.

A reader converts every earlier number, and refuses only a later one.  ``docs/reference/compatibility.md`` has them all.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..errors import CorruptError, UnavailableError
from .named_tuple import NamedTuple

if TYPE_CHECKING:
    from .secret import Secret


class StoredFormat(NamedTuple):
    """One form of stored data.

    Attributes:
        what: what is stored, for messages: ``the audit log's state``.
        number: the form that this version writes, from 1.

    .. versionadded:: 1.4
    """

    what: str
    number: int

    def checked(self, found: Any, store: str | None = None) -> int:
        """The number that stored data names, if this version can read it.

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

    def checked_record(self, record: Secret | None) -> int:
        """Check a number that is a record of its own beside the data; ``None`` if there is none."""
        return self.checked(None if record is None else record.reveal())
