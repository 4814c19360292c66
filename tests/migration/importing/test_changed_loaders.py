"""The manifest follows the project's loaders, and a removed one takes no secret with it."""

import json

import pytest

from harness.command_line import CommandLine
from harness.parts import require

from .workshop import OTHER, SECRET, import_files, read, read_manifest, run_env, write

_FILES = {".env": f'API_TOKEN={SECRET}\nGREETING="a b"\n', ".env.test": "API_TOKEN=only-for-tests\n"}
_DOTENV = {"package.json": '{"dependencies": {"dotenv": "18"}}', "app.js": "require('dotenv').config()"}
_WITHOUT = {"package.json": "{}", "app.js": ""}


def _write_script(script):
    return {"package.json": json.dumps({"scripts": {"start": script}}), "app.js": ""}


def _start_script(command):
    """Return the variable that a command gets which may start any of the project's scripts."""
    write(command, {"start.sh": 'echo "${API_TOKEN-unset}"'})
    return command.fw("run -- sh start.sh").text.strip()


@pytest.mark.posix("sh")
@pytest.mark.parametrize("wrapper", ["dotenvx run --", "dotenv -e .env --", "env-cmd"])
def test_run_can_take_the_place_of_a_wrapper(command: CommandLine, wrapper):
    import_files(command, _FILES | _write_script(f"{wrapper} node app.js"))
    variables = run_env(command)
    assert (variables["API_TOKEN"], variables["GREETING"]) == (SECRET, "a b")
    assert run_env(command, env={"NODE_ENV": "test"})["API_TOKEN"] == "only-for-tests"
    assert _start_script(command) == "unset"

    write(command, _WITHOUT)
    assert _start_script(command) == SECRET


def test_a_wrapper_that_code_calls_still_chooses_between_the_files(command: CommandLine):
    import_files(command, _FILES | {"package.json": "{}", "app.js": "require('@dotenvx/dotenvx').config()"})
    assert "API_TOKEN" not in run_env(command)


@pytest.mark.parametrize(
    "code", ['execSync(\n  "npm start",\n)', "spawn(['npm', 'start'])", "await $`cd . && pnpm start`"]
)
def test_a_program_that_starts_a_script_leaves_the_choice_to_that_script_s_wrapper(command: CommandLine, code):
    import_files(command, _FILES | _write_script("dotenv -e .env -- node app.js") | {"release.js": code})
    assert "API_TOKEN" not in run_env(command)


@pytest.mark.posix("sh")
def test_a_script_with_node_s_option_keeps_its_choice_between_the_files(command: CommandLine):
    import_files(command, _FILES | _write_script("node --env-file=.env app.js"))
    write(command, {"bin/npm": '#!/bin/sh\necho "${API_TOKEN-unset}"'})
    (command.directory / "bin/npm").chmod(0o755)
    path = f"{command.directory / 'bin'}:{command.env['PATH']}"
    assert command.fw("run -- npm start", env={"PATH": path}).text.strip() == "unset"


def test_a_wrapper_that_has_started_run_keeps_its_choice_between_the_files(command: CommandLine):
    import_files(command, _FILES | _write_script("dotenv -e .env -- node app.js"))
    script = "dotenv -e .env.test -- fw run -- node app.js"
    assert "API_TOKEN" not in run_env(command, env={"npm_lifecycle_script": script})


def test_a_framework_without_a_loader_does_not_keep_a_removed_one(command: CommandLine):
    import_files(command, _FILES | _DOTENV)
    write(command, _WITHOUT | {"package.json": '{"dependencies": {"fastify": "5"}}'})
    assert run_env(command)["API_TOKEN"] == SECRET


def test_a_removed_library_leaves_the_secret_to_run_and_the_manifest_at_the_next_import(command: CommandLine):
    import_files(command, _FILES | _DOTENV)
    assert "API_TOKEN" not in run_env(command)
    assert "Nothing was changed" in import_files(command, {})

    write(command, _WITHOUT)
    assert run_env(command)["API_TOKEN"] == SECRET
    assert "Removed dotenv from" in import_files(command, {})
    assert read_manifest(command)["dotenv"]["loaders"] == []
    assert run_env(command)["API_TOKEN"] == SECRET


def test_a_secret_with_a_default_in_code_outlives_its_loader(command: CommandLine):
    import_files(command, {".env": _FILES[".env"], "jest.setup.js": "process.env.API_TOKEN ??= 'x'"} | _DOTENV)
    write(command, _WITHOUT)
    assert run_env(command)["API_TOKEN"] == SECRET


def test_an_app_outside_of_compose_keeps_its_secret_if_only_compose_is_left(command: CommandLine):
    import_files(command, _FILES | _DOTENV | {"compose.yaml": "services:\n  db:\n    image: postgres\n"})
    write(command, _WITHOUT)
    assert command.fw("run -- printenv API_TOKEN").text.strip() == SECRET


def test_check_names_a_removed_framework(command: CommandLine):
    import_files(command, _FILES | {"package.json": '{"dependencies": {"next": "16"}}'})
    write(command, _WITHOUT)
    assert "leaves secrets to next, which nothing here uses" in command.fw("check").err
    import_files(command, {})
    assert run_env(command)["API_TOKEN"] == SECRET


def test_a_loader_that_the_user_has_added_stays(command: CommandLine):
    import_files(command, _FILES | _WITHOUT)
    manifest = read(command, "factorywager.toml")
    import_files(command, {"factorywager.toml": manifest.replace("[dotenv]", '[dotenv]\nloaders = ["dotenv"]')})
    assert "${FW_" in read(command, ".env")

    import_files(
        command,
        {"factorywager.toml": f"# Our configuration package calls dotenv.\n{read(command, 'factorywager.toml')}"},
    )
    assert read_manifest(command)["dotenv"]["loaders"] == ["dotenv"]
    assert "API_TOKEN" not in run_env(command)


@pytest.mark.parametrize(("package", "is_passed"), [("vitest", False), ("vite", True)])
def test_vitest_alone_does_not_load_the_file_of_production(command: CommandLine, package, is_passed):
    files = {
        ".env": f"API_TOKEN={SECRET}\n",
        "package.json": json.dumps({"devDependencies": {package: "5", "vitest": "5"}}),
    }
    import_files(command, files)
    import_files(command, {".env.production.local": f"API_TOKEN={OTHER}\n"}, ".env.production.local")
    assert (OTHER in run_env(command).values()) is is_passed
    assert OTHER in run_env(command, "--profile", "production").values()


def test_production_s_references_from_an_earlier_import_get_nothing_beside_vitest(command: CommandLine):
    files = {".env": f"API_TOKEN={SECRET}\n", ".env.production.local": f"API_TOKEN={OTHER}\n"}
    import_files(command, files | {"package.json": '{"devDependencies": {"vite": "8"}}'}, *files)
    write(command, {"package.json": '{"devDependencies": {"vitest": "5", "vite-tsconfig-paths": "5"}}'})
    assert OTHER not in run_env(command).values()


_WORKSPACE = {
    "package.json": '{"workspaces": ["apps/*", "packages/*"]}',
    ".gitignore": ".env*\n",
    "apps/web/package.json": '{"name": "web", "dependencies": {"dotenv": "18", "db": "*"}}',
    "apps/web/.env": f"API_TOKEN={OTHER}\n",
    "apps/web/app.js": "require('dotenv').config()",
    "packages/db/package.json": '{"name": "db"}',
    "packages/db/.env": f"DB_PASSWORD={SECRET}\n",
}
_BY_APP = {"apps/web/app.js": "require('dotenv').config({path: ['.env', '../../packages/db/.env']})"}
_BY_LIBRARY = {"packages/db/index.js": "require('dotenv').config({path: path.join(__dirname, '.env')})"}


def _enter_app(command, files):
    require("git")
    command.git("init -q")
    import_files(command, _WORKSPACE | files)
    root = command.directory
    command.directory = root / "apps/web"
    return root


@pytest.mark.parametrize(("files", "is_loaded"), [(_BY_APP, True), (_BY_LIBRARY, True), ({}, False)])
def test_an_app_gets_the_secrets_of_another_package_only_if_it_loads_its_file(command: CommandLine, files, is_loaded):
    _enter_app(command, files)
    assert (SECRET in run_env(command).values()) is is_loaded
    assert SECRET not in run_env(command, "--only", "API_TOKEN").values()
    command.fw("check")


def test_check_fails_until_an_import_records_a_file_that_an_app_has_come_to_load(command: CommandLine):
    root = _enter_app(command, {})
    (root / "apps/web/app.js").write_text(_BY_APP["apps/web/app.js"])
    assert "does not get its secrets" in command.fw("check", status=12).err
    command.fw("import")
    command.fw("check")
    assert SECRET in run_env(command).values()


def test_a_deployment_stops_without_its_own_value_for_a_borrowed_secret(command: CommandLine):
    _enter_app(command, _BY_APP)
    import_files(command, {".env.production": "API_TOKEN=live-8Hq2Zx9Lm4\n"}, ".env.production")
    for line in ("run --profile production -- true", "check --profile production"):
        assert "DB_PASSWORD" in command.fw(line, status=3).err


def test_a_deployment_does_not_borrow_from_a_package_that_lacks_its_profile(command: CommandLine):
    _enter_app(command, _BY_APP)
    write(command, {"factorywager.toml": read(command, "factorywager.toml") + "\n[profiles.prod-eu]\n"})
    command.fw("set API_TOKEN --profile prod-eu", stdin="live-8Hq2Zx9Lm4")
    assert "prod-eu" in command.fw("run --profile prod-eu -- true", status=2).err


def test_a_deployment_needs_no_borrowed_secret_that_the_app_has_itself(command: CommandLine):
    _enter_app(command, _BY_APP)
    files = {".env.production": "API_TOKEN=live-8Hq2Zx9Lm4\nDB_PASSWORD=live-Kp7Qw3Zt5V\n"}
    import_files(command, files, ".env.production")
    variables = run_env(command, "--profile", "production")
    assert "live-Kp7Qw3Zt5V" in variables.values()
    assert SECRET not in variables.values()


def test_a_borrowed_secret_does_not_replace_the_value_of_the_app_s_tests(command: CommandLine):
    scripts = {"dev": "dotenvx run -f .env -f ../../packages/db/.env -- node app.js"}
    files = {
        "apps/web/package.json": json.dumps({"scripts": scripts | {"test": "dotenvx run -f .env.test -- jest"}}),
        "apps/web/app.js": "",
        "apps/web/.env.test": "DB_PASSWORD=for-tests\n",
        "packages/db/.env": f"DB_PASSWORD='$x{SECRET}'\n",
        "packages/db/package.json": json.dumps({"name": "db", "dependencies": {"dotenv": "18"}}),
    }
    _enter_app(command, files)
    assert SECRET in run_env(command)["DB_PASSWORD"]
    assert SECRET not in run_env(command, env={"NODE_ENV": "test"}).get("DB_PASSWORD", "")


def test_a_manifest_cannot_borrow_from_a_repository_inside_its_own(command: CommandLine):
    root = _enter_app(command, _BY_APP)
    command.directory = root / "packages/db"
    command.git("init -q")
    command.directory = root / "apps/web"
    assert SECRET not in run_env(command).values()


def test_a_manifest_cannot_borrow_from_another_repository(command: CommandLine):
    require("git")
    home = command.directory
    for name in ("blog", "shop"):
        command.directory = home / name
        write(command, {".env": f"{name.upper()}_TOKEN={SECRET if name == 'blog' else OTHER}\n", **_DOTENV})
        command.git("init -q")
        command.fw("import")
    manifest = read(command, "factorywager.toml").replace("[dotenv]", '[dotenv]\nothers = ["../blog/.env"]')
    write(command, {"factorywager.toml": manifest})
    assert SECRET not in run_env(command).values()
