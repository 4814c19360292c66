"""`import` lists its guesses and the second ways of starting, and the command above the list gives their advice."""

import re
import sys
from contextlib import closing

import pytest

from harness.command_line import CommandLine
from harness.parts import require
from harness.shell import Question, Shell

from .in_process import ImportProject
from .workshop import OTHER, SECRET, write

pytestmark = pytest.mark.external

TOKEN = f"API_TOKEN={SECRET}\nPORT=3000\n"
WITHOUT_SCRIPT = {"package.json": '{"dependencies": {"dotenv": "17"}}', "main.js": "require('dotenv').config()\n"}
APP = {**WITHOUT_SCRIPT, "package.json": '{"dependencies": {"dotenv": "17"}, "scripts": {"dev": "node main.js"}}'}
EDITOR = {".vscode/launch.json": '{"configurations": [{"type": "node", "program": "main.js"}]}'}
SERVICE = "services:\n  app:\n    image: node\n"
MOUNT = "    volumes: ['.:/app']\n"

# The files, the row of the list, and a part of the advice.
LISTED = {
    "editor": (EDITOR, "launch.json (editor)", '"runtimeExecutable": "fw"'),
    "dev container": ({".devcontainer.json": "{}"}, ".devcontainer.json (dev container)", '"-e", "API_TOKEN"'),
    "Dockerfile": ({"Dockerfile": "COPY . ."}, "Dockerfile (Docker image)", "docker run -e API_TOKEN"),
    "Dockerfile.php": ({"Dockerfile.php": "COPY . ."}, "Dockerfile.php (Docker image)", "docker run -e API_TOKEN"),
    "README": ({"README.md": "docker run -p 80:80 -v .:/app a"}, "README.md (docker run)", "docker run -e API_TOKEN"),
    "pm2": ({"ecosystem.config.js": ""}, "ecosystem.config.js (pm2)", "--update-env"),
    "Supervisor": ({"app.conf": "[program:app]\n"}, "app.conf (Supervisor)", "before each `command`"),
    "systemd": ({"a.service": "[Service]\nExecStart=node main.js"}, "a.service (systemd)", "ExecStart="),
    "Procfile": ({"a.rake": "sh 'foreman export runit a'"}, "a.rake (exported Procfile)", "export that copy"),
    "text reader": ({"key.sh": "grep TOKEN .env"}, "key.sh:1 (may read .env as text)", "--except NAME"),
    "Compose": (
        {"compose.yaml": f"{SERVICE}    env_file: .env"},
        "compose.yaml (always start Compose with `fw run`)",
        "x-fw: ${API_TOKEN:?start with fw run}",
    ),
    "Compose requires a secret": (
        {"compose.yaml": f"{SERVICE}    environment: ['API_TOKEN=${{API_TOKEN:?not set}}']"},
        "compose.yaml (always start Compose with `fw run`)",
        "Compose will stop, because it requires API_TOKEN",
    ),
    "own copy": (
        {
            "compose.dev.yaml": f"{SERVICE}{MOUNT}    env_file: .env",
            "main.js": "require('dotenv').config({ override: true })",
        },
        "compose.dev.yaml (main.js may prefer the container's copy of .env)",
        "change it to prefer the environment",
    ),
}
WARNED = {
    "Compose service": {**APP, "compose.yaml": SERVICE + MOUNT},
    "Docker in a script": {**APP, "run.sh": "docker run --env-file .env a"},
    "unit that names .env": {**APP, "a.service": "[Service]\nEnvironmentFile=.env\nExecStart=node main.js"},
    "PHP server": {"composer.json": '{"require": {"laravel/framework": ""}}', "artisan": ""},
    "no start command": {**WITHOUT_SCRIPT, **EDITOR},
}


def find_advised_command(output: str) -> str:
    [command] = re.findall(r"If you use one, `fw (.*?)` says what to do", output)
    return command


@pytest.mark.parametrize(("files", "row", "advice"), LISTED.values(), ids=LISTED)
def test_import_lists_files_that_may_miss_secrets_and_leaves_the_details_to_a_dry_run(
    shop: ImportProject, files: dict[str, str], row: str, advice: str
) -> None:
    write(shop, {".env": TOKEN, **APP, **files})
    output = shop.fw("import").unwrapped
    assert row in output
    assert advice not in output
    assert "checked that" not in output

    imported = shop.read_files()
    assert advice in shop.fw(find_advised_command(output)).unwrapped
    assert shop.read_files() == imported


@pytest.mark.parametrize("files", WARNED.values(), ids=WARNED)
def test_import_prints_a_full_warning_if_a_start_method_must_fail_or_may_be_the_only_one(
    shop: ImportProject, files: dict[str, str]
) -> None:
    write(shop, {".env": TOKEN, **files})
    output = shop.fw("import --only API_TOKEN").unwrapped
    assert re.search(r"warning: .* will not (get|pass) API_TOKEN", output)
    assert "These may miss" not in output


def test_import_and_check_both_warn_if_a_dev_container_will_miss_a_secret(shop: ImportProject) -> None:
    container = {".devcontainer.json": '{"runArgs": ["-e", "API_TOKEN"]}'}
    write(shop, {".env": f"{TOKEN}MAIL_TOKEN={OTHER}\n", **APP, **container})
    warning = "warning: .devcontainer.json: the dev container will not get MAIL_TOKEN"
    assert warning in shop.fw("import").unwrapped
    assert warning in shop.fw("check").unwrapped


@pytest.mark.parametrize("option", ["--dry-run", "--json"])
def test_import_prints_the_full_warning_in_a_dry_run_and_beside_json(shop: ImportProject, option: str) -> None:
    write(shop, {".env": TOKEN, **APP, **EDITOR})
    output = shop.fw(f"import {option}").unwrapped
    assert "launch.json: an app that the editor starts will not get API_TOKEN" in output
    assert "These may miss" not in output


@pytest.mark.parametrize(
    ("arguments", "run_command"),
    [
        ("config/dev.env", "fw run"),
        (".env.staging", "fw run --profile staging"),
        ("config/dev.env --only API_TOKEN", "fw run"),
        ("config/dev.env --store vault", "fw run --store vault"),
    ],
)
def test_dry_run_command_that_import_suggests_repeats_the_file_and_store_arguments(
    shop: ImportProject, arguments: str, run_command: str
) -> None:
    file = arguments.split(maxsplit=1)[0]
    script = f"require('dotenv').config({{ path: '{file}' }})"
    write(shop, {file: TOKEN, **APP, "main.js": script, "ecosystem.config.js": ""})
    output = shop.fw(f"import {arguments}").unwrapped
    assert f"`{run_command} -- pm2 restart" in shop.fw(find_advised_command(output)).unwrapped


def test_dry_run_command_that_import_suggests_repeats_the_profile_option(shop: ImportProject) -> None:
    shop.import_files({".env.staging": f"MAIL_TOKEN={OTHER}\n"}, "import .env.staging")
    write(shop, {".env": TOKEN, **APP, "ecosystem.config.js": ""})
    output = shop.fw("import .env --profile staging").unwrapped
    assert "`fw run --profile staging -- pm2 restart" in shop.fw(find_advised_command(output)).unwrapped


def test_import_lists_an_apps_launch_json_if_only_the_monorepo_root_has_a_dev_script(shop: ImportProject) -> None:
    web = {f"apps/web/{name}": text for name, text in {".env": TOKEN, **WITHOUT_SCRIPT, **EDITOR}.items()}
    write(shop, {**web, "package.json": '{"workspaces": ["apps/*"], "scripts": {"dev": "nx serve"}}'})
    output = shop.fw("import").unwrapped
    assert "launch.json (editor)" in output
    assert '"runtimeExecutable": "fw"' in shop.fw(find_advised_command(output)).unwrapped


def test_import_with_nothing_to_move_does_not_list_launch_json_again(shop: ImportProject) -> None:
    shop.import_files({".env": TOKEN, **APP, **EDITOR})
    assert "launch.json" not in shop.fw("import").unwrapped


def test_the_start_command_is_the_first_next_step(shop: ImportProject) -> None:
    write(shop, {".env": f"{TOKEN}MAIL_TOKEN=\n", ".env.staging": f"MAIL_TOKEN={OTHER}\n", **APP})
    steps = re.findall("Start your app|Fill in a secret|Import more files|Undo", shop.fw("import").unwrapped)
    assert steps == ["Start your app", "Fill in a secret", "Import more files", "Undo"]


@pytest.mark.long
def test_interactive_import_lists_launch_json_once_before_the_confirmation_prompt(command: CommandLine) -> None:
    require("node")  # for the last question
    write(command, {".env": TOKEN, **APP, **EDITOR})
    questions = [Question("[Y/n/choose]: ", "choose"), Question("Move which?", "*"), Question("[y/N]: ", "n")]
    with closing(Shell(command.env, command.directory)) as shell:
        shown = shell.type(f"{sys.executable} -m factorywager import", questions).text
    before, _, after = shown.partition("[Y/n/choose]")
    assert "launch.json (editor)" in before
    assert "launch.json" not in after
    assert "Moved 1 secret" in after
