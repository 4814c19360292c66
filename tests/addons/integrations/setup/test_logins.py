"""``docker login`` and ``cargo login`` fill the store, and their ``logout`` empties it."""

import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.parts import require
from harness.servers.guarded_server import GuardedServer
from harness.terminal import Terminal

from .conftest import Helpers
from .programs import PROGRAMS, Place, cargo, rustup_home


@pytest.fixture
def place(helpers: Helpers, tmp_path: Path) -> Place:
    (tmp_path / "work").mkdir()
    return Place(helpers, tmp_path / "work")


@pytest.fixture
def registry() -> Iterator[GuardedServer]:
    server = GuardedServer(lambda _: b"{}")
    yield server
    server.stop()


@pytest.mark.long
@pytest.mark.smoke
def test_docker_logs_in_and_out(place: Place, registry: GuardedServer) -> None:
    require("docker")
    place.helpers.install("docker-credential-factorywager", "docker")
    place.write("docker/config.json", '{"credsStore": "factorywager"}')
    host = f"127.0.0.1:{registry.port}"

    def docker(*words: str, stdin: str = "") -> None:
        done = subprocess.run(
            ["docker", *words],
            env={**place.helpers.env, "DOCKER_CONFIG": str(place.home / "docker"), "DOCKER_HOST": "unix:///nowhere"},
            input=stdin,
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )
        assert done.returncode == 0, done.stderr
        assert "error: " not in done.stderr, done.stderr

    docker("login", "-u", "alice@example.com", "--password-stdin", host, stdin="<one>&\n")
    assert place.helpers.names() == [f"docker:alice%40example.com@{host}"]
    assert place.helpers.get(f"docker:alice%40example.com@{host}") == "<one>&"
    docker("login", "-u", "bob", "--password-stdin", host, stdin="two\n")
    assert place.helpers.names() == [f"docker:bob@{host}"]  # a registry has one login
    docker("login", "-u", "bob", "--password-stdin", host, stdin="two\n")
    assert place.helpers.versions(f"docker:bob@{host}") == 1
    done = place.helpers.command.fw("helper docker list")
    assert done.text == f'{{"{host}": "bob"}}\n'
    docker("logout", host)
    assert place.helpers.names() == []


@pytest.mark.long
@pytest.mark.smoke
def test_cargo_logs_in_and_out(place: Place, tmp_path: Path) -> None:
    require("cargo")
    server = PROGRAMS["cargo"].serve(tmp_path)
    name = f"cargo:sparse+{server.url}/index/"
    try:
        assert "error" not in cargo(place, server, "login", "--registry", "private", "made-up")
        assert place.helpers.get(name) == "made-up"
        assert "error" not in cargo(place, server, "logout", "--registry", "private")
        assert place.helpers.get(name) is None
        assert "not currently logged in" in cargo(place, server, "logout", "--registry", "private")
    finally:
        server.stop()


@pytest.mark.external
def test_cargo_login_asks_for_the_token_at_a_terminal(place: Place, tmp_path: Path) -> None:
    require("cargo")
    server = PROGRAMS["cargo"].serve(tmp_path)
    try:
        cargo(place, server, "--version")  # writes the configuration
        env = {
            **place.helpers.env,
            "CARGO_HOME": str(place.home / "cargo"),
            "RUSTUP_HOME": rustup_home(),
            "FACTORYWAGER_INTERACTIVE": "1",
        }
        program = str(shutil.which("cargo"))
        terminal = Terminal([program, "login", "--registry", "private"], env=env, directory=tmp_path)
        terminal.expect("Token from http://127.0.0.1/me: ")
        terminal.type("made-up\n")
        assert terminal.end() == 0, terminal.screen
        assert place.helpers.get(f"cargo:sparse+{server.url}/index/") == "made-up"
        assert "made-up" not in terminal.screen
    finally:
        server.stop()
