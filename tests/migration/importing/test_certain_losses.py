"""A secret that some start would certainly lose stays, whichever start is the usual one."""

import pytest

from .in_process import ImportProject
from .workshop import OTHER, SECRET, read, write

pytestmark = pytest.mark.external

_APP = {
    ".env": f"API_TOKEN={SECRET}\n",
    "package.json": '{"scripts": {"dev": "node app.js"}, "dependencies": {"dotenv": "18"}}',
    "app.js": "require('dotenv').config()",
}
_MOUNTED = "services:\n  web:\n    build: .\n    volumes: ['.:/app']\n"
_RAW = "services:\n  web:\n    image: a\n    env_file: [{path: .env, format: raw}]\n"
_LISTED = "    environment: [API_TOKEN]\n"
_RUN = "up:\n\tdocker run --env-file .env {}app\n"

# The files with which a start loses the secret, and the edit that its message advises.
_STARTS = {
    "mount": ({"compose.yaml": _MOUNTED}, {"compose.yaml": _MOUNTED + _LISTED}),
    "raw": ({"compose.yaml": _RAW}, {"compose.yaml": _RAW + _LISTED}),
    "docker run": ({"Makefile": _RUN.format("")}, {"Makefile": _RUN.format("-e API_TOKEN ")}),
    "copy": (
        {"Dockerfile": 'COPY . .\nFROM scratch\nCOPY --from=0 ["/b/app", "/b/.env", "/"]'},
        {"Dockerfile": "COPY . ."},
    ),
    "sudo": ({"start.sh": "sudo node app.js"}, {"start.sh": "sudo -E node app.js"}),
}


@pytest.mark.parametrize("start", _STARTS)
def test_the_secret_moves_only_once_the_start_can_get_it(shop: ImportProject, start):
    before, after = _STARTS[start]
    write(shop, _APP | before)
    assert "API_TOKEN stays in .env" in shop.fw("import --yes", status=20).unwrapped
    assert SECRET in read(shop, ".env")

    shop.import_files(after)
    assert SECRET not in read(shop, ".env")


@pytest.mark.parametrize(
    "files",
    [
        {"compose.yaml": "services: {web: {image: 'php:apache', volumes: ['.:/var/www/html']}}"},
        {"compose.yaml": "services: {web: {image: a, env_file: .env}}", "Makefile": "up:\n\tsudo docker compose up"},
    ],
    ids=["mounted pages", "sudo with env_file"],
)
def test_a_secret_stays_for_a_service_that_takes_the_whole_file(shop: ImportProject, files):
    write(shop, _APP | files)
    assert "API_TOKEN stays in .env" in shop.fw("import --yes", status=20).unwrapped


def test_a_raw_file_that_only_compose_reads_moves_once_the_service_lists_the_secret(shop: ImportProject):
    write(shop, {"app.env": _APP[".env"], "compose.yaml": _RAW.replace(".env", "app.env")})
    assert "under the service's `environment`" in shop.fw("import app.env", status=20).unwrapped
    shop.import_files({"compose.yaml": _RAW.replace(".env", "app.env") + _LISTED}, "import app.env")
    assert SECRET not in read(shop, "app.env")


@pytest.mark.parametrize(
    "files",
    [
        {"compose.prod.yaml": _MOUNTED},
        {"compose.yaml": _MOUNTED + "    profiles: [full]\n"},
        {"README.md": "docker run --env-file .env app"},
        {"Makefile": "db:\n\tdocker run -d --env-file .env postgres:16"},
        {"Makefile": "db:\n\tsudo docker compose up -d", "compose.yaml": "services: {db: {image: postgres}}"},
        {"compose.yaml": "services: {docs: {image: mkdocs, volumes: ['.:/docs']}}"},
    ],
)
def test_a_start_that_may_never_use_this_file_keeps_nothing(shop: ImportProject, files):
    shop.import_files(_APP | files)
    assert SECRET not in read(shop, ".env")


@pytest.mark.parametrize(
    "files",
    [
        {"Makefile": "db:\n\tdocker run -d --env-file .env postgres:16"},
        {
            "Makefile": "db:\n\tsudo docker compose up -d",
            "compose.yaml": "services: {db: {image: postgres, environment: [POSTGRES_PASSWORD]}}",
        },
    ],
)
def test_a_database_keeps_its_own_password_in_the_file(shop: ImportProject, files):
    write(shop, _APP | files | {".env": f"POSTGRES_PASSWORD={OTHER}\n"})
    assert "POSTGRES_PASSWORD stays in .env" in shop.fw("import", status=20).unwrapped


@pytest.mark.parametrize(("code", "stays"), [("", False), ("env['POSTGRES_' + key]", True)])
def test_the_database_s_password_stays_only_for_an_app_that_may_read_it(shop: ImportProject, code, stays):
    database = "  db:\n    image: postgres\n    environment: [POSTGRES_PASSWORD]\n"
    files = {".env": f"POSTGRES_PASSWORD={OTHER}\n", "db.js": code, "compose.yaml": _MOUNTED + database}
    write(shop, _APP | files)
    shop.fw("import", status=20 if stays else 0)
    assert (OTHER in read(shop, ".env")) is stays


@pytest.mark.parametrize(("start", "expected"), [(', "start": "node app.js"', "npm start"), ("", "COMMAND")])
def test_a_deployment_is_not_started_with_the_development_server(shop: ImportProject, start, expected):
    shop.import_files(_APP | {"package.json": f'{{"scripts": {{"dev": "node app.js"{start}}}}}'})
    write(shop, {".env.production": f"API_TOKEN={OTHER}\n"})
    assert f"--profile production -- {expected}" in shop.fw("import .env.production").unwrapped


def test_an_import_that_moves_secrets_does_not_say_that_there_are_none(shop: ImportProject):
    files = {f"apps/{name}/package.json": "{}" for name in ("api", "web")} | {
        "package.json": '{"workspaces": ["apps/*"]}'
    }
    write(shop, files | {"apps/api/.env": _APP[".env"], "apps/web/.env": "API_TOKEN=\n"})
    assert "No secrets to move" not in shop.fw("import").unwrapped
