"""Keep what earlier tests have left in memory from failing a test at random."""

import gc
import warnings
from collections.abc import Iterator

import pytest


@pytest.fixture(autouse=True, scope="module")
def freeze_survivors() -> None:
    """A full collection stops every thread, mock servers included, for longer the more objects it has to visit."""
    gc.collect()
    gc.freeze()


@pytest.fixture(autouse=True, scope="session")
def hide_resource_warnings() -> Iterator[None]:
    """Give a test `ResourceWarning` only if it names that category.

    An unclosed file or socket in a reference cycle emits one whenever the collector next runs. Python ignores it,
    except in a test that asks for all warnings, as `pytest.warns` and ``recwarn`` do.
    """
    add_filter = warnings.simplefilter

    def add_narrower_filter(action, category=Warning, lineno=0, append=False) -> None:
        add_filter(action, category, lineno, append)
        if category is Warning:
            add_filter("ignore", ResourceWarning)

    with pytest.MonkeyPatch.context() as monkeypatch:
        monkeypatch.setattr(warnings, "simplefilter", add_narrower_filter)
        yield
