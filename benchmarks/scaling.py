"""How commands scale: a linear one takes at most four times as long for four times as many secrets or apps."""

import os
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from judge import Goal

from factorywager.addons.bench.measure import Case, CaseError
from harness.monorepo import create_monorepo, create_recorded_app, create_workspace

SYNC, COMPOSE = ("scaling: the first sync to a team file", "scaling: a chain of composed values")
MONOREPO: Final = {command: f"scaling: fw {command} in a monorepo" for command in ("import", "check", "status")}
WORKSPACE: Final = {command: f"scaling: fw {command} in a large workspace" for command in ("setup", "status")}
MEMORY: Final = {command: f"scaling: peak memory of fw {command} in a large workspace" for command in WORKSPACE}
YAML: Final = "scaling: fw check with YAML recordings"
GROUPS: Final = (SYNC, COMPOSE, *MONOREPO.values(), *WORKSPACE.values(), *MEMORY.values(), YAML)

_SECRETS: Final = (100, 400)
_VALUES: Final = (400, 1600)
_APPS: Final = (10, 40)
_PACKAGES: Final = (30, 300)
_RECORDINGS: Final = (0, 2000)
_LINEAR_GOALS: Final = tuple(
    Goal(f"{what}, {large:,}", f"{small:,}", f"library.{key}_{large}", f"library.{key}_{small}", large / small)
    for key, what, (small, large) in (
        ("team_sync", "first fw store sync to a team file", _SECRETS),
        ("compose", "fw check with chained compose values", _VALUES),
        *((f"monorepo_{command}", f"fw {command} with a monorepo's apps", _APPS) for command in MONOREPO),
    )
)
GOALS: Final = (
    *_LINEAR_GOALS,
    *(
        Goal(
            f"fw {command} with 300 apps",
            "30",
            f"library.workspace_{command}_300",
            f"library.workspace_{command}_30",
            12,
        )
        for command in WORKSPACE
    ),
    Goal("peak memory of fw status with 300 apps", "", "library.workspace_status_300_memory", None, 150e6, "ns"),
    Goal("fw check with 2,000 YAML recordings", "none", "library.recordings_2000", "library.recordings_0", 1e9, "over"),
)

_HEAD: Final = '[project]\nname = "com.example.scaling"\n'
_FILL: Final = """
import sys
from factorywager.blocking import Secrets
Secrets().set_many("com.example.scaling", {f"key-{n}": f"made-up-value-{n}" for n in range(int(sys.argv[1]))})
"""
# The `ru_maxrss` of a child is at least its parent's, so the process reads its own peak.
_PRINT_PEAK: Final = """
import sys
from factorywager.cli.main import main
status = main(sys.argv[1:])
print(open("/proc/self/status").read().partition("VmHWM:")[2].split()[0])
sys.exit(status)
"""


def cases(stack: ExitStack) -> Iterator[Case]:
    """Whole processes without the daemon, on a vault."""
    for make, sizes in ((_make_sync, _SECRETS), (_make_chain, _VALUES)):
        for size in sizes:
            root = Path(stack.enter_context(TemporaryDirectory(prefix="fw-scaling-")), "user")
            root.joinpath("project").mkdir(parents=True, mode=0o700)
            yield make(root, size)
    for apps in _APPS:
        root = Path(stack.enter_context(TemporaryDirectory(prefix="fw-scaling-")), "user")
        yield from _make_monorepo_cases(root, apps)
    for apps in _PACKAGES:
        root = Path(stack.enter_context(TemporaryDirectory(prefix="fw-scaling-")), "user")
        yield from _make_workspace_cases(root, apps)
    for count in _RECORDINGS:
        root = Path(stack.enter_context(TemporaryDirectory(prefix="fw-scaling-")), "user")
        create_recorded_app(root / "project", count)
        _run_fw(root, "import")
        yield Case(f"library.recordings_{count}", YAML, f"{count:,} files", partial(_measure_times, root, "check"))


def _make_workspace_cases(root: Path, apps: int) -> Iterator[Case]:
    create_workspace(root / "project", apps)
    _run_fw(root, "import")
    for command, group in WORKSPACE.items():
        key, who = f"library.workspace_{command}_{apps}", f"{apps} apps"
        yield Case(key, group, who, partial(_measure_times, root, command), apps)
        yield Case(f"{key}_memory", MEMORY[command], who, partial(_measure_memory, root, command), apps, "bytes")


def _measure_times(root: Path, command: str, count: int) -> list[float]:
    return [_run_fw(root, command) for _ in range(count)]


def _measure_memory(root: Path, command: str, count: int) -> list[float]:
    kibibytes = _run_python(root, "-c", _PRINT_PEAK, command).split()[-1]
    return [int(kibibytes) * 1024] * count


def _make_monorepo_cases(root: Path, apps: int) -> Iterator[Case]:
    create_monorepo(root / "project", apps, files=100)
    original = shutil.copytree(root, root.with_name("original"))
    _run_fw(root, "import")

    def measure(command: str, count: int) -> list[float]:
        times = []
        for _ in range(count):
            if command == "import":
                shutil.rmtree(root)
                shutil.copytree(original, root)
            times.append(_run_fw(root, command))
        return times

    for command, group in MONOREPO.items():
        yield Case(f"library.monorepo_{command}_{apps}", group, f"{apps} apps", partial(measure, command), apps)


def _make_sync(root: Path, size: int) -> Case:
    root.joinpath("project/factorywager.toml").write_text(_HEAD)
    _run_python(root, "-c", _FILL, str(size))
    _run_fw(root, "team", "init", "alice")
    _run_fw(root, "allow")
    unsynced = shutil.copytree(root, root.with_name("unsynced"))

    def sample() -> float:
        shutil.rmtree(root)
        shutil.copytree(unsynced, root)
        taken = _run_fw(root, "sync", "apply", "--yes")
        lines = root.joinpath("project/factorywager.team").read_text().splitlines()
        if sum(line.startswith('{"service":') and '"gone":true' not in line for line in lines) != size:
            raise CaseError("the sync did not write every secret")
        return taken

    return Case(f"library.team_sync_{size}", SYNC, f"{size:,} secrets", lambda n: [sample() for _ in range(n)], size)


def _make_chain(root: Path, size: int) -> Case:
    chain = "".join(f'[secrets.V{n}]\ncompose = "${{V{n - 1}}}"\n' for n in range(1, size))
    root.joinpath("project/factorywager.toml").write_text(f'{_HEAD}[secrets.V0]\ndefault = "value"\n{chain}')
    return Case(f"library.compose_{size}", COMPOSE, f"{size:,} values", partial(_measure_times, root, "check"), size)


def _run_fw(root: Path, *arguments: str) -> float:
    """Return the time from start to exit, in nanoseconds."""
    began = time.perf_counter_ns()
    _run_python(root, "-m", "factorywager", *arguments)
    return time.perf_counter_ns() - began


def _run_python(root: Path, *arguments: str) -> str:
    """Return the standard output."""
    env = {"PATH": os.defpath, "HOME": str(root), "FACTORYWAGER_STORE": "vault", "FACTORYWAGER_READY": "0"}
    done = subprocess.run(  # noqa: S603 - our own argument list
        [sys.executable, *arguments],
        cwd=root / "project",
        env=env,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )
    if done.returncode:
        raise CaseError(done.stderr)
    return done.stdout
