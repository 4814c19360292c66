"""Every example in the pages of a release has the results that it had then, inside and outside a project.

The results were recorded with the released programs: `documented/recording.py`.  The user's own programs that the
examples start (npm, psql and others) are mocks, which print their arguments and variables.
"""

from __future__ import annotations

import re
from pathlib import Path
from typing import Final

import pytest

from harness.parts import require
from released.documented.pages import ROOT, Block, find_blocks, list_commands
from released.documented.reasons import REASONS
from released.documented.recording import INSIDE, TODAY, get_results, list_differences, read_file
from released.documented.sandbox import Sandbox
from released.documented.scripts import build_scripts
from released.place import machine
from released.sessions import PLACES, RELEASES

RECORDED: Final = {commit: read_file(commit, "documented") for commit in RELEASES}
DIFFERENCES: Final = {commit: read_file(commit, "differences") for commit in RELEASES}

_SLOW: Final = r"README\.md$|guides/(frameworks|providers|scan|testing)\.md$"
_CASES: Final = [
    pytest.param(commit, name, marks=[pytest.mark.release] if re.search(_SLOW, name) else [])
    for commit, recorded in RECORDED.items()
    for name, script in recorded["scripts"].items()
    if isinstance(script, dict)
]


@pytest.fixture(scope="module")
def library(tmp_path_factory: pytest.TempPathFactory) -> Path:
    require("age", "fish", "git", "node", "openssl", "xxd", "zsh")
    return machine(tmp_path_factory.mktemp("machine"))


@pytest.mark.long
@pytest.mark.parametrize("place", PLACES)
@pytest.mark.parametrize(("commit", "name"), _CASES)
def test_page_has_its_released_results(commit: str, name: str, place: str, library: Path, tmp_path: Path) -> None:
    script = RECORDED[commit]["scripts"][name]
    sandbox = Sandbox(tmp_path, TODAY, library, project=place == INSIDE)
    found = list_differences(get_results(script, place), sandbox.run_script(script["steps"]))
    assert found == DIFFERENCES[commit].get(name, {}).get(place, []), "\n".join(sandbox.errors)


@pytest.mark.long
@pytest.mark.release  # it needs the repository's history
@pytest.mark.parametrize("commit", RELEASES)
def test_every_example_is_recorded_or_excluded_with_a_reason(commit: str) -> None:
    recorded = {
        name: (RECORDED[script]["scripts"][name] if isinstance(script, str) else script)["steps"]
        for name, script in RECORDED[commit]["scripts"].items()
    }
    assert (recorded, RECORDED[commit]["excluded"]) == build_scripts(commit)


def test_every_difference_has_a_reason_and_every_reason_is_needed() -> None:
    lines = [
        f"{commit} {name} {place} {line}"
        for commit, scripts in DIFFERENCES.items()
        for name, places in scripts.items()
        for place, lines in places.items()
        for line in lines
    ]
    patterns = [pattern for patterns in REASONS.values() for pattern in patterns]
    assert [line for line in lines if not any(re.search(pattern, line) for pattern in patterns)] == []
    assert [pattern for pattern in patterns if not any(re.search(pattern, line) for line in lines)] == []


def test_every_reason_is_documented() -> None:
    page = " ".join((ROOT / "tests/released/README.md").read_text().split())
    assert [reason for reason in REASONS if reason not in page] == []


def test_all_forms_of_examples_are_found() -> None:
    page = (
        "### `get`\n\n    fw get NAME\n\nRun `fw list\n--all`, or:\n\n    fw status  # a report\n\n"
        "`app.py`\n\n```py\npass\n```\n\n- In a list:\n  ```console\n  $ fw get \\\n    token\n  made-up\n  ```\n"
    )
    blocks = list(find_blocks(page))
    assert [block.language for block in blocks] == ["synopsis", "inline", "sh", "py", "console"]
    assert blocks[3] == Block("py", "pass\n", "app.py")
    assert [list_commands(blocks[index]) for index in (1, 2, 4)] == [["fw list --all"], ["fw status"], ["fw get token"]]
