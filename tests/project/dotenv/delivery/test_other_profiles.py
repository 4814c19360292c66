"""Production's secrets reach neither an agent nor another profile's build, and a run that passes them prints a note."""

import pytest

from harness.command_line import CommandLine
from harness.printenv import ENV
from migration.importing import workshop

from ..checkout import NEXT, PYTHON, Checkout, Delivered

_FILES = {
    ".env.local": "KEY=dev # reference",
    ".env.production.local": "KEY=live # reference",
    ".env.staging": "KEY=staging # comment",
}
_PRODUCTION_LINE = ".env.production.local:KEY"
_NOTICE = "note: KEY is also passed with production's value*.env.production.local"


def _list_values(delivered: Delivered) -> set[str]:
    return set(delivered.environment.values())


@pytest.mark.parametrize(
    ("loaders", "command", "value"),
    [
        (NEXT, "next build", "staging"),
        (NEXT, "sh release.sh", "sta$ging"),  # Next.js would cut the plain variable
        (f"{NEXT} turbo", "turbo run deploy", "staging"),
    ],
)
def test_staging_build_gets_the_staging_secret_for_a_reference_in_production_s_dotenv_file(
    shop: Checkout, loaders: str, command: str, value: str
) -> None:
    shop.add(_FILES, loaders)
    shop.store("shop/staging/key", value)
    delivered = shop.deliver(command, profiles="staging")
    assert delivered.variables[_PRODUCTION_LINE] == value.replace("$", "\\$")
    assert "live" not in _list_values(delivered)
    assert "production's" not in str(delivered.messages)


@pytest.mark.parametrize("command", ["npm run build -w web", "sh release.sh"])
def test_staging_build_from_the_monorepo_root_gives_an_app_no_production_secret(shop: Checkout, command: str) -> None:
    shop.add({}, members=["web"], toml='[profiles.staging]\ninherits = ["default"]')
    shop.add(_FILES, NEXT, folder="web")
    delivered = shop.deliver(command, profiles="staging")
    assert delivered.variables[f"web/{_PRODUCTION_LINE}"] == "staging"
    assert "live" not in _list_values(delivered)


def test_a_build_gets_no_production_value_if_the_profile_empties_the_secret(shop: Checkout) -> None:
    files = _FILES | {".env.staging": "KEY=\nOTHER=other # comment"}
    shop.add(files, f"{NEXT} turbo", declare={"KEY": 'required = ["default", "production"]'})
    assert shop.deliver("turbo build", profiles="staging").variables[_PRODUCTION_LINE] == ""


def test_a_build_gets_no_production_value_if_the_caller_sets_the_secret(shop: Checkout) -> None:
    shop.add(_FILES, f"{NEXT} turbo")
    assert shop.deliver("KEY=mine turbo build", profiles="staging").variables[_PRODUCTION_LINE] == "mine"


@pytest.mark.parametrize(
    ("files", "command"),
    [
        ({"copy.sh": ". ./.env.production.local"}, "sh copy.sh build"),
        ({"next.config.js": "load('.env.production.local')"}, "next build"),
        ({}, "dotenv -e .env.production.local -- next build"),
        ({}, "SOURCE=.env.production.local next build"),
    ],
)
def test_staging_run_passes_production_s_secret_if_a_script_may_load_its_dotenv_file(
    shop: Checkout, files: dict[str, str], command: str
) -> None:
    shop.add(_FILES | files, NEXT)
    delivered = shop.deliver(command, profiles="staging")
    assert delivered.variables["KEY"] == "staging"
    assert delivered.variables[_PRODUCTION_LINE] == "live"
    delivered.assert_messages(_NOTICE)


@pytest.mark.parametrize("command", ["next build", "sh release.sh", ""])
@pytest.mark.parametrize(("staging", "value"), [("OTHER=other # comment", ""), ("KEY=staging # comment", "staging")])
def test_staging_gets_no_production_value(shop: Checkout, command: str, staging: str, value: str) -> None:
    files = {".env.production.local": _FILES[".env.production.local"], ".env.staging": staging}
    shop.add(files, NEXT, declare={"KEY": 'required = ["production"], profile.staging.required = false'})
    delivered = shop.deliver(command, profiles="staging")
    assert delivered.variables[_PRODUCTION_LINE] == value
    assert "live" not in _list_values(delivered)
    delivered.assert_messages()


@pytest.mark.parametrize(
    ("command", "profiles", "value"),
    [("next start", "staging", ""), ("NODE_ENV=test jest", "staging", "own"), ("next start", "", "own")],
)
def test_a_deployment_gets_the_secrets_of_env_test_only_for_tests(
    shop: Checkout, command: str, profiles: str, value: str
) -> None:
    shop.add({".env.test": "KEY=own # reference", ".env.staging": "OTHER=other # comment"}, NEXT)
    assert shop.deliver(command, profiles=profiles).variables[".env.test:KEY"] == value


def test_staging_gets_no_production_value_from_code_that_chooses_the_file_by_its_mode(shop: Checkout) -> None:
    files = {".env.production": "KEY=live # comment", ".env.staging": "OTHER=other # comment"}
    shop.add(files | {"app.py": "load_dotenv('.env.production')"}, PYTHON)
    assert "live" not in _list_values(shop.deliver("APP_ENV=production gunicorn app", profiles="staging"))


@pytest.mark.parametrize(("command", "message"), [("sh start.sh", _NOTICE), ("next build", None)])
def test_run_without_a_profile_notes_that_it_passes_a_production_secret_except_in_a_build(
    shop: Checkout, command: str, message: str | None
) -> None:
    shop.add(_FILES, NEXT)
    delivered = shop.deliver(command)
    assert delivered.variables[_PRODUCTION_LINE] == "live"
    delivered.assert_messages(message)


@pytest.mark.parametrize("mode", ["test", "development"])
def test_agent_gets_the_secrets_of_env_test_and_env_development(shop: Checkout, mode: str) -> None:
    shop.add({".env": "KEY=dev # reference", f".env.{mode}": "KEY=own # reference"}, NEXT)
    delivered = shop.deliver("next dev", is_for_agent=True)
    assert delivered.variables[f".env.{mode}:KEY"] == "own"
    delivered.assert_messages()


@pytest.mark.parametrize("command", ["claude", "KEY=mine claude", "next build", "claude .env.production.local"])
def test_an_agent_gets_no_production_value(shop: Checkout, command: str) -> None:
    shop.add(_FILES, NEXT)
    delivered = shop.deliver(command, is_for_agent=True)
    assert "live" not in _list_values(delivered)
    assert "dev" in _list_values(delivered)
    delivered.assert_messages()


def test_an_agent_gets_no_production_value_if_its_prompt_names_the_file(shop: Checkout) -> None:
    shop.add({".env": "KEY=dev # comment", ".env.production": "KEY=live # comment"}, PYTHON)
    assert shop.deliver("claude explain .env.production", is_for_agent=True).variables == {"KEY": "dev"}


@pytest.mark.parametrize("base", [{}, {".env": "KEY="}, {".env": "KEY=changeme"}])
def test_an_agent_needs_the_profile_for_a_secret_that_only_production_has(shop: Checkout, base: dict[str, str]) -> None:
    shop.add({**base, ".env.production.local": "KEY=live # reference"}, NEXT)
    delivered = shop.deliver("claude", is_for_agent=True)
    assert "live" not in _list_values(delivered)
    delivered.assert_messages("warning: KEY is not passed*`--profile production`")
    assert shop.deliver("claude", profiles="production", is_for_agent=True).variables["KEY"] == "live"


def test_note_about_a_profile_whose_name_ends_in_s_has_no_double_s(shop: Checkout) -> None:
    shop.add({".env.staging": "OTHER=staging # comment", ".env.secrets": "KEY=live # reference"}, NEXT)
    delivered = shop.deliver("dotenv -e .env.secrets next dev", profiles="staging")
    delivered.assert_messages("note: KEY is not set for staging, *gets the secrets profile's value")


@pytest.mark.posix("a shell script")
def test_agent_run_and_staging_export_to_a_file_omit_the_production_secret(command: CommandLine) -> None:
    live, staging = workshop.OTHER, "Zt5Mv8Qa1Kd4Xw7Hc3Ns"
    values = {".env.local": workshop.SECRET, ".env.production.local": live, ".env.staging": staging}
    files = {name: f"API_TOKEN={value}\n" for name, value in values.items()}
    workshop.import_files(command, workshop.NEXT | files, *files)

    agent = command.fw("agent run --give API_TOKEN --", *ENV)
    assert workshop.SECRET in agent.text
    assert live not in agent.text

    export = ("export", "--secrets", "--profile", "staging")
    command.fw(*export, "-o", "staging.sh")
    assert staging in workshop.read(command, "staging.sh")
    assert live not in workshop.read(command, "staging.sh")

    for_this_shell = command.fw(*export)
    assert staging in for_this_shell.text
    assert live not in for_this_shell.text


@pytest.mark.parametrize(
    ("mode", "base", "is_passed"),
    [
        ("secrets", "PORT=1", True),
        ("secrets", "KEY=dev # reference", True),
        ("server", "PORT=1", True),
        ("acme", "KEY=dev # reference", False),
        ("prod-eu", "PORT=1", False),
        ("qa", "PORT=1", False),
        ("shared", "KEY=", True),
        ("shared", "KEY=changeme", True),
        ("acme", "KEY=dev", False),
        ("production", "KEY=", False),
        *((mode, "PORT=1", True) for mode in ("instagram", "delivery", "livekit", "products", "postgres")),
        *((mode, "PORT=1", False) for mode in ("preprod", "liveeu", "awsstg", "products-prod", "production2")),
    ],
)
def test_an_agent_gets_a_mode_files_value_only_if_the_mode_is_not_a_deployment(
    shop: Checkout, mode: str, base: str, is_passed: bool
) -> None:
    shop.add({".env": base, f".env.{mode}": "KEY=own # reference", "app.py": f"load_dotenv('.env.{mode}')"}, PYTHON)
    delivered = shop.deliver("claude", is_for_agent=True)
    assert ("own" in _list_values(delivered)) == is_passed


def test_an_agent_gets_a_commented_secret_of_env_secrets_if_the_command_names_the_file(shop: Checkout) -> None:
    shop.add({".env": "PORT=1", ".env.secrets": "KEY=own # comment"}, PYTHON)
    assert shop.deliver("dotenv -f .env.secrets run claude", is_for_agent=True).variables["KEY"] == "own"


@pytest.mark.posix("a shell script")
@pytest.mark.parametrize("command", ["{}/data.sh build", "sh -e {}/data.sh build", "PATH={} data.sh build"])
def test_a_script_outside_the_project_that_sources_production_s_file_gets_its_secret(
    shop: Checkout, tmp_path_factory: pytest.TempPathFactory, command: str
) -> None:
    script = tmp_path_factory.mktemp("ops") / "data.sh"
    script.write_text("#!/bin/sh\n. ./.env.production.local\n")
    script.chmod(0o755)
    shop.add(_FILES, NEXT)
    delivered = shop.deliver(command.format(script.parent), profiles="staging")
    assert delivered.variables[_PRODUCTION_LINE] == "live"


@pytest.mark.parametrize(
    "files",
    [
        {"package.json": '{"devDependencies": {"nx": "24"}}'},
        {"package.json": '{"devDependencies": {"@vue/cli-service": "5"}}'},
        {"config.js": "load(`.env.${process.env.NODE_ENV}`)"},
    ],
)
def test_a_tool_that_chooses_production_s_file_by_the_mode_gets_the_staging_secret(
    shop: Checkout, files: dict[str, str]
) -> None:
    shop.add({}, members=["web"], toml='[profiles.staging]\ninherits = ["default"]')
    shop.add(_FILES | files, "dotenv-expand", folder="web")
    delivered = shop.deliver("npx nx build web", profiles="staging")
    assert delivered.variables[f"web/{_PRODUCTION_LINE}"] == "staging"
    assert "live" not in _list_values(delivered)


def test_a_staging_build_warns_if_a_script_s_need_for_production_s_secret_gives_it_that_one(shop: Checkout) -> None:
    shop.add(_FILES | {"copy.sh": ". ./.env.production.local"}, NEXT)
    shop.store("shop/staging/key", "sta$ging")
    alone = shop.deliver("next build", profiles="staging")
    assert alone.variables[_PRODUCTION_LINE] == "sta\\$ging"
    alone.assert_messages()

    delivered = shop.deliver("make build", profiles="staging")
    delivered.assert_messages("warning: KEY is taken from .env.production.local, which*; use a value without $")


@pytest.mark.parametrize(
    ("command", "message"),
    [
        ("npx turbo run build", "warning: KEY is taken from .env.production.local, *with the app's own command"),
        ("npm run build", "warning: KEY is taken from .env.production.local, *with the app's own command"),
        ("next build --turbo", None),
    ],
)
def test_a_staging_build_warns_of_production_s_secret_only_if_turborepo_drops_staging_s(
    shop: Checkout, command: str, message: str | None
) -> None:
    files = {"copy.sh": ". ./.env.production.local", "package.json": '{"scripts": {"build": "turbo run build"}}'}
    shop.add(_FILES | files, f"{NEXT} turbo")
    delivered = shop.deliver(command, profiles="staging")
    assert delivered.variables["KEY"] == "staging"
    delivered.assert_messages(message)


_DEV_SCRIPTS = (
    '{"scripts": {"dev": "next dev --turbo", "ui": "vite", "all": "next build && next dev", "x": "vite", "prex": "y"}}'
)
_BOTH = {".env": "KEY=dev # reference", ".env.production": "KEY=live # reference\nOWN=live # reference"}


@pytest.mark.parametrize(
    ("command", "files", "is_passed"),
    [
        ("next dev", {}, False),
        ("yarn next dev", {}, False),
        ("npm run dev -- --port 4000", {"deploy.sh": ". ./.env.production"}, False),
        ("npm run dev", {"scripts/copy.js": "load('.env.production')"}, False),
        ("npx vite --host", {"vite.config.js": "loadEnv(mode, '.'); load(`.env.${mode}`)"}, False),
        ("pnpm ui", {}, False),
        ("vite build", {}, True),
        ("vite preview", {}, True),
        ("vite --mode production", {}, True),
        ("npm run ui -- --mode=production", {}, True),
        ("npm run all", {}, True),
        ("npm run x", {}, True),
        ("SOURCE=.env.production next dev", {}, True),
        ("vite", {"vite.config.js": "loadEnv('production', '.')"}, True),
        ("next dev", {"lib/env.ts": "load('.env.production')"}, True),
        ("next dev", {"next.config.js": "load(`.env.${process.env.STAGE}`)"}, True),
        ("next dev", {"next.config.js": "require('./scripts/a')", "scripts/a.js": "load('.env.production')"}, True),
    ],
)
def test_a_development_server_gets_production_s_secrets_only_if_it_may_load_their_file(
    shop: Checkout, command: str, files: dict[str, str], is_passed: bool
) -> None:
    shop.add({**_BOTH, "package.json": _DEV_SCRIPTS, **files}, "next vite")
    delivered = shop.deliver(command)
    assert delivered.variables[".env:KEY"] == "dev"
    assert ("live" in _list_values(delivered)) == is_passed
    if not is_passed:
        delivered.assert_messages()


@pytest.mark.parametrize(
    ("command", "name", "is_passed"),
    [("node seed.js", "KEY", False), ("next build", "KEY", True), ("sh release.sh", "OWN", True)],
)
def test_only_passes_production_s_secret_to_a_build_or_if_it_names_one_that_development_lacks(
    shop: Checkout, command: str, name: str, is_passed: bool
) -> None:
    shop.add(_BOTH, NEXT)
    assert ("live" in _list_values(shop.deliver(command, only=[name]))) == is_passed
