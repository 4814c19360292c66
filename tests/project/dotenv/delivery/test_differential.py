"""python-dotenv gives an app the same values from the imported files as it gave from the plaintext ones."""

import os
import re
from collections.abc import Mapping
from unittest import mock

import pytest
from dotenv import dotenv_values, load_dotenv

from ..checkout import PYTHON, REFERENCE, TEST_FILE, Checkout

_PROJECTS = {
    "a file for tests": {".env": "KEY=dev # reference\nPORT=80", ".env.test": "KEY=test\nPORT=81"},
    "an imported file for tests": {**REFERENCE, ".env.test": "KEY=test # reference"},
    "a local file": {".env": "KEY=team # shadowed reference", ".env.local": "KEY=dev # reference", **TEST_FILE},
    "a built value": {".env": "KEY=pa$s # reference\nHOST=db\nURL=${KEY}@${HOST}", ".env.test": "HOST=test"},
}


def _load(loader: str, paths: list[str], environment: Mapping[str, str]) -> dict[str, str | None]:
    """Return the values that an app reads. The strongest file comes first."""
    with mock.patch.dict(os.environ, environment, clear=True):
        values: dict[str, str | None] = {}
        for path in paths if loader == PYTHON else reversed(paths):
            if loader == "dotenv-values":
                values |= dotenv_values(path)
            else:
                load_dotenv(path, override=loader != PYTHON)
                values = dict(os.environ)
    return {name: values.get(name) for name in ("KEY", "PORT", "HOST", "URL")}


@pytest.mark.parametrize("loader", [PYTHON, "python-dotenv-override", "dotenv-values"])
@pytest.mark.parametrize("project", _PROJECTS)
def test_an_app_gets_what_the_plaintext_files_gave_it(shop: Checkout, project: str, loader: str) -> None:
    files = _PROJECTS[project]
    base_files = [name for name in (".env.local", ".env") if name in files]
    starts = [
        ("python app.py", base_files),
        ("python app.py", [".env.test", *base_files]),
        ("pytest", [".env.test", *base_files]),
        ("KEY=mine PORT=1 python app.py", base_files),
    ]
    shop.write(files)
    expected = [_load(loader, paths, dict(re.findall(r"(\w+)=(\w+)", command))) for command, paths in starts]

    shop.add(files, loader)
    assert [_load(loader, paths, shop.deliver(command).environment) for command, paths in starts] == expected
