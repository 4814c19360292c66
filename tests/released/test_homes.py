"""What was stored with a released version opens today, whole, and goes on.

Each folder here that has an ``expected.json`` is a release, with a home that its program has filled (`fill.py`).
"""

from __future__ import annotations

import json
import os
import re
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest

from harness.runner import Result
from released.sessions import RELEASES

from .checks import Line, answers, differences, read_check
from .place import MOUNT, Place, desktop

pytestmark = pytest.mark.external

_EXPECTED = sorted(Path(__file__).parent.glob("*/expected.json"))
_RELEASES = {path.parent.name: json.loads(path.read_text()) for path in _EXPECTED}

_CODE = {"hook"}  # checks whose output only this program's own hook runs, so that its text may change
_MESSAGE = re.compile(r"\.(tried\[\d+\]\.why|held|not_asked\.the kernel) is '.+', and was '")  # prose within JSON

# Answers that were wrong, by release and check: the position of the line, and what it answers today.
_DATABASE = "{0}\npostgresql://app:{0}@localhost/shop\n".format("made-up-password-8Rc3bY04")
_DEVELOPMENT = {"status": 0, "content": f"made-up $ession 7Qb2aZ93\n{_DATABASE}3000\n"}
_PRODUCTION = {"status": 0, "content": f"made-up-production-9Sd4cX15\n{_DATABASE}80\n"}
CORRECTED = {
    # 1.4.0 silently omitted the settings of the imported files
    ("3ef5fb5", "import, run"): {1: {"content": '{\n  "PORT": "3000"\n}\n'}},
    ("3ef5fb5", "import, profile"): {0: _DEVELOPMENT, 1: _PRODUCTION},
    ("3ef5fb5", "import, profile, undone"): {1: _DEVELOPMENT},
    # only 1.6.0 stopped a script's rotation for a host
    ("a41e125", "push record, skipped"): {1: {"status": 0}, 2: {"content": "made-up-minted-6Ju1tG82\n"}},
}


def _choose_marks(release: str, name: str) -> list[pytest.MarkDecorator]:
    """CI runs each check on the oldest home that has it, and on R2's, which changed formats that R1 had."""
    oldest = next(commit for commit in RELEASES if name in _RELEASES[commit]["checks"])
    return [] if release in (oldest, "a3c7766") or (release, name) in CORRECTED else [pytest.mark.long]


@pytest.fixture(scope="module")
def place(tmp_path_factory: pytest.TempPathFactory) -> Place:
    return Place(tmp_path_factory.mktemp("released"))


@pytest.fixture
def home(place: Place, release: str) -> Place:
    """A copy of the release's home."""
    place.move_in(Path(__file__).parent / release / "home.tar.xz", _RELEASES[release]["made"])
    return place


@pytest.mark.parametrize(
    ("release", "name"),
    [
        pytest.param(release, name, id=f"{release}: {name}", marks=_choose_marks(release, name))
        for release, expected in _RELEASES.items()
        for name in expected["checks"]
    ],
)
def test_answers_as_the_released_program_did(home: Place, release: str, name: str) -> None:
    recorded = _RELEASES[release]["checks"][name]
    check = read_check(recorded)
    corrected = CORRECTED.get((release, name), {})
    expected = [answer | corrected.get(position, {}) for position, answer in enumerate(recorded["answers"])]
    said: list[str] = []
    with ExitStack() as stack:
        bus = stack.enter_context(desktop(home.home)) if check.needs_keyring else ""

        def run(line: Line) -> Result:
            done = home.run(line, bus)
            said.append(done.err)
            return done

        found = differences(expected, answers(check, run, home.home))
    found = [each for each in found if not _MESSAGE.search(each)]
    if name == "import, run":  # DATABASE_URL is built in .env, and that line decides, so no source is tried any more
        found = [each for each in found if not each.startswith("[2].json.variables[2].tried is []")]
    if name in _CODE:
        found = [each for each in found if ".content is " not in each]
    if found:
        pytest.fail("\n".join([*found, *said]), pytrace=False)


@pytest.mark.parametrize("release", _RELEASES)
def test_doctor_finds_the_interrupted_migration_and_no_damage(home: Place) -> None:
    path = f"{MOUNT}/home/.local/bin:{Path(sys.executable).parent}:{os.environ['PATH']}"  # for the integrated tools
    done = home.run(Line(["doctor", "--json"], env={"PATH": path}))
    assert done.status == 0, done.err
    sections = json.loads(done.out)["sections"]
    del sections["secret-service"]  # there is no bus
    (problem,) = [each for told in sections.values() for each in told if each["state"] == "problem"]
    assert "/killed-vault/.env" in problem["detail"]
