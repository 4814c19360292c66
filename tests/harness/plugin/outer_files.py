"""Hides the developer's own dotenv files and manifests from the tests' process.

`load()` and `resolve()` search upwards from the calling file, which is a test in the checkout, and from the current
directory, which is the checkout or a temporary folder.
"""

import errno
import os
import sys
import tempfile
from pathlib import Path
from typing import Any, Final

import pytest

_ROOT: Final = Path(__file__).parents[3]
_PATTERNS: Final = (".env*", "factorywager*.toml", "pyproject.toml")
_hidden_paths: Final[set[str]] = set()


def pytest_configure(config: pytest.Config) -> None:
    temporary = Path(config.option.basetemp or tempfile.gettempdir()).resolve()
    for folder in {_ROOT, *_ROOT.parents, temporary, *temporary.parents}:
        for pattern in _PATTERNS:
            for path in folder.glob(pattern):
                if path != _ROOT / "pyproject.toml":
                    _hidden_paths.update((str(path), str(path.resolve())))

    if _hidden_paths:  # a hook slows every audited call
        sys.addaudithook(_hide_file)


def _hide_file(event: str, arguments: tuple[Any, ...]) -> None:
    if event != "open" or isinstance(arguments[0], int):
        return
    path = os.fsdecode(arguments[0])
    if path in _hidden_paths:
        raise FileNotFoundError(errno.ENOENT, "a test may not read the developer's own file", path)
