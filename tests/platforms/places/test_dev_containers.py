"""The advice of `import`, with the dev container CLI on Podman: everyone keeps their plaintext values."""

import getpass
import json
import re
import subprocess
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from factorywager.cli.statuses import EXIT_FOUND
from harness.engine import Engine, start_engine
from harness.parts import require
from harness.shell import Shell
from migration.importing.workshop import OTHER, SECRET, import_files, read, write

from .container_project import APP, SERVICE, ContainerProject, build_image_with_fw, set_python_home

pytestmark = [pytest.mark.external, pytest.mark.long, pytest.mark.xdist_group("engine"), pytest.mark.timeout(900)]

CLI = Path(__file__).parents[2] / "harness/peers/node_modules/@devcontainers/cli/devcontainer.js"
OFFLINE = "--net" if getpass.getuser() == "root" else "--net --map-current-user"
CONFIG = ".devcontainer/devcontainer.json"
COMPOSE = ".devcontainer/compose.yaml"
DOTENV = f"API_TOKEN={SECRET}\nDATABASE_URL=postgres://app:{OTHER}@db/dev\nMAIL=smtp\n"
IMAGE = {"image": "my-app", "runArgs": ["--network=none", "--stop-signal=KILL"]}
ENV_FILE = {**IMAGE, "runArgs": [*IMAGE["runArgs"], "--env-file", ".env"]}
COMPOSED = {"dockerComposeFile": "compose.yaml", "service": "app", "workspaceFolder": "/app", "overrideCommand": True}
MOUNTING = f"{SERVICE}    volumes: ['..:/app']\n"
SETUPS = {
    "image": (IMAGE, APP),
    "env-file": (ENV_FILE, {"app.py": re.sub(r".*dotenv.*\n", "", APP["app.py"]), "conftest.py": "import app\n"}),
    "compose-env-file": (COMPOSED, {**APP, COMPOSE: f"{MOUNTING}    env_file: ../.env\n"}),
    "compose-mount": (COMPOSED, {**APP, COMPOSE: MOUNTING}),
}


class Workspace(ContainerProject):
    """A project with a dev container. The CLI has no network."""

    def __init__(self, engine: Engine, config: dict, temporary: Path) -> None:
        super().__init__(engine)
        self.cli = f"env TMPDIR={temporary} unshare {OFFLINE} {require('node')[0]} {CLI}"
        self._manifest = temporary / f"devcontainercli-{getpass.getuser()}/control-manifest.json"
        self._manifest.parent.mkdir(exist_ok=True)
        write(self, {CONFIG: json.dumps({**config, "updateRemoteUserUID": False, "userEnvProbe": "none"})})

    def open(self, prefix: str = "", option: str = "") -> None:
        self._manifest.write_text('{"disallowedFeatures": [], "featureAdvisories": []}')  # or the CLI downloads it
        self.check(f"{prefix} {self.cli} up --workspace-folder . {option}")

    def rebuild(self, prefix: str = "") -> None:
        self.open(prefix, "--remove-existing-container")

    def format_exec(self, line: str) -> str:
        return f"{self.cli} exec --workspace-folder . sh -c '{line}'"

    def run_app_and_tests(self) -> str:
        return self.check(self.format_exec("python app.py; python conftest.py"))

    def expand_list(self, output: str) -> str:
        """Return an import's warnings. If it only lists some, they are those of the command that it names."""
        listed = re.search(r"`(fw import --dry-run)` says what to do", output)
        return self.check(f"{listed[1]} 2>&1") if listed else output

    def follow_import(self) -> str:
        """Import, do what the warnings say, and return the prefix for a rebuild."""
        # With `--env-file`, the secrets stay in the file until `runArgs` passes them.
        has_env_file = "--env-file" in read(self, CONFIG)
        advice = self.expand_list(self.fw("import", status=EXIT_FOUND if has_env_file else 0).err)
        for keep, undo in re.findall(r"`(fw import --except .*?)`, after `(.*?)`", advice):
            advice = self.expand_list(self.check(f"{undo} && {keep} 2>&1"))
        if "`environment`" in advice:
            self.list_secrets(advice, COMPOSE)
        config = json.loads(read(self, CONFIG))
        for names in re.findall(r"([A-Z_]{2,}(?:, \w+)*)(?:;| stay).*`runArgs`", advice):
            config["runArgs"] += [word for name in names.split(", ") for word in ("-e", name)]
        write(self, {CONFIG: json.dumps(config)})
        if "`fw import` again" in advice:
            advice = self.expand_list(import_files(self, {}))
        assert ":?" not in advice
        [prefix] = re.findall(r"`(fw run [^`]*) code \.`", advice)
        return prefix


@pytest.fixture(scope="module")
def engine() -> Iterator[Engine]:
    with start_engine() as running:
        set_python_home(running)
        folder = running.make_folder()
        # The CLI runs its commands as "root", a name that the engine's image lacks.
        (folder / "passwd").write_text("root:x:0:0::/root:/bin/sh\n")
        (folder / "Dockerfile").write_text("FROM my-app\nCOPY passwd /etc/passwd\n")
        subprocess.run(["docker", "build", "-t", "my-app", folder], env=running.env, check=True)
        yield running


@pytest.fixture(autouse=True)
def _allow_slow_builds(own_environment, monkeypatch):
    monkeypatch.setattr("harness.command_line._PATIENCE", 240)


@pytest.mark.parametrize(("config", "files"), SETUPS.values(), ids=SETUPS)
def test_dev_container_gets_the_same_values_after_import_and_undo(engine, tmp_path, config, files):
    files = {**files, ".env": DOTENV, ".env.test": "DATABASE_URL=postgres://db/test\n"}
    user = Workspace(engine, config, tmp_path)
    write(user, files)
    user.open()
    before = user.run_app_and_tests()
    assert SECRET in before

    user.rebuild(user.follow_import())
    assert SECRET not in read(user, ".env")
    user.check("docker stop -t 0 $(docker ps -q)")
    user.open()
    assert user.run_app_and_tests() == before
    assert "container" not in user.fw("check").err

    teammate = Workspace(engine, config, tmp_path)
    write(teammate, {name: read(user, name) for name in (*files, CONFIG)} | {".env": DOTENV.replace(SECRET, "own")})
    teammate.open()
    assert teammate.run_app_and_tests() == before.replace(SECRET, "own")

    user.check("fw import --undo")
    user.rebuild()
    assert user.run_app_and_tests() == before


def test_import_in_a_dev_container_leaves_the_secrets_unless_the_vault_is_on_a_volume(engine, tmp_path):
    build_image_with_fw(ContainerProject(engine))
    mounts = {"workspaceMount": "source=work,target=/app,type=volume", "mounts": ["source=fw,target=/data,type=volume"]}
    user = Workspace(engine, {**IMAGE, **mounts, "image": "my-dev-image", "workspaceFolder": "/app"}, tmp_path)
    user.open()
    user.check(user.format_exec(f"echo API_TOKEN={SECRET} >.env"))
    with closing(Shell(user.env, user.directory)) as shell:
        line = "docker exec -it -w /app $(docker ps -lq) python -m factorywager import"
        assert "would delete the vault" in " ".join(shell.type(line).text.split())
    assert SECRET in user.check(user.format_exec("cat .env"))

    fw = "FACTORYWAGER_HOME=/data/vault python -m factorywager"
    assert "delete the vault" not in user.check(user.format_exec(f"{fw} import 2>&1"))
    user.rebuild()
    assert user.check(user.format_exec(f"cat .env; {fw} run -- env")).count(SECRET) == 1
