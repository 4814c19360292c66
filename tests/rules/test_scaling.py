"""In a well-used project, no everyday command does more than ten times the work for ten times the secrets.

The work is counted and not timed. `python benchmarks --only "in a team"` has the times.
"""

import json
import os
import sys
from pathlib import Path
from typing import NamedTuple

import pytest

from factorywager.cli.main import main
from harness.counted_commands import DECRYPTIONS, ENTRIES, PARSES, STORE_CALLS, count_command, install_counters
from harness.team_project import create_team_project, make_value

from .user import User

pytestmark = pytest.mark.long

SMALL, LARGE = 20, 200
# Sorting, and a loop that skips its first items, exceed the factor of ten a little. A quadratic count has a hundred.
MAX_GROWTH = 15
MIN_CALLS = 300  # of a function; fewer may come from a path that only the larger project takes
# Not counted: `scan` switches to another search when it has many values, and the garbage collector decides when the
# locked memory of earlier commands is freed.
UNCOUNTED = ("matching/anchors.py", "addons/scan/searcher.py", "model/locked.py")
COUNTED_TWICE = "matching/forms.py"  # that other search derives each value's forms for its filter too


class Step(NamedTuple):
    """A command, and the counts that may grow with the secrets. The others must stay the same.

    Attributes:
        max_per_secret: limits on counts, for each secret of the larger project.
    """

    line: str
    growing: tuple[str, ...] = (ENTRIES, DECRYPTIONS)
    status: int = 0
    max_per_secret: tuple[tuple[str, float], ...] = ()


WRITES_EACH = (ENTRIES, DECRYPTIONS, STORE_CALLS)
STEPS = (
    Step("get SECRET_1", growing=()),
    Step("run -- true"),
    Step("run --profile default,production -- true"),
    Step("hook bash --update"),
    Step("export --secrets"),
    Step("list"),
    Step("check"),
    Step("explain SECRET_1"),
    Step("scan .", status=21),  # it skips the protected secret
    Step("setup"),
    Step("import"),
    Step("doctor"),
    Step("team list"),
    Step("store backup ../backup.age --sheet"),
    Step("push command --profile default --yes -- true {name}"),
    Step("push --check"),
    Step("status"),
    Step("set SECRET_5 --generate --yes"),
    Step("rotate SECRET_6 --driver generated"),
    Step("delete SECRET_7"),
    Step("team push --yes", max_per_secret=((ENTRIES, 28), (DECRYPTIONS, 12.5))),  # with the app's
    # From here on, the user's values all differ from the team's.
    Step("import .env --force", WRITES_EACH),
    Step("run -- true"),
    Step("team push --yes", WRITES_EACH, status=22),  # they are personal
    Step("team push --yes NAMES", WRITES_EACH),
    # Now the user has none.
    Step("delete --all --service local.shop --yes", WRITES_EACH),
    Step("team pull --yes"),
)


def run_steps(size, report):
    """Create the project in the current directory, and write the counts of each step. It takes over the process."""

    def require_success(line):
        assert main(line.split()) == 0, line

    create_team_project(Path.cwd(), size, require_success)
    require_success("allow --shell")
    install_counters()
    counts = []
    for step in STEPS:
        if step.line.startswith("import .env"):
            Path(".env").write_text("".join(f"SECRET_{number}={make_value(str(number))}\n" for number in range(size)))
        names = " ".join(f"SECRET_{number}" for number in range(size))
        counts.append(count_command(step.line.replace("NAMES", names).split()))
        assert counts[-1]["status"] == step.status, step.line
    report.write_text(json.dumps(counts))


def count_work(user, size):
    user.directory = user.home / "shop"
    user.directory.mkdir()
    user.shell("git init -q")
    user.prepare_protection()
    user.run_module(__name__, size, user.home / "counts.json")
    return json.loads((user.home / "counts.json").read_text())


def list_excesses(step, small, large):
    for label in (STORE_CALLS, ENTRIES, DECRYPTIONS, PARSES):
        before, after = small["work"].get(label, 0), large["work"].get(label, 0)
        if after > before * (MAX_GROWTH if label in step.growing else 1):
            yield f"fw {step.line}: {label} grow from {before} to {after}"
    for label, limit in step.max_per_secret:
        if large["work"][label] > limit * LARGE:
            yield f"fw {step.line}: {large['work'][label]} {label}, more than {limit} for each secret"
    for function, after in large["functions"].items():
        before = small["functions"].get(function, 0) * (2 if function.startswith(COUNTED_TWICE) else 1)
        if after > max(before * MAX_GROWTH, MIN_CALLS) and not function.startswith(UNCOUNTED):
            yield f"fw {step.line}: calls of {function} grow from {before} to {after}"


def test_work_grows_no_faster_than_the_secrets(tmp_path):
    small = count_work(User(tmp_path / "small"), SMALL)
    large = count_work(User(tmp_path / "large"), LARGE)
    idle = [step.line for step, counts in zip(STEPS, large, strict=True) if DECRYPTIONS not in counts["work"]]
    assert idle == []
    assert large[0]["work"].keys() == {STORE_CALLS, ENTRIES, DECRYPTIONS, PARSES}
    excesses = [line for reports in zip(STEPS, small, large, strict=True) for line in list_excesses(*reports)]
    assert not excesses, "\n".join(excesses)


if __name__ == "__main__":
    run_steps(int(sys.argv[1]), Path(sys.argv[2]))
    os._exit(0)
