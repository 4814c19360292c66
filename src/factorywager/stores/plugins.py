"""`Plugins`: the entry points of installed packages in one group, imported on first use.

Reading packages' metadata costs more than a whole `get`, so a built-in name is never looked up here.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any
lazy import importlib.metadata

from factorywager.errors import UnavailableError

if TYPE_CHECKING:
    from importlib.metadata import EntryPoint


class Plugins:
    """Finds and loads the entry points of one group.

    Args:
        group: the entry-point group.
        kind: what error messages call a plugin, such as ``provider``.
    """

    def __init__(self, group: str, kind: str) -> None:
        self.group = group
        self.kind = kind

    def list_declared(self) -> list[tuple[str, str]]:
        """Return the name and package of each plugin, without importing any."""
        declared = {(point.name, point.dist.name if point.dist else "an unnamed package") for point in self._points()}
        return sorted(declared)

    def load(self, name: str) -> tuple[Any, str | None] | None:
        """The object behind the entry point of that name, and a hint in case it cannot be used; ``None`` if there is
        none.

        Raises:
            UnavailableError: two packages declare it, or it cannot be imported.
        """
        # by value and package: an editable package can be found twice
        points = {
            (point.value, point.dist.name if point.dist else ""): point
            for point in self._points()
            if point.name == name
        }
        if not points:
            return None
        if len(points) > 1:
            packages = " and ".join(sorted(package or value for value, package in points))
            raise self.make_error(name, f"is provided by more than one package: {packages}", "uninstall one of them")

        (((_, package), point),) = points.items()
        hint = f"update or uninstall {package}" if package else None
        try:
            return point.load(), hint
        except Exception as error:
            raise self.make_load_error(name, error, hint) from error

    def make_load_error(self, name: str, error: Exception, hint: str | None) -> UnavailableError:
        """Return the error for a plugin that raised an exception while loading."""
        missing = f" ({error.name})" if isinstance(error, ImportError) and error.name else ""
        return self.make_error(name, f"failed to load: {type(error).__name__}{missing}", hint)

    def make_error(self, name: str, problem: str, hint: str | None = None) -> UnavailableError:
        """Return the error for a plugin that cannot be used."""
        return UnavailableError(f"the {self.kind} {name!r} {problem}", hint=hint)

    def _points(self) -> Sequence[EntryPoint]:
        return tuple(importlib.metadata.entry_points(group=self.group))
