"""How often tests repeat, and the seed of everything that is random: options of the whole run.

``--share 100`` runs the full counts; the default is a twentieth of them, so that CI ends in time, and one facade
where a test can use either.  ``--seed N`` repeats what an earlier run drew: every run prints its seed.  ``--sets N``
takes N of each test's sets of parameters.  ``--sample`` draws a few cases of each table that has the `sampled` mark.
"""

import random
from binascii import crc32
from pathlib import Path
from typing import Final

import pytest

_ROOT: Final = Path(__file__).parents[3]

DEFAULT_SHARE: Final = 5  # percent
_LEAST: Final = 20  # repetitions; fewer would prove nothing
_SAMPLE_SIZE: Final = 10  # cases of a table, unless its mark has another number

# Of the suites that are shipped, and so bear no marks of ours.
_LONG: Final = frozenset({"test_eight_threads_share_one_store", "test_fifty_chains_at_once_do_not_disturb_each_other"})

_share = DEFAULT_SHARE


def add_options(parser: pytest.Parser) -> None:
    parser.addoption(
        "--share",
        type=int,
        default=DEFAULT_SHARE,
        metavar="PERCENT",
        help=f"run long tests with this share of their full counts (default: {DEFAULT_SHARE}; 100 by hand)",
    )
    parser.addoption(
        "--sets",
        type=int,
        metavar="N",
        help="run each test with at most N of its sets of parameters: most of what it covers",
    )
    parser.addoption(
        "--sample",
        action="store_true",
        help="run only some cases of each test that is marked `sampled`, drawn by the seed",
    )
    parser.addoption("--seed", type=int, metavar="N", help="repeat what the run with this seed drew")


def configure(config: pytest.Config) -> None:
    """Choose a seed if none is given; xdist's workers get that of the process that started them (`share_seed`)."""
    global _share
    if config.option.seed is None:
        given = getattr(config, "workerinput", {}).get("seed")
        config.option.seed = random.SystemRandom().randrange(1 << 32) if given is None else given
    if getattr(config.option, "hypothesis_seed", "") is None:
        config.option.hypothesis_seed = config.option.seed
    _share = config.option.share


def share_seed(config: pytest.Config, worker: dict[str, object]) -> None:
    """Give a process of xdist this one's seed; its input is what ``config.workerinput`` is there."""
    worker["seed"] = config.option.seed


def mark_suites(items: list[pytest.Item]) -> None:
    """Mark the long tests of the shipped suites."""
    for item in items:
        if getattr(item, "originalname", None) in _LONG:
            item.add_marker(pytest.mark.long)


def thin_out(items: list[pytest.Item], most: int) -> None:
    """Keep at most ``most`` items of each test function, as far apart as they can be."""
    tests: dict[str, list[pytest.Item]] = {}
    for item in items:
        tests.setdefault(item.nodeid.partition("[")[0], []).append(item)
    kept = {id(sets[len(sets) * at // most]) for sets in tests.values() for at in range(most)}
    items[:] = [item for item in items if id(item) in kept]


def sample_tables(items: list[pytest.Item], run_seed: int) -> None:
    """Keep a sample of each `sampled` table. Every process with this seed draws the same, as xdist requires."""
    tables: dict[str, list[pytest.Item]] = {}
    for item in items:
        # CI does not run these, so they would use up places in the sample.
        is_left_to_full = item.get_closest_marker("long") and not item.get_closest_marker("smoke")
        if item.get_closest_marker("sampled") and not is_left_to_full:
            tables.setdefault(item.nodeid.partition("[")[0], []).append(item)

    dropped = set()
    for name, cases in tables.items():
        (size,) = cases[0].get_closest_marker("sampled").args or (_SAMPLE_SIZE,)
        random.Random(f"{run_seed} {name}").shuffle(cases)
        dropped.update(cases[size:])
    items[:] = [item for item in items if item not in dropped]


def take_one_facade(items: list[pytest.Item]) -> None:
    """Keep one of the facades for each set of a test's other parameters, the same one in every run.

    Both run the same flows.  The files of `tests/unit.txt` keep both: they test what differs between them.
    """
    if _share >= 100:
        return
    unit = {_ROOT / line for line in (_ROOT / "tests/unit.txt").read_text().split()}
    sets: dict[str, list[pytest.Item]] = {}
    for item in items:
        call = getattr(item, "callspec", None)
        if call is not None and "facade" in call.params and item.path not in unit:
            others = sorted((name, at) for name, at in call.indices.items() if name != "facade")
            sets.setdefault(f"{item.nodeid.partition('[')[0]} {others}", []).append(item)
    kept = {id(same[crc32(key.encode()) % len(same)]) for key, same in sets.items()}
    left = {id(item) for same in sets.values() for item in same} - kept
    items[:] = [item for item in items if id(item) not in left]


def seed(config: pytest.Config, nodeid: str) -> None:
    """Let `random` draw the same in this test whenever the run has this seed, whichever tests ran before."""
    random.seed(f"{config.option.seed} {nodeid}")


def often(full: int) -> int:
    """How often to repeat what is repeated ``full`` times by hand."""
    return max(min(full, _LEAST), full * _share // 100)


def rarely(full: int) -> int:
    """As `often`, for what takes many seconds each time: once is enough where the share is small."""
    return max(1, full * _share // 100)


def stride(full: int) -> int:
    """How far apart to take the places of a long row: ``full`` by hand, and further where the share is small.

    Where a run begins is drawn, so that the runs together take every place.
    """
    return max(full, full * 100 // _share)
