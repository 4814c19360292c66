"""`Checkout`: one user's copy of the workspace, where `fw`, git and the package managers run without a network."""

import functools
import os
import re
import subprocess
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

import pytest

from harness.default_store import dismiss_fallback_notice
from harness.loaders import MODULES
from harness.parts import node_home, require
from harness.preloaded import Preloaded
from harness.runner import Result, Runner
from harness.terminal import Terminal
from harness.writers import pnpm

_OFFLINE = ["unshare", "--map-current-user", "--net"]
_PATIENCE = 120.0
_QUESTION = re.compile(r"\[[yY]/[nN][/\w]*\]: $")
_TURBO = MODULES / "@turbo/linux-64/bin"
_QUIET = {"TURBO_TELEMETRY_DISABLED": "1", "TURBO_NO_UPDATE_NOTIFIER": "1", "npm_config_update_notifier": "false"}


@dataclass
class Checkout(Runner):
    """A folder in a checkout, and the environment of its user.

    Attributes:
        release: the words that start an earlier `fw`; none for today's.
    """

    directory: Path
    env: Mapping[str, str]
    release: Sequence[str] = ()

    def enter(self, folder: str) -> Checkout:
        return replace(self, directory=self.directory / folder)

    def start(self, words: Sequence[str], stdin: bytes = b"") -> Result:
        """Run a program, whatever its status."""
        done = subprocess.run(
            [*_OFFLINE, *words],
            cwd=self.directory,
            env=self.env,
            input=stdin,
            capture_output=True,
            timeout=_PATIENCE,
            check=False,
            start_new_session=True,
        )
        return Result(done.returncode, done.stdout, done.stderr.decode())

    def confirm(self, line: str) -> None:
        """Run `fw` at a terminal, and answer each question with yes. It must succeed."""
        program = self.release or [sys.executable, "-m", "factorywager"]
        terminal = Terminal(
            [*require("env"), *_OFFLINE, *program, *line.split()], env=self.env, directory=self.directory
        )
        while _QUESTION.search(terminal.read_until(_QUESTION)):
            terminal.type("y\n")
        assert terminal.end() == 0, f"fw {line}\n{terminal.screen}"

    def _execute(self, arguments: Sequence[str], stdin: bytes, env: Mapping[str, str]) -> Result:
        if self.release:
            return self.start([*self.release, *arguments], stdin)
        status, out, err = _start_interpreter().run(arguments, stdin, {**self.env, **env}, self.directory, _PATIENCE)
        return Result(status, out, err.decode())


def make_user(home: Path) -> dict[str, str]:
    """Return the environment of a new user. No daemon runs, because it would serve one version's code to another."""
    if not _TURBO.exists():
        pytest.skip("needs Turborepo: run `.ci/prepare`")
    require("unshare")
    programs = [Path(pnpm()).parent, _TURBO, Path(sys.executable).parent, node_home() / "bin", os.environ["PATH"]]

    (home / "run").mkdir(0o700, parents=True)
    env = {"HOME": str(home), "XDG_RUNTIME_DIR": str(home / "run"), "PATH": os.pathsep.join(map(str, programs))}
    env |= {"LANG": "C.UTF-8", "NO_COLOR": "1", "FACTORYWAGER_READY": "0", **_QUIET}
    dismiss_fallback_notice(env)
    return env


@functools.cache
def _start_interpreter() -> Preloaded:
    return Preloaded(inside=_OFFLINE)
