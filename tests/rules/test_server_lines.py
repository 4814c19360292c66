"""A server is asked for the lines of its profile's secrets, and for no others."""

import re
import sys

import pytest

from harness.loaders import require_compose

from .situations import write_project
from .team_offer import commit
from .user import User

pytestmark = pytest.mark.external

_FILES = {
    ".gitignore": ".env\n.env.production\n",
    ".env": "API_KEY=dev-5Hd1cV82nPq6Tz\nSESSION_SECRET=dev-Xk29fLq7Bn4Rw8\n",
    ".env.production": "API_KEY=live-9Sd4cX15kLm4Wq\n",
    "turbo.json": '{"tasks": {"dev": {}}}',
    "package.json": '{"workspaces": ["apps/*"], "devDependencies": {"turbo": "2.11.0"}}',
    "apps/web/package.json": '{"name": "web", "scripts": {"dev": "dotenv -e ../../.env -- node app.js"}}',
}


_COMPOSE_FILES = {
    ".gitignore": ".env\n",
    ".env": _FILES[".env"] + "HOST=localhost\n",
    ".env.production": _FILES[".env.production"] + "HOST=live\n",
    "compose.yaml": "services:\n  web:\n    image: shop\n    env_file: .env\n",
}


def _clone_on_server(tmp_path, files):
    alice, server = User(tmp_path / "alice"), User(tmp_path / "server")
    write_project(alice, alice.home / "shop", files)
    alice.fw("import .env .env.production")
    for line in ("team init alice", "team push API_KEY SESSION_SECRET", "team push API_KEY --profile production"):
        alice.fw(line)
    alice.fw("team add server", server.fw("team key").text.strip())
    commit(alice)
    server.shell(f"git clone -q {alice.directory} shop")
    server.directory = server.home / "shop"
    return server


@pytest.mark.parametrize("files", [{}, {"Makefile": "include .env\n"}])
def test_a_servers_container_gets_a_setting_that_its_dotenv_lacks(tmp_path, files):
    server = _clone_on_server(tmp_path, {**_COMPOSE_FILES, **files})
    server.fw("setup --profile production")
    with (server.directory / ".env.production").open("a") as file:
        file.write("REGION=eu\n")

    config = server.fw(f"run --profile production -- {require_compose()} config --format json").json()
    variables = config["services"]["web"]["environment"]
    assert (variables["REGION"], variables["HOST"]) == ("eu", "live")


def test_compose_starts_a_servers_container_whose_app_loads_the_profiles_file(tmp_path):
    server = _clone_on_server(tmp_path, {**_COMPOSE_FILES, "package.json": '{"dependencies": {"next": "16"}}'})
    server.fw("setup --profile production")
    docker = server.directory / "docker"
    docker.write_text("#!/bin/sh\n")
    docker.chmod(0o755)
    server.fw("run --profile production -- ./docker compose up")


def test_a_server_is_not_told_to_link_a_secret_that_only_development_has(tmp_path):
    server = _clone_on_server(tmp_path, _FILES)
    assert "warning" not in server.fw("setup --profile production").err
    assert server.fw("run --profile production -- true").err == ""

    # Where the profile may have the value, it does need a line.
    assert "Turborepo does not get SESSION_SECRET" in server.fw("run --profile default,production -- true").err


_PARSING_APP = "from dotenv import dotenv_values\nprint(dotenv_values('.env').get('API_KEY'))\n"


@pytest.mark.parametrize(("options", "value"), [("--profile production", "live-"), ("", "dev-")])
def test_a_clone_without_the_file_that_its_app_reads_is_told_to_set_up(tmp_path, options, value):
    files = {name: text for name, text in _FILES.items() if name.startswith(".")}
    server = _clone_on_server(tmp_path, {**files, "app.py": _PARSING_APP})
    warnings = " ".join(server.fw(f"run {options} --", sys.executable, "app.py").err.split())
    assert re.search(r"dotenv_values [^;]*API_KEY[^;]*; run `fw setup", warnings)
    assert "API_KEY" not in server.fw("run -- echo test").err

    server.fw(f"setup {options}")
    started = server.fw(f"run {options} --", sys.executable, "app.py")
    assert started.text.startswith(value)
    assert "API_KEY" not in started.err


@pytest.mark.parametrize(("imported", "expected"), [(".env.production", "8080"), (".env.development", "")])
def test_setup_with_a_profile_copies_only_the_example_of_that_profiles_own_file(tmp_path, imported, expected):
    alice, bob = User(tmp_path / "alice"), User(tmp_path / "bob")
    files = {
        ".gitignore": f"{imported}\n",
        imported: "API_KEY=live-9Sd4cX15kLm4Wq\nDB_PASSWORD=live-4Hw8kD62mZs9Qa\nPORT=8080\n",
        f"{imported}.example": "API_KEY=\nDB_PASSWORD=\nPORT=8080\n",
        "factorywager.toml": '[project]\nname = "shop"\nservice = "com.example.shop"\n[profiles.production]\n',
    }
    write_project(alice, alice.home / "shop", files)
    alice.fw(f"import {imported}")
    commit(alice)
    bob.shell(f"git clone -q {alice.directory} shop")
    bob.directory = bob.home / "shop"

    bob.fw("setup API_KEY --profile production", stdin="live-2Bq7nT48vXe1Zk")
    bob.fw("setup DB_PASSWORD --profile production", stdin="live-6Jc3rY95tNb2Lp")
    assert not any("DB_PASSWORD=\n" in path.read_text() for path in bob.directory.glob(".env.production"))
    shown = bob.fw("run --profile production -- sh -c", "echo $API_KEY $PORT")
    assert shown.text.split() == ["live-2Bq7nT48vXe1Zk", *expected.split()]


def test_serverless_does_not_deploy_functions_without_a_secret(tmp_path):
    files = {name: text for name, text in _FILES.items() if name.startswith(".")}
    server = _clone_on_server(tmp_path, {**files, "serverless.yml": "plugins: [serverless-dotenv-plugin]\n"})
    program = server.directory / "serverless"  # the real one needs an account
    program.write_text("#!/bin/sh\n")
    program.chmod(0o755)

    refused = server.fw("run --profile production -- ./serverless deploy", status=12).err
    assert "the functions would not get API_KEY" in refused
    assert "fw setup --profile production" in refused
    for arguments in ("logs", "deploy --help", "deploy --config=other.yml"):
        server.fw(f"run --profile production -- ./serverless {arguments}")

    server.fw("setup --profile production")
    assert "API_KEY" not in server.fw("run --profile production -- ./serverless deploy").err


_URL = "DATABASE_URL=postgres://app:${API_KEY}@${DB_HOST}/shop\n"


@pytest.mark.parametrize(
    ("line", "status"),
    [(_URL.replace("${DB_HOST}", "live"), 22), ("DB_HOST=live\n", 22), (_URL, 0), ("PORT=80\n", 0)],
)
def test_a_push_names_a_secret_that_a_server_would_build_from_developments_line(tmp_path, line, status):
    alice = User(tmp_path / "alice")
    files = {
        ".gitignore": ".env\n*.local\n",
        ".env": f"API_KEY=dev-5Hd1cV82nPq6Tz\nDB_HOST=localhost\n{_URL}",
        ".env.production.local": _FILES[".env.production"] + line,
    }
    write_project(alice, alice.home / "shop", files)
    for command in ("import .env .env.production.local", "team init alice", "allow --profile production"):
        alice.fw(command)
    pushed = alice.fw("team push --yes --profile production", status=status)
    assert ("skipped DATABASE_URL" in pushed.err) == bool(status)

    local = alice.directory / ".env.production.local"
    local.write_text(local.read_text().replace(line, ""))
    (alice.directory / ".env.production").write_text(line)
    assert "skipped" not in alice.fw("team push --yes --profile production").err

    local.write_text(local.read_text() + line.replace("live", "tunnel"))
    assert "skipped" not in alice.fw("team push --yes --profile production").err
