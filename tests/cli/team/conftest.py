import pytest

from harness.colleagues import found_team


@pytest.fixture
def team(tmp_path):
    """Alice, Bob and Carol, who all read production."""
    return found_team(tmp_path)


@pytest.fixture
def restricted(team):
    """The same, after Alice has restricted production to Bob and herself, and everybody has pulled."""
    alice, bob, carol = team
    alice.fw("team restrict production bob")
    alice.share()
    bob.git("pull -q")
    carol.git("pull -q")
    return team
