from pathlib import Path

import pytest

from addons.rotation.offboarding import Offboarding


@pytest.fixture
def manual(tmp_path: Path) -> Offboarding:
    """A team that has pushed a value and removed Bob. No driver is declared."""
    team = Offboarding(tmp_path)
    team.push(team.alice)
    team.remove_bob()
    return team
