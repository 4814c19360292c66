"""`Bench`: the cases of `python benchmarks`, and the daemons and processes that they need."""

import shutil
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path

import auditing
import brokering
import fetching
import hiding
import prompts
import questions
import remote
import scaling
import teams
from daemons import SERVICE, Keyring
from projects import VALUES, Projects
from readiness import MEMORY as WAITING
from readiness import NOT_COMPILED, Ready
from vaults import GROUPS, Vaults, renamed

import running
from factorywager.addons.bench import peers
from factorywager.addons.bench.cases import CaseSet
from factorywager.addons.bench.launcher import Launcher
from factorywager.addons.bench.measure import Case, SkippedCase
from factorywager.addons.bench.scratch import make_entry_names
from factorywager.addons.bench.worker import Worker

_HERE = Path(__file__).parent
_BIN = Path(sys.executable).parent
_KEYRING_RS = SkippedCase("keyring-rs", "not installed: install it with `npm install --prefix benchmarks`")

NAME = make_entry_names(1)[0]
COMMAND_LINE = "one secret, from the command line"
FLOOR = "Python with cryptography loaded, from the command line"
MEMORY = "peak memory of the command line"
IMPORT = "importing, a whole process"

# What any Python program that reads a secret over D-Bus must import.
_IMPORTS = "import jeepney.io.blocking, cryptography.hazmat.primitives.ciphers"
_FLOOR = "import cryptography.hazmat.primitives.ciphers"


class Bench(CaseSet):
    """Everything that docs/performance.md and benchmarks/README.md show."""

    def prepare(self) -> None:
        """Start what the cases need; `close` stops it."""
        own = Keyring(self.stack, 50)
        self._add_reads(own)
        if self.accepts(auditing.GROUP):
            env = auditing.turned_on(self.stack, own.env, "secret-service")
            self.add(library(env, "secret-service", "get", "cached"), rename=auditing.renamed)
        if any(map(self.accepts, auditing.GROUPS)):
            self.add(*auditing.cases(self.stack, own.env, SERVICE, make_entry_names(50)))
        self._add_many(Keyring(self.stack, 1000))
        for size in (10, 10_000):
            self._add_growth(Keyring(self.stack, size).env, size)
        self._add_processes(own)
        self._add_vaults()
        if any(map(self.accepts, scaling.GROUPS)):
            self.add(*scaling.cases(self.stack))
        self.add(*teams.cases(self.stack, self.accepts))
        if any(map(self.accepts, brokering.GROUPS)):
            self.add(*brokering.cases(self.stack))
        if any(map(self.accepts, remote.GROUPS)):
            self.add(*remote.cases(self.stack, library), rename=remote.renamed)

    # --- the Secret Service -------------------------------------------------------------------

    def _add_reads(self, own: Keyring) -> None:
        kinds = ["get", "async_get", "get_many_50", "gather_50", "set", "cached", "environment"]
        self.add(library(own.env, "secret-service", *kinds, "ping", "daemon_get", "daemon_get_50"))
        self.add(peers.start_bun_worker(SERVICE, 50, ("get", "all_50", "set"), own.env))
        theirs = Keyring(self.stack, 0)  # another form of entries, so a daemon with as many of those
        self.add(peers.start_keyring_worker(SERVICE, 50, theirs.env))
        self._keyring_launcher = self._launcher(theirs.env)
        self.add(self._keyring_rs())

    def _add_many(self, own: Keyring) -> None:
        self.add(library(own.env, "secret-service", "get_many_500", "gather_1000", "daemon_get_500"))
        self.add(peers.start_bun_worker(SERVICE, 1000, ("all_1000",), own.env))
        self._add_growth(own.env, 1000, "get_many_50")

    def _add_growth(self, env: Mapping[str, str], size: int, *more: str) -> None:
        def rename(case: Case) -> Case:
            return case._replace(key=f"{case.key}_of_{size}", group=f"{case.group} among {size:,}")

        self.add(library(env, "secret-service", "get", "daemon_get", *more, size=size), rename=rename)
        self.add(peers.start_bun_worker(SERVICE, size, ("get",), env), rename=rename)

    def _keyring_rs(self) -> Worker | SkippedCase:
        program = peers.find_bun()
        if program is None or not (_HERE / "node_modules/@napi-rs/keyring").exists():
            return _KEYRING_RS
        script = str(_HERE / "workers/keyring_rs.mjs")
        return Worker([program, script, SERVICE, "50"], Keyring(self.stack, 0).env)

    # --- whole processes ----------------------------------------------------------------------

    def _add_processes(self, own: Keyring) -> None:
        plain = {**own.env, "FACTORYWAGER_READY": "0"}
        launcher = self._launcher(plain)
        ready = self._ready(own.env)
        others = Projects(self.stack, plain)
        self.add(peers.make_cold_start_case(launcher, "secret-service", SERVICE, NAME))
        self.add(peers.make_empty_interpreter_case(launcher))
        self.add(launcher.time("python.floor", FLOOR, "Python", [sys.executable, "-c", _FLOOR]))
        self._add_commands(launcher, ready, others)
        for groups, found in (
            (questions.GROUPS, lambda: questions.cases(self.stack, launcher, own.env, ready)),
            (running.GROUPS, lambda: running.cases(self.stack, plain, ready, others)),
            (fetching.GROUPS, lambda: fetching.cases(self.stack, plain, ready)),
            (prompts.GROUPS, lambda: prompts.cases(self.stack, plain, ready, others)),
            (hiding.GROUPS, lambda: hiding.cases(self.stack, plain)),
        ):
            if any(map(self.accepts, groups)):
                self.add(*found())
        for key, module in (("library.import", "factorywager"), ("library.import_blocking", "factorywager.blocking")):
            argv = [sys.executable, "-c", f"import {module}"]
            self.add(launcher.time(key, IMPORT, f"python -c 'import {module}'", argv))
        self.add(peers.make_empty_interpreter_case(launcher)._replace(key="python.import_nothing", group=IMPORT))

    def _add_commands(self, launcher: Launcher, ready: Ready | None, others: Projects) -> None:
        """One secret on standard output."""
        if not any(map(self.accepts, (COMMAND_LINE, MEMORY))):
            return
        words: list[str | Path] = ["get", "--service", SERVICE, NAME]
        if ready is not None:
            self.add(
                ready.time(
                    "library.ready_command", COMMAND_LINE, "fw get, with the daemon", [ready.programs / "fw", *words]
                )
            )
        self._add_program(launcher, "library", "fw get", [_BIN / "fw", *words])
        if (_BIN / "keyring").exists():
            argv = [_BIN / "keyring", "get", f"{SERVICE}.keyring", NAME]
            self._add_program(self._keyring_launcher, "keyring", "keyring get", argv)
        else:
            self.add(peers.PYTHON_KEYRING)
        if program := peers.find_bun():
            self._add_program(launcher, "bun", "bun get.ts", [program, _HERE / "get.ts", SERVICE, NAME])
        if not isinstance(tool := peers.make_secret_tool_case(launcher, SERVICE, NAME), SkippedCase):
            self.add(tool._replace(key="secret_tool.command", group=COMMAND_LINE))
        self.add(tool)
        for key, who, of in (
            ("fnox", "fnox get", others.fnox),
            ("fnox_daemon", "fnox get (cached by its daemon)", others.fnox_daemon),
        ):
            if isinstance(of, SkippedCase):
                self.add(of)
            else:
                argv = [*of.program, "get", next(iter(VALUES))]
                self._add_program(self._launcher(of.env, of.directory), key, who, argv)
        self._add_program(launcher, "imports", "python, only the imports", [sys.executable, "-c", _IMPORTS])

    def _add_program(self, launcher: Launcher, key: str, who: str, argv: Sequence[str | Path]) -> None:
        words = [str(word) for word in argv]
        self.add(launcher.time(f"{key}.command", COMMAND_LINE, who, words))
        self.add(launcher.memory(f"{key}.memory", MEMORY, who, words))

    def _ready(self, env: Mapping[str, str]) -> Ready | None:
        groups = (COMMAND_LINE, *questions.GROUPS, *running.GROUPS, *fetching.GROUPS, *prompts.GROUPS, WAITING)
        if not any(map(self.accepts, groups)):
            return None
        if shutil.which("cc") is None:
            self.add(NOT_COMPILED)
            return None
        ready = Ready(self.stack, env)
        self.add(ready.memory())
        return ready

    def _launcher(self, env: Mapping[str, str], directory: str | Path = "/") -> Launcher:
        launcher = Launcher(env, str(directory))
        self.stack.callback(launcher.stop)
        return launcher

    # --- vaults -------------------------------------------------------------------------------

    def _add_vaults(self) -> None:
        if not any(map(self.accepts, GROUPS)):
            return
        vaults = Vaults(self.stack)
        self.add(library(vaults.env, "vault", "get", "get_many_1000"), rename=renamed)
        self.add(*vaults.ours(), *vaults.peers())


def library(env: Mapping[str, str], store: str, *kinds: str, size: int = 1000) -> Worker:
    """A worker that measures this library in a process of its own."""
    argv = [sys.executable, str(_HERE / "workers/library.py"), store, SERVICE, str(size), *kinds]
    return Worker(argv, {**env, "FACTORYWAGER_INTERACTIVE": "0"})
