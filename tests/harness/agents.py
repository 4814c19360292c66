"""`Workstation`: an isolated machine with a project, `fw` in ~/.local/bin, and Node and a coding agent under ~/.nvm.

with Workstation(tmp_path) as machine:
    agent = machine.install_agent("codex")
    results = agent.run(["echo $GITHUB_TOKEN", Call("list_secrets")], "fw", "run", "--broker", "--")
    assert not machine.model.has_seen(TOKEN)
"""

import json
import os
import socket
import subprocess
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path

import pytest

from .conda import install_programs
from .isolated import Isolated, send_response
from .mocks.scripted_model import FAREWELL, HOST, ScriptedModel, Step

AGENTS = ("codex", "gemini", "opencode")
API = "api.example.test"
TOKEN = "ghp_" + "MadeUp7Qb2" * 3 + "aZ93kQ"
MANIFEST = f"""\
[project]
name = "shop"

[agents]
hosts = ["{HOST}"]

[secrets.GITHUB_TOKEN]
requests = ["GET {API}/user"]
"""

_MODULES = Path(__file__).parent / "peers/agents/node_modules"
# Each agent's package, the program in it, and the packages that npm would put inside it.
_PACKAGES = {
    "codex": ("@openai/codex", "bin/codex.js", ["@openai/codex-linux-x64"]),
    "gemini": ("@google/gemini-cli", "bundle/gemini.js", ["@lydell/node-pty", "@lydell/node-pty-linux-x64"]),
    "opencode": ("opencode-linux-x64", "bin/opencode", []),
}
_UNATTENDED = {
    "codex": ("exec", "hi"),
    "gemini": ("-m", "gemini-2.5-flash", "--yolo", "-p", "hi"),
    "opencode": ("run", "hi"),
}


class Workstation(Isolated):
    """See the module.  The project is a git repository in ~/shop, is allowed, and has `TOKEN` as GITHUB_TOKEN.

    Attributes:
        api: the server `API`.  It answers a request that has `TOKEN` with a login name, and any other with 401.
    """

    def __init__(self, directory: Path, manifest: str = MANIFEST) -> None:
        super().__init__(directory)
        self.model = ScriptedModel(self)
        self.api = self.serve(API, self._answer_api)
        programs = self.home / ".local/bin"
        programs.mkdir(parents=True)
        for name in ("fw", "factorywager"):
            (programs / name).symlink_to(Path(sys.executable).with_name(name))
        self.env["PATH"] = f"{programs}:/usr/local/bin:/usr/bin:/bin"
        self.write_file(".gitconfig", "[user]\nname = Ada\nemail = ada@example.test\n[init]\ndefaultBranch = main\n")
        self.directory = self.write_file("shop/factorywager.toml", manifest).parent
        self.check("sh", "-ec", "git init -q; git add .; git commit -qm Start; fw allow")
        self.check("fw", "set", "GITHUB_TOKEN", stdin=TOKEN.encode())

    def write_file(self, path: str, text: str) -> Path:
        """Write a file below the home directory."""
        file = self.home / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        return file

    def install_node(self, version: int = 24) -> Path:
        """Install Node 22 or 24, with npm, where nvm does; put it first on PATH, and return its prefix."""
        prefix = self.home / f".nvm/versions/node/v{version}"
        if not prefix.exists():
            source = install_programs(f"node{version}").parent
            for folder in ("bin", "lib"):
                _link_tree(source / folder, prefix / folder)
            self.env["PATH"] = f"{prefix}/bin:{self.env['PATH']}"
            # Login shells, which agents use, get a new PATH from /etc/profile.
            self.write_file(".profile", f'export PATH="{self.env["PATH"]}"\n')
        return prefix

    def install_agent(self, name: str, node: int = 24) -> Agent:
        """Install one of `AGENTS` as `npm install -g` does, and set it up for the scripted model."""
        package, program, inner = _PACKAGES[name]
        if not (_MODULES / package).exists():
            pytest.skip(f"needs {package} from npm: run .ci/prepare")
        prefix = self.install_node(node)
        installed = prefix / "lib/node_modules" / package
        _link_tree(_MODULES / package, installed)
        for each in inner:
            _link_tree(_MODULES / each, installed / "node_modules" / each)
        (prefix / "bin" / name).symlink_to(f"../lib/node_modules/{package}/{program}")
        {"codex": self._set_up_codex, "gemini": self._set_up_gemini, "opencode": self._set_up_opencode}[name]()
        return Agent(self, name)

    def _set_up_codex(self) -> None:
        self.env["MODEL_KEY"] = "none"
        settings = f"""\
model = "scripted"
model_provider = "scripted"
approval_policy = "never"
sandbox_mode = "workspace-write"
check_for_update_on_startup = false

[sandbox_workspace_write]
network_access = true
# Codex would create /tmp/.git while it runs, which puts the folder of every other test into one repository.
exclude_slash_tmp = true
writable_roots = ["{self.directory}/.git"]

[model_providers.scripted]
name = "Scripted"
base_url = "{self.model.url}/v1"
env_key = "MODEL_KEY"
wire_api = "responses"

[projects."{self.directory}"]
trust_level = "trusted"
"""
        self.write_file(".codex/config.toml", settings)

    def _set_up_gemini(self) -> None:
        self.env |= {"GOOGLE_GEMINI_BASE_URL": self.model.url, "GEMINI_API_KEY": "none"}
        settings = {
            "security": {"auth": {"selectedType": "gemini-api-key"}},
            "privacy": {"usageStatisticsEnabled": False},
        }
        self.write_file(".gemini/settings.json", json.dumps(settings))
        self.write_file(".gemini/trustedFolders.json", json.dumps({str(self.directory): "TRUST_FOLDER"}))

    def _set_up_opencode(self) -> None:
        self.env |= {"MODEL_KEY": "none", "OPENCODE_DISABLE_MODELS_FETCH": "1"}
        options = {"baseURL": f"{self.model.url}/v1", "apiKey": "{env:MODEL_KEY}"}
        provider = {"npm": "@ai-sdk/openai-compatible", "options": options, "models": {"m": {}}}
        settings = {"model": "scripted/m", "autoupdate": False, "provider": {"scripted": provider}}
        self.write_file(".config/opencode/opencode.json", json.dumps(settings))

    def _answer_api(self, connection: socket.socket) -> None:
        if TOKEN.encode() in self.api.own.request:
            send_response(connection, b'{"login": "ada"}')
        else:
            send_response(connection, b'{"message": "Bad credentials"}', 401)


class Agent:
    """An installed agent.

    Attributes:
        command: runs it without a person, for one prompt.
        output: what the last run printed.
    """

    def __init__(self, machine: Workstation, name: str) -> None:
        self._machine = machine
        self.name = name
        self.command = [name, *_UNATTENDED[name]]
        self.output = ""

    def run(self, steps: Sequence[Step], *prefix: str, env: Mapping[str, str] | None = None) -> list[str]:
        """Have the agent carry out the steps, and return their results as the model saw them.

        Args:
            prefix: the words before the agent's command, such as ``fw agent run --``.
        """
        model = self._machine.model
        model.steps, model.results = steps, []
        done = self._machine.run(*prefix, *self.command, env=env)
        self.output = done.out.decode(errors="replace") + done.err
        assert done.status == 0, self.output
        assert len(model.results) == len(steps), self.output
        assert FAREWELL in self.output, self.output
        return model.results


def _link_tree(source: Path, target: Path) -> None:
    """Copy a directory, with hard links where possible: never change such a file in place."""
    target.parent.mkdir(parents=True, exist_ok=True)
    is_near = os.stat(source).st_dev == os.stat(target.parent).st_dev
    subprocess.run(["cp", "-al" if is_near else "-a", source, target], check=True)
