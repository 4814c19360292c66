"""Each transcript here is what the screen shows; `--write-pages` records it again."""

from pathlib import Path

import pytest

from .transcript import play_transcript

pytestmark = [pytest.mark.long, pytest.mark.smoke]


@pytest.mark.parametrize("path", sorted(Path(__file__).parent.glob("*.txt")), ids=lambda path: path.stem)
def test_the_screen_shows_the_transcript(path, tmp_path, request):
    played = play_transcript(path.read_text(), tmp_path)
    if request.config.getoption("--write-pages"):
        path.write_text(played)
    assert played == path.read_text()
