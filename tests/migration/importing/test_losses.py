"""The import leaves a secret that it would lose or leak, and moves it once the cause is gone or ``--only`` names it."""

from typing import NamedTuple

import pytest

from .in_process import ImportProject
from .workshop import DJANGO, NEXT, OTHER, SECRET, read, write

pytestmark = pytest.mark.external

DOTENV = f"PORT=3000\nAPI_KEY={SECRET}\n"
EXPORT = "export $(grep -v '^#' .env | xargs)\n./serve\n"
COMPOSE = "services:\n  db:\n    image: postgres\n  app:\n    build: .\n    volumes: ['.:/app']\n"
VIPER = """\
package main
import "github.com/spf13/viper"
func main() {
 viper.SetConfigFile(".env")
 viper.ReadInConfig()
 viper.Unmarshal(&env)
}
"""
GO = {"go.mod": "module shop\nrequire github.com/spf13/viper v1.19.0\n", "main.go": VIPER}
DECOUPLE = {"requirements.txt": "python-decouple\n", "app.py": "from decouple import config\nconfig('API_KEY', '')\n"}


class Loss(NamedTuple):
    files: dict[str, str]
    reason: str
    remedy: dict[str, str]
    file: str = ".env"


LOSSES = {
    "bare export": Loss(
        {".env": f"API_KEY={SECRET}\n", "start.sh": EXPORT},
        "would be a bare `export`",
        {"start.sh": EXPORT.replace("export", "export PATH")},
    ),
    "exported reference": Loss(
        {**NEXT, ".env": DOTENV, ".env.test": "API_KEY=test\n", "start.sh": EXPORT},
        "would export the text ${FW_…}",
        {"start.sh": "set -a; . ./.env; set +a\n./serve\n"},
    ),
    "placeholder": Loss(
        {**DJANGO, ".env": DOTENV, ".env.test": "API_KEY=test\n", "start.sh": "API_KEY=changeme\nset -a\n. ./.env\n"},
        "start.sh sets it before it loads .env",
        {"start.sh": "set -a\n. ./.env\n"},
    ),
    "react-native-config": Loss(
        {".env": DOTENV, "package.json": '{"dependencies": {"react-native-config": "1"}}'},
        "reads only the file",
        {"package.json": "{}"},
    ),
    "firebase": Loss(
        {".env": DOTENV, "firebase.json": '{"functions": [{"source": "."}]}'},
        "`firebase deploy` (firebase.json) reads only the file",
        {"firebase.json": '{"hosting": {}}'},
    ),
    "bundler": Loss(
        {".env": DOTENV, "vite.config.js": "export default { define: { 'process.env': process.env } }\n"},
        "copies the whole environment into the bundle",
        {"vite.config.js": "export default {}\n"},
    ),
    "mounted file": Loss(
        {**DJANGO, ".env": f"{DOTENV}DB_HOST=db\n", "compose.yaml": COMPOSE},
        "compose.yaml (app): the container has its own copy",
        {"compose.yaml": f"{COMPOSE}    environment: [API_KEY]\n"},
    ),
    "mounted file that wins": Loss(
        {**GO, ".env": f"{DOTENV}DB_HOST=db\n", "compose.yaml": f"{COMPOSE}    env_file: .env\n"},
        "main.go prefers its own copy",
        {"main.go": VIPER.replace(" viper.Read", " viper.AutomaticEnv()\n viper.Read")},
    ),
    "unread file": Loss(
        {**DECOUPLE, ".env": "PORT=3000\n", ".env.local": f"API_KEY={SECRET}\n"},
        "python-decouple reads only .env",
        {".env": DOTENV, ".env.local": ""},
        ".env.local",
    ),
}
each_loss = pytest.mark.parametrize("loss", LOSSES.values(), ids=LOSSES.keys())


@each_loss
def test_a_secret_stays_until_the_cause_is_gone(shop: ImportProject, loss: Loss) -> None:
    write(shop, loss.files)
    for command in ("import --dry-run", "import"):
        output = shop.fw(command, status=20).unwrapped
        assert f"API_KEY stays in {loss.file}: " in output
        assert loss.reason in output
    assert shop.read_files() == loss.files

    write(shop, loss.remedy)
    assert "stays" not in shop.fw("import").unwrapped
    assert shop.read_store() == {"api-key": SECRET}


@each_loss
def test_only_moves_it_anyway(shop: ImportProject, loss: Loss) -> None:
    shop.import_files(loss.files, f"import {loss.file} --only API_KEY")
    assert shop.read_store() == {"api-key": SECRET}


def test_one_line_is_enough_for_an_export_and_every_command_agrees(shop: ImportProject) -> None:
    write(shop, {".env": f"DB_PASSWORD=hunter2-local\nAPI_KEY={SECRET}\nMAIL_TOKEN={OTHER}\n", "start.sh": EXPORT})
    for _ in range(2):
        assert "DB_PASSWORD stays in .env" in shop.fw("import", status=20).unwrapped
        assert shop.read_store() == {"api-key": SECRET, "mail-token": OTHER}
    for command in ("check", "check --offline", "status"):
        output = shop.fw(command).unwrapped
        assert "DB_PASSWORD in plaintext, which `fw import` leaves: without it" in output
        assert "; run `fw import" not in output

    shop.fw("import .env --except DB_PASSWORD")
    assert "no problems found" in shop.fw("check").unwrapped


def test_a_setting_gives_an_export_its_line(shop: ImportProject) -> None:
    shop.import_files({".env": DOTENV, "start.sh": EXPORT})
    assert SECRET not in read(shop, ".env")


@pytest.mark.parametrize(("source", "status"), [("image: node", 0), ("build: .", 20)])
def test_a_tool_s_container_beside_the_app_s_keeps_no_secret_in_the_file(
    shop: ImportProject, source: str, status: int
) -> None:
    services = f"{COMPOSE}    env_file: .env\n  other:\n    {source}\n    volumes: ['.:/app']\n"
    write(shop, {**DJANGO, ".env": f"{DOTENV}DB_HOST=db\n", "compose.yaml": services})
    assert "compose.yaml (other)" in shop.fw("import --yes", status=status).unwrapped


def test_a_container_that_does_not_start_by_default_only_gets_a_warning(shop: ImportProject) -> None:
    service = f"{COMPOSE}    profiles: [full]\n"
    write(shop, {**DJANGO, "manage.py": "# django\n", ".env": f"{DOTENV}DB_HOST=db\n", "compose.yaml": service})
    assert "the container has its own copy" in shop.fw("import").unwrapped
    assert shop.read_store() == {"api-key": SECRET}


def test_check_names_a_moved_secret_that_the_usual_container_lacks(shop: ImportProject) -> None:
    shop.import_files(LOSSES["mounted file that wins"].files, "import --only API_KEY")
    assert "the container will not get API_KEY" in shop.fw("check").unwrapped


def test_an_unread_local_file_does_not_replace_an_imported_value(shop: ImportProject) -> None:
    files = {**DECOUPLE, "app.py": "from decouple import config\nconfig(NAME)\n", ".env": DOTENV}
    shop.import_files(files)
    write(shop, {".env.local": f"API_KEY={OTHER}\n"})
    assert "python-decouple reads only .env, which also sets it" in shop.fw("import", status=20).unwrapped
    assert shop.read_store() == {"api-key": SECRET}


def test_honcho_gets_a_way_on_for_a_secret_in_both_files(shop: ImportProject) -> None:
    files = {"requirements.txt": "honcho\n", ".env": DOTENV, ".env.local": f"API_KEY={OTHER}\n"}
    write(shop, files)
    assert shop.fw("import", status=20).unwrapped.count("delete the one of its two lines") == 2
    shop.import_files({".env.local": ""})
    assert shop.read_store() == {"api-key": SECRET}


@pytest.mark.parametrize("app", [NEXT, DJANGO], ids=["references", "comments"])
def test_an_apps_secret_moves_beside_the_roots_without_advice_on_hides(shop: ImportProject, app: dict) -> None:
    files = {f"apps/web/{name}": text for name, text in {**app, ".env": f"API_KEY={OTHER}\n"}.items()}
    write(shop, {**files, ".env": DOTENV})
    assert "`hides`" not in shop.fw("import").unwrapped + shop.fw("check").unwrapped
    assert sorted(shop.read_store().values()) == sorted([SECRET, OTHER])


@pytest.mark.parametrize(("value", "is_warned"), [(SECRET, False), (OTHER, True)])
def test_a_shell_that_has_sourced_the_file_is_no_reason_to_warn(
    shop: ImportProject, value: str, is_warned: bool
) -> None:
    write(shop, {**DJANGO, ".env": DOTENV, "start.sh": "set -a\n. ./.env\n"})
    assert ("a shell that sources it" in shop.fw("import", env={"API_KEY": value}).unwrapped) == is_warned


@pytest.mark.parametrize(("password", "is_warned"), [(rf"{SECRET}\$word", True), (SECRET, False)])
def test_import_warns_of_a_url_that_is_built_from_a_dollar(shop: ImportProject, password: str, is_warned: bool) -> None:
    write(shop, {**NEXT, ".env": f"DB_PASSWORD={password}\nDATABASE_URL=postgres://app:${{DB_PASSWORD}}@db/shop\n"})
    assert ("may cut it at the $" in shop.fw("import").unwrapped) == is_warned


@pytest.mark.parametrize(
    ("program", "is_node"),
    [("node-dev", True), ("babel-node", True), ("$npm_node_execpath", True), ("node_modules/.bin/sam", False)],
)
def test_a_launcher_of_node_reads_its_env_file_as_node(shop: ImportProject, program: str, is_node: bool) -> None:
    write(shop, {".env": DOTENV, "package.json": f'{{"scripts": {{"dev": "{program} --env-file=.env app.js"}}}}'})
    assert ("may read only the file" in shop.fw("import").unwrapped) != is_node
    assert ('loaders = ["node"]' in read(shop, "factorywager.toml")) == is_node
