"""A Compose command gives its containers the profile's values, and ``.env`` stays as it is."""

import json
import os
import subprocess

import pytest

from factorywager.errors import ConflictError
from factorywager.project.dotenv import compose_override
from factorywager.project.dotenv.preload import COMPOSE_SHIMS_VARIABLE
from harness.conda import install_programs
from harness.loaders import require_compose

from .checkout import PRODUCTION, Checkout

LOADERS = "dotenv compose compose-env-file"
FILES = {
    ".env": "HOST=local\nNOTE=local\nPORT=3000",
    ".env.production": "HOST=live\nNOTE=\nPORT=80\nONLY=live",
    "later.env": "HOST=later",
    "base/common.yaml": "services:\n  base: {image: a, env_file: ../.env}",
    "compose.yaml": """\
x-shared: &shared {image: a, env_file: .env}
services:
  app: {<<: *shared, ports: ['${PORT}:3000']}
  own: {<<: *shared, environment: {HOST: db}}
  later: {image: a, env_file: [.env, later.env]}
  chosen: {image: a, env_file: ['${FILE:-.env}']}
  child: {extends: {file: base/common.yaml, service: base}}
  db: {image: a}""",
    "compose.override.yaml": "services:\n  added: {image: a, env_file: .env}\n  db:\n    ports: !reset []",
}
LIVE = {"HOST": "live", "NOTE": "", "PORT": "80", "ONLY": "live"}
EXPECTED = {
    **dict.fromkeys(("chosen", "child", "added"), LIVE),
    "app": {**LIVE, "PORT": "3000"},
    "own": {**LIVE, "HOST": "db"},
    "later": {**LIVE, "HOST": "later"},
    "db": None,
}


@pytest.fixture(params=["2.22", pytest.param("latest", marks=pytest.mark.long)])
def compose(request):
    return require_compose() if request.param == "2.22" else install_programs("compose") / "docker-compose"


def read_services(program, delivered):
    environment = {"PATH": os.defpath, **delivered.environment}
    return list_environments(subprocess.check_output([program, *delivered.delivery.argv[1:]], env=environment))


def list_environments(config):
    return {name: service.get("environment") for name, service in json.loads(config)["services"].items()}


@pytest.mark.external
@pytest.mark.parametrize(
    ("start", "folder"),
    [
        ("docker-compose", ""),
        ("docker-compose -p shop", "base"),
        ("docker-compose -fcompose.yaml --file=compose.override.yaml", ""),
        ("COMPOSE_FILE=compose.yaml:compose.override.yaml docker-compose", ""),
        ("docker-compose --project-directory ..", "base"),
    ],
)
def test_each_service_that_reads_dotenv_gets_the_profile(shop: Checkout, monkeypatch, compose, start, folder) -> None:
    shop.add(FILES, LOADERS, toml=PRODUCTION)
    before = (shop.root / ".env").read_text()
    monkeypatch.chdir(shop.root / folder)
    delivered = shop.deliver(f"{start} config --format json", profiles="production", may_edit=True)
    delivered.assert_messages()
    assert read_services(compose, delivered) == EXPECTED
    assert (shop.root / ".env").read_text() == before


@pytest.mark.external
@pytest.mark.posix("a shell")
@pytest.mark.parametrize(
    ("script", "is_warned"),
    [
        ("docker-compose", False),
        ("cd base; docker-compose -f ../compose.yaml -f ../compose.override.yaml", False),
        ("docker-compose -f including.yaml", True),
    ],
)
def test_compose_gets_the_profile_below_a_script(shop: Checkout, compose, script: str, is_warned: bool) -> None:
    files = {
        "up.sh": f"! command -v podman-compose && {script} config --format json",
        "including.yaml": "include: [a.yaml]",
    }
    shop.add(FILES | files | {"a.yaml": "services: {app: {image: a, env_file: .env}}"}, LOADERS, toml=PRODUCTION)
    (shop.root / "bin").mkdir()
    (shop.root / "bin/docker-compose").symlink_to(compose)
    delivered = shop.deliver(f"PATH={shop.root}/bin /bin/sh up.sh", profiles="production")
    delivered.assert_messages()

    variables = delivered.environment
    variables |= {"PATH": f"{variables[COMPOSE_SHIMS_VARIABLE]}:{variables['PATH']}", "HOME": os.environ["HOME"]}
    done = subprocess.run(["/bin/sh", "up.sh"], env=variables, capture_output=True, check=True)
    assert (b"warning: a container may take ONLY, HOST, NOTE, PORT from .env" in done.stderr) == is_warned
    assert is_warned or list_environments(done.stdout) == EXPECTED


@pytest.mark.external
def test_each_app_s_container_gets_its_own_profile_from_the_root(shop: Checkout, compose) -> None:
    services = {app: {"image": "a", "env_file": f"{app}/.env"} for app in ("api", "web")}
    shop.add({"compose.yaml": json.dumps({"services": services})}, members=list(services), toml=PRODUCTION)
    for app in services:
        shop.add({".env": "HOST=local", ".env.production": f"HOST={app}"}, LOADERS, folder=app, toml=PRODUCTION)
    delivered = shop.deliver("docker-compose config --format json", profiles="production")
    assert read_services(compose, delivered) == {"api": {"HOST": "api"}, "web": {"HOST": "web"}}


@pytest.mark.parametrize(
    ("command", "options"),
    [
        ("docker compose up", {"profiles": ""}),
        ("docker compose down", {}),
        ("docker compose up", {"excluded": ["HOST", "NOTE", "ONLY", "PORT"]}),
        ("docker compose up", {"is_for_run": False}),
    ],
)
def test_any_other_command_stays_as_it_is(shop: Checkout, command: str, options) -> None:
    shop.add(FILES, LOADERS, toml=PRODUCTION)
    assert shop.deliver(command, **{"profiles": "production", **options}).delivery.argv == command.split()


def test_the_added_file_has_no_value(shop: Checkout) -> None:
    shop.add({**FILES, ".env.production": "KEY=made-up-secret # comment"}, LOADERS)
    argv = shop.deliver("docker compose up", profiles="production").delivery.argv
    with open(argv[-2], encoding="utf-8") as file:
        text = file.read()
    assert "KEY=${TURBO_FW_KEY_" in text
    assert "made-up" not in text


def test_a_service_with_its_own_copy_gets_the_settings_and_no_further_secret(shop: Checkout) -> None:
    compose = "services:\n  app: {image: a, volumes: ['.:/app'], environment: [KEY]}"
    production = "HOST=live\nKEY=a # comment\nOTHER=b # comment"
    shop.add({".env": "HOST=local", ".env.production": production, "compose.yaml": compose}, "dotenv")
    with open(shop.deliver("docker compose up", profiles="production").delivery.argv[-2], encoding="utf-8") as file:
        [entry] = json.load(file)["services"]["app"]["environment"]
    assert entry.startswith("HOST=")


def test_compose_is_refused_if_the_file_cannot_be_written(shop: Checkout, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(compose_override, "cache_directory", lambda: str(shop.root / "later.env"))
    shop.add(FILES, LOADERS, toml=PRODUCTION)
    with pytest.raises(ConflictError, match="app container would not get the profile's ONLY, HOST"):
        shop.deliver("docker compose up", profiles="production")
