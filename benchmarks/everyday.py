"""Times the everyday commands as a person types them, beside dotenvx 3 and other installations of `fw`.

    python benchmarks/everyday.py --help

Each round starts every case once, in random order, with a pause before each. Every installation has its own keyring.
"""

# ruff: noqa: T201, S603 - a program for the terminal, with its own argument lists

import argparse
import os
import random
import re
import shutil
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple

sys.path.insert(1, str(Path(__file__).parent.parent / "tests"))  # the script's own directory comes first

from daemons import SERVICE, Keyring
from everyday_projects import create_bare, create_large, create_team
from judge import markdown
from projects import Projects

from factorywager.addons.bench.measure import SkippedCase
from factorywager.addons.bench.scratch import make_entry_names
from harness.ready_client import servers

_PAUSE: Final = 0.15  # seconds
_WARM_UP_ROUNDS: Final = 3
_BURST: Final = 5  # calls back to back, of which the first does not count
_NAME: Final = make_entry_names(1)[0]
_PROJECTS: Final = {"bare": create_bare, "team": create_team, "large": create_large}
_LOAD: Final = "import factorywager, os; factorywager.load(); os.environ['SECRET_25']"

# `npm` and `sudo` are stand-ins that do nothing, so that only the time of `fw` counts. `sudo` gets a warning.
_LINES: Final = {
    "bare": ("run -- true", "run -- sudo true", "get SECRET_25", "list", "TAB st", "TAB get SECRET_2", "TAB import .e"),
    "team": ("run -- npm run dev", "run --profile production -- npm run dev"),
    "large": ("run -- true",),
}
_IN_TEAMS: Final = (
    "get SECRET_25", "list", "TAB get SECRET_2", "export", "hook bash --update", "run --changes -- node app.js",
    "check", "status", "setup", "team pull --yes", "set OWN --generate --yes --service com.example.own", "load()",
)  # fmt: skip


class Start(NamedTuple):
    argv: Sequence[str]
    env: Mapping[str, str]
    directory: Path
    is_paused: bool = True

    def measure(self) -> list[float]:
        """Return the milliseconds of one call after a pause, or of several back to back."""
        os.chdir(self.directory)
        null = [(os.POSIX_SPAWN_OPEN, number, os.devnull, os.O_RDWR, 0) for number in (0, 1, 2, 8)]
        time.sleep(_PAUSE)
        samples = []
        for _ in range(1 if self.is_paused else _BURST):
            began = time.perf_counter()
            _, status = os.waitpid(os.posix_spawn(self.argv[0], self.argv, self.env, file_actions=null), 0)
            samples.append((time.perf_counter() - began) * 1000)
            if status:
                raise SystemExit(f"{' '.join(self.argv)} has failed in {self.directory}")
        return samples[1:] or samples


type Cases = Iterator[tuple[tuple[str, str], Start]]  # by row and column


def list_own_cases(stack: ExitStack, programs: Path, label: str, selected: str) -> Cases:
    """Set up the projects for the installation in a folder, and yield its commands with and without the daemon."""
    top = Path(stack.enter_context(TemporaryDirectory(prefix="fw-everyday-")))
    (top / "bin").mkdir()
    for name in ("npm", "sudo"):
        (top / "bin" / name).symlink_to(shutil.which("true") or "/bin/true")
    env = Keyring(stack, 1).env
    env = {**env, "PATH": f"{top / 'bin'}{os.pathsep}{env['PATH']}"}
    plain = {**env, "FACTORYWAGER_READY": "0"}
    stack.callback(lambda: [os.kill(server, signal.SIGTERM) for server in servers(Path(env["XDG_RUNTIME_DIR"]))])

    rows = {("no project", f"get --service {SERVICE} {_NAME}"): top}
    for project, create in _PROJECTS.items():
        lines = [*_LINES[project], *(_IN_TEAMS if project != "bare" else ())]
        if lines := [line for line in lines if re.search(selected, f"{project}: {line}")]:
            root = top / project
            subprocess.run([shutil.which("git") or "git", "init", "-q", root], check=True)
            create(root, lambda line, root=root: _run(programs, line, plain, root))
            for line in ("allow --shell", "integrate node"):
                _run(programs, line, plain, root)
            rows |= {(project, line): root for line in lines}

    for (project, line), root in rows.items():
        row = f"{project}: {line.partition(' --service')[0]}"
        yield (row, label), _make_start(programs, line, env, root)
        yield (row, f"{label}, no daemon"), _make_start(programs, line, plain, root)
        if line in (_LINES["bare"][0], _LINES["team"][0]):
            yield (f"{row}, back to back", label), _make_start(programs, line, env, root)._replace(is_paused=False)


def _run(programs: Path, line: str, env: Mapping[str, str], root: Path) -> None:
    argv = [programs / "fw", *line.split()]
    done = subprocess.run(argv, env=env, cwd=root, input="", capture_output=True, text=True, check=False)
    if done.returncode:
        raise SystemExit(f"fw {line}: {done.stderr}")


def _make_start(programs: Path, line: str, env: Mapping[str, str], root: Path) -> Start:
    if line == "load()":
        return Start([str(programs / "python"), "-c", _LOAD], env, root)
    if not line.startswith("TAB"):
        return Start([str(programs / "fw"), *line.split()], env, root)
    typed = line.replace("TAB", "fw")
    request = {"_ARGCOMPLETE": "1", "COMP_LINE": typed, "COMP_POINT": str(len(typed)), "PYTHONSAFEPATH": "1"}
    return Start([str(programs / "fw")], {**env, **request}, root)


def list_peer_cases(stack: ExitStack) -> Cases:
    """Yield dotenvx with 50 secrets and its key in the keyring, and secret-tool."""
    env = Keyring(stack, 1).env
    if tool := shutil.which("secret-tool"):
        yield (
            ("secret-tool lookup", "others"),
            Start([tool, "lookup", "service", SERVICE, "account", _NAME], env, Path("/")),
        )

    others = Projects(stack, env)
    for row, peer in (("dotenvx run", others.dotenvx), ("dotenvx run, from npm", others.dotenvx_npm)):
        if isinstance(peer, SkippedCase):
            print(f"left out: {peer.name} ({peer.reason})")
            continue
        start = Start([*peer.program, "run", "--", "true"], peer.env, peer.directory)
        yield (row, "others"), start
        yield (f"{row}, back to back", "others"), start._replace(is_paused=False)


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("programs", nargs="+", type=Path, metavar="BIN", help="the folder of an installation's fw")
    parser.add_argument("--rounds", type=int, default=15, help="how often each case runs (default: 15)")
    parser.add_argument("--only", default="", metavar="PATTERN", help="measure only these rows of fw")
    parser.add_argument("--daemon", action="store_true", help="leave out the columns without the daemon")
    options = parser.parse_args()

    with ExitStack() as stack:
        cases = dict(list_peer_cases(stack))
        for programs in options.programs:
            cases |= list_own_cases(stack, programs.absolute(), str(programs), options.only)
        cases = {key: start for key, start in cases.items() if not (options.daemon and "no daemon" in key[1])}
        samples: dict[tuple[str, str], list[float]] = {key: [] for key in cases}
        for number in range(-_WARM_UP_ROUNDS, options.rounds):
            for key in random.sample(list(cases), len(cases)):
                times = cases[key].measure()
                samples[key] += times if number >= 0 else []

    rows, columns = (list(dict.fromkeys(parts)) for parts in zip(*cases, strict=True))
    cells = {key: f"{statistics.median(times):.1f} ms" for key, times in samples.items()}
    print(
        markdown(["median", *columns], [[row, *(cells.get((row, column), "") for column in columns)] for row in rows])
    )


if __name__ == "__main__":
    main()
