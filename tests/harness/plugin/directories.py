"""Numbered temporary directories. pytest lists all earlier ones to find a number, which is quadratic over a run."""

import re
from collections import Counter
from contextlib import suppress
from pathlib import Path

import pytest

_counts: Counter[str] = Counter()


def make_directory(factory: pytest.TempPathFactory, name: str) -> Path:
    """Create a directory, named as pytest would."""
    prefix = re.sub(r"\W", "_", name)[:30]
    while True:
        path = factory.getbasetemp() / f"{prefix}{_counts[prefix]}"
        _counts[prefix] += 1
        with suppress(FileExistsError):
            path.mkdir(0o700)
            return path
