"""The advice of `import` and the recipes of docs/guides/containers.md, with the Docker CLI and Compose on Podman."""

import json
import re
from collections.abc import Iterator, Mapping
from pathlib import Path

import pytest

from harness.engine import Engine, start_engine
from migration.importing.workshop import OTHER, SECRET, import_files, read, write

from .container_project import APP, OFFLINE, RUN, SERVICE, ContainerProject, build_image_with_fw, set_python_home

pytestmark = [pytest.mark.external, pytest.mark.xdist_group("engine")]

PAGE = (Path(__file__).parents[3] / "docs/guides/containers.md").read_text()
AWKWARD = f'{OTHER} $five "quoted" #1'
TOKEN = {".env": f"API_TOKEN={SECRET}\nMAIL=smtp\nPRICE=US$five\n"}
MOUNTING = f"{SERVICE}    volumes: ['.:/app']\n"


@pytest.fixture(scope="module")
def engine() -> Iterator[Engine]:
    with start_engine() as running:
        set_python_home(running)
        yield running


@pytest.fixture
def shop(engine: Engine, own_environment: None, monkeypatch: pytest.MonkeyPatch) -> ContainerProject:
    monkeypatch.setattr("harness.command_line._PATIENCE", 240)  # a build can take over a minute
    return ContainerProject(engine)


def read_plaintext(engine: Engine, files: Mapping[str, str]) -> list[dict[str, str]]:
    """The values in a project that keeps its plaintext."""
    plaintext = ContainerProject(engine)
    write(plaintext, files)
    plaintext.check("docker compose build")
    return plaintext.read_values()


def find_block(language: str, containing: str) -> str:
    (block,) = [each for each in re.findall(rf"^```{language}\n(.*?)^```", PAGE, re.M | re.S) if containing in each]
    return str(block).replace("    image: my-app\n", f"    image: my-app\n{OFFLINE}")


def import_listed(shop: ContainerProject, files: Mapping[str, str]) -> None:
    """Import, list the secrets that stay under `environment`, and import again."""
    shop.list_secrets(import_files(shop, files, status=20))
    import_files(shop, {})


def test_bind_mounted_app_and_its_tests_get_the_same_variables_after_following_import_advice(
    shop: ContainerProject, engine: Engine
) -> None:
    files = {**APP, "compose.yaml": MOUNTING, ".env.test": "DATABASE_URL=postgres://db/test\nMAIL=memory\n"}
    files[".env"] = f"{TOKEN['.env']}DATABASE_URL=postgres://app:{OTHER}@db/dev\n"
    advice = import_files(shop, files, status=20)
    assert " ".join(re.findall(r"(?m)^> (.*)", PAGE)) in advice
    shop.list_secrets(advice)
    [keep] = re.findall(r"would override .env.test; .*`(fw import .env --except) NAME`", advice)
    shop.check(f"{keep} DATABASE_URL")
    assert SECRET not in read(shop, ".env")
    app, tests = shop.read_values("fw run --")
    assert [app, tests] == read_plaintext(engine, files)
    assert (app["API_TOKEN"], tests["DATABASE_URL"], tests["MAIL"]) == (SECRET, "postgres://db/test", "memory")
    assert "warning" not in shop.fw("check").err
    write(shop, {".env": "MAIL=smtp\n"})  # a teammate who does not need that secret
    assert shop.read_values()[0]["API_TOKEN"] is None


def test_changed_and_newly_set_secrets_reach_a_container_that_mounts_the_project(
    shop: ContainerProject, engine: Engine
) -> None:
    files = {**APP, **TOKEN, "compose.yaml": MOUNTING}
    import_listed(shop, files)
    shop.fw("set API_TOKEN", stdin=AWKWARD)
    shop.fw("set NEW_TOKEN", stdin=OTHER)
    shop.list_secrets(shop.fw("check").err)
    files[".env"] = files[".env"].replace(SECRET, f"'{AWKWARD}'\nNEW_TOKEN={OTHER}")
    assert shop.read_values("fw run --") == read_plaintext(engine, files)


def test_a_mounted_project_gets_a_profiles_settings(shop):
    import_listed(shop, {**APP, **TOKEN, "compose.yaml": MOUNTING, ".env.test": "MAIL=memory\n"})
    import_files(shop, {".env.staging": f"API_TOKEN={OTHER}\nMAIL=relay\n"}, ".env.staging")
    start = "fw run --profile staging --"
    assert shop.shell(f"{start} true").err == ""
    _, tests = shop.read_values("fw run --")
    assert tests["MAIL"] == "memory"
    done = shop.shell(f"{start} {RUN} python app.py")
    values = json.loads(done.out)
    assert (values["API_TOKEN"], values["MAIL"]) == (OTHER, "relay")
    assert "warning:" not in done.err


def test_container_from_a_multi_stage_build_gets_the_same_variables_after_import(
    shop: ContainerProject, engine: Engine
) -> None:
    files = {**APP, **TOKEN, "compose.yaml": SERVICE.replace("image: my-app", "build: .")}
    files["Dockerfile"] = "FROM my-app AS builder\nCOPY . /src/out\nFROM my-app\nCOPY --from=builder /src/out /app\n"
    import_listed(shop, files)
    shop.check("fw run -- docker compose build")
    assert shop.read_values("fw run --") == read_plaintext(engine, files)


def test_compose_without_fw_run_fails_and_the_database_keeps_its_password(shop: ContainerProject) -> None:
    compose = SERVICE + '    env_file: .env\n    command: [redis-server, --requirepass, "${DB_PASSWORD}"]\n'
    import_files(shop, {".env": f"API_TOKEN={SECRET}\nDB_PASSWORD={OTHER}\n", "compose.yaml": compose})
    [line] = re.findall(r"top-level line `(.*)`", import_files(shop, {}, "--dry-run"))
    assert line in find_block("yaml", "x-fw")
    write(shop, {"compose.yaml": f"{line}\n{compose}"})
    shop.check("fw run -- docker compose up -d")
    for prefix in ("", "fw run --only API_TOKEN --"):
        assert "start with fw run" in shop.shell(f"{prefix} docker compose up -d", status=1).err
    pings = f"until redis-cli ping; do :; done; redis-cli -a {OTHER} ping"
    answers = shop.check(f"fw run -- docker compose exec -T app sh -c '{pings}'").split()
    assert (answers[0], answers[-1]) == ("NOAUTH", "PONG")


def test_compose_down_with_a_different_env_file_under_fw_run_keeps_the_default_projects_volume(
    shop: ContainerProject,
) -> None:
    files = {".env": f"{TOKEN['.env']}COMPOSE_PROJECT_NAME=dev\n", ".env.ci": "API_TOKEN=x\n"}
    import_files(shop, {**files, "compose.yaml": f"{SERVICE}    volumes: ['data:/data']\nvolumes:\n  data:\n"})
    shop.check("fw run -- docker compose create")
    shop.check("fw run -- docker compose --env-file .env.ci down -v")
    shop.check("export COMPOSE_ENV_FILES=.env.ci; fw run -- docker-compose down -v")
    assert "dev_data" in shop.check("docker volume ls -q")


@pytest.mark.long
def test_env_file_added_after_the_import_keeps_working(shop: ContainerProject, engine: Engine) -> None:
    import_files(shop, {**APP, **TOKEN, "compose.yaml": MOUNTING}, "--only", "API_TOKEN")
    edited = {"compose.yaml": f"{MOUNTING}    env_file: .env\n"}
    import_files(shop, edited)
    assert shop.read_values("fw run --") == read_plaintext(engine, {**APP, **TOKEN, **edited})
    assert "warning" not in shop.fw("check").err
    write(shop, {"compose.yaml": find_block("yaml", ".:/app")})
    assert shop.read_values("fw run --") == read_plaintext(engine, {**APP, **TOKEN, "compose.yaml": MOUNTING})
    assert "[masked:API_TOKEN]" in shop.check("fw run --mask -- docker compose config")


@pytest.mark.long
def test_secrets_reach_a_service_whose_compose_file_is_in_another_folder(shop: ContainerProject) -> None:
    import_listed(shop, {**APP, **TOKEN, "compose.yaml": MOUNTING})
    shop.check("mkdir docker; sed 's|.:/app|..:/app|' compose.yaml >docker/dev.yaml; rm compose.yaml")
    assert SECRET in shop.check("fw run -- docker compose -f docker/dev.yaml run --rm -T app python app.py")


@pytest.mark.long
def test_a_compose_secret_changes_when_the_container_is_recreated(shop: ContainerProject) -> None:
    compose = find_block("yaml", "api_token").replace(OFFLINE, f"{OFFLINE}    command: redis-server\n")
    import_files(shop, {**TOKEN, "compose.yaml": compose})
    show = "docker compose exec -T app sh -c 'printenv API_TOKEN; cat /run/secrets/api_token'"
    assert shop.check(f"fw run -- docker compose up -d; {show}") == SECRET
    shop.fw("set API_TOKEN", stdin=AWKWARD)
    assert shop.check(find_block("sh", "--force-recreate") + show) == AWKWARD


@pytest.mark.long
def test_suggested_docker_run_command_passes_a_secret_that_env_test_also_defines(shop: ContainerProject) -> None:
    files = {**APP, **TOKEN, ".env.test": "API_TOKEN=\n", "README.md": "docker run --env-file .env my-app\n"}
    assert "README.md (docker run)" in import_files(shop, files)
    [advice] = re.findall(r"`(fw run .*) …`", import_files(shop, {}, "--dry-run"))
    assert f"API_TOKEN={SECRET}" in shop.check(find_block("sh", "-e API_TOKEN")).split()
    assert {f"API_TOKEN={SECRET}", "MAIL=smtp"} <= set(shop.check(f"{advice} --env-file .env my-app").split())


@pytest.mark.long
def test_a_build_step_gets_a_build_secret(shop: ContainerProject) -> None:
    """With Podman's own builder, because its API has no BuildKit."""
    [step] = re.findall(r"(?s)(RUN --mount.*?) npm ci", PAGE)
    import_files(shop, {**TOKEN, "Dockerfile": f"FROM my-app\n{step} env\n"})
    build = find_block("sh", "--secret").replace("docker", "podman").replace("-t my-app", "--network none")
    assert f"API_TOKEN={SECRET}" in shop.check(build).split()
    assert "API_TOKEN=" not in shop.check("podman build --no-cache --network none .").split()


@pytest.mark.long
def test_a_vault_on_a_volume_outlives_the_container(shop: ContainerProject) -> None:
    build_image_with_fw(shop)
    start = find_block("sh", "fw-data").strip()
    shop.check(f"{start} sh -c 'printf {SECRET} | python -m factorywager set token'")
    assert shop.check(f"{start} python -m factorywager get token").strip() == SECRET
