"""`counted`: how many of this library's functions something enters, which is the same on every machine."""

import os
import sys
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from types import FrameType

import factorywager

OURS = os.path.dirname(factorywager.__file__)
TESTING = os.path.join(OURS, "testing")


@contextmanager
def counted(found: list[Counter[str]]) -> Iterator[None]:
    """Count the functions of this library that this thread enters, and the flows that it continues."""
    entered: Counter[str] = Counter()
    found.append(entered)

    def watch(frame: FrameType, event: str, argument: object) -> None:
        code = frame.f_code
        if event == "call" and code.co_filename.startswith(OURS) and not code.co_filename.startswith(TESTING):
            entered[f"{os.path.relpath(code.co_filename, OURS)}:{code.co_qualname}"] += 1

    before = sys.getprofile()
    sys.setprofile(watch)
    try:
        yield
    finally:
        sys.setprofile(before)
