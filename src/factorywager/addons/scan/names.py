"""Find secrets in the names of files and directories, and mask them in reports."""

import io
import re
from bisect import bisect_right
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from factorywager.flow.time_slices import Steps

from .finding import HitLocation, ScanTarget

if TYPE_CHECKING:
    from factorywager.matching.copies import Hit

    from .finding import Findings
    from .locator import Window
    from .scanner import Scanner

_MASK: Final = "***"  # in place of a value


class FileNameLocator:
    """Locates hits among the names of files, and masks them, since a report shows names.

    Args:
        place: see `ScanTarget`; ``None`` if the names are only to be masked, and hits among them are no findings.
        folder: the path before the names, for the report.

    Attributes:
        text: the names, one a line.
    """

    is_one = False

    def __init__(self, paths: Sequence[str], place: str | None, folder: str = "") -> None:
        self._place = place
        self._folder = folder
        self._paths = paths
        self._bytes = [path.encode("utf-8", "surrogateescape") for path in paths]
        self.text = b"\n".join(self._bytes)
        self._ends: list[int] = []  # where each name ends
        end = 0
        for name in self._bytes:
            end += len(name) + 1
            self._ends.append(end)
        self._masked: dict[str, bytearray] = {}

    def mask(self, path: str) -> str:
        """The path without the values that are in it."""
        masked = self._masked.get(path)
        if masked is None:
            return path
        return re.sub("\0+", _MASK, masked.decode("utf-8", "surrogateescape"))

    def advance(self, window: Window) -> None:
        """Do nothing: the names are already in memory."""

    def locate(self, window: Window, hit: Hit) -> HitLocation | None:
        begin, end = window.base + hit.begin, window.base + hit.end
        number = bisect_right(self._ends, begin)
        path, first = self._paths[number], self._ends[number] - len(self._bytes[number]) - 1
        masked = self._masked.setdefault(path, bytearray(self._bytes[number]))
        inside = slice(begin - first, min(end - first, len(masked)))
        masked[inside] = bytes(inside.stop - inside.start)
        if self._place is None:
            return None
        return HitLocation(ScanTarget(self._place, f"{self._folder}{self.mask(path)} (its name)"), None, begin - first)

    def forget(self, window: Window, size: int) -> None:
        """Nothing to keep."""


def mask_names(scanner: Scanner, findings: Findings, texts: Sequence[str]) -> Steps[list[str]]:
    """Take the values out of all paths that a report shows.

    Args:
        texts: its other texts: the paths at which the search began, and the patterns that left out files.

    Returns:
        the same texts without values.
    """
    names = FileNameLocator(sorted({*findings.paths(), *texts}), None)
    searched = findings.bytes
    yield from scanner.stream(names, io.BytesIO(names.text).readinto)
    findings.bytes = searched
    findings.rename(names.mask)
    return [names.mask(text) for text in texts]
