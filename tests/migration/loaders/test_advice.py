"""The advice of `import` is followed with the real Compose and PHP, and the value arrives."""

import re
import subprocess
import sys
from urllib.request import ProxyHandler, build_opener

import pytest

from harness.command_line import CommandLine
from harness.imported import Project, make_secret
from harness.loader_apps import APPS
from harness.loaders import PROBES, Probe, build_environment
from harness.parts import require

pytestmark = pytest.mark.long

MOVED = {"API_TOKEN": make_secret("API_TOKEN")}
FILES = {**APPS["dotenv"].files, ".env": f"API_TOKEN={MOVED['API_TOKEN']}\nPORT=3000\n"}
SERVICE = "services:\n  app:\n    image: app\n"


def make_compose_probe(path: str) -> Probe:
    return Probe("compose-env-file", f"{PROBES['compose'].words.split()[0]} -p probe -f {path} config --format json")


def test_the_advised_line_stops_compose_from_using_a_default_for_a_secret(command: CommandLine) -> None:
    service = f"{SERVICE}    environment:\n      API_TOKEN: "
    # The app has a loader of its own, so the secret's line gets no guard.
    project = Project(command, {**FILES, "compose.yaml": service + "${API_TOKEN:-changeme}"}, MOVED)
    assert "always start Compose with `fw run`" in project.run_import(moved=MOVED)
    dry_run = command.fw("import --dry-run")
    said = dry_run.err
    probe = make_compose_probe("compose.yaml")
    assert "value for API_TOKEN;" in said
    assert project.read(probe, through_fw=False)["API_TOKEN"] == "changeme"
    [line] = re.findall(r"top-level line `(.*)`", said)
    (project.root / "compose.yaml").write_text(f"{line}\n{service}${{API_TOKEN:-changeme}}")
    assert project.read(probe, through_fw=True) == MOVED
    words = probe.build_command(project.root, MOVED)
    forgotten = subprocess.run(words, cwd=project.root, env=command.env, capture_output=True, timeout=120, check=False)
    assert forgotten.returncode != 0
    assert b"API_TOKEN" in forgotten.stderr


PAGE = """<?php
require 'Symfony/Component/Dotenv/autoload.php';
(new Symfony\\Component\\Dotenv\\Dotenv())->loadEnv(__DIR__ . '/.env');
echo $_ENV['API_TOKEN'] ?? '';
"""


def test_the_advised_command_gives_php_s_builtin_server_the_secret(command: CommandLine) -> None:
    require("php")
    project = Project(command, {**APPS["symfony"].files, ".env": FILES[".env"], "index.php": PAGE}, MOVED)
    [advice] = re.findall(r"`fw (run .*) …`", project.run_import(moved=MOVED))
    words = [sys.executable, "-m", "factorywager", *advice.split(), "127.0.0.1:0"]
    with subprocess.Popen(words, cwd=project.root, env=command.env, stderr=subprocess.PIPE, text=True) as server:
        try:
            address = next(found[0] for line in server.stderr if (found := re.search(r"http://[\d.:]+", line)))
            with build_opener(ProxyHandler({})).open(address, timeout=120) as response:
                assert response.read().decode() == MOVED["API_TOKEN"]
        finally:
            server.terminate()


@pytest.mark.parametrize("form", ["[DEBUG]", "\n      - DEBUG", "\n      DEBUG:", "\n      DEBUG: ${DEBUG}"])
def test_compose_gets_a_profile_s_setting_with_or_without_an_environment_entry(command: CommandLine, form: str) -> None:
    service = f"{SERVICE}    env_file: .env\n"
    files = {".env": FILES[".env"] + "DEBUG=1\n", ".env.production": "API_TOKEN=k3Jd8sLq0Zx7Vb2\nDEBUG=0\n"}
    project = Project(command, {**FILES, **files, "compose.yaml": service}, MOVED)
    project.run_import(".env", ".env.production", moved=MOVED)
    words = make_compose_probe("compose.yaml").build_command(project.root, ["DEBUG"])

    def start(*options: str) -> tuple[str, str]:
        done = command.fw("run", *options, "--", *words, env=build_environment())
        return done.json()["services"]["app"]["environment"]["DEBUG"], done.err

    assert [start("--profile", "production")[0], start()] == ["0", ("1", "")]
    (project.root / "compose.yaml").write_text(f"{service}    environment: {form}\n")
    assert [start("--profile", "production"), start()] == [("0", ""), ("1", "")]
    assert "warning" not in command.fw("check --profile production").err
