"""`PartialValues`: the result of reading several secrets, some of which may be unreadable."""

from typing import Any

from factorywager.errors import StoreError


class PartialValues[V](dict[str, V]):
    """A dict of the readable values by name, with the errors of the unreadable ones.

    An unreadable entry (its value is not text, is damaged, or is ambiguous) does not affect the others. Nor is it
    treated as missing: ``in`` finds it, and ``[name]``, ``get``, ``pop`` and ``setdefault`` raise its error. ``len``,
    ``==`` and iteration are those of a `dict` of the readable values.

    Attributes:
        unreadable: the error of each entry that exists and cannot be read.
    """

    __slots__ = ("unreadable",)

    def __init__(self, values: dict[str, V] | None = None, unreadable: dict[str, StoreError] | None = None) -> None:
        super().__init__(values or {})
        self.unreadable: dict[str, StoreError] = dict(unreadable or {})

    @classmethod
    def of(cls, values: dict[str, V]) -> PartialValues[V]:
        """Return ``values`` as a `PartialValues`, converting it if necessary."""
        return values if isinstance(values, cls) else cls(values)

    def __missing__(self, name: str) -> V:
        if name in self.unreadable:
            raise self.unreadable[name]
        raise KeyError(name)

    def __contains__(self, name: object) -> bool:
        return super().__contains__(name) or name in self.unreadable

    def copy(self) -> PartialValues[V]:
        return PartialValues(self, self.unreadable)

    def pop(self, name: str, *default: Any) -> Any:
        """Remove a value and return it.

        Raises:
            StoreError: there is such an entry, and it cannot be read.
            KeyError: there is none, and no ``default``.
        """
        if name in self.unreadable:
            raise self.unreadable[name]
        return super().pop(name, *default)

    def setdefault(self, name: str, default: Any = None) -> Any:
        """The value; ``default`` takes its place if there is no such entry.

        Raises:
            StoreError: there is one, and it cannot be read.
        """
        if name in self.unreadable:
            raise self.unreadable[name]
        return super().setdefault(name, default)

    def get(self, name: str, default: Any = None) -> Any:
        """The value; ``default`` if there is no such entry.

        Raises:
            StoreError: there is one, and it cannot be read.
        """
        try:
            return self[name]
        except KeyError:
            return default
