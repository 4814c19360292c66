"""CI always runs the tests here: a loader that reads a file differently gives an app a wrong value."""

import pytest


def pytest_itemcollected(item: pytest.Item) -> None:
    if not item.get_closest_marker("release"):
        item.add_marker(pytest.mark.smoke)
