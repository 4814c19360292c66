"""`Comparison`: one row with one case, run in plaintext, imported, and run again under `fw run`."""

import json
import re
import subprocess
import sys

from harness.command_line import CommandLine
from harness.imported import LEFT_IN_FILE, make_secret
from harness.loaders import Probe, Values, parse_output

from .cases import BASE, NAMES, OPTIONS, Case
from .packages import build_environment, find_needs, install_modules
from .rows import Row

_RUN = [sys.executable, "-m", "factorywager", "run", "--"]
# Some tools are clients of a cloud service, so each command gets a network that has only the loopback.
_OFFLINE = ["unshare", "--map-current-user", "--keep-caps", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "-"]
_PRELOAD = re.compile(r"(?:--require[ =]|-r ?)\S*preload\S*")


class Comparison:
    """A project in the folder of a command line.

    Attributes:
        secrets: the unique part of each secret, by its file and variable.
    """

    def __init__(self, command: CommandLine, row: Row, case: Case) -> None:
        needs = find_needs(row)
        self.modules = install_modules(needs)

        # Tools write their caches into the nearest node_modules, so the shared one is above the project.
        (command.directory / "node_modules").symlink_to(self.modules)
        command.directory /= "shop"
        command.directory.mkdir()

        self.command = command
        self.row = row
        self.root = command.directory
        self.folder = self.root / case.folder
        self.secrets: dict[tuple[str, str], str] = {}
        self.env = {**command.env, **build_environment(needs), "MISE_TRUSTED_CONFIG_PATHS": str(self.root)}

        command.git("init -q")
        self.write(".gitignore", ".env*\n.dev.vars\nnode_modules\n.cache\n.nuxt\n.nx\ndist\n")
        if self.folder != self.root:
            self.write("package.json", json.dumps({"name": "root", "workspaces": ["apps/*"]}))
        for path, text in row.root_files.items():
            self.write(path, text)
        for path, text in row.files.items():
            self.write(f"{case.folder}/{path}", text)
        for path, lines in case.files.items():
            if row.base == BASE or path != ".env.local":
                self._write_dotenv(re.sub(rf"{BASE}$", row.base, path), lines)
        if ".envrc" in row.files:
            self.start(["direnv", "allow"], {})

    def write(self, path: str, text: str) -> None:
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)

    def _write_dotenv(self, path: str, lines: dict[str, str]) -> None:
        text = ""
        for name, value in lines.items():
            if "%s" in value:
                self.secrets[path, name] = make_secret(f"{len(self.secrets)}{name}")
                value = value % self.secrets[path, name]
            text += f"{name}={value}\n"
        self.write(path, text)

    def run_import(self) -> tuple[set[str], str]:
        """Return the secrets that stay in plaintext, and the output."""
        files = [path for path, _ in self.secrets if self.row.base != BASE]
        done = self.command.fw("import", *dict.fromkeys(files), status=(0, LEFT_IN_FILE))
        kept = {name for (path, name), secret in self.secrets.items() if secret in (self.root / path).read_text()}
        assert done.status == (LEFT_IN_FILE if kept else 0), done.output
        return kept, done.output

    def read_all(self, *, through_fw: bool) -> dict[str, Values]:
        """Return what the app gets from each of the row's commands, apart from the option that loads the preload."""
        run = _RUN if through_fw else []
        return {str(command): remove_preload(self.read(command, run)) for command in self.row.commands}

    def read(self, command: str | Probe, run: list[str], mode: str = "development") -> Values:
        """Return what the app gets from a command, with the words ``run`` before it. A probe runs in this mode."""
        if isinstance(command, Probe):
            env = {"APP_ENV": mode, "NODE_ENV": mode}
            return parse_output(self.start([*run, *command.build_command(self.folder, NAMES)], env), NAMES)

        words = command.replace("{modules}", str(self.modules)).split()
        env = {}
        while re.match(r"\w+=", words[0]):
            name, value = words.pop(0).split("=")
            env[name] = value
        at = words.index("{fw}") if "{fw}" in words else 0
        words = [*words[:at], *run, *(word for word in words[at:] if word != "{fw}")]
        return parse_output(self.start(words, env), NAMES)

    def start(self, words: list[str], env: dict[str, str]) -> bytes:
        """Return the output of a command that must succeed."""
        done = self.run(words, env)
        assert done.returncode == 0, (done.stdout + done.stderr).decode()
        return done.stdout

    def run(self, words: list[str], env: dict[str, str], stdin: str = "") -> subprocess.CompletedProcess[bytes]:
        return subprocess.run(
            [*_OFFLINE, *words],
            cwd=self.folder,
            env={**self.env, **env},
            input=stdin.encode(),
            capture_output=True,
            timeout=300,
            check=False,
        )


def remove_preload(values: Values) -> Values:
    """Return these variables without the options that load the preloads, which a program may inherit."""
    return values | {name: _PRELOAD.sub("", values[name] or "").strip() or None for name in OPTIONS}
