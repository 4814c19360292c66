"""CI always runs every test here: a loader that reads a file differently gives an app a wrong value."""

import pytest


def pytest_itemcollected(item: pytest.Item) -> None:
    item.add_marker(pytest.mark.smoke)
