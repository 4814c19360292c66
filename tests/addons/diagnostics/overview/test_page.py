"""The page of `status --html`: self-contained, without a value, and with names that cannot be markup."""

import re
from html.parser import HTMLParser

import pytest

from factorywager.addons.diagnostics.overview.page import render_html
from factorywager.model import Info
from factorywager.model.ref import escape_text
from harness.command_line import CommandLine
from harness.made_up import NOW, SHOP, overview

_VALUE = "made-up-9Xc4bY81"
_UNWRITABLE = {"no/such/page.html": 3, "-": 2, ".": 2}  # with the exit status


class _Tags(HTMLParser):
    """The elements of a page, and its text."""

    def __init__(self, page: str) -> None:
        super().__init__()
        self.tags: list[tuple[str, dict[str, str | None]]] = []
        self.text = ""
        self.feed(page)

    def handle_starttag(self, tag: str, attributes: list[tuple[str, str | None]]) -> None:
        self.tags.append((tag, dict(attributes)))

    def handle_data(self, data: str) -> None:
        self.text += data


def test_html_page_shows_the_status_and_suggested_commands() -> None:
    page = render_html(overview(), escape_text)
    found = _Tags(page)
    for text in ("3 need attention", "blocked", "expires on 2026-12-03", "state-password", "GITHUB_TOKEN"):
        assert text in found.text
    assert "<code>fw rotate GITHUB_TOKEN --leaked</code>" in page


def test_html_page_has_no_scripts_or_external_resources() -> None:
    page = render_html(overview(), escape_text)
    assert not re.search(r"https?:|url\(|@import", page)
    names = {name for _, attributes in _Tags(page).tags for name in attributes}
    assert names.isdisjoint({"src", "href", "onclick", "onload"})
    assert "script" not in {tag for tag, _ in _Tags(page).tags}


def test_html_page_escapes_secret_names() -> None:
    name = "<script>alert(1)</script>\u202e&`x`"
    found = _Tags(render_html(overview(entries=[Info(SHOP, name, "vault", NOW, NOW)]), escape_text))
    assert "script" not in {tag for tag, _ in found.tags}
    assert "<script>alert(1)</script>\\u202e&`x`" in found.text


def test_status_html_writes_a_page_without_secret_values(command: CommandLine) -> None:
    command.fw("set token", stdin=_VALUE)
    done = command.fw("status --html page.html")
    assert "Wrote page.html" in done.err
    page = (command.directory / "page.html").read_text()
    assert "token" in page
    assert _VALUE not in page


@pytest.mark.parametrize("path", _UNWRITABLE)
def test_status_html_fails_on_an_unwritable_path_even_in_a_dry_run(command: CommandLine, path: str) -> None:
    command.fw("status --html", path, "--dry-run", status=_UNWRITABLE[path])
    command.fw("status --html", path, status=_UNWRITABLE[path])
