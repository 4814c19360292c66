"""Measures this library and its peers, on a private bus with the real GNOME Keyring, and judges the project's goals.

    python benchmarks --help

The measuring core is the one of `factorywager store bench` (src/factorywager/addons/bench).  Here are the peers, the
vaults, whole processes and the project's goals.  benchmarks/README.md explains the figures.
"""

# ruff: noqa: T201 - a program for the terminal

import argparse
import json
import sys
from collections.abc import Sequence
from contextlib import closing
from pathlib import Path

HERE = Path(__file__).parent
sys.path[:0] = [str(HERE), str(HERE.parent / "tests")]

import pages  # noqa: E402
import pytest  # noqa: E402 - the harness reports a missing part as a skip
from bench import Bench  # noqa: E402
from goals import GOALS  # noqa: E402
from judge import GOAL_HEADS, Outcome, described, goal_rows, judge, markdown  # noqa: E402

from factorywager import __version__  # noqa: E402
from factorywager.addons.bench import report  # noqa: E402
from factorywager.addons.bench.measure import Measurement, Rounds, SkippedCase, measure  # noqa: E402
from factorywager.flow import blocking  # noqa: E402
from factorywager.flow.progress import Progress  # noqa: E402


def main() -> int:
    options = _options()
    try:
        with closing(Bench(options.only)) as bench:
            bench.prepare()
            rounds = Rounds(options.rounds, options.turn)
            print(f"measuring {len(bench.cases)} cases, in {rounds.number} rounds", file=sys.stderr)
            results, failed = blocking.run(measure(bench.cases, rounds, _show))
    except pytest.skip.Exception as skip:
        print(f"error: {skip.msg}", file=sys.stderr)
        return 1
    absent = [*bench.absent, *failed]
    outcomes = judge(GOALS, {result.case.key: result for result in results})
    if options.only:
        outcomes = [outcome for outcome in outcomes if outcome.value is not None]
    if options.json:
        goals = [described(outcome) for outcome in outcomes]
        document = report.build_document(__version__, "secret-service", rounds.number, results, absent, goals=goals)
        options.json.write_text(json.dumps(document, indent=2) + "\n")
    if options.svg:
        options.svg.write_text(pages.picture(results))
    _print(results, outcomes, absent)
    if options.pages:
        if any(case.reason.startswith("failed") for case in failed):
            print("error: the pages were not updated, because cases failed", file=sys.stderr)
            return 1
        write = pages.write_headline if options.only else pages.write
        write(results)
    return 0


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python benchmarks", description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--rounds", type=int, default=30, help="how many turns every case takes (default: 30)")
    parser.add_argument("--turn", type=float, default=0.1, metavar="SECONDS", help="duration of a turn (default: 0.1)")
    parser.add_argument("--only", default="", metavar="TEXT", help="measure only the groups that contain TEXT")
    parser.add_argument("--json", type=Path, metavar="FILE", help="write every figure to FILE")
    parser.add_argument("--svg", type=Path, metavar="FILE", help="draw the picture into FILE")
    parser.add_argument("--pages", action="store_true", help="update the tables and the picture of the docs")
    options = parser.parse_args()
    if options.pages and options.only not in ("", pages.HEADLINE):
        parser.error(f"--pages needs a complete run, or --only {pages.HEADLINE!r}")
    return options


def _show(progress: Progress) -> None:
    print(f"round {progress.done + 1} of {progress.total}", end="\r", file=sys.stderr, flush=True)


def _print(results: Sequence[Measurement], outcomes: Sequence[Outcome], absent: Sequence[SkippedCase]) -> None:
    print(f"{report.format_machine_line()}\n")
    print(markdown(GOAL_HEADS, goal_rows(outcomes)))
    print(markdown(report.TABLE_HEADERS, report.build_rows(results)))
    print(pages.format_team_table(results))
    print(pages.terminal(results))
    for each in absent:
        print(f"left out: {each.name} ({each.reason})")


if __name__ == "__main__":
    sys.exit(main())
