"""docs/screen.svg shows the terminal UI with example data; `--write-pages` draws it."""

import re
import time
from collections.abc import Iterator
from html import unescape
from pathlib import Path

import pytest

pytest.importorskip("textual", reason="the extra `ui` is not installed")

from textual.pilot import Pilot
from textual.widgets import Static

from harness.screen import driven, screen, until

_PICTURE = Path(__file__).parents[3] / "docs/screen.svg"
_SIZE = (112, 32)


@pytest.fixture
def in_utc(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """The screen has local times."""
    with monkeypatch.context() as there:
        there.setenv("TZ", "UTC")
        time.tzset()
        yield
    time.tzset()


def _drawn() -> str:
    found = []
    app = screen()

    async def test(pilot: Pilot[None]) -> None:
        await pilot.press("f")
        await until(pilot, lambda: app.is_asking)
        await until(pilot, lambda: "rotation" in app.query_one("#about", Static).render().plain)
        found.append(app.export_screenshot(title="fw ui"))

    driven(app, test, _SIZE)
    picture = re.sub(r"\s*(@font-face \{.*?\}|<!--.*?-->)", "", found[0], flags=re.S)  # it loads nothing
    return picture.replace("Fira Code, monospace", "ui-monospace, SFMono-Regular, Menlo, Consolas, monospace")


def _texts(picture: str) -> list[str]:
    """What it says, whatever version of Textual has drawn it."""
    return re.findall(r"[\w.:/-]+", unescape(" ".join(re.findall(r"<text[^>]*>([^<]*)</text>", picture))))


def test_screenshot_in_the_docs_matches_the_ui(in_utc: None, request: pytest.FixtureRequest) -> None:
    drawn = _drawn()
    if request.config.getoption("write_pages"):
        _PICTURE.write_text(drawn)
    assert "http" not in drawn.replace("http://www.w3.org/2000/svg", "")
    assert _texts(_PICTURE.read_text()) == _texts(drawn)
