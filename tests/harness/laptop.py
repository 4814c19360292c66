"""`Laptop`: a home directory full of plaintext credentials, and the real tools that log in with them.

The servers are mocks inside an `Isolated` machine.  Each records the credentials that reach it.
"""

import hashlib
import json
import shutil
import socket
import sys
from base64 import b64encode
from collections.abc import Callable
from importlib.metadata import entry_points
from pathlib import Path
from shlex import quote
from typing import NamedTuple

from formats.postgres_double import PostgresDouble

from .isolated import Isolated
from .parts import require
from .servers.git_server import basic
from .servers.web_server import WebServer

PASSPHRASE = "made-up words for the key"

_BIN = Path(sys.executable).parent
_ALPHABET = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
_PYTHON = quote(sys.executable)
_BOTOCORE = "import botocore.session as s; print(s.Session().get_credentials().get_frozen_credentials().secret_key)"
# Starts every server of an MCP file, as an agent does.
_AGENT = """
import json, os, subprocess, sys, tomllib
text = open(sys.argv[1]).read()
servers = tomllib.loads(text)["mcp_servers"] if sys.argv[1].endswith(".toml") else json.loads(text)["mcpServers"]
for each in servers.values():
    subprocess.run([each["command"], *each["args"]], env={**os.environ, **each.get("env", {})}, check=True)
"""


class Login(NamedTuple):
    """A shell line that needs credentials, and what its output or its server's requests must contain.

    `$RUN` in the line is empty at first, and `fw run --` once the credentials have moved.
    """

    line: str
    expected: tuple[str, ...]


class Laptop:
    """See the module.

    Attributes:
        secrets: the made-up values in each file, by its path below the home directory.
        logins: by tool.
    """

    def __init__(self, machine: Isolated) -> None:
        require(
            "git", "docker", "skopeo", "cargo", "curl", "psql", "gh", "ssh-keygen", "zsh", "fish", "my_print_defaults"
        )
        self.machine = machine
        self.secrets: dict[str, list[str]] = {}
        self.logins: dict[str, Login] = {}
        self._made: list[str] = []
        self._servers: list[WebServer] = []
        self._database = PostgresDouble(machine.listen("db.test", 5432))
        self._install_programs()
        for plant in (
            self._plant_projects, self._plant_npm, self._plant_aws, self._plant_git, self._plant_docker,
            self._plant_cargo, self._plant_kubectl, self._plant_terraform, self._plant_python, self._plant_others,
            self._plant_profiles, self._plant_mcp, self._plant_ssh,
        ):  # fmt: skip
            plant()

    def close(self) -> None:
        self._database.close()

    def find_failed_logins(self, *tools: str, moved: bool) -> dict[str, str]:
        """Try the logins of these tools, or all, and return the output of those that fail."""
        failed = {}
        for tool in tools or self.logins:
            login = self.logins[tool]
            for server in self._servers:
                server.requests.clear()
            self._database.sent.clear()
            done = self.machine.run("bash", "-c", login.line, env={"RUN": "fw run --" if moved else ""})
            sent = [request for server in self._servers for request in server.requests]
            seen = b"\n".join([done.out, *sent]).decode(errors="replace") + "\n".join(self._database.sent)
            if not all(each in seen for each in login.expected):
                failed[tool] = done.out.decode() + done.err
        return failed

    def find_plaintext(self) -> set[str]:
        """Return every file below the home directory that contains one of the made-up values."""
        home = self.machine.home
        values = [value.encode() for each in self.secrets.values() for value in each]
        files = (path for path in home.rglob("*") if path.is_file() and not path.is_symlink())
        return {str(path.relative_to(home)) for path in files if any(map(path.read_bytes().__contains__, values))}

    def write(self, name: str, text: str) -> Path:
        """Write a file below the home directory, and record the made-up values in it."""
        path = self.machine.home / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch(0o600)
        path.write_text(text)
        if values := [value for value in self._made if value in text]:
            self.secrets[name] = values
        return path

    def make_secret(self, prefix: str = "", length: int = 36) -> str:
        digest = hashlib.shake_128(str(len(self._made)).encode()).digest(length)
        self._made.append(prefix + "".join(_ALPHABET[byte % len(_ALPHABET)] for byte in digest))
        return self._made[-1]

    def _install_programs(self) -> None:
        """Link the programs into ~/.local/bin, as pipx does; this environment's own `keyring` stays off PATH."""
        folder = self.machine.home / ".local/bin"
        folder.mkdir(parents=True)
        ours = [each.name for each in entry_points(group="console_scripts") if "factorywager" in each.name]
        for name in {*ours, "fw", "factorywager", "node", "npm", "kubectl", "uv", "twine"}:
            (folder / name).symlink_to(_BIN / name)
        cargo = Path(require("cargo")[0])
        (folder / "cargo").symlink_to(cargo)
        (folder / "python3").write_text(f'#!/bin/sh\nexec {_PYTHON} "$@"\n')  # Debian 12's pip is too old
        (folder / "python3").chmod(0o755)
        self.machine.env |= {"PATH": f"{folder}:/usr/local/bin:/usr/bin:/bin", "FACTORYWAGER_READY": "0"}
        self.machine.env |= {"RUSTUP_HOME": str(cargo.parents[2] / ".rustup"), "GIT_CONFIG_NOSYSTEM": "1"}
        self.machine.env |= dict.fromkeys(
            ("GIT_SSL_CAINFO", "CARGO_HTTP_CAINFO", "REQUESTS_CA_BUNDLE"), str(self.machine.authority.file)
        )

    def _serve(self, name: str, page: object = None, *, is_open: Callable[[bytes], bool] = lambda _: False) -> str:
        """Start a server that answers 401 without credentials, and with `page` otherwise."""

        def answer(connection: socket.socket) -> None:
            request = server.own.request
            is_user_only = basic("ada", "").encode() in request  # pip tries that before it asks for a password
            status = 200 if (b"\nauthorization:" in request.lower() and not is_user_only) or is_open(request) else 401
            body = json.dumps(page or {})
            head = f'HTTP/1.1 {status} X\r\nWWW-Authenticate: Basic realm="test"\r\nContent-Length: {len(body)}\r\n'
            connection.sendall(f"{head}Content-Type: application/json\r\n\r\n{body}".encode())

        server = self.machine.serve(name, answer)
        self._servers.append(server)
        return name

    def _expect(self, tool: str, line: str, *expected: str) -> None:
        self.logins[tool] = Login(line, expected)

    def _create_repository(self, name: str) -> None:
        self.write(f"{name}/.gitignore", ".env\n.env.*\n!.env.example\n.npmrc\n")
        self.machine.check("git", "init", "-q", name)

    def _plant_projects(self) -> None:
        def expect(folder: str, files: str, *values: str) -> None:
            options = " ".join(f"--env-file={file}" for file in files.split())
            self._expect(folder, f"cd {quote(folder)} && $RUN node {options} -p 'process.env'", *values)

        for name in ("code/shop", "code/Ada's side project", "work/mono"):
            self._create_repository(name)
        stripe, password, local = self.make_secret("sk_live_"), self.make_secret(), self.make_secret()
        self.write("code/shop/package.json", '{"name": "shop", "scripts": {"dev": "node --env-file=.env app.js"}}\n')
        database = f"DATABASE_URL=postgres://shop:{password}@db.test/shop"
        self.write("code/shop/.env", f'# Payments\nPORT=3000\nSTRIPE_SECRET_KEY="{stripe}"\n{database}\n')
        self.write("code/shop/.env.local", f"SESSION_SECRET={local}\n")
        self.write("code/shop/.env.example", "STRIPE_SECRET_KEY=\nSESSION_SECRET=changeme\n")
        expect("code/shop", ".env .env.local", stripe, password, local)
        self.write("code/shop/.env.production", f"STRIPE_SECRET_KEY={(live := self.make_secret('sk_live_'))}\n")
        profile = "FACTORYWAGER_PROFILE=default,production"
        line = f"cd code/shop && {profile} $RUN node --env-file=.env.production -p process.env"
        self._expect("code/shop in production", line, live)
        self.write(
            "code/Ada's side project/.env", f"export STRIPE_SECRET_KEY={(own := self.make_secret('sk_live_'))}\n"
        )
        expect("code/Ada's side project", ".env", own)
        self.write("work/mono/package.json", '{"name": "mono", "private": true, "workspaces": ["apps/*"]}\n')
        self.write("work/mono/.env", f"TURBO_TOKEN={(turbo := self.make_secret())}\n")
        expect("work/mono", ".env", turbo)
        for app in ("web", "api"):
            self.write(f"work/mono/apps/{app}/package.json", f'{{"name": "{app}"}}\n')
            self.write(f"work/mono/apps/{app}/.env", f"DEBUG=1\nJWT_SECRET={(key := self.make_secret())}\n")
            expect(f"work/mono/apps/{app}", ".env", key)
        self.write("Downloads/shop/.env", f"STRIPE_SECRET_KEY={(loose := self.make_secret('sk_live_'))}\n")
        expect("Downloads/shop", ".env", loose)
        self.write("code/tool/.envrc", f"export SENTRY_AUTH_TOKEN={(sentry := self.make_secret())}\n")
        self._expect("direnv", "cd code/tool && . ./.envrc && $RUN printenv SENTRY_AUTH_TOKEN", sentry)

    def _plant_npm(self) -> None:
        tokens = {self._serve(f"{name}.test"): self.make_secret("npm_") for name in ("npm", "corp", "shop")}
        lines = [f"//{host}/:_authToken={token}\n" for host, token in tokens.items()]
        self.write(".npmrc", f"registry=https://npm.test/\n{lines[0]}@corp:registry=https://corp.test/\n{lines[1]}")
        self.write("code/shop/.npmrc", f"@shop:registry=https://shop.test/\n{lines[2]}")
        for host, token in tokens.items():
            folder = "code/shop" if host == "shop.test" else "."
            line = f"cd {folder} && $RUN npm whoami --no-update-notifier --registry https://{host}/"
            self._expect(f"npm at {host}", line, f"Bearer {token}")

    def _plant_aws(self) -> None:
        keys = {profile: self.make_secret(length=40) for profile in ("default", "work")}
        sections = (
            f"[{profile}]\naws_access_key_id = AKIA{key[:8].upper()}MADEUPXY\naws_secret_access_key = {key}\n"
            for profile, key in keys.items()
        )
        self.write(".aws/credentials", "\n".join(sections))
        self.write(".aws/config", "[default]\nregion = eu-west-1\n[profile work]\nregion = us-east-1\noutput = json\n")
        for profile, key in keys.items():
            line = f"AWS_EC2_METADATA_DISABLED=true AWS_PROFILE={profile} {_PYTHON} -c {quote(_BOTOCORE)}"
            self._expect(f"aws {profile}", line, key)

    def _plant_git(self) -> None:
        host, token = self._serve("git.test"), self.make_secret("ghp_")
        self.write(".gitconfig", "[user]\n\tname = Ada\n[credential]\n\thelper = store\n")
        self.write(".git-credentials", f"https://ada:{token}@{host}\n")
        self._expect("git", f"git ls-remote https://{host}/team/shop.git", basic("ada", token))

    def _plant_docker(self) -> None:
        host = self._serve("images.test")
        self._made.append(login := b64encode(f"ada:{self.make_secret()}".encode()).decode())
        self.write(".docker/config.json", json.dumps({"auths": {host: {"auth": login}}}, indent="\t"))
        self._expect("docker", f"docker manifest inspect {host}/shop:1", login)
        self._expect("skopeo", f"skopeo inspect --raw docker://{host}/shop:1", login)

    def _plant_cargo(self) -> None:
        page = {"dl": "https://crates.test", "api": "https://crates.test", "users": []}
        host = self._serve("crates.test", page, is_open=lambda request: b"/index/" in request)
        providers = '[registry]\nglobal-credential-providers = ["cargo:token"]\n'
        self.write(".cargo/config.toml", f'{providers}[registries.corp]\nindex = "sparse+https://{host}/index/"\n')
        public, token = self.make_secret("cio", 32), self.make_secret()
        self.write(
            ".cargo/credentials.toml", f'[registry]\ntoken = "{public}"\n\n[registries.corp]\ntoken = "{token}"\n'
        )
        self._expect("cargo", "cargo owner --list --registry corp shop", token)

    def _plant_kubectl(self) -> None:
        host, token = self._serve("cluster.test"), self.make_secret(length=60)
        self.write(
            ".kube/config",
            f"apiVersion: v1\nclusters:\n- cluster:\n    server: https://{host}\n  name: dev\n"
            "contexts:\n- context:\n    cluster: dev\n    user: ada\n  name: dev\ncurrent-context: dev\n"
            f"kind: Config\npreferences: {{}}\nusers:\n- name: ada\n  user:\n    token: {token}\n",
        )
        self._expect("kubectl", "kubectl get --raw /version", f"Bearer {token}")

    def _plant_terraform(self) -> None:
        host, token = self._serve("tf.test"), self.make_secret("madeupmadeup14.atlasv1.", 67)
        self.write(
            ".terraform.d/credentials.tfrc.json", json.dumps({"credentials": {host: {"token": token}}}, indent=2)
        )
        self.write("work/infra/main.tf", f'module "x" {{\n  source = "{host}/a/b/c"\n  version = "1.0.0"\n}}\n')
        line = "cd work/infra && CHECKPOINT_DISABLE=1 terraform init"
        if shutil.which("terraform", path=self.machine.env["PATH"]):  # no registry that CI reaches has it
            self._expect("terraform", line, f"Bearer {token}")

    def _plant_python(self) -> None:
        pip, uv, upload = self.make_secret(), self.make_secret(), self.make_secret("pypi-AgEIcHlwaS5vcmc", 70)
        self.write(
            ".config/pip/pip.conf", f"[global]\nindex-url = https://ada:{pip}@{self._serve('pip.test')}/simple\n"
        )
        line = f"{_PYTHON} -m pip download --no-input --no-cache-dir --disable-pip-version-check shop"
        self._expect("pip", line, basic("ada", pip))
        index = f"https://ada:{uv}@{self._serve('uv.test')}/simple"
        self.write(".config/uv/uv.toml", f'[[index]]\nname = "corp"\nurl = "{index}"\ndefault = true\n')
        self._expect("uv", f"uv pip install --no-cache --dry-run --python {_PYTHON} shop", basic("ada", uv))
        self.write(".pypirc", f"[pypi]\nusername = __token__\npassword = {upload}\n")
        read = "from twine.utils import get_config; print(get_config('~/.pypirc'))"
        self._expect("twine", f"{_PYTHON} -c {quote(read)}", upload)

    def _plant_others(self) -> None:
        host, password = self._serve("files.test"), self.make_secret()
        self.write(".netrc", f"machine {host}\n  login ada\n  password {password}\n")
        self._expect("curl", f"curl --silent --netrc https://{host}/", basic("ada", password))
        self.write(".pgpass", f"db.test:5432:*:ada:{(password := self.make_secret())}\n")
        self._expect("psql", "psql -Xw 'host=db.test user=ada sslmode=disable gssencmode=disable'", password)
        self.write(".my.cnf", f"[client]\nuser=ada\npassword={(password := self.make_secret())}\n")
        self._expect("mysql", "my_print_defaults client", password)
        token = self.make_secret("gho_")
        self.write(".config/gh/hosts.yml", f"github.com:\n    oauth_token: {token}\n    user: ada\n")
        self.write(".config/gh/config.yml", 'version: "1"\n')
        self._expect("gh", "gh auth token", token)

    def _plant_profiles(self) -> None:
        for shell, name, form, variable, prefix in (
            ("bash -i", ".bashrc", "alias ll='ls -l'\nexport {}={}\n", "GITHUB_TOKEN", "ghp_"),
            ("zsh -i", ".zshrc", 'export PATH="$HOME/bin:$PATH"\nexport {}="{}"  # work\n', "GITHUB_TOKEN", "ghp_"),
            ("bash -l", ".profile", "PATH=\"$HOME/.local/bin:$PATH\"\n{0}='{1}'\nexport {0}\n", "HF_TOKEN", "hf_"),
            ("fish", ".config/fish/config.fish", "set -gx EDITOR vim\nset -gx {} {}\n", "GITLAB_TOKEN", "glpat-"),
        ):
            self.write(name, form.format(variable, value := self.make_secret(prefix)))
            self._expect(name, f'cd code/shop && {shell} -c "$RUN printenv {variable}"', value)

    def _plant_mcp(self) -> None:
        for name in ("code/shop/.mcp.json", ".cursor/mcp.json", ".claude.json", ".codex/config.toml"):
            token = self.make_secret("ghp_")
            server = {"command": "printenv", "args": ["GITHUB_TOKEN"], "env": {"GITHUB_TOKEN": token}}
            text = json.dumps({"mcpServers": {"github": server}}, indent=2)
            if name.endswith(".toml"):
                text = '[mcp_servers.github]\ncommand = "printenv"\nargs = ["GITHUB_TOKEN"]\n'
                text += f'env = {{ GITHUB_TOKEN = "{token}" }}\n'
            self.write(name, text)
            self._expect(name, f"cd code/shop && {_PYTHON} -c {quote(_AGENT)} ~/{name}", token)

    def _plant_ssh(self) -> None:
        (self.machine.home / ".ssh").mkdir(0o700)
        for name, kind in ((".ssh/id_ed25519", "ed25519"), (".ssh/old server.pem", "ecdsa -m PEM")):
            self.machine.check("ssh-keygen", "-q", "-t", *kind.split(), "-N", "", "-f", name)
            key = self.machine.home / name
            key.chmod(0o644 if name.endswith(".pem") else 0o600)  # as downloaded
            self.secrets[name] = [key.read_text().splitlines()[-3]]
            public = Path(f"{key}.pub").read_text().split()[1]
            self._expect(name, f"ssh-keygen -y -P {quote(PASSPHRASE)} -f {quote(name)}", public)
