"""Keep the garbage of earlier tests out of the warnings that a test checks.

An unclosed file or socket in a reference cycle emits a `ResourceWarning` whenever the collector next runs. Python
ignores that category, except in a test that asks for all warnings, as `pytest.warns` and ``recwarn`` do. Such a test
would fail at random, and collecting first can take seconds. So a test gets that category only if it names it.
"""

from __future__ import annotations

import warnings
from collections.abc import Iterator

import pytest


@pytest.fixture(autouse=True, scope="session")
def hide_resource_warnings() -> Iterator[None]:
    add_filter = warnings.simplefilter

    def add_narrower_filter(action, category=Warning, lineno=0, append=False) -> None:
        add_filter(action, category, lineno, append)
        if category is Warning:
            add_filter("ignore", ResourceWarning)

    with pytest.MonkeyPatch.context() as monkeypatch:
        monkeypatch.setattr(warnings, "simplefilter", add_narrower_filter)
        yield
