"""The examples of docs/guides/containers.md, with the real Docker CLI and Compose. The Docker engine is a mock."""

from __future__ import annotations

import json
import re
import shlex
import socketserver
import tempfile
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from typing import Any

import pytest

from formats.compose import INSTALL, PROGRAM
from harness.command_line import CommandLine
from harness.parts import require

pytestmark = pytest.mark.long

PAGE = (Path(__file__).parents[3] / "docs/guides/containers.md").read_text()
TOKEN = "example-token-$with spaces"


def _find_block(language: str, containing: str) -> str:
    (block,) = [each for each in re.findall(rf"^```{language}\n(.*?)^```", PAGE, re.M | re.S) if containing in each]
    return str(block)


@pytest.fixture
def project(command: CommandLine) -> CommandLine:
    (command.directory / "factorywager.toml").write_text('[project]\nname = "shop"\n[secrets]\nAPI_TOKEN = {}\n')
    assert command("set", "API_TOKEN", stdin=TOKEN.encode()).status == 0
    return command


@pytest.fixture
def created(command: CommandLine) -> Iterator[list[dict[str, Any]]]:
    """The containers that the Docker CLI asks for. The mock engine records each request, then rejects it."""
    require("docker")
    requests: list[dict[str, Any]] = []

    class Engine(BaseHTTPRequestHandler):
        def do_HEAD(self) -> None:
            self.wfile.write(b"HTTP/1.0 200 OK\r\nApi-Version: 1.44\r\nContent-Length: 0\r\n\r\n")

        def do_POST(self) -> None:
            requests.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
            self.wfile.write(b"HTTP/1.0 500 Mock\r\nContent-Length: 0\r\n\r\n")

    # tmp_path can be too long for a socket's address
    with tempfile.TemporaryDirectory() as short, socketserver.UnixStreamServer(f"{short}/engine", Engine) as server:
        command.env["DOCKER_HOST"] = f"unix://{short}/engine"
        command.env.pop("DOCKER_CONTEXT", None)
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        yield requests
        server.shutdown()
        thread.join()


@pytest.fixture
def compose() -> str:
    if not PROGRAM.exists():
        pytest.skip(f"needs docker compose: run `{INSTALL}`")
    return str(PROGRAM)


def test_docker_run_gets_the_secret(project: CommandLine, created: list[dict[str, Any]]) -> None:
    project.shell(_find_block("sh", "-e API_TOKEN"))
    assert [each["Env"] for each in created] == [[f"API_TOKEN={TOKEN}"]]


def test_docker_run_gets_a_secret_that_another_file_sets(command: CommandLine, created: list[dict[str, Any]]) -> None:
    """With the guide's command, and with the one in the warning of `import`."""
    files = {
        ".env": "API_TOKEN=example-token-17-aZ93kQ\nPORT=3000\n",
        ".env.test": "API_TOKEN=\n",
        "package.json": '{"dependencies": {"dotenv": "16"}}',
        "README.md": "docker run --env-file .env my-app\n",
    }
    for name, text in files.items():
        (command.directory / name).write_text(text)
    [advice] = re.findall(r"`(fw run .*) …`", command("import").err)
    command.shell(_find_block("sh", "-e API_TOKEN"))
    command.shell(f"{advice} --env-file .env my-app")
    from_guide, from_warning = (dict(each.split("=") for each in container["Env"]) for container in created)
    assert from_guide == {"API_TOKEN": "example-token-17-aZ93kQ"}
    assert from_warning == {**from_guide, "PORT": "3000"}


def test_compose_gets_the_secret(project: CommandLine, compose: str) -> None:
    (project.directory / "compose.yaml").write_text(_find_block("yaml", "UPSTREAM_TOKEN"))
    services = json.loads(project("run", "--", compose, "config", "--format", "json").out)["services"]
    escaped = TOKEN.replace("$", "$$")  # `config` prints a file that Compose can read again
    assert services["app"]["environment"] == {"API_TOKEN": escaped}
    assert services["worker"]["environment"] == {"UPSTREAM_TOKEN": escaped}
    masked = project("run", "--mask", "--", compose, "config").out.decode()
    assert "[masked:API_TOKEN]" in masked
    assert "example-token" not in masked
    forgotten = project.shell(f"{shlex.quote(compose)} config")
    assert forgotten.status != 0
    assert "start Compose with fw run" in forgotten.err


def test_env_file_keeps_working_after_an_import(command: CommandLine, compose: str) -> None:
    (command.directory / ".env").write_text("API_TOKEN=example-token-17-aZ93kQ\n")
    (command.directory / "compose.yaml").write_text("services:\n  app:\n    image: my-app\n    env_file: .env\n")
    assert command("import").status == 0
    assert "example-token" not in (command.directory / ".env").read_text()
    config = json.loads(command("run", "--", compose, "config", "--format", "json").out)
    assert config["services"]["app"]["environment"] == {"API_TOKEN": "example-token-17-aZ93kQ"}


def test_a_compose_secret_is_not_in_the_environment(project: CommandLine, compose: str) -> None:
    (project.directory / "compose.yaml").write_text(_find_block("yaml", "api_token"))
    config = json.loads(project("run", "--", compose, "config", "--format", "json").out)
    assert config["secrets"]["api_token"]["environment"] == "API_TOKEN"
    assert [each["source"] for each in config["services"]["app"]["secrets"]] == ["api_token"]
    assert "environment" not in config["services"]["app"]


def test_a_vault_on_a_volume_outlives_the_container(command: CommandLine, created: list[dict[str, Any]]) -> None:
    """Each container is imitated by an empty home directory, and the volume by a directory with Docker's mode."""
    command.shell(_find_block("sh", "fw-data").replace(" -it ", " "))  # the test has no terminal
    (container,) = created
    assert container["HostConfig"]["Binds"] == ["fw-data:/data"]
    volume = command.directory / "volume"
    volume.mkdir()
    volume.chmod(0o755)
    variables = dict(each.replace("/data", str(volume)).split("=") for each in container["Env"])
    first, second = (
        {**variables, "HOME": str(home), "XDG_DATA_HOME": str(home), "XDG_STATE_HOME": str(home)}
        for home in (command.directory / "first", command.directory / "second")
    )
    assert command("set", "token", stdin=TOKEN.encode(), env=first).status == 0
    assert command("get", "token", env=second).out.decode().rstrip("\n") == TOKEN
