"""What a finding costs does not grow with the number of findings."""

import base64
import quopri
import re
import urllib.parse
from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager.addons.scan import searcher as searching
from factorywager.addons.scan.finding import Finding, HitLocation
from factorywager.addons.scan.locator import Window
from factorywager.addons.scan.scan import ScanReport
from factorywager.addons.scan.scanner import Scanner
from factorywager.addons.scan.searcher import Searcher
from factorywager.addons.scan.stored_values import StoredValue
from factorywager.detection import assignments
from factorywager.matching.copies import Hit
from factorywager.model import Ref, Secret
from harness.parts import require
from harness.runner import git

_VALUE = "madeup_0123456789abcdef"
_HITS = 3000


@pytest.fixture
def counted(monkeypatch: pytest.MonkeyPatch) -> list[int]:
    """How many bytes lines were counted in, at each time."""
    sizes: list[int] = []
    newlines = Window.newlines

    def count(self: Window, begin: int, end: int) -> int:
        sizes.append(end - begin)
        return newlines(self, begin, end)

    monkeypatch.setattr(Window, "newlines", count)
    return sizes


def _log() -> str:
    return "".join(f"GET /?token={_VALUE}&page={page}\n" for page in range(_HITS))


def _holds(report: ScanReport, counted: list[int], size: int) -> None:
    (*listed, last) = report.findings
    assert len(listed) + 1 + last.more == _HITS
    assert [each.line for each in listed[:3]] == [1, 2, 3]
    assert sum(counted) < 3 * size


def test_line_numbers_of_many_findings_in_a_file_are_computed_in_one_pass(
    keep: Callable[..., None], search: Callable[..., ScanReport], tmp_path: Path, counted: list[int]
) -> None:
    keep(entry=_VALUE)
    (tmp_path / "access").write_text(_log())
    _holds(search(tmp_path), counted, len(_log()))


def test_matches_beyond_the_limit_are_counted_without_building_findings(
    keep: Callable[..., None], search: Callable[..., ScanReport], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    made: list[Finding] = []
    original = Scanner._finding

    def noted(self: Scanner, hit: Hit, location: HitLocation) -> Finding:
        made.append(original(self, hit, location))
        return made[-1]

    monkeypatch.setattr(Scanner, "_finding", noted)
    keep(entry=_VALUE)
    (tmp_path / "access").write_text(_log())
    report = search(tmp_path)
    assert len(made) == len(report.findings) == _HITS - report.findings[-1].more < _HITS / 10


@pytest.mark.parametrize(
    ("kind", "written"),
    [
        ("plain", lambda value: f"user={value};"),
        ("plain", lambda value: f"password:{value}"),
        ("url", lambda value: f"redis://me:{value}@localhost/0"),
        ("percent", lambda value: f"?q={urllib.parse.quote(value, safe='')}"),
        ("basic-auth", lambda value: f"Basic {base64.b64encode(f'me:{value}'.encode()).decode()}"),
        ("hex", lambda value: value.encode().hex()),
        ("decimal", lambda value: str([*value.encode()])),
    ],
)
def test_identical_copies_skip_the_full_match(
    kind: str, written: Callable[[str], str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """100,000 in an access log took 2.8 times the processor time of the same log without them."""
    value = "p@ss~w*rd!&0xyz"
    compared = []
    whole = searching.match_form
    monkeypatch.setattr(searching, "match_form", lambda *of: compared.append(of) or whole(*of))
    searcher = Searcher([StoredValue((Ref("com.example.log", "entry"),), Secret(value))])
    text = "".join(f"{at} {written(value)} {at}\n" for at in range(_HITS)).encode()
    every = searcher.search(text)
    assert {hit.kind for hit in every} == {kind}
    assert len({text[hit.begin : hit.end] for hit in every}) == 1
    assert len(every) == _HITS
    some = searcher.search(text, most=100)
    assert some[:100] == every[:100]
    assert some[100:] == [every[-1]._replace(omitted_copies=_HITS - 101)]
    assert len(compared) < _HITS / 10


def test_repeated_copies_are_each_labeled_by_their_context() -> None:
    searcher = Searcher([StoredValue((Ref("com.example.log", "entry"),), Secret(_VALUE))])
    lines = [f"x:{_VALUE}@", f"a://x:{_VALUE}@", f"a://x:{_VALUE} ", f"a://x/y:{_VALUE}@", f"a://b:{_VALUE}@"]
    found = searcher.search("\n".join(lines * 3).encode())
    assert [hit.kind for hit in found] == ["plain", "url", "plain", "plain", "url"] * 3


@pytest.mark.external
def test_line_numbers_of_many_findings_in_a_git_object_are_computed_in_one_pass(
    keep: Callable[..., None], search: Callable[..., ScanReport], tmp_path: Path, counted: list[int]
) -> None:
    require("git")
    keep(entry=_VALUE)
    git(tmp_path, "init --quiet --bare")
    git(tmp_path, "hash-object -w --stdin", stdin=_log())
    _holds(search(tmp_path), counted, len(_log()))


@pytest.mark.long
def test_search_of_quoted_printable_text_with_80000_matches_does_not_time_out() -> None:
    """Each finding was compared with the ends of all lines, which took longer than any test may."""
    text = b"".join(b"user=%d pw=hunter2horse; some more text here " % at for at in range(80_000))
    searcher = Searcher([StoredValue((Ref("com.example.mail", "entry"),), Secret("hunter2horse"))])
    found = searcher.search(quopri.encodestring(text))
    assert len({hit.begin for hit in found}) == 80_000


class _Spied:
    """An expression that notes how much it searches."""

    def __init__(self, expression: re.Pattern[bytes]) -> None:
        self.searched = 0
        self._expression = expression

    def match(self, data: bytes, at: int) -> re.Match[bytes] | None:
        found = self._expression.match(data, at)
        self.searched += found.end() - at if found else 0
        return found


@pytest.mark.long
def test_unknown_scan_stays_linear_with_many_findings(
    keep: Callable[..., None], search: Callable[..., ScanReport], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    keep(entry=_VALUE)
    spied = _Spied(assignments._ASSIGNED)
    monkeypatch.setattr(assignments, "_ASSIGNED", spied)
    lines = "".join(f"PASSWORD_{at}=k3Hs9{at:04}dfJq2Lx0\n" for at in range(_HITS))
    (tmp_path / "env").write_text(lines)
    assert len(search(tmp_path, unknown=True).findings) == _HITS
    assert 0 < spied.searched < 5 * len(lines)
