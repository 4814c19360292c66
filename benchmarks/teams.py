"""Everyday commands in a well-used project of a team, compared with `fw run` there and with a tenth of the secrets."""

import os
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from daemons import Keyring
from judge import Goal
from readiness import Ready

from factorywager.addons.bench.launcher import Launcher
from factorywager.addons.bench.measure import Case, CaseError
from harness.team_project import create_team_project

SMALL: Final = 20
LARGE: Final = 200
STORES: Final = {"secret-service": "GNOME Keyring", "vault": "vault"}
COMMANDS: Final = {
    "run": "run -- true",
    "list": "list",
    "status": "status",
    "check": "check",
    "set": "set SECRET_0 --generate --yes",
    "team push": "team push --yes",
}

_CREATE_KEY: Final = f"""
import sys
sys.path.append({str(Path(__file__).parents[1] / "tests")!r})
from factorywager.stores.registry import open_store
from harness.protection import create_key
create_key(open_store())
"""


def format_key(command: str, store: str, size: int) -> str:
    """Return the key of a case."""
    return f"library.team_{command}_{store}_{size}".replace(" ", "_").replace("-", "_")


def _format_group(store: str, size: int) -> str:
    return f"in a team: {size} secrets, {STORES[store]}"


def _list_goals() -> Iterator[Goal]:
    for store, label in STORES.items():
        for command in list(COMMANDS)[1:]:
            what = f"fw {command} in a team, {LARGE} secrets, {label}"
            key = format_key(command, store, LARGE)
            yield Goal(what, "fw run", key, format_key("run", store, LARGE), 2.0)
            yield Goal(what, f"with {SMALL}", key, format_key(command, store, SMALL), LARGE / SMALL)


GOALS: Final = tuple(_list_goals())


def cases(stack: ExitStack, accepts: Callable[[str], bool]) -> Iterator[Case]:
    """Whole processes for the accepted groups, each with a user and a store of its own."""
    for store in STORES:
        for size in (SMALL, LARGE):
            if accepts(_format_group(store, size)):
                yield from _make_cases(stack, store, size)


def _make_cases(stack: ExitStack, store: str, size: int) -> Iterator[Case]:
    home = Path(stack.enter_context(TemporaryDirectory(prefix="fw-team-")))
    root = home / "shop"
    root.mkdir()
    own_home = {"PATH": os.defpath, "HOME": str(home), "XDG_RUNTIME_DIR": str(home)}
    env = {**(own_home if store == "vault" else Keyring(stack, 0).env), "FACTORYWAGER_STORE": store}
    # The C client, as an installation has it. With the audit log on, it leaves every command to a new Python process.
    program = Ready(stack, env).programs / "fw" if shutil.which("cc") else Path(sys.executable).with_name("fw")
    _run_program(["git", "init", "-q"], env, root)
    _run_program([sys.executable, "-c", _CREATE_KEY], env, root)
    create_team_project(root, size, lambda line: _run_program([program, *line.split()], env, root))
    launcher = Launcher(env, str(root))
    stack.callback(launcher.stop)
    group = _format_group(store, size)
    found = {
        command: launcher.time(format_key(command, store, size), group, f"fw {command}", [str(program), *line.split()])
        for command, line in COMMANDS.items()
    }
    change = found.pop("set")
    push = found.pop("team push")

    def time_both(count: int) -> list[Sequence[float]]:
        """Each push has one change to send, and the other commands find the stores in sync."""
        return [[*change.measure(1), *push.measure(1)] for _ in range(count)]

    yield from found.values()
    yield change._replace(measure=lambda count: [times[0] for times in time_both(count)])
    yield push._replace(measure=lambda count: [times[1] for times in time_both(count)])


def _run_program(argv: Sequence[str | Path], env: Mapping[str, str], directory: Path) -> None:
    done = subprocess.run(  # noqa: S603 - our own argument lists
        argv, env=env, cwd=directory, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False
    )
    if done.returncode:
        raise CaseError(done.stderr)
