"""Try a sample of mutants in this checkout, print those that no test notices, and fail if they are too many."""

import argparse
import difflib
import sys
from collections import Counter
from collections.abc import Sequence
from pathlib import Path

from cosmic_ray.mutating import use_mutation
from cosmic_ray.plugins import get_operator

from .areas import AREAS, ROOT
from .mutants import Mutant, draw_mutants
from .reach import Reach, list_statements, record_reach
from .trial import find_failures

# The goal is 90 %. The result of a sample of 200 varies by up to five points either way.
MINIMUM_PERCENT = 85
# Most mutants fail one of the first tests, and loading more test files would take longer than running those.
FIRST_ROUND = 20


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog=".ci/mutate", description=__doc__)
    parser.add_argument("areas", nargs="*", help=f"try only the sample's mutants in these areas: {' '.join(AREAS)}")
    parser.add_argument("--seed", type=int, required=True)
    parser.add_argument("--count", type=int, default=200, help="the size of the sample")
    parser.add_argument("--seconds", type=float, default=120, help="how long to test a mutant before it has survived")
    parser.add_argument("--reach", type=Path, help="keep the log of the run with probes here, or reuse it")
    arguments = parser.parse_args()
    if unknown := set(arguments.areas) - set(AREAS):
        parser.error(f"unknown areas: {' '.join(sorted(unknown))}")
    return arguments


def measure_reach(areas: Sequence[str], kept_log: Path | None) -> Reach:
    if kept_log and kept_log.exists():
        return Reach(kept_log.read_text())
    paths = [path for area in AREAS.values() for path in area.list_files()]
    folders = sorted({folder for name in areas for folder in AREAS[name].list_folders()})
    log = record_reach(paths, folders)
    if kept_log:
        kept_log.write_text(log)
    return Reach(log)


def print_unreached(areas: Sequence[str], reach: Reach) -> None:
    """Cosmic Ray deletes no statement, so this list is how a guard without a test shows."""
    for name in areas:
        for path in AREAS[name].list_files():
            lines = reach.list_unreached(path)
            if lines:
                print(
                    f"not executed: {path.relative_to(ROOT)}:",
                    *lines,
                    f"({len(lines)} of {len(list_statements(path))})",
                )


def choose_tests(mutant: Mutant, reach: Reach, budget: float) -> list[str]:
    """Return the tests that execute the mutant's line and fit into the budget, the nearest and quickest first."""
    folders = AREAS[mutant.area].list_folders()

    def rank_test(test: str) -> tuple[bool, float, str]:
        return not test.startswith(folders[0]), reach.seconds[test], test

    chosen = []
    for test in sorted(reach.find_tests(mutant.path, mutant.line), key=rank_test):
        if reach.seconds[test] <= budget:
            chosen.append(test)
            budget -= reach.seconds[test]
    return chosen


def try_mutant(mutant: Mutant, reach: Reach, budget: float) -> str | None:
    """Return the test that notices the mutant, or print the mutant."""
    tests = choose_tests(mutant, reach, budget)
    place = f"{mutant.path.relative_to(ROOT)}:{mutant.line}"
    with use_mutation(mutant.path, get_operator(mutant.operator)(), mutant.occurrence) as (original, mutated):
        for part in (tests[:FIRST_ROUND], tests[FIRST_ROUND:]):
            failures = find_failures({test: reach.seconds[test] for test in part}, "-x")
            if failures:
                print(f"caught: {place} by {failures[0]}", flush=True)
                return failures[0]
    print(f"SURVIVED: {place} after {len(tests)} of {len(reach.find_tests(mutant.path, mutant.line))} tests")
    changes = difflib.unified_diff(original.splitlines(), mutated.splitlines(), n=0, lineterm="")
    print(*list(changes)[3:], sep="\n", flush=True)
    return None


def main() -> int:
    arguments = parse_arguments()
    areas = arguments.areas or list(AREAS)
    reach = measure_reach(areas, arguments.reach)
    print_unreached(areas, reach)
    mutants = [mutant for mutant in draw_mutants(arguments.count, arguments.seed) if mutant.area in areas]
    catchers = {mutant: try_mutant(mutant, reach, arguments.seconds) for mutant in mutants}
    unsteady = find_failures({test: reach.seconds[test] for test in catchers.values() if test in reach.seconds})
    for test in unsteady:
        print(f"not counted, as it also fails without a mutation: {test}")
    tried = Counter(mutant.area for mutant in mutants)
    caught = Counter(mutant.area for mutant, test in catchers.items() if test and test not in unsteady)
    for name in areas:
        print(f"{name}: {caught[name]} of {tried[name]}")
    percent = 100 * caught.total() / tried.total()
    print(f"seed {arguments.seed}: {caught.total()} of {tried.total()} mutants caught, {percent:.1f} %")
    return int(percent < MINIMUM_PERCENT)


if __name__ == "__main__":
    sys.exit(main())
