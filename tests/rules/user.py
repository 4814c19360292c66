"""`User`: somebody with a home directory and the default store, who sets no FACTORYWAGER variable."""

import atexit
import functools
import os
import shutil
import sys
import tempfile
from pathlib import Path

from harness.homes import build_home_variables
from harness.parts import require
from harness.preloaded import Preloaded
from harness.protection import PASSPHRASE
from harness.runner import Result, Runner, check_status

_PINENTRY = f"""#!/bin/sh
echo OK
while read -r line; do
  case $line in GETPIN) echo "D {PASSPHRASE}";; esac
  echo OK
done
"""
_PRIVATE_RUN = 'mount -t tmpfs none /run && mkdir /run/user && ln -s "$0" /run/user/$(id -u) && exec "$@"'


@functools.cache
def start_machine(source=None, library=None):
    """Return an interpreter whose /run is empty, and the folder that it has as /run/user/UID.

    It takes the package from the folder ``source``, if one is given, and preloads ``library``.
    """
    (unshare,) = require("unshare")
    runtime = Path(tempfile.mkdtemp(prefix="fw-run-"))
    atexit.register(shutil.rmtree, runtime)
    user = ["--map-current-user", "--keep-caps"] if os.geteuid() else []
    env = None if source is None else os.environ | {"PYTHONPATH": str(source)}
    if library is not None:
        env = (env or os.environ) | {"LD_PRELOAD": str(library)}
    return Preloaded([unshare, *user, "--mount", "sh", "-c", _PRIVATE_RUN, str(runtime)], env), runtime


class User(Runner):
    def __init__(self, home, bus=None):
        """With a bus, the user is at a desktop; without one, on a machine that has no keyring."""
        self._machine, _ = start_machine()
        self.home = self.directory = home
        (home / "run").mkdir(0o700, parents=True, exist_ok=True)
        self.env = {
            **build_home_variables(home),
            "PATH": f"{Path(sys.executable).parent}:/usr/bin:/bin",
            "XDG_RUNTIME_DIR": str(home / "run"),
            **{name: value for name, value in os.environ.items() if name.startswith("COVERAGE_")},
        }
        if bus is not None:
            self.env["DBUS_SESSION_BUS_ADDRESS"] = bus.address
        (home / ".gitconfig").write_text("[user]\nname = Ada\nemail = ada@example.com\n[safe]\ndirectory = *\n")

    def start(self, *words):
        """Run another program."""
        return self._run("rules.inside", ["execute", *words])

    def run_module(self, module, *words):
        """Run a module of the tests as a program, which must succeed."""
        return _require_success(module, self._run(module, words))

    def shell(self, script):
        return _require_success(script, self.start("bash", "-ec", script))

    def show_ui(self):
        return _require_success("ui", self._run("rules.inside", ["show_ui"]))

    def prepare_protection(self):
        """Create the key for protected secrets. A mock of pinentry answers its prompts."""
        program = self.home / "bin" / "pinentry"
        if not program.exists():
            program.parent.mkdir()
            program.write_text(_PINENTRY)
            program.chmod(0o755)
            _require_success("create_key", self._run("rules.inside", ["create_key", str(program)]))
        self.env["DISPLAY"] = ":made-up"

    def _execute(self, arguments, stdin, env):
        return self._run("factorywager", arguments, stdin, env)

    def _run(self, module, words, stdin=b"", env=None):
        environment = {**self.env, **(env or {})}
        status, out, err = self._machine.run([*map(str, words)], stdin, environment, self.directory, 300, module)
        return Result(status, out, err.decode())


def parse_environment(text):
    """Parse the output of ``env -0``."""
    return dict(each.split("=", 1) for each in text.split("\0") if each)


def _require_success(line, done):
    check_status([line], done)
    return done.text
