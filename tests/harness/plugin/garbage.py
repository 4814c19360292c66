"""Keep the garbage of earlier tests out of the warnings that a test checks.

An unclosed file or socket in a reference cycle emits a `ResourceWarning` whenever the collector next runs. Python
ignores that category, except in a test that asks for all warnings, as `pytest.warns` and ``recwarn`` do. Such a test
would fail at random. Collecting before every test would take minutes, so it happens only when a test asks.
"""

from __future__ import annotations

import gc
import warnings
from collections.abc import Iterator

import pytest


@pytest.fixture(autouse=True)
def own_garbage() -> Iterator[None]:
    add_filter = warnings.simplefilter
    has_collected = False

    def collect_and_add_filter(action, category=Warning, lineno=0, append=False) -> None:
        nonlocal has_collected
        if not has_collected and action != "ignore" and issubclass(ResourceWarning, category):
            has_collected = True
            _collect_garbage()
        add_filter(action, category, lineno, append)

    with pytest.MonkeyPatch.context() as monkeypatch:
        monkeypatch.setattr(warnings, "simplefilter", collect_and_add_filter)
        yield


def _collect_garbage() -> None:
    for _ in range(5):  # a finalizer may release more
        if not gc.collect():
            return
