"""What was stored with a released version opens today, whole, and goes on.

Each folder here that has an ``expected.json`` is a release, with a home that its program has filled (`fill.py`).
"""

import json
import os
import re
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest

from harness.runner import Result

from .changes import check_differences, list_patterns
from .checks import Line, answers, differences, read_check
from .place import MOUNT, Place, desktop
from .releases import RELEASES

pytestmark = pytest.mark.external

_EXPECTED = sorted(Path(__file__).parent.glob("*/expected.json"))
_RELEASES = {path.parent.name: json.loads(path.read_text()) for path in _EXPECTED}

_CODE = {"hook"}  # checks whose output only this program's own hook runs, so that its text may change
_MESSAGE = re.compile(r"\.(tried\[\d+\]\.why|held|not_asked\.the kernel) is '.+', and was '")  # prose within JSON

# 1.3.8 asked for a secret's versions with commands that no longer exist.
_RENAMED = {
    "vault history changed --json": "secret history changed --json",
    "vault restore changed 7": "secret restore changed 7",
}
# Production lacks a secret in these checks, so they follow the upgrade step of 3.0.0.
_INHERITING = {"import, profile", "monorepo, run", "monorepo, new values"}


def _choose_marks(release: str, name: str) -> list[pytest.MarkDecorator]:
    """CI runs each check on the oldest home that has it, and on R2's, which changed formats that R1 had."""
    oldest = next(commit for commit in RELEASES if name in _RELEASES[commit]["checks"])
    return [] if release in (oldest, "a3c7766") or list_patterns(f"{release}: {name}") else [pytest.mark.long]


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
    said: list[str] = []
    with ExitStack() as stack:
        bus = stack.enter_context(desktop(home.home)) if check.needs_keyring else ""

        def run(line: Line) -> Result:
            if renamed := _RENAMED.get(" ".join(line.words)):
                line = line._replace(words=renamed.split())
            if name in _INHERITING and line.words[:3] == ["run", "--profile", "production"]:
                line = line._replace(words=["run", "--profile", "default,production", *line.words[3:]])
            done = home.run(line, bus)
            said.append(done.err)
            return done

        found = differences(recorded["answers"], answers(check, run, home.home))
    found = [each for each in found if not _MESSAGE.search(each)]
    if name in _CODE:
        found = [each for each in found if ".content is " not in each]
    check_differences(f"{release}: {name}", found, said)


@pytest.mark.parametrize("release", _RELEASES)
def test_doctor_finds_the_interrupted_migration_and_no_damage(home: Place) -> None:
    path = f"{MOUNT}/home/.local/bin:{Path(sys.executable).parent}:{os.environ['PATH']}"  # for the integrated tools
    done = home.run(Line(["doctor", "--json"], env={"PATH": path}))
    assert done.status == 0, done.err
    sections = json.loads(done.out)["sections"]
    del sections["secret-service"]  # there is no bus
    (problem,) = [each for told in sections.values() for each in told if each["state"] == "problem"]
    assert "/killed-vault/.env" in problem["detail"]
