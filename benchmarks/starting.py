"""Measures a start through the start hooks, beside `fw run`: ``python benchmarks/starting.py [ROUNDS]``.

Each round starts every case once, in random order. The project has 50 imported secrets in GNOME Keyring.
"""

# ruff: noqa: T201, S603 - a program for the terminal, with its own argument lists

import random
import resource
import statistics
import subprocess
import sys
import time
import venv
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple

sys.path.insert(1, str(Path(__file__).parent.parent / "tests"))  # the script's own directory comes first

from daemons import Keyring
from readiness import Ready

from harness.loaders import find_node
from harness.ready_client import plain_calls
from running import import_project

ROUNDS: Final = 20
WARM_UP_ROUNDS: Final = 3
# The first two print a line, and fail unless they have a secret.
SCRIPTS: Final = {
    "start.py": "import os\nprint(len(os.environ['SECRET_25']))\n",
    "start.js": "console.log(process.env.SECRET_25.length);\n",
    "empty.py": "",
}


class Start(NamedTuple):
    words: Sequence[str | Path]
    env: Mapping[str, str]
    directory: Path


def prepare_pairs(stack: ExitStack) -> dict[str, tuple[Start, Start]]:
    """Return each case with a hook, and the one that it is compared with."""
    env = Keyring(stack, 0).env
    top = Path(stack.enter_context(TemporaryDirectory(prefix="fw-starting-")))
    project = top / "shop"
    project.mkdir()
    for name, text in SCRIPTS.items():
        (project / name).write_text(text)
    (top / "empty.py").touch()
    for name in ("hooked", "plain"):
        venv.create(top / name, symlinks=True)
    import_project(project, 50, {**env, "FACTORYWAGER_READY": "0"})
    ready = Ready(stack, env)
    fw = ready.programs / "fw"
    for words in (["python", top / "hooked"], ["node"]):
        subprocess.run([fw, "integrate", *words], env=ready.env, cwd=project, check=True, capture_output=True)
    home = env["HOME"]
    option = {"NODE_OPTIONS": f'--require "{home}/.local/share/factorywager/start-hooks/start.cjs"'}
    hooked = top / "hooked/bin/python"
    plain = top / "plain/bin/python"
    pairs = {}
    for title, variables in (("with the daemon", ready.env), ("without it", {**env, "FACTORYWAGER_READY": "0"})):
        pairs[f"Python, {title}"] = (
            Start([hooked, "start.py"], variables, project),
            Start([fw, "run", "--", plain, "start.py"], variables, project),
        )
        pairs[f"Node, {title}"] = (
            Start([find_node(), "start.js"], {**variables, **option}, project),
            Start([fw, "run", "--", find_node(), "start.js"], variables, project),
        )
    pairs["`python -c pass`"] = (
        Start([hooked, "-c", "pass"], env, project),
        Start([plain, "-c", "pass"], env, project),
    )
    pairs["a script outside the checkout"] = (
        Start([hooked, "empty.py"], env, top),
        Start([plain, "empty.py"], env, top),
    )
    return pairs


def measure_start(start: Start) -> tuple[float, float]:
    """Return the elapsed time and the CPU time in ms. The daemon's and the keyring's CPU time is not included."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    began = time.perf_counter()
    subprocess.run(start.words, env=start.env, cwd=start.directory, check=True, stdout=subprocess.PIPE)
    elapsed = time.perf_counter() - began
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return elapsed * 1000, (after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime) * 1000


def format_comparison(hooked: Sequence[float], other: Sequence[float]) -> str:
    ours, theirs = (statistics.quantiles(samples, n=10)[0] for samples in (hooked, other))
    return f"{ours:.1f} ms | {theirs:.1f} ms | {ours / theirs:.2f} \N{MULTIPLICATION SIGN}"


def main() -> None:
    rounds = int(sys.argv[1]) if sys.argv[1:] else ROUNDS
    with ExitStack() as stack:
        pairs = prepare_pairs(stack)
        calls = Path(pairs["Python, with the daemon"][0].env["PLAIN_CALLS"])
        cases = [(title, side) for title in pairs for side in (0, 1)]
        samples: dict[tuple[str, int], list[tuple[float, float]]] = {case: [] for case in cases}
        for number in range(-WARM_UP_ROUNDS, rounds):
            if number <= 0:
                calls.write_text("")
            for title, side in random.sample(cases, len(cases)):
                sample = measure_start(pairs[title][side])
                samples[title, side] += [sample] if number >= 0 else []
        print(f"starts that the daemon left to the plain program: {len(plain_calls(calls))}")
    print("| start | with the hook | without | ratio | CPU time with the hook | without | ratio |")
    for title in pairs:
        hooked, other = (zip(*samples[title, side], strict=True) for side in (0, 1))
        print(f"| {title} | {' | '.join(map(format_comparison, hooked, other))} |")


if __name__ == "__main__":
    main()
