"""`Window` is the part of a stream that is in memory. A `Locator` turns a hit in it into a path and line."""

from typing import TYPE_CHECKING, Final, Protocol

from .finding import HitLocation, ScanTarget

if TYPE_CHECKING:
    from factorywager.matching.copies import Hit


class Window:
    """The bytes from ``base`` to ``base + filled`` of a stream.

    Lines are counted only for hits, by the caller: counting every line takes as long as searching.

    Args:
        size: bytes of the buffer.

    Attributes:
        buffer: holds the bytes in ``buffer[:filled]``; positions in the window are positions in it.
        base: the position in the stream of the buffer's first byte.
        filled: the number of bytes of the buffer that are in use.
    """

    __slots__ = ("base", "buffer", "filled")

    def __init__(self, size: int) -> None:
        self.buffer = bytearray(size)
        self.base = 0
        self.filled = 0

    def begin(self, filled: int) -> None:
        """Start a new stream, whose first ``filled`` bytes are already in the buffer."""
        self.base = 0
        self.filled = filled

    def forget(self, size: int) -> None:
        """Drop the first ``size`` bytes and move the rest to the front."""
        if not size:
            return
        with memoryview(self.buffer) as view:
            view[: self.filled - size] = view[size : self.filled]
        self.base += size
        self.filled -= size

    def newlines(self, begin: int, end: int) -> int:
        """The number of lines that end between two positions."""
        return self.buffer.count(b"\n", begin, end)

    def has_zero(self, begin: int, end: int) -> bool:
        """Whether a NUL is between two positions, which is how git and grep recognize binary data."""
        return self.buffer.find(0, begin, end) >= 0

    def wipe(self) -> None:
        """Zero the buffer: what was searched may hold secrets."""
        self.buffer[:] = bytes(len(self.buffer))


_HEAD: Final = 8192  # bytes that decide whether data is binary; git looks at 8000 (xdiff-interface.c)


class Locator(Protocol):
    """Follows one stream through the window.

    Attributes:
        is_one: whether all that the window holds is one target.
    """

    is_one: bool

    def advance(self, window: Window) -> None:
        """Process the window's current contents. Called after each refill."""
        ...

    def locate(self, window: Window, hit: Hit) -> HitLocation | None:
        """Return the location of a hit in the window; ``None`` for a false hit."""
        ...

    def forget(self, window: Window, size: int) -> None:
        """Note that the window is about to drop its first ``size`` bytes."""
        ...


class LineCounter:
    """Counts lines from hit to hit: counting them for each hit from the beginning takes quadratic time."""

    def __init__(self) -> None:
        self._at = 0  # a position in the stream, and the line it is in
        self._line = 1

    def begin(self, position: int) -> None:
        """Line 1 begins at a position in the stream."""
        self._at = position
        self._line = 1

    def at(self, window: Window, position: int) -> int:
        """The line of a position in the window.  Hits come in order, but may overlap."""
        here = window.base + position
        known = max(0, self._at - window.base)
        if here >= self._at:
            self._line += window.newlines(known, position)
        else:
            self._line -= window.newlines(position, known)
        self._at = here
        return self._line


class FileLocator:
    """Locates hits in a stream that is one target."""

    is_one = True

    def __init__(self, target: ScanTarget) -> None:
        self._target = target
        self._lines = LineCounter()
        self._binary: bool | None = None

    def advance(self, window: Window) -> None:
        if self._binary is None:
            self._binary = window.has_zero(0, min(_HEAD, window.filled))

    def locate(self, window: Window, hit: Hit) -> HitLocation | None:
        if self._binary:
            # random bytes may look like any credential
            return None if hit.is_unknown else HitLocation(self._target, None, window.base + hit.begin)
        return HitLocation(self._target, self._lines.at(window, hit.begin), window.base + hit.begin)

    def forget(self, window: Window, size: int) -> None:
        if not self._binary:
            self._lines.at(window, size)
