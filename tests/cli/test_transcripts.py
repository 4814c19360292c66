"""Transcripts of commands and their output; see ``harness/command_line.py``."""

from pathlib import Path

import pytest

from harness.command_line import CommandLine, replay
from harness.servers.gnome_keyring import GnomeKeyring

_PAGES = sorted((Path(__file__).parent / "transcripts").glob("*.txt"))


@pytest.mark.long
@pytest.mark.parametrize("page", _PAGES, ids=lambda page: page.stem)
def test_command_output_matches_the_transcript(page: Path, command: CommandLine) -> None:
    if page.stem == "auto":
        command.show_fallback_notice()
    replay(page.read_text(), command)


# What says something of the vault alone: that it was made, its versions, its expiry dates.
_ON_ANY_STORE = [page for page in _PAGES if page.stem in ("database", "jwt", "migrate", "token")]


@pytest.mark.long
@pytest.mark.parametrize("page", _ON_ANY_STORE, ids=lambda page: page.stem)
def test_command_output_matches_the_transcript_on_gnome_keyring(
    page: Path, keyring: GnomeKeyring, command: CommandLine
) -> None:
    keyring.start()
    lines = [line for line in page.read_text().splitlines() if not line.startswith("! Created a vault")]
    replay("\n".join(lines).replace("the vault", "the keyring").replace("vault", "secret-service"), command)
