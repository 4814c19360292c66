"""SECURITY-REVIEW.md names code that exists, and gives its size."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from harness.stores import enter_bus

ROOT = Path(__file__).parents[2]
_COUNT_LINES = r"""
import inspect
import sys
from collections import Counter

from factorywager.blocking import secrets

secrets.get("com.example.review", "token")
lines = Counter()
for name, module in list(sys.modules.items()):
    if name.startswith("factorywager"):
        package = name.removeprefix("factorywager.").partition(".")[0]
        lines[package] += inspect.getsource(module).count("\n")
for package, count in lines.most_common():
    print(package, count)
"""


def test_the_listed_cryptographic_modules_exist() -> None:
    section = (ROOT / "SECURITY-REVIEW.md").read_text().partition("\n## Cryptography\n")[2]
    paths = re.findall(r"`(?!src/)([\w/]+(?:/|\.py))`", section)
    assert len(paths) > 15
    assert [path for path in paths if not (ROOT / "src/factorywager" / path).exists()] == []


@pytest.mark.external
@pytest.mark.long
@pytest.mark.smoke
@pytest.mark.unmeasured
def test_the_review_page_lists_the_packages_and_line_counts_that_a_keyring_get_loads(
    request: pytest.FixtureRequest, tmp_path: Path
) -> None:
    page = (ROOT / "SECURITY-REVIEW.md").read_text()
    address = enter_bus(request.getfixturevalue).bus.address
    environment = {"PATH": os.environ["PATH"], "HOME": str(tmp_path), "DBUS_SESSION_BUS_ADDRESS": address}
    # The first use of the keyring also records it as the default store, which loads more.
    store = "from factorywager.blocking import secrets; secrets.set('com.example.review', 'token', 'made up')"
    subprocess.run([sys.executable, "-c", store], env=environment, check=True, timeout=100)
    output = subprocess.check_output([sys.executable, "-c", _COUNT_LINES], env=environment, text=True, timeout=100)
    measured = {package: int(count) for package, count in map(str.split, output.splitlines())}
    for packages, listed in re.findall(r"(?m)^\| (`.*`) \| ([\d,]+) \|", page):
        lines = sum(measured.pop(package) for package in re.findall(r"\w+", packages))
        assert lines == pytest.approx(int(listed.replace(",", "")), rel=0.2), packages
    assert measured == {}
