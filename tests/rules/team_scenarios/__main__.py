"""Run chosen scenarios, and count the situations that they reach.

For example: ``PYTHONPATH=tests python -m rules.team_scenarios vault 1 12``.

To test another checkout's source, add its ``src`` to ``PYTHONPATH``.
"""

import argparse
import collections
import functools
import sys
import tempfile
from pathlib import Path

from . import scenario


def run_scenarios(options, folder):
    plan = functools.partial(scenario.draw_steps, count=options.steps, without=options.without)
    if options.tour:
        plan = functools.partial(scenario.list_tour, name=options.tour)
    release = scenario.extract_release(folder, options.variant)
    for seed in range(options.first, (options.last or options.first) + 1):
        root = folder / str(seed)
        root.mkdir()
        week = scenario.run_scenario(root, seed, plan, variant=options.variant, release=release)
        if options.transcripts:
            path = options.transcripts / f"{options.variant}-{seed}.txt"
            path.write_text(scenario.format_transcript(week, is_whole=True))
        print(f"seed {seed}: {scenario.format_findings(week) or 'all promises hold'}", flush=True)
        yield week


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("variant", choices=scenario.VARIANTS)
    parser.add_argument("first", type=int, help="the first seed")
    parser.add_argument("last", type=int, nargs="?", help="the last seed")
    parser.add_argument("--steps", type=int, default=scenario.STEPS)
    parser.add_argument("--tour", choices=scenario.TOURS, help="take a short form's steps, instead of drawing them")
    parser.add_argument("--without", nargs="+", default=(), metavar="STEP", help="never take these steps")
    parser.add_argument("--transcripts", type=Path, metavar="FOLDER", help="write each scenario's commands there")
    with tempfile.TemporaryDirectory() as folder:
        weeks = list(run_scenarios(parser.parse_args(), Path(folder)))
    for situation, count in sorted(sum((week.reached for week in weeks), collections.Counter()).items()):
        print(f"{count:5} {situation}")
    broken = collections.Counter(promise for week in weeks for promise in {each.promise for each in week.findings})
    for promise, count in broken.most_common():
        print(f"broken in {count} of {len(weeks)} scenarios: {promise}")
    return bool(broken)


if __name__ == "__main__":
    sys.exit(main())
