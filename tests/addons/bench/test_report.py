"""Ratios, goals, the tables and the pictures."""

import xml.etree.ElementTree as ET
from itertools import pairwise

import pytest
from benchmarks.judge import Goal, described, goal_rows, judge

from factorywager.addons.bench import chart, report
from factorywager.addons.bench.analysis import analyze_results
from factorywager.addons.bench.measure import Case, Measurement

_SVG = "{http://www.w3.org/2000/svg}"


def _result(key: str, median: float, group: str = "one secret", who: str = "", secrets: int = 1) -> Measurement:
    case = Case(key, group, who or key, lambda count: [], secrets)
    return Measurement(case, [median * 0.9, median, median * 1.2])


_RESULTS = {
    result.case.key: result
    for result in (
        _result("library.get", 300e3),
        _result("bun.get", 900e3),
        _result("daemon.ping", 100e3),
        _result("environ.get", 200.0),
        _result("library.cached_get", 400.0),
        _result("library.get_many_50", 2e6, "50 secrets", secrets=50),
        _result("library.cached_get_many_50", 20e3, "50 secrets", secrets=50),
        _result("library.get_many_500", 30e6, "500 secrets", secrets=500),
    )
}


@pytest.mark.parametrize(
    ("goal", "value", "reached"),
    [
        (Goal("", "", "library.get", "bun.get", 0.35), 1 / 3, True),
        (Goal("", "", "library.get", "daemon.ping", 1.6), 3.0, False),
        (Goal("", "", "bun.get", "library.get", 3.0, at_least=True), 3.0, True),
        (Goal("", "", "bun.get", "library.get", 3.1, at_least=True), 3.0, False),
        (Goal("", "", "library.get_many_500", "library.get_many_50", 1.0, "each"), 1.5, False),
        (Goal("", "", "library.get_many_500", "library.get_many_50", 28e6, "over"), 25.76e6, True),
        (Goal("", "", "library.cached_get", None, 1200.0, "ns"), 368.0, True),
        (Goal("", "", "library.get", "keyring_rs.get", 0.55), None, None),
        (Goal("", "", "no.such", None, 1.0, "ns"), None, None),
    ],
)
def test_judge_computes_a_goals_value_and_whether_it_is_reached(
    goal: Goal, value: float | None, reached: bool | None
) -> None:
    """Goals are judged by the first decile, which other load changes least."""
    (outcome,) = judge([goal], _RESULTS)
    assert outcome.value == (None if value is None else pytest.approx(value))
    assert outcome.reached is reached
    assert described(outcome)["reached"] is reached


def test_table_shows_ratios_relative_to_the_first_library_result() -> None:
    results = [_result("library.get", 300.0), _result("library.async_get", 330.0), _result("bun.get", 900.0)]
    rows = report.build_rows(results)
    assert [row[1] for row in rows] == ["library.get", "library.async_get", "bun.get"]
    assert [row[4] for row in rows] == ["", "1.10 \N{MULTIPLICATION SIGN}", "3.00 \N{MULTIPLICATION SIGN}"]
    assert [row[0] for row in rows] == ["one secret", "", ""]
    assert rows[0][2:4] == ["0.30 µs", "0.28 µs - 0.35 µs"]


@pytest.mark.parametrize(
    ("nanoseconds", "text"),
    [
        (43, "0.043 µs"),
        (193, "0.19 µs"),
        (999, "1.00 µs"),
        (12_340, "12.3 µs"),
        (345_600, "346 µs"),
        (999_900, "1.00 ms"),
        (1.5e6, "1.50 ms"),
        (2.5e9, "2.50 s"),
        (123_456e9, "123,456 s"),
    ],
)
def test_format_quantity_picks_the_time_unit_and_precision(nanoseconds: float, text: str) -> None:
    assert report.format_quantity(nanoseconds) == text


def test_format_quantity_shows_memory_in_mib() -> None:
    assert report.format_quantity(20 * 1024 * 1024, "bytes") == "20.0 MiB"


def test_goal_without_a_measurement_is_marked_as_left_out() -> None:
    goals = [Goal("one", "Bun", "library.get", "bun.get", 0.35), Goal("two", "x", "library.get", "no.such", 1.0)]
    assert [row[-1] for row in goal_rows(judge(goals, _RESULTS))] == ["reached", "left out"]


def test_goal_with_several_bounds_shows_its_title_only_once() -> None:
    goals = [Goal("one", against, "library.get", "bun.get", 0.35) for against in ("Bun", "Bun, again")]
    assert [row[:2] for row in goal_rows(judge(goals, _RESULTS))] == [["one", "Bun"], ["", "Bun, again"]]


def _bars(root: ET.Element) -> list[ET.Element]:
    return [bar for bar in root.findall(f"{_SVG}rect") if bar.get("class") in ("ours", "peer")]


def test_svg_is_well_formed_and_draws_every_result() -> None:
    odd = _result("peer.get", 5e6, who='<odd> & "quoted"')
    results = [*_RESULTS.values(), odd]
    root = ET.fromstring(chart.render_svg("a <title>", "a & note", results))
    assert root.tag == f"{_SVG}svg"
    bars = _bars(root)
    assert len(bars) == len(results)
    texts = ["".join(text.itertext()) for text in root.iter(f"{_SVG}text")]
    assert odd.case.who in texts
    assert "5.00 ms" in texts


def test_svg_bars_share_one_logarithmic_scale() -> None:
    results = [_result(f"library.{median:g}", median) for median in (50.0, 5e3, 5e5, 5e7, 5e9)]
    root = ET.fromstring(chart.render_svg("t", "n", results))
    widths = [float(bar.get("width", "0")) for bar in _bars(root)]
    steps = [later - earlier for earlier, later in pairwise(widths)]
    assert min(widths) > 0
    assert steps == pytest.approx([steps[0]] * 4, abs=0.2)  # each is a hundred times the one before
    assert max(widths) < 860


def test_svg_has_colours_for_dark_pages() -> None:
    assert "@media(prefers-color-scheme:dark)" in chart.render_svg("t", "n", list(_RESULTS.values()))


def test_text_chart_draws_longer_bars_for_slower_results() -> None:
    lines = chart.render_text_bars([_result("library.get", 3e5), _result("bun.get", 9e5)])
    assert lines[0] == "one secret"
    ours, bun = (line.count("█") for line in lines[1:3])
    assert 0 < ours < bun <= 40
    assert lines[1].endswith("300 µs")
    assert lines[-1].split() == ["100", "µs", "1", "ms", "(logarithmic)"]


def test_analysis_text_includes_the_measured_times_and_ratios() -> None:
    said = " ".join(analyze_results("secret-service", _RESULTS))
    for part in (
        "0.4 - 1.2 µs",
        "80 - 180 µs",
        "On the keyring, reading one secret takes 300 µs and reading fifty takes 2.00 ms",
        "Ping, which takes 100 µs",
    ):
        assert part in said
    assert "One read takes 3.00 times as long" in said
    assert "1,500 times as long" in said
    assert "one secret takes 0.40 µs and fifty take 20.0 µs" in said
