"""Every example in the last release's manual has the results that it had then, inside and outside a project.

The results were recorded with the released program: `documented/recording.py`.  The user's own programs that the
examples start (npm, psql and others) are mocks, which print their arguments and variables.
"""

import difflib
import json
import re
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Final

import pytest

from harness.parts import require
from released.changes import check_differences
from released.documented.pages import Block, find_blocks, list_commands
from released.documented.recording import EXAMPLES, INSIDE, OUTSIDE, PLACES
from released.documented.sandbox import Sandbox
from released.documented.scripts import build_scripts
from released.place import machine
from released.releases import LAST

RECORDED: Final = json.loads(EXAMPLES.read_text(encoding="utf-8"))

_SLOW: Final = r"README\.md$|guides/(frameworks|providers|scan|testing)\.md$"
_NAMES: Final = [
    pytest.param(name, marks=[pytest.mark.release] if re.search(_SLOW, name) else []) for name in RECORDED["scripts"]
]


@pytest.fixture(scope="module")
def library(tmp_path_factory: pytest.TempPathFactory) -> Path:
    require("age", "fish", "git", "node", "openssl", "xxd", "zsh")
    return machine(tmp_path_factory.mktemp("machine"))


@pytest.mark.long
@pytest.mark.parametrize("place", PLACES)
@pytest.mark.parametrize("name", _NAMES)
def test_page_has_its_released_results(name: str, place: str, library: Path, tmp_path: Path) -> None:
    script = RECORDED["scripts"][name]
    sandbox = Sandbox(tmp_path, Path(sys.executable).parent, library, project=place == INSIDE)
    differences = _list_differences(script.get(place, script[OUTSIDE]), sandbox.run_script(script["steps"]))
    check_differences(f"{name}, {place}", differences, sandbox.errors)


def _list_differences(released: Sequence[str], today: Sequence[str]) -> list[str]:
    """The lines that only the release has (``-``), and that only today's version has (``+``)."""
    matcher = difflib.SequenceMatcher(None, released, today, autojunk=False)
    return [
        line
        for kind, start, end, new_start, new_end in matcher.get_opcodes()
        if kind != "equal"
        for line in [*(f"-{old}" for old in released[start:end]), *(f"+{new}" for new in today[new_start:new_end])]
    ]


@pytest.mark.long
@pytest.mark.release  # it needs the repository's history
def test_every_example_is_recorded_or_excluded_with_a_reason() -> None:
    steps = {name: script["steps"] for name, script in RECORDED["scripts"].items()}
    assert (steps, RECORDED["excluded"]) == build_scripts(LAST)


def test_all_forms_of_examples_are_found() -> None:
    page = (
        "### `get`\n\n    fw get NAME\n\nRun `fw list\n--all`, or:\n\n    fw status  # a report\n\n"
        "`app.py`\n\n```py\npass\n```\n\n- In a list:\n  ```console\n  $ fw get \\\n    token\n  made-up\n  ```\n"
    )
    blocks = list(find_blocks(page))
    assert [block.language for block in blocks] == ["synopsis", "inline", "sh", "py", "console"]
    assert blocks[3] == Block("py", "pass\n")
    assert [list_commands(blocks[index]) for index in (1, 2, 4)] == [["fw list --all"], ["fw status"], ["fw get token"]]
