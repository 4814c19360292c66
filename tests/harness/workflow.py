"""Runs steps of the GitHub workflow as a runner does: in the Darwin-like Python, under Wine, or on Linux."""

import os
import re
import shlex
import subprocess
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

import yaml

from .parts import node_home, require
from .platforms.darwin_like import DarwinLike
from .platforms.developers import WITHOUT_TRIO
from .platforms.powershell import run_powershell
from .platforms.windows_node import install_windows_node
from .platforms.windows_python import write_launcher, write_launchers
from .platforms.wine import Wine

ROOT: Final = Path(__file__).parents[2]
WORKFLOW: Final = ROOT / ".github/workflows/ci.yml"
JOBS: Final = yaml.safe_load(WORKFLOW.read_text())["jobs"]
PATIENCE: Final = 1200  # seconds for one step, on a busy machine

# Windows' Node cannot use the pipes of a Linux process, so a Windows process passes the output on.
_RELAY: Final = """
import os, subprocess, sys
os.environ["USERPROFILE"] = home = sys.argv[1]
os.environ.update(APPDATA=home + "/AppData/Roaming", LOCALAPPDATA=home + "/AppData/Local")
done = subprocess.run(sys.argv[2:], input=b"", stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
sys.stdout.buffer.write(done.stdout)
sys.exit(done.returncode)
"""


def list_steps(job: str) -> dict[str, dict[str, Any]]:
    """The steps of a job that run commands, by name."""
    return {step.get("name", step["run"]): step for step in JOBS[job]["steps"] if "run" in step}


def run_journey(shell: str, env: Mapping[str, str]) -> subprocess.CompletedProcess[str]:
    """Run the script that follows the README on Linux, without a keyring. Its errors are in ``stdout``."""
    return subprocess.run(
        [sys.executable, ROOT / ".github/journey.py", shell, "vault"],
        env={**env, "FACTORYWAGER_READY": "0", "npm_config_update_notifier": "false"},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=PATIENCE,
        check=False,
    )


@dataclass
class Runner:
    """Runs the steps of one job.

    Attributes:
        prefix: the arguments that go before the shell.
        expressions: the values of the ``${{ … }}`` that the steps use.
    """

    job: str
    env: Mapping[str, str]
    workspace: Path = ROOT
    prefix: Sequence[str] = ()
    expressions: Mapping[str, str] = field(default_factory=dict)

    def run_step(self, name: str, **variables: str) -> str:
        """Return the output of a step, which must succeed."""
        step = list_steps(self.job)[name]
        own = {key: self._expand(value) for key, value in step.get("env", {}).items()}
        env = {"CI": "true", "GITHUB_ACTIONS": "true", "LANG": "C.UTF-8", **self.env, **own, **variables}
        script = self._expand(step["run"])
        if step.get("shell") == "pwsh":  # with the lines that GitHub adds
            script = f"$ErrorActionPreference = 'stop'\n{script}\nexit $LASTEXITCODE"
            done = run_powershell(script, env, self.workspace, PATIENCE)
        else:
            done = subprocess.run(
                [*self.prefix, *require("bash"), "--noprofile", "--norc", "-eo", "pipefail", "-c", script],
                env=env,
                cwd=self.workspace,
                input="",
                capture_output=True,
                errors="replace",
                timeout=PATIENCE,
                check=False,
                start_new_session=True,
            )
        assert done.returncode == 0, f"{name}: status {done.returncode}\n{done.stdout}{done.stderr}"
        return done.stdout + done.stderr

    def _expand(self, text: str) -> str:
        return re.sub(r"\$\{\{ (.*?) \}\}", lambda found: self.expressions[found[1]], text)


def create_macos_runner(darwin: DarwinLike, home: Path) -> Runner:
    """The job's packages are installed, and so is a second Python. Nobody answers the Keychain's dialogs."""
    second = ["env", "MOCK_KEYCHAIN_APPLICATION=second-python", darwin.bin / "fw"]
    _write_program(home / "second/bin/fw", second)
    keychains = home / "Library/Keychains"
    keychains.mkdir(parents=True)
    (keychains / "set-answer").write_text("wait")
    # The conformance suite uses the keychain in the account's own home directory, whatever HOME is.
    (home / "passwd").write_text(f"runner:x:{os.getuid()}:{os.getgid()}::{home}:/bin/sh\n")
    prefix = [*darwin.build_prefix(ROOT)[:-1], "--ro-bind", str(home / "passwd"), "/etc/passwd", "--"]
    path = os.pathsep.join([str(Path(sys.executable).parent), str(node_home() / "bin"), os.defpath])
    env = {"HOME": str(home), "PATH": path, "RUNNER_TEMP": str(home), "npm_config_update_notifier": "false"}
    env |= WITHOUT_TRIO
    return Runner("macos", darwin.build_environment(env), prefix=prefix)


def create_windows_runner(wine: Wine, home: Path) -> Runner:
    """The steps' shells are Linux's, because those for Windows do not run under Wine.

    They start the Windows programs, for which ``pwsh.exe`` is a mock.
    """
    python, launchers = wine.python_home / "python.exe", home / "Scripts"
    for folder in (launchers, home / "AppData/Roaming", home / "AppData/Local"):
        folder.mkdir(parents=True)
    write_launchers(launchers, wine.path(python))
    mock = (ROOT / "tests/harness/mocks/windows_pwsh.py").read_text()
    write_launcher(launchers / "pwsh.exe", wine.path(python), mock)
    relay = [*require("wine64"), python, "-c", _RELAY, wine.path(home)]
    for program in (python, launchers / "fw.exe", launchers / "factorywager.exe"):
        _write_program(home / "bin" / program.stem, [*relay, wine.path(program)])
    env = {
        **wine.env,
        "HOME": str(home),
        "PATH": f"{home}/bin:{os.defpath}",
        "PYTHONPATH": wine.path(ROOT / "src"),
        "WINEPATH": f"{wine.path(launchers)};{wine.path(install_windows_node())}",
        "NODE_SKIP_PLATFORM_CHECK": "1",
        "npm_config_update_notifier": "false",
    }
    del env["PYTHONUTF8"]  # a runner does not set it
    return Runner("windows", env)


def _write_program(path: Path, argv: Sequence[str | Path]) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f'#!/bin/sh\nexec {shlex.join(map(str, argv))} "$@"\n')
    path.chmod(0o755)
