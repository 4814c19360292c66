"""Each transcript here is what the screen shows; `--write-pages` records it again."""

from pathlib import Path

import pytest

from .transcript import play_transcript

pytestmark = pytest.mark.long

# These check the wording. Other tests check the values, and which starts get a warning.
TRANSCRIPTS = [pytest.param(path, id=path.stem) for path in sorted(Path(__file__).parent.glob("*.txt"))]


@pytest.mark.parametrize("path", TRANSCRIPTS)
def test_terminal_output_of_each_scenario_matches_its_recorded_transcript(path, tmp_path, request):
    played = play_transcript(path.read_text(), tmp_path)
    if request.config.getoption("--write-pages"):
        path.write_text(played)
    assert played == path.read_text()
