"""How each tool is asked for what needs its login, which stands in its own file first, and then in the store."""

import json
import subprocess
import sys
from base64 import b64encode
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from itertools import count
from pathlib import Path
from tempfile import TemporaryDirectory

import factorywager
from addons.integrations.setup.conftest import SERVICE
from addons.integrations.setup.programs import BOTOCORE, PROGRAMS, Place, rustup_home
from contrib.index import PACKAGE, WHEEL, Index, wheel
from harness.servers.guarded_server import GuardedServer
from harness.servers.web_server import Authority

SECRET = "made-up-7Kq9x"
_LOGIN = b64encode(f"alice:{SECRET}".encode()).decode()

# Makes the call, and returns what the program says, with the secret if it was used; given whether the login is in the
# store by then.
Ask = Callable[[bool], str]


class Trial:
    """One version of a tool, in a home of its own.

    Args:
        program: the tool's usual name, since `run` goes by it.
        words: what starts this version.
        closing: what ends with the trial.

    Attributes:
        installed: the first of the words.
        entry: the service and the name of the login, once it is in the store.
    """

    def __init__(self, place: Place, program: str, words: Sequence[str], closing: ExitStack) -> None:
        self.place = place
        self.home = Path(place.helpers.env["HOME"])
        self.entry = (SERVICE, "")
        self.closing = closing
        self._server: GuardedServer | None = None
        self.words = list(words)
        self.installed = Path(words[0])
        if len(words) == 1:  # where `integrate` finds it
            self.words = [str(place.helpers.path / program)]
            Path(self.words[0]).write_text(f'#!/bin/sh\nexec {words[0]} "$@"\n')
            Path(self.words[0]).chmod(0o755)

    def serve(self, server: GuardedServer) -> GuardedServer:
        self.closing.callback(server.stop)
        self._server = server
        return server

    def index(self) -> Index:
        index = Index("alice", SECRET)
        self.closing.callback(index.close)
        return index

    def store(self, service: str, name: str, value: str = SECRET) -> None:
        self.entry = (service, name)
        self.place.helpers.command.fw("set --yes --service", service, "--", name, stdin=value)

    def run(self, *words: str, by_run: bool = False, **env: str) -> str:
        """What the program says, and every credential that its server gets."""
        if self._server:
            self._server.requests.clear()
        said = self.place.run([*(("factorywager", "run", "--") if by_run else ()), *self.words, *words], **env)
        if self._server:
            said += "\n".join(
                [*self._server.said, *(str(each.partition(b"\r\n\r\n")[2]) for each in self._server.requests)]
            )
        return said.replace(_LOGIN, SECRET)


def ansible(trial: Trial) -> Ask:
    trial.store(SERVICE, "ansible:default")
    by_file = ("--vault-id", f"default@{trial.place.write('phrase', SECRET)}")
    trial.place.write("ansible.cfg", "[defaults]\nnocows = true\n")
    file = str(trial.place.write("vars.yml", "hello: world\n"))
    trial.run("encrypt", *by_file, file)
    assert "world" not in Path(file).read_text()
    return lambda stored: trial.run("view", *(() if stored else by_file), file).replace("hello: world", SECRET)


def aws(trial: Trial) -> Ask:
    server = trial.serve(GuardedServer(lambda _: b"<GetCallerIdentityResponse/>"))
    words = ("--profile", "work", "--endpoint-url", server.url, "sts", "get-caller-identity")
    _profile(trial)
    return lambda _: trial.run(*words, AWS_EC2_METADATA_DISABLED="true")


def botocore(trial: Trial) -> Ask:
    server = trial.serve(PROGRAMS["botocore"].serve(trial.place.home))
    _profile(trial)
    return lambda _: trial.run("-c", BOTOCORE, server.url)


def _profile(trial: Trial) -> None:
    """A request has the key's identifier, and not the key."""
    keys = f"aws_access_key_id = {SECRET}\naws_secret_access_key = {SECRET}\n"
    trial.place.write("aws/credentials", f"[work]\n{keys}")
    trial.place.write("aws/config", "[profile work]\nregion = eu-west-1\n")
    trial.entry = (SERVICE, "aws:work")


def cargo(trial: Trial) -> Ask:
    server = trial.serve(PROGRAMS["cargo"].serve(trial.place.home))
    trial.place.write("cargo/config.toml", f'[registries.private]\nindex = "sparse+{server.url}/index/"\n')
    trial.place.write("cargo/credentials.toml", f'[registries.private]\ntoken = "{SECRET}"\n')
    by_file = {"CARGO_REGISTRY_GLOBAL_CREDENTIAL_PROVIDERS": "cargo:token"}
    words = ("owner", "--list", "--registry", "private", "made-up")
    return lambda stored: trial.run(*words, RUSTUP_HOME=rustup_home(), **({} if stored else by_file))


def docker(trial: Trial) -> Ask:
    image, _ = _images(trial)
    return lambda _: trial.run("manifest", "inspect", "--insecure", image)


def podman(trial: Trial) -> Ask:
    image, file = _images(trial)
    root = trial.closing.enter_context(TemporaryDirectory(dir="/tmp"))  # it takes no long path
    tools = trial.installed.resolve().parents[2]
    engine = f'[engine]\nconmon_path = ["{tools}/usr/bin/conmon"]\n[engine.runtimes]\nrunc = ["/bin/true"]\n'  # unused
    env = {
        "CONTAINERS_CONF": str(trial.place.write("containers.conf", engine)),
        "LD_LIBRARY_PATH": f"{tools}/usr/lib/x86_64-linux-gnu",
        "REGISTRY_AUTH_FILE": str(file),
    }
    places = ("--storage-driver", "vfs", "--root", f"{root}/images", "--runroot", f"{root}/running")
    return lambda _: trial.run(*places, "search", "--tls-verify=false", image.removesuffix("/up:1"), **env)


def _images(trial: Trial) -> tuple[str, Path]:
    """An image on a registry, and docker's file."""
    room = trial.place.home.parent / "server"
    room.mkdir()
    kind = "application/vnd.docker.distribution.manifest.list.v2+json"
    body = json.dumps({"schemaVersion": 2, "mediaType": kind, "manifests": []}).encode()
    # docker 20 insists on the second header
    challenge = 'WWW-Authenticate: Basic realm="made up"\r\nDocker-Distribution-Api-Version: registry/2.0'
    server = trial.serve(GuardedServer(lambda _: body, Authority(room).server(), challenge=challenge, kind=kind))
    host = f"127.0.0.1:{server.port}"
    trial.entry = (SERVICE, f"docker:alice@{host}")
    return f"{host}/made/up:1", trial.place.write("docker/config.json", json.dumps({"auths": {host: {"auth": _LOGIN}}}))


def google(trial: Trial) -> Ask:
    server = trial.serve(PROGRAMS["google-auth"].serve(trial.place.home))
    account = {
        "type": "external_account",
        "audience": "//iam.googleapis.com/projects/1/locations/global/workloadIdentityPools/p/providers/q",
        "subject_token_type": "urn:ietf:params:oauth:token-type:jwt",
        "token_url": f"{server.url}/v1/token",
        "credential_source": {"file": str(trial.place.write("token", SECRET))},
    }
    trial.place.write("google.json", json.dumps(account))
    trial.store(SERVICE, "google:default")
    code = (
        "import google.auth, google.auth.transport.requests as requests\n"
        "google.auth.default(scopes=['s'])[0].refresh(requests.Request())"
    )
    env = {"GOOGLE_EXTERNAL_ACCOUNT_ALLOW_EXECUTABLES": "1", "GOOGLE_CLOUD_PROJECT": "p"}
    return lambda _: trial.run("-W", "ignore", "-c", code, **env)


def kubectl(trial: Trial) -> Ask:
    room = trial.place.home.parent / "server"
    room.mkdir()
    server = trial.serve(PROGRAMS["kubectl"].serve(room))
    trial.place.write(
        "kubeconfig",
        "apiVersion: v1\nkind: Config\ncurrent-context: c\nclusters:\n- name: k\n"
        f"  cluster: {{server: '{server.url}', insecure-skip-tls-verify: true}}\n"
        "contexts:\n- name: c\n  context: {cluster: k, user: work}\n"
        f"users:\n- name: work\n  user:\n    token: {SECRET}\n",
    )
    return lambda _: trial.run("get", "--raw", "/version")


_PACKAGE = {
    "version": "1.0.0",
    "name": "made-up",
    "dist": {"tarball": "http://127.0.0.1/x.tgz", "integrity": "sha512-AA=="},
}
_PACKAGES = json.dumps({"name": "made-up", "dist-tags": {"latest": "1.0.0"}, "versions": {"1.0.0": _PACKAGE}})


def _npmrc(trial: Trial, answer: str) -> tuple[Sequence[str], dict[str, str]]:
    """The file that npm, pnpm and Yarn 1 read; what names its registry on the command line, and in the environment."""
    server = trial.serve(GuardedServer(lambda _: answer.encode()))
    trial.entry = (SERVICE, f"npm:127.0.0.1:{server.port}")
    del trial.place.helpers.env["NPM_CONFIG_USERCONFIG"]  # which only npm reads
    lines = f"registry={server.url}/\nalways-auth=true\n//127.0.0.1:{server.port}/:_authToken={SECRET}\n"
    (trial.home / ".npmrc").write_text(lines)
    env = {"npm_config_registry": f"{server.url}/", "npm_config_cache": str(trial.home / "cache")}
    return ("--registry", f"{server.url}/"), env


def npm(trial: Trial) -> Ask:
    registry, env = _npmrc(trial, '{"username": "alice"}')
    return lambda stored: trial.run("whoami", *registry, by_run=stored, **env)


def pnpm(trial: Trial, *, by_run: bool = False) -> Ask:
    registry, env = _npmrc(trial, _PACKAGES)
    trial.place.write("package.json", '{"dependencies": {"made-up": "1.0.0"}}')
    rooms = count()  # it would not ask again for what it has

    def ask(stored: bool) -> str:
        (trial.place.home / "pnpm-lock.yaml").unlink(missing_ok=True)
        room = str(trial.home / str(next(rooms)))
        words = ("install", "--lockfile-only", *registry)
        return trial.run(*words, by_run=by_run and stored, XDG_CACHE_HOME=room, XDG_DATA_HOME=room, **env)

    return ask


def yarn(trial: Trial) -> Ask:
    """Version 1 reads npm's file; the later ones have a file of their own, and a variable."""
    if trial.run("--version").startswith("1."):
        registry, env = _npmrc(trial, _PACKAGES)
        return lambda stored: trial.run("info", "@made/up", *registry, by_run=stored, **env)
    server = trial.serve(GuardedServer(lambda _: b'{"username":"alice"}'))
    settings = f"npmRegistryServer: {server.url}\nunsafeHttpWhitelist: [127.0.0.1]\nenableTelemetry: false\n"
    (trial.home / ".yarnrc.yml").write_text(settings)
    trial.place.write("package.json", "{}")
    trial.place.write("yarn.lock", "")
    trial.store(SERVICE, "npm:mine")
    reference = f"fw://{SERVICE}/npm:mine"
    return lambda stored: trial.run("npm", "whoami", by_run=stored, YARN_NPM_AUTH_TOKEN=reference if stored else SECRET)


def pip(trial: Trial) -> Ask:
    url = trial.index().url.replace("//", f"//alice:{SECRET}@")
    trial.place.write("pip.conf", f"[global]\nindex-url = {url}\n")
    words = ("download", "--no-deps", "--no-input", "--disable-pip-version-check", "--retries", "0", "-d")
    env = trial.place.helpers.env
    env["PATH"] = f"{Path(trial.words[0]).parent}:{env['PATH']}"  # `integrate` asks the pip of the path
    rooms = count()

    def ask(_: bool) -> str:
        room = f"got-{next(rooms)}"
        return trial.run(*words, room, PACKAGE) + _if_there(trial, f"{room}/{WHEEL}")

    return ask


def uv(trial: Trial) -> Ask:
    url = trial.index().url.replace("//", f"//alice:{SECRET}@")
    trial.place.write("uv.toml", f'index-url = "{url}"\n')
    words = ("pip", "install", "--no-cache", "--python", sys.executable, "--target")
    return lambda stored: trial.run(*words, f"got-{stored}", PACKAGE) + _if_there(trial, f"got-{stored}/made_up*")


def _if_there(trial: Trial, pattern: str) -> str:
    return SECRET if any(trial.place.home.glob(pattern)) else ""


_BACKEND = {
    "PYTHON_KEYRING_BACKEND": "factorywager.contrib.keyring.Keyring",
    "PYTHONPATH": str(Path(factorywager.__file__).parents[1]),
}


def twine(trial: Trial) -> Ask:
    index = trial.index()
    trial.store(index.upload_url, "alice")
    file = trial.place.home / WHEEL
    file.write_bytes(wheel())
    words = (
        "upload",
        "--non-interactive",
        "--disable-progress-bar",
        "--repository-url",
        index.upload_url,
        "-u",
        "alice",
    )
    return _uploads(trial, index, (*words, str(file)))


def poetry(trial: Trial) -> Ask:
    index = trial.index()
    trial.store("poetry-repository-mine", "alice")  # as `poetry config http-basic.mine alice` does
    project = '[tool.poetry]\nname = "made-up-package"\nversion = "1.0"\ndescription = ""\nauthors = []\n'
    trial.place.write("pyproject.toml", project)
    settings = f'[repositories.mine]\nurl = "{index.upload_url}"\n'
    trial.place.write("poetry/config.toml", settings)
    trial.place.write("poetry/auth.toml", '[http-basic.mine]\nusername = "alice"\n')
    trial.place.write(f"dist/{WHEEL}", "")
    (trial.place.home / "dist" / WHEEL).write_bytes(wheel())
    words = ("publish", "--no-interaction", "--repository", "mine")
    return _uploads(trial, index, words, POETRY_CONFIG_DIR=str(trial.place.home / "poetry"))


def _uploads(trial: Trial, index: Index, words: Sequence[str], **env: str) -> Ask:
    def ask(stored: bool) -> str:
        before = index.uploads
        said = trial.run(*words, *(() if stored else ("--username", "alice", "--password", SECRET)), **_BACKEND, **env)
        return said.replace(SECRET, "") + SECRET * (index.uploads - before)

    return ask


def _served(*words: str) -> Callable[[Trial], Ask]:
    """For readers of ``.env``; the words print the variable A of it."""

    def plant(trial: Trial) -> Ask:
        trial.place.write("factorywager.toml", '[project]\nname = "com.example.p"\n[secrets.A]\n')
        trial.store("com.example.p", "a")
        path = trial.place.write(".env", f"A={SECRET}\n")

        def ask(stored: bool) -> str:
            if not stored:
                return trial.run(*words)
            path.unlink(missing_ok=True)
            serving = subprocess.Popen(
                ["factorywager", "env-file", ".env", "--link"],
                cwd=trial.place.home,
                env=trial.place.helpers.env,
                stderr=subprocess.PIPE,
                text=True,
            )
            assert serving.stderr is not None
            begun = serving.stderr.readline()
            said = trial.run(*words) if "press Ctrl-C to stop" in begun else begun
            serving.terminate()
            return said + serving.communicate(timeout=60)[1]

        return ask

    return plant


python_dotenv = _served("-c", "import dotenv; print(dotenv.dotenv_values('.env').get('A'))")
dotenv = _served("-p", "require(process.env.MODULE).config(); process.env.A")
next_env = _served("-p", "require(process.env.MODULE).loadEnvConfig('.', false).combinedEnv.A")
vite = _served(
    "-e", "import(process.env.MODULE + '/dist/node/index.js').then(vite => console.log(vite.loadEnv('x', '.', '').A))"
)
