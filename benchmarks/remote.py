"""An OpenBao server on loopback, read by this library, by hvac and by OpenBao's own command."""

import importlib.util
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

from daemons import SERVICE

from factorywager.addons.bench.launcher import Launcher
from factorywager.addons.bench.measure import Case, SkippedCase
from factorywager.addons.bench.scratch import make_entry_names, make_test_value
from factorywager.addons.bench.worker import Worker

GROUPS = ONE, MANY, TIME, MEMORY = (
    "OpenBao: one secret",
    "OpenBao: 50 secrets",
    "OpenBao: one secret, a whole process",
    "OpenBao: peak memory of that process",
)

_NAMES = make_entry_names(50)
_WORKER = Path(__file__).parent / "workers/hvac.py"


def cases(stack: ExitStack, library: Callable[..., Worker]) -> Iterator[Worker | Case | SkippedCase]:
    """Everything about a server that is stopped at the end; `renamed` names those of the library's worker."""
    from harness.servers.openbao import TOKEN, Development

    home = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="fw-openbao-")))
    server = Development(home)
    stack.callback(server.stop)
    for number, name in enumerate(_NAMES):
        server.api("POST", f"secret/data/{SERVICE}/{name}", {"data": {"value": make_test_value(number)}})
    env = {**server.environment, "BAO_TOKEN": TOKEN, "VAULT_ADDR": server.address, "VAULT_TOKEN": TOKEN}
    launcher = Launcher(env)
    stack.callback(launcher.stop)
    yield library(env, "openbao", "get", "get_many_50", size=50)
    ours = [str(Path(sys.executable).parent / "fw"), "get", "--store", "openbao", "--service", SERVICE]
    yield from _processes(launcher, "library.remote", "fw get", [*ours, _NAMES[0]])
    own = [server.program, "kv", "get", "-field=value", f"secret/{SERVICE}/{_NAMES[0]}"]
    yield from _processes(launcher, "bao", "bao kv get", own)
    if importlib.util.find_spec("hvac") is None:
        yield SkippedCase("hvac", "not installed: install the PyPI package hvac")
        return
    yield Worker([sys.executable, str(_WORKER), SERVICE], env)
    yield from _processes(launcher, "hvac", "python with hvac", [sys.executable, str(_WORKER), SERVICE, _NAMES[0]])


def renamed(case: Case) -> Case:
    """A read of this library's worker as one of the remote store."""
    if not case.key.startswith("library.get"):
        return case
    _, _, what = case.key.partition(".")
    return case._replace(key=f"library.remote_{what}", group=ONE if case.secrets == 1 else MANY)


def _processes(launcher: Launcher, key: str, who: str, argv: list[str]) -> Iterator[Case]:
    yield launcher.time(f"{key}.process", TIME, who, argv)
    yield launcher.memory(f"{key}.memory", MEMORY, who, argv)
