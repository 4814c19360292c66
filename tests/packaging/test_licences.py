"""Runtime dependencies have permissive licences, except for one extra, which is documented."""

import re
import tomllib
from collections.abc import Iterator
from email.message import Message
from importlib.metadata import distribution
from pathlib import Path

import pytest

from harness.requirements import closure

pytestmark = pytest.mark.external

ROOT = Path(__file__).parents[2]

PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]

# SPDX's identifiers, and what older metadata call them.
PERMISSIVE = {
    "MIT", "BSD-2-Clause", "BSD-3-Clause", "Apache-2.0", "ISC", "PSF-2.0", "0BSD", "any-OSI",
    "MIT License", "BSD License", "Apache Software License", "Python Software Foundation License", "ISC License (ISCL)",
    "OSI Approved", "MIT-0", "Public Domain", "The MIT License (MIT)",
}  # fmt: skip
COPYLEFT = {"pykeepass"}  # of the extra `keepass`, and of no other


def _licences(name: str) -> Iterator[str]:
    """Each licence that the package may be under, as its metadata have it."""
    found: Message = distribution(name).metadata  # type: ignore[assignment]
    expression = found.get("License-Expression")
    if expression:
        yield from re.split(r" (?:OR|AND) |[()]", expression)
        return
    classifiers = [
        each.rpartition(" :: ")[2] for each in found.get_all("Classifier") or () if each.startswith("License")
    ]
    file = str(next(iter(found.get_all("License-File") or ()), ""))
    text = distribution(name).read_text(f"licenses/{file}") or ""  # pyrage says it nowhere else
    yield from classifiers or [str(found.get("License") or text.partition("\n")[0])]


def _strange(names: set[str]) -> dict[str, list[str]]:
    return {
        name: licences
        for name in sorted(names)
        if (licences := [each for each in _licences(name) if each and each not in PERMISSIVE])
    }


def test_runtime_dependencies_have_permissive_licences() -> None:
    extras = PROJECT["optional-dependencies"].keys() - {"test", "test-quick", "keepass"}
    assert _strange(closure(*extras)) == {}


def test_the_only_copyleft_package_is_a_documented_extra() -> None:
    brought = closure("keepass") - closure()
    assert set(_strange(brought)) == COPYLEFT
    readme = (ROOT / "README.md").read_text()
    assert "GPL-3.0" in readme.partition("## Licence")[2]
    assert "It installs pykeepass, which is under the GPL-3.0" in (ROOT / "docs/installation.md").read_text()
