"""Each claim of SECURITY.md has a row in security-tests.md, whose tests exist and run in CI."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
PAGE = (ROOT / "SECURITY.md").read_text()
SECTIONS = dict(re.findall(r"^## ([^\n]*)\n(.*?)(?=^## |\Z)", PAGE, re.MULTILINE | re.DOTALL))

PROTECTED = SECTIONS["What this protects against"]
UNPROTECTED = SECTIONS["What is not protected"]
NOTHING = "nothing is claimed"


def _rows(section: str) -> list[list[str]]:
    lines = [line for line in section.splitlines() if line.startswith("|")]
    return [[cell.strip() for cell in re.split(r"(?<!\\)\|", line)[1:-1]] for line in lines[2:]]


TABLE = dict(_rows(Path(__file__).with_name("security-tests.md").read_text()))
CLAIMS = [row[0] for row in _rows(PROTECTED)]
PARAGRAPHS = re.findall(r"^- (.*)", UNPROTECTED, re.MULTILINE)
LEADS = [re.sub(r"\.$", "", lead[1]) for lead in map(re.compile(r"\*\*(.+?)\*\*").match, PARAGRAPHS) if lead]


def test_claims_in_security_md_match_the_rows_of_security_tests_md_one_to_one() -> None:
    assert len(LEADS) == len(PARAGRAPHS)  # each paragraph begins with what it is about
    assert len(CLAIMS) > 15
    assert sorted([*CLAIMS, *LEADS]) == sorted(TABLE)


def test_every_protection_claimed_in_security_md_cites_a_test() -> None:
    assert [claim for claim in CLAIMS if TABLE[claim] == NOTHING] == []
    assert [claim for claim, shown in TABLE.items() if shown != NOTHING and not _tests(shown)] == []


def _tests(shown: str) -> list[str]:
    return re.findall(r"`(tests/[\w/]+\.py::\w+)`", shown)


def test_every_test_cited_in_security_tests_md_exists() -> None:
    named = sorted({test for shown in TABLE.values() for test in _tests(shown)})
    assert len(named) > 50
    files = {path: (ROOT / path).read_text() for path in {test.partition("::")[0] for test in named}}
    missing = [test for test in named if f"\ndef {test.partition('::')[2]}(" not in files[test.partition("::")[0]]]
    assert missing == []


@pytest.mark.smoke
@pytest.mark.long
def test_ci_always_runs_a_test_of_each_claim() -> None:
    """Marks also come from fixtures, parameters and conftest.py files, so only pytest can tell."""
    files = sorted({test.partition("::")[0] for shown in TABLE.values() for test in _tests(shown)})
    marks = "(not long or smoke) and not sampled"
    argv = [sys.executable, "-m", "pytest", "--collect-only", "-n0", "-m", marks, *files]
    listed = subprocess.run(argv, cwd=ROOT, capture_output=True, text=True, timeout=280, check=True).stdout
    always_run = {line.partition("[")[0] for line in listed.splitlines()}
    assert [claim for claim, shown in TABLE.items() if shown != NOTHING and always_run.isdisjoint(_tests(shown))] == []
