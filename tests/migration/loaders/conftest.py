"""The tests here are smoke tests: a loader that reads a file differently gives an app a wrong value.

CI always compares every loader with its row, in test_table.py and test_spelling.py. It samples the slow tables of whole
imports, because their guards have cheap tests in tests/project/dotenv/, ../importing/ and test_preload.py.
"""

import pytest

# Slow tests that only `.ci/full` runs, for the same reason.
_NOT_SMOKE = (
    "test_apps_own_dotenv_value_overrides_the_roots_secret_unless_it_is_a_sample",
    "test_undo_all_writes_a_shared_secret_to_the_apps_or_reports_it",
    "test_rails_gets_the_same_values_from_lines_that_foreman_skips",
)


def pytest_itemcollected(item: pytest.Item) -> None:
    if not item.get_closest_marker("release") and item.name not in _NOT_SMOKE:
        item.add_marker(pytest.mark.smoke)
