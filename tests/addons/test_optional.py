"""The core's commands work in an installation that has no ``addons/``."""

import os
import subprocess
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path

import pytest

import factorywager
from harness.runner import Result, Runner
from harness.stores import enter_bus

pytestmark = [pytest.mark.external, pytest.mark.long, pytest.mark.smoke, pytest.mark.unmeasured]

VALUE = "Zq8vN3xK7pLw2RtY9bHc5MdF"
DOTENV = f"PORT=3000\nAUTH_SECRET={VALUE}\n"
PACKAGE = '{"name": "shop", "scripts": {"start": "node -r dotenv/config app.js"}, "dependencies": {"dotenv": "^16"}}'


class Core(Runner):
    """Runs Python with every part of the package except the add-ons, in a project's folder."""

    def __init__(self, project: Path, environment: dict[str, str]) -> None:
        self.directory = project
        self.env = environment

    def python(self, *arguments: str, stdin: bytes = b"", env: Mapping[str, str] | None = None) -> Result:
        done = subprocess.run(
            [sys.executable, *arguments],
            cwd=self.directory,
            env={**self.env, **(env or {})},
            input=stdin,
            capture_output=True,
            timeout=120,
        )
        return Result(done.returncode, done.stdout, done.stderr.decode())

    def check_output(self, arguments: Sequence[str], result: Result) -> None:
        assert "addons" not in result.err

    def _execute(self, arguments: Sequence[str], stdin: bytes, env: Mapping[str, str]) -> Result:
        return self.python("-m", "factorywager", *arguments, stdin=stdin, env=env)


@pytest.fixture(params=["vault", "secret-service"])
def core(request: pytest.FixtureRequest, tmp_path: Path) -> Core:
    package, home, project = tmp_path / "site" / "factorywager", tmp_path / "user", tmp_path / "shop"
    for folder in (package, home, project):
        folder.mkdir(parents=True)
    for part in Path(factorywager.__file__).parent.iterdir():
        if part.name != "addons":
            (package / part.name).symlink_to(part)
    environment = {
        "PATH": os.environ["PATH"],
        "HOME": str(home),
        "PYTHONPATH": str(package.parent),
        "FACTORYWAGER_STORE": request.param,
        "FACTORYWAGER_INTERACTIVE": "0",
    }
    if request.param == "secret-service":
        environment["DBUS_SESSION_BUS_ADDRESS"] = enter_bus(request.getfixturevalue).bus.address
    core = Core(project, environment)
    assert "No module named 'factorywager.addons'" in core.python("-c", "import factorywager.addons").err
    return core


def test_secret_commands_work_without_add_ons(core: Core) -> None:
    service = ("--service", "com.example.optional")
    core.fw("set", *service, "token", stdin=VALUE)
    assert core.fw("get", *service, "token").text.strip() == VALUE
    assert "token" in core.fw("list", *service).text
    core.fw("rename", *service, "token", "key")
    core.fw("copy", *service, "key", "spare")
    core.fw("delete", *service, "key")
    core.fw("purge", *service, "spare", "--yes")
    assert core.fw("list", *service, "--names").text == ""


@pytest.mark.sampled(1)
def test_project_commands_work_without_add_ons(core: Core) -> None:
    dotenv = core.directory / ".env"
    dotenv.write_text(DOTENV)
    (core.directory / "package.json").write_text(PACKAGE)
    core.fw("import --yes")
    assert VALUE not in dotenv.read_text()
    core.fw("check --code")
    assert "auth-secret" in core.fw("list").text
    assert core.fw("run -- printenv AUTH_SECRET").text == f"{VALUE}\n"
    assert core.fw("run --mask -- printenv AUTH_SECRET").text == "[masked:AUTH_SECRET]\n"
    assert VALUE in core.fw("export --secrets").text
    core.fw("import --undo")
    assert dotenv.read_text() == DOTENV
