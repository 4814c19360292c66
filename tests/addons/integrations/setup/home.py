"""`Home`: one home folder in which each tool has its secret in plain text, and what shows that the tool can use it."""

import json
import re
import shutil
import sys
from base64 import b64encode
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import NamedTuple

from contrib.index import PACKAGE, Index
from formats.postgres_double import PostgresDouble
from harness.parts import node_home, require
from harness.servers.git_server import GitServer, basic
from harness.servers.guarded_server import GuardedServer
from harness.writers import pnpm

from .programs import BOTOCORE, PROGRAMS, Place, kubectl_path, run_google, rustup_home


class Use(NamedTuple):
    """A call in which a tool needs its secret, and what its server has got or the tool says then."""

    call: Callable[[], str]
    shows: str


class Home:
    """
    Args:
        place: our programs, and the home folder.
        servers: where their own files go.

    Attributes:
        uses: by tool.
        files: what `migrate` takes: the tools ask nobody.
        typed: secrets that were in no file, by the names of their entries.
    """

    def __init__(self, place: Place, servers: Path) -> None:
        self.uses: dict[str, Use] = {}
        self.files: list[Path] = []
        self.typed: dict[str, str] = {}
        self._place = place
        self._servers = servers
        self._stops: list[Callable[[], None]] = []
        try:
            for plant in (
                self._git, self._docker, self._aws, self._kubectl, self._cargo, self._ansible, self._node, self._python,
                self._ssh, self._google, self._terraform, self._curl, self._psql, self._gh,
            ):  # fmt: skip
                plant()
        except BaseException:
            self.close()
            raise

    def close(self) -> None:
        for stop in self._stops:
            stop()

    # --- tools that ask -------------------------------------------------------------------------

    def _git(self) -> None:
        require("git")
        server = GitServer(self._room("git"))
        self._stops.append(server.stop)
        server.accepted = {basic("alice", secret("git"))}
        self._place.write(".gitconfig", "[user]\n\tname = Alice\n[credential]\n\thelper = store\n")
        self._place.write(".git-credentials", f"http://alice:{secret('git')}@{server.host}\n")
        self._use("git", ["git", "ls-remote", server.url], "refs/heads/main", GIT_TERMINAL_PROMPT="0")

    def _docker(self) -> None:
        require("docker", "skopeo")
        server = self._serve("docker")
        host = f"127.0.0.1:{server.port}"
        login = b64encode(f"bob:{secret('docker')}".encode()).decode()
        self._place.write(".docker/config.json", json.dumps({"auths": {host: {"auth": login}}}, indent="\t"))
        image = f"{host}/made/up:1"
        self._sends(server, "docker", ["docker", "manifest", "inspect", "--insecure", image], login)
        self._sends(server, "skopeo", ["skopeo", "inspect", "--raw", "--tls-verify=false", f"docker://{image}"], login)

    def _aws(self) -> None:
        server = self._serve("botocore")
        key = f"aws_access_key_id = AKIAMADEUP\naws_secret_access_key = {secret('aws')}\n"
        self._place.write(".aws/credentials", f"[work]\n{key}")
        self._place.write(".aws/config", "[profile work]\nregion = eu-west-1\n")
        self._sends(server, "aws", [sys.executable, "-c", BOTOCORE, server.url], secret("aws"))

    def _kubectl(self) -> None:
        server = self._serve("kubectl")
        cluster = f"{{server: '{server.url}', insecure-skip-tls-verify: true}}"
        self._place.write(
            ".kube/config",
            f"apiVersion: v1\nkind: Config\ncurrent-context: c\nclusters:\n- name: k\n  cluster: {cluster}\n"
            "contexts:\n- name: c\n  context: {cluster: k, user: work}\n"
            f"users:\n- name: work\n  user:\n    token: {secret('kubectl')}\n",
        )
        self._sends(server, "kubectl", [kubectl_path(), "get", "--raw", "/version"], f"Bearer {secret('kubectl')}")

    def _cargo(self) -> None:
        require("cargo")
        server = self._serve("cargo")
        index = f"sparse+{server.url}/index/"
        self._place.write(".cargo/config.toml", f'[registries.private]\nindex = "{index}"\n')
        self._place.write(".cargo/credentials.toml", f'[registries.private]\ntoken = "{secret("cargo")}"\n')
        words = ["cargo", "owner", "--list", "--registry", "private", "made-up"]
        self._sends(server, "cargo", words, secret("cargo"), RUSTUP_HOME=rustup_home())

    def _ansible(self) -> None:
        self.typed["ansible:default"] = secret("ansible")
        self._place.write(".ansible.cfg", "[defaults]\nnocows = true\n")
        program = str(Path(sys.executable).with_name("ansible-vault"))

        def call() -> str:
            file = self._place.write("vars.yml", "hello: world\n")
            said = self._place.run([program, "encrypt", str(file)])
            assert "world" not in file.read_text(), said
            return self._place.run([program, "view", str(file)])

        self.uses["ansible"] = Use(call, "hello: world")

    def _node(self) -> None:
        server = self._serve("pnpm")
        host = f"127.0.0.1:{server.port}"
        self._place.write(".npmrc", f"registry={server.url}/\n//{host}/:_authToken={secret('npm')}\n")
        npm = str(node_home() / "bin/npm")
        self._sends(server, "npm", ["factorywager", "run", "--", npm, "whoami"], f"Bearer {secret('npm')}")
        self._sends(server, "pnpm", [pnpm(), "whoami"], f"Bearer {secret('npm')}")

    def _python(self) -> None:
        index = Index("alice", secret("index"))
        self._stops.append(index.close)
        url = index.url.replace("//", f"//alice:{secret('index')}@")
        self._place.write(".config/pip/pip.conf", f"[global]\nindex-url = {url}\n")
        self._place.write(".config/uv/uv.toml", f'[[index]]\nname = "own"\nurl = "{url}"\ndefault = true\n')
        pip = ["pip", "download", "--no-deps", "--no-input", "--disable-pip-version-check", "-d", "got", PACKAGE]
        uv = ["uv", "pip", "install", "--no-cache", "--python", sys.executable, "--target", "got", PACKAGE]
        self._use("pip", [sys.executable, "-m", *pip], "Successfully downloaded")
        self._use("uv", [sys.executable, "-m", *uv], "Installed 1 package")

    def _ssh(self) -> None:
        require("ssh", "ssh-keygen")
        self._place.write(".ssh/config", "Host example.com\n  User bob\n")
        key = self._place.home / ".ssh/id_ed25519"
        self._place.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", secret("ssh"), "-f", str(key)])
        self.typed[f"ssh-key:{key}"] = secret("ssh")
        # -G reads the configuration as for a connection, and ends
        line = f"ssh -F {key.parent}/config -G example.com >/dev/null; ssh-add -l"
        self._use("ssh", ["ssh-agent", "sh", "-c", line], "(ED25519)")

    def _google(self) -> None:
        server = self._serve("google-auth")
        account = {
            "type": "external_account",
            "audience": "//iam.googleapis.com/projects/1/locations/global/workloadIdentityPools/p/providers/q",
            "subject_token_type": "urn:ietf:params:oauth:token-type:jwt",
            "token_url": f"{server.url}/v1/token",
            "credential_source": {"file": "/nowhere"},
        }
        file = self._place.write(".config/gcloud/application_default_credentials.json", json.dumps(account))
        self.typed["google:default"] = secret("google")
        self.uses["google-auth"] = Use(
            lambda: run_google(self._place, file) + "".join(map(repr, server.requests)),
            f"subject_token={secret('google')}",
        )

    def _terraform(self) -> None:
        """Where the machine has it: no registry that CI reaches does."""
        if not shutil.which("terraform"):
            return
        server = PROGRAMS["terraform"].serve(self._room("terraform"))
        self._stops.append(server.stop)
        services = f'services = {{ "modules.v1" = "{server.url}/v1/modules/" }}'
        self._place.write(".terraformrc", f'host "tf.example.com" {{\n  {services}\n}}\n')
        token = {"credentials": {"tf.example.com": {"token": secret("terraform")}}}
        self._place.write(".terraform.d/credentials.tfrc.json", json.dumps(token))
        self._place.write("main.tf", 'module "x" {\n  source = "tf.example.com/a/b/c"\n  version = "1.0.0"\n}\n')
        environment = {"SSL_CERT_FILE": str(self._servers / "terraform/authority.pem"), "CHECKPOINT_DISABLE": "1"}
        words = ["terraform", "init", "-no-color"]
        self._sends(server, "terraform", words, f"Bearer {secret('terraform')}", **environment)

    # --- tools that ask nobody: `run` gives them what the reference in their file stands for ----

    def _curl(self) -> None:
        require("curl")
        server = GuardedServer(lambda _: b"{}")
        self._stops.append(server.stop)
        # git, pip and uv read this file for 127.0.0.1
        self._migrated(".netrc", f"machine localhost login alice password {secret('curl')}\n")
        line = f"""printf 'user = "alice:%s"' "$VALUE" | curl --silent -K - http://localhost:{server.port}"""
        sent = basic("alice", secret("curl"))
        self.uses["curl"] = Use(lambda: self._given(".netrc", "VALUE", "sh", "-c", line) + repr(server.said), sent)

    def _psql(self) -> None:
        require("psql")
        server = PostgresDouble()
        self._stops.append(server.close)
        self._migrated(".pgpass", f"127.0.0.1:{server.port}:*:alice:{secret('psql')}\n")
        where = f"host=127.0.0.1 port={server.port} user=alice dbname=a sslmode=disable gssencmode=disable"
        self.uses["psql"] = Use(
            lambda: self._given(".pgpass", "PGPASSWORD", "psql", "-Xw", where) + repr(server.sent), secret("psql")
        )

    def _gh(self) -> None:
        require("gh")
        self._migrated(".config/gh/hosts.yml", f"github.com:\n    user: alice\n    oauth_token: {secret('gh')}\n")
        self.uses["gh"] = Use(
            lambda: self._given(".config/gh/hosts.yml", "GH_TOKEN", "gh", "auth", "token"), secret("gh")
        )

    # --- what they share ------------------------------------------------------------------------

    def _room(self, name: str) -> Path:
        room = self._servers / name
        room.mkdir(parents=True)
        return room

    def _serve(self, program: str) -> GuardedServer:
        server = PROGRAMS[program].serve(self._room(program))
        self._stops.append(server.stop)
        return server

    def _use(self, tool: str, argv: Sequence[str], shows: str, **environment: str) -> None:
        self.uses[tool] = Use(lambda: self._place.run(argv, **environment), shows)

    def _sends(
        self, server: GuardedServer, tool: str, argv: Sequence[str], credential: str, **environment: str
    ) -> None:
        def call() -> str:
            server.requests.clear()
            return self._place.run(argv, **environment) + repr(server.said)

        self.uses[tool] = Use(call, credential)

    def _migrated(self, name: str, text: str) -> None:
        self.files.append(self._place.write(name, text))

    def _given(self, name: str, variable: str, *argv: str) -> str:
        """Start a program with a variable that has the reference of this file."""
        text = (self._place.home / name).read_text().replace("\\:", ":")  # as .pgpass has it
        found = re.search(r"fw://[^\s'\"]+", text)
        assert found, name
        return self._place.run(["factorywager", "run", "--", *argv], **{variable: found[0]})


def secret(tool: str) -> str:
    return f"made-up-{tool}-7Kq9x"
