"""`BareHook`: the real Node or Python with its start hook, which asks a mock of `fw`. A start takes milliseconds."""

import json
import os
import subprocess
import venv
from pathlib import Path

from factorywager.addons.integrations.start_hooks.node import _build_script
from factorywager.addons.integrations.start_hooks.python import _build_files
from factorywager.project.start_hooks.python_hooks import PythonHook, write_record
from factorywager.project.start_hooks.switches import LOADED, MARK, format_node_option, locate_node_hook
from harness.loaders import find_node
from rules.user import parse_environment

from .node_user import TOKEN, write_files

PROGRAMS = {
    "node": 'for (const pair of Object.entries(process.env)) process.stdout.write(`${pair.join("=")}\\0`);',
    "python": "import os\nfor pair in os.environ.items(): print(*pair, sep='=', end='\\0')",
}
# They change a copy of their environment (null removes a variable), and run shell commands with it.
_PARENTS = {
    "node": """const [changes, ...commands] = JSON.parse(process.argv[2]);
      const pairs = Object.entries({ ...process.env, ...changes }).filter(([, value]) => value !== null);
      const options = { env: Object.fromEntries(pairs), stdio: "inherit" };
      for (const command of commands) require("child_process").execSync(command, options);""",
    "python": "import json, os, subprocess, sys\nchanges, *commands = json.loads(sys.argv[1])\n"
    "env = {name: value for name, value in (os.environ | changes).items() if value is not None}\n"
    "for command in commands: subprocess.run(command, shell=True, env=env, check=True)",
}
_FW = f"""#!/bin/sh
printf '%s\\0' "ASKED_IN=$(pwd -P)" "ASKED_FOR=$*" "MARK_OF_FW=${MARK}" "INPUT_OF_FW=$(cat)"
exec cat ~/answer
"""


class BareHook:
    """~/shop is a checkout with the hook on. Paths are relative to the home directory."""

    def __init__(self, runtime):
        self.runtime = runtime
        self.home = Path.home()
        self.env = {"HOME": str(self.home), "PATH": os.defpath, "NODE_OPTIONS": format_node_option()}
        self.write({"fw": _FW, "shop/.git/HEAD": "", "shop/factorywager.toml": ""})
        self.answer_with(f"API_TOKEN={TOKEN}", f"{LOADED}=API_TOKEN,{LOADED}", f"{MARK}=on")
        if runtime == "node":
            self.interpreter = find_node()
            self.script = Path(locate_node_hook())
            self.write({self.script: _build_script(str(self.home / "fw"))})
            return
        environment = self.home / "shop/.venv"
        venv.create(environment, symlinks=True)
        self.interpreter = environment / "bin/python"
        (site_packages,) = environment.glob("lib/*/site-packages")
        self.script = site_packages / "factorywager_start.py"
        checkouts = (str(self.home / "deleted"), str(self.home / "shop"))
        hook = PythonHook(str(environment), str(site_packages), str(self.home / "fw"), checkouts)
        write_record(hook)
        self.write({path: raw.decode() for path, raw in _build_files(hook, [3, 10]).items()})

    def write(self, files):
        write_files(self.home, files)

    def answer_with(self, *entries):
        self.write({"answer": "".join(f"{entry}\0" for entry in entries)})

    def run(self, *words, folder="shop", stdin="", shell=None, **variables):
        """Run the interpreter, which must succeed. Returns its output, and keeps its messages in `errors`.

        Args:
            shell: a script that starts it as ``"$@"``.
        """
        (self.home / folder).mkdir(parents=True, exist_ok=True)
        done = subprocess.run(
            [*(["bash", "-c", shell, "bash"] if shell else []), self.interpreter, *words],
            cwd=self.home / folder,
            env=self.env | variables,
            input=stdin,
            capture_output=True,
            text=True,
            timeout=60,
        )
        assert done.returncode == 0, done.stderr
        self.errors = done.stderr
        return done.stdout

    def start(self, main="shop/app", *words, **options):
        """Create a program, start it, and return its environment."""
        self.write({main: PROGRAMS[self.runtime]})
        return parse_environment(self.run(self.home / main, *words, **options))

    def start_children(self, changes, *commands, **variables):
        """Run shell commands from a program that has changed their environment, and return their output."""
        self.write({"shop/parent": _PARENTS[self.runtime]})
        return self.run("parent", json.dumps([changes, *commands]), **variables)

    def find_asked_folder(self, environment):
        """Return the folder whose secrets a program got; ``None`` if it got none. The hook must not have failed."""
        assert self.errors == ""
        return os.path.relpath(environment["ASKED_IN"], self.home) if "ASKED_IN" in environment else None
