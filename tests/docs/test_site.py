"""The documentation's site: every page is in it, and the tables of tools and formats are whole."""

import re
import runpy
from pathlib import Path

import pytest

import factorywager
from factorywager.formats import registry as formats
from factorywager.model.credential_request import INTEGRATION_TOOLS
from harness.pages import helper_matrix, library
from harness.parts import require_package

ROOT = Path(__file__).parents[2]


@pytest.mark.long
def test_the_site_is_built_without_a_warning(tmp_path: Path) -> None:
    pytest.importorskip("zensical")
    build_site = runpy.run_path(str(ROOT / "docs/site.py"))["build_site"]
    assert build_site(tmp_path / "site") == 0

    # Zensical checks the links in pages, but not the navigation.
    home = (tmp_path / "site/index.html").read_text()
    linked = set(re.findall(r'href="(?:\./)?([\w/-]+)\.(?:html|md)"', home))
    pages = {path.relative_to(ROOT / "docs").with_suffix("").as_posix() for path in ROOT.glob("docs/**/*.md")}
    pages |= {path.stem.replace("README", "index") for path in ROOT.glob("*.md")}
    assert linked == pages
    assert [name for name in pages if not (tmp_path / f"site/{name}.html").exists()] == []

    page = (tmp_path / "site/reference/cli.html").read_text()
    commands = re.findall(r"^### `([a-z -]+)`", (ROOT / "docs/reference/cli.md").read_text(), re.M)
    assert [each for each in commands if f'id="{each.replace(" ", "-")}"' not in page] == []
    api = (tmp_path / "site/reference/library.html").read_text()
    assert [each for each in factorywager.__all__ if each != "errors" and f'id="{each.lower()}"' not in api] == []
    assert 'id="secretsget_many"' in api
    loaded = re.findall(r'<(?:script|link|img)[^>]*(?:src|href)="(https?://[^"]*)"', page)
    assert loaded == []  # nothing comes from elsewhere


@pytest.mark.external
def test_the_library_reference_is_current_and_marks_what_is_async(request: pytest.FixtureRequest) -> None:
    require_package("pydantic_settings")
    path, page = ROOT / "docs/reference/library.md", library.page()
    if request.config.getoption("write_pages"):
        path.write_text(page)
    assert path.read_text() == page, "--write-pages writes it"
    for signature in ("async resolve(", "async get_api_token() -> str", "async aload(", "load(", "get("):
        assert f"\n    {signature}" in page
    assert re.findall("Coroutine|SecretsBase", page) == []


def _rows(page: str) -> str:
    return "".join(re.findall(r"^\|.*\n", (ROOT / "docs/reference" / page).read_text(), re.M))


def test_docs_tables_list_every_integration_tool_and_file_format() -> None:
    tools, files = _rows("../guides/integrate.md"), _rows("formats.md")
    assert [name for name in INTEGRATION_TOOLS if f"`{name}`" not in tools] == []
    assert [name for name in INTEGRATION_TOOLS if f"`{name}`" not in _rows("integrate.md")] == []
    assert [name for name in formats.NAMES if f"`{name}`" not in files] == []


def test_platforms_page_lists_the_oldest_tested_version_of_each_integrated_tool() -> None:
    # the table's names with spaces are further cases of a tool
    tested = re.findall(r"^\| ([\w-]+) \| (\d[\w.]+)", helper_matrix.PAGE.read_text(), re.M)
    page = (ROOT / "docs/reference/platforms.md").read_text()
    table = page.partition("| oldest tested version |")[2].partition("\n\n")[0]
    listed = re.findall(r"([\w-]+) (\d[\w.]+)", table)
    assert len(tested) > 20
    assert sorted(listed) == sorted(tested)
