"""The conformance suite: tests that every store must pass. Subclass it to test your own store.

::

    class TestMyStore(StoreConformance):
        @pytest.fixture
        def store(self, tmp_path):
            store = MyStore(tmp_path)
            yield store
            store.close()

Each test runs against both the blocking and the asyncio API. Optional features (`Lists`, `Watches`, `KeepsExpiry`,
`KeepsVersions`) are detected from the store. If one is missing, its tests check that using it fails with a clear error.
"""

from __future__ import annotations

from typing import Any, Final

from .entries import EntryConformance
from .features import LifeConformance
from .history import HistoryConformance, RevisingConformance
from .several import SeveralConformance
from .watching import WatchConformance

# Former names of tests, under which a subclass may leave one out or replace it.
_FORMER: Final = {
    "test_list_tells_everything_but_the_value": "test_list_returns_everything_but_the_value",
    "test_watch_tells_of_what_others_change": "test_watch_reports_what_others_change",
}


class StoreConformance(
    EntryConformance, SeveralConformance, LifeConformance, HistoryConformance, RevisingConformance, WatchConformance
):
    """The complete suite. A subclass needs only a name that starts with ``Test`` and a ``store`` fixture.

    The store may be shared between tests and contain other secrets, because each test uses its own service.
    """

    def __init_subclass__(cls, **options: Any) -> None:
        super().__init_subclass__(**options)
        for former, name in _FORMER.items():
            if former in vars(cls):
                setattr(cls, name, vars(cls)[former])
                delattr(cls, former)


__all__ = [
    "EntryConformance",
    "HistoryConformance",
    "LifeConformance",
    "RevisingConformance",
    "SeveralConformance",
    "StoreConformance",
    "WatchConformance",
]
