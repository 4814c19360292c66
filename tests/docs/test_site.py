"""The documentation's site: every page is in it, and the tables of tools and formats are whole."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

import factorywager
from factorywager.formats import registry as formats
from factorywager.model.credential_request import INTEGRATION_TOOLS
from harness.pages import helper_matrix, library

ROOT = Path(__file__).parents[2]


@pytest.mark.long
def test_the_site_is_built_without_a_warning(tmp_path: Path) -> None:
    pytest.importorskip("material", reason="mkdocs-material is not installed")
    done = subprocess.run(
        [sys.executable, "-m", "mkdocs", "build", "--strict", "--site-dir", tmp_path / "site"],
        cwd=ROOT,
        env={**os.environ, "NO_MKDOCS_2_WARNING": "1", "PYTHONDONTWRITEBYTECODE": "1"},
        capture_output=True,
        text=True,
        timeout=240,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    page = (tmp_path / "site/reference/cli.html").read_text()
    commands = re.findall(r"^### `([a-z -]+)`", (ROOT / "docs/reference/cli.md").read_text(), re.M)
    assert [each for each in commands if f'id="{each.replace(" ", "-")}"' not in page] == []
    api = (tmp_path / "site/reference/library.html").read_text()
    assert [each for each in factorywager.__all__ if each != "errors" and f'id="{each.lower()}"' not in api] == []
    assert 'id="secretsget_many"' in api
    loaded = re.findall(r'<(?:script|link|img)[^>]*(?:src|href)="(https?://[^"]*)"', page)
    assert loaded == []  # nothing comes from elsewhere


@pytest.mark.external  # it needs pydantic-settings
def test_the_library_reference_is_current_and_marks_what_is_async(request: pytest.FixtureRequest) -> None:
    path, page = ROOT / "docs/reference/library.md", library.page()
    if request.config.getoption("write_pages"):
        path.write_text(page)
    assert path.read_text() == page, "--write-pages writes it"
    for signature in ("async resolve(", "async get_api_token() -> str", "async aload(", "load(", "get("):
        assert f"\n    {signature}" in page
    assert re.findall("Coroutine|SecretsBase", page) == []


def _rows(page: str) -> str:
    return "".join(re.findall(r"^\|.*\n", (ROOT / "docs/reference" / page).read_text(), re.M))


def test_each_tool_and_each_format_has_its_row() -> None:
    tools, files = _rows("../guides/integrate.md"), _rows("formats.md")
    assert [name for name in INTEGRATION_TOOLS if f"`{name}`" not in tools] == []
    assert [name for name in formats.NAMES if f"`{name}`" not in files] == []


def test_each_tool_has_the_oldest_version_that_is_tested() -> None:
    # the table's names with spaces are further cases of a tool
    tested = re.findall(r"^\| ([\w-]+) \| (\d[\w.]+)", helper_matrix.PAGE.read_text(), re.M)
    page = (ROOT / "docs/reference/platforms.md").read_text()
    table = page.partition("| oldest tested version |")[2].partition("\n\n")[0]
    listed = re.findall(r"([\w-]+) (\d[\w.]+)", table)
    assert len(tested) > 20
    assert sorted(listed) == sorted(tested)
