"""Skips what macOS or Windows lacks: ``@pytest.mark.linux("/proc")`` and ``@pytest.mark.posix("file modes")``."""

import sys
from pathlib import Path
from typing import Final

import pytest

_SKIPPED_ON: Final = {"linux": ("darwin", "win32"), "posix": ("win32",)}
_TESTS: Final = Path(__file__).parents[2]
# These cannot even be imported elsewhere.
_PATHS: Final = {
    _TESTS / "addons/sandbox": "linux",  # namespaces
    _TESTS / "addons/broker/test_guards.py": "posix",  # the broker's own process
    _TESTS / "cli/daemon": "posix",  # fork and Unix sockets
    _TESTS / "platforms": "posix",  # the imitations of other systems
    _TESTS / "running/test_allow_disk.py": "posix",  # folders in memory
    _TESTS / "running/test_behaviours.py": "posix",  # signals
    _TESTS / "system/terminal/test_signals.py": "posix",
}


def is_ignored(path: Path, platform: str) -> bool:
    return path in _PATHS and platform in _SKIPPED_ON[_PATHS[path]]


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "linux(feature): needs a feature that macOS and Windows lack")
    config.addinivalue_line("markers", "posix(feature): needs a feature that Windows lacks")


def pytest_ignore_collect(collection_path: Path) -> bool | None:
    return is_ignored(collection_path, sys.platform) or None


def pytest_itemcollected(item: pytest.Item) -> None:
    for system, platforms in _SKIPPED_ON.items():
        if mark := item.get_closest_marker(system):
            item.add_marker(pytest.mark.skipif(sys.platform in platforms, reason=f"needs {mark.args[0]}"))
