"""Play a scenario in each copy of a project, and judge every cell by what the app got in plaintext."""

import re
import sys
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from harness.loaders import Values
from migration.frameworks.cases import NAMES, OPTIONS
from migration.frameworks.comparison import remove_preload
from migration.frameworks.rows import Row

from .project_copy import Cell, ProjectCopy, Result
from .scenarios import PASSWORD, URL, Scenario

EQUAL = "equal"
NOISY = "noisy"  # the right value, with a warning
REFUSED = "refused"  # `fw` did not start the command, and named a variable
WARNED = "warned"  # a wrong value, with a warning that names it
SILENT = "silent"
FAILS = "fails"
WRONG = (WARNED, SILENT, FAILS)

_TODAY = [sys.executable, "-m", "factorywager"]
_ANY_NAME = re.compile(rf"\b({'|'.join(NAMES)})\b")
_UNBUILT_URL = re.compile(r"\$\{SHOP_|:@")  # the tool does not build it in plaintext either


class Difference(NamedTuple):
    """A cell in which today's `fw` differs from plaintext.

    Attributes:
        right_in: the releases that did better: they gave the value of plaintext, and no warning if today's is `NOISY`.
    """

    cell: Cell
    verdict: str
    expected: str | None
    result: Result
    right_in: Sequence[str]


class RowRun:
    """Collects the differences of one row.

    Args:
        releases: the words that start each release, by its version.
        is_deployed: whether the values leave this computer, so that they must not name the preload.
    """

    def __init__(self, directory: Path, row: Row, releases: Mapping[str, Sequence[str]], *, is_deployed: bool) -> None:
        self._directory = directory
        self._row = row
        self._releases = releases
        self._is_deployed = is_deployed
        self._earlier_starts: dict[str, Values] = {}
        self.cells = 0
        self.differences: list[Difference] = []

    def compare(self, title: str, scenario: Scenario) -> None:
        """Play one scenario. The releases start the tool only for the cells that differ today."""
        plaintext = self._play(f"{title}/plaintext", scenario, [])
        assert not [result.failure for result in plaintext.values() if result.failure], "the tool fails in plaintext"
        expected = {
            cell: result.value
            for cell, result in plaintext.items()
            if cell.name != URL or not _UNBUILT_URL.search(result.value or "")
        }
        self.cells += len(expected)

        today = self._play(f"{title}/today", scenario, _TODAY)
        verdicts = {cell: self._judge(cell, value, today[cell]) for cell, value in expected.items()}
        right_in: dict[Cell, list[str]] = {cell: [] for cell, verdict in verdicts.items() if verdict != EQUAL}
        for version, program in self._releases.items() if right_in else ():
            released = self._play(f"{title}/{version}", scenario, program, right_in)
            earlier = {cell: self._judge(cell, expected[cell], released[cell]) for cell in released if cell in expected}
            for cell, versions in right_in.items():
                if verdicts[cell] == REFUSED and _spares_wrong_value(cell, today, earlier):
                    continue
                if earlier[cell] == EQUAL or (earlier[cell] == NOISY and verdicts[cell] != NOISY):
                    versions.append(version)

        for cell, versions in right_in.items():
            self.differences.append(Difference(cell, verdicts[cell], expected[cell], today[cell], versions))

    def _play(
        self, folder: str, scenario: Scenario, program: Sequence[str], wanted: Collection[Cell] | None = None
    ) -> dict[Cell, Result]:
        copy = ProjectCopy(self._directory / folder, self._row, scenario.case, program, wanted, self._earlier_starts)
        scenario.play(copy)
        return copy.results

    def _judge(self, cell: Cell, expected: str | None, result: Result) -> str:
        if result.failure:
            return REFUSED if re.search(rf"(?m)^error: .*{_ANY_NAME.pattern}", result.start_messages) else FAILS

        value = result.value
        if cell.name in OPTIONS and not self._is_deployed:
            value = remove_preload(dict.fromkeys(OPTIONS, value))[cell.name]
        if value == expected:
            warnings = result.start_messages.splitlines()
            return NOISY if any(_is_named(cell, text) or not _ANY_NAME.search(text) for text in warnings) else EQUAL
        if re.search(r"\$\{(TURBO_)?FW_|preload", value or ""):  # no warning excuses these
            return FAILS
        return WARNED if _is_named(cell, result.messages) else SILENT


def _is_named(cell: Cell, messages: str) -> bool:
    names = f"{URL}|{PASSWORD}" if cell.name == URL else cell.name  # the URL is built from the password
    return re.search(rf"\b({names})\b", messages) is not None


def _spares_wrong_value(cell: Cell, today: Mapping[Cell, Result], earlier: Mapping[Cell, str]) -> bool:
    """Whether a refusal names another variable of the same start, to which the release gave a wrong value."""
    refusal = today[cell]
    return any(
        verdict in WRONG and today[other].start == refusal.start and _is_named(other, refusal.start_messages)
        for other, verdict in earlier.items()
    )
