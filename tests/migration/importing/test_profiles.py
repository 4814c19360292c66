"""A file such as ``.env.production`` is a profile: it decides when it is selected, and changes nothing otherwise."""

import re
import sys

import pytest

from harness.command_line import CommandLine
from migration.importing.workshop import DJANGO, NEXT, OTHER, SECRET, find_reference, import_files, read, run_env, write

NODE = {"package.json": '{"dependencies": {"dotenv": "17"}}'}
PYTHON = {"requirements.txt": "python-dotenv\n"}
BASE = {".env": f"STRIPE_KEY={SECRET}\nPORT=3000\n"}
PRODUCTION = {".env.production": f"STRIPE_KEY={OTHER}\nPORT=80\n"}
DEVELOPMENT_VALUES = {"STRIPE_KEY": SECRET, "PORT": "3000"}
PRODUCTION_VALUES = {"STRIPE_KEY": OTHER, "PORT": "80"}
BOTH = "default,production"
LOADS_BY_MODE = 'require("dotenv").config({ path: [`.env.${process.env.STAGE}`, ".env"] });\n'


def set_value(command: CommandLine, name: str, value: str, profile: str) -> None:
    command.fw("set", name, "--profile", profile, stdin=value)


def add_profiles(command: CommandLine, text: str = 'production = { inherits = ["default"] }') -> None:
    write(command, {"factorywager.toml": f"{read(command, 'factorywager.toml')}\n[profiles]\n{text}\n"})


@pytest.mark.parametrize("order", [".env, .env.production", ".env.production, .env", ".env .env.production"])
@pytest.mark.parametrize("loader", [NODE, DJANGO], ids=["dotenv", "django-environ"])
def test_importing_a_profile_does_not_change_run_without_a_profile(
    command: CommandLine, loader: dict[str, str], order: str
) -> None:
    write(command, loader | BASE | PRODUCTION)
    for files in order.split(", "):
        import_files(command, {}, *files.split())
    assert run_env(command) == DEVELOPMENT_VALUES
    assert run_env(command, env={"NODE_ENV": "production"}) == {**DEVELOPMENT_VALUES, "NODE_ENV": "production"}
    assert run_env(command, "--profile", "production") == PRODUCTION_VALUES
    assert "warning" not in command.fw("check").err


def test_importing_a_production_secret_does_not_change_the_same_named_default_setting(command: CommandLine) -> None:
    import_files(command, NODE | {".env": f"STRIPE_KEY={SECRET}\nDATABASE_URL=sqlite:///dev.db\nMAIL_PASSWORD=\n"})
    before = run_env(command)
    production = f"DATABASE_URL=postgres://app:{OTHER}@db/shop\nMAIL_PASSWORD={OTHER}\n"
    import_files(command, {".env.production": production}, ".env.production")
    assert (command.fw("run -- true").err, run_env(command)) == ("", before)


@pytest.mark.parametrize(("loader", "file"), [(NODE, ".env.production"), (NEXT, ".env.staging")], ids=["node", "next"])
def test_a_new_profile_file_does_not_change_run_without_a_profile(
    command: CommandLine, loader: dict[str, str], file: str
) -> None:
    import_files(command, loader | BASE)
    before = read(command, ".env")
    write(command, {file: PRODUCTION[".env.production"], "app.js": "// not .env.staging\nprocess.env.production\n"})
    assert (run_env(command), read(command, ".env")) == (DEVELOPMENT_VALUES, before)


@pytest.mark.parametrize(
    "files",
    [
        {"src/config/index.js": LOADS_BY_MODE},
        {"deploy.sh": "node --env-file=.env.production app.js\n"},
        {"package.json": '{"dependencies": {"dotenv": "17", "@vue/cli-service": "5"}}'},
    ],
    ids=["code", "script", "framework"],
)
def test_run_withholds_a_secret_if_the_project_may_load_a_profile_s_file(
    command: CommandLine, files: dict[str, str]
) -> None:
    import_files(command, NODE | BASE)
    write(command, files | PRODUCTION)
    assert "`fw run --only STRIPE_KEY`" in command.fw("run -- true").err
    assert DEVELOPMENT_VALUES.keys().isdisjoint(run_env(command))


def test_fw_run_passes_production_secrets_if_the_command_names_env_production(command: CommandLine) -> None:
    import_files(command, NODE | BASE | PRODUCTION, *BASE, *PRODUCTION)
    done = command.fw("run -- sh -c", "echo $STRIPE_KEY ${PORT-unset}", "--env-file=.env.production")
    assert done.text == f"{OTHER} unset\n"
    assert run_env(command, env={"DOTENV_CONFIG_PATH": ".env.production"})["STRIPE_KEY"] == OTHER


def test_check_warns_of_new_code_that_loads_env_production_until_import_is_rerun(command: CommandLine) -> None:
    import_files(command, NODE | BASE | PRODUCTION, *BASE, *PRODUCTION)
    write(command, {f"lib/{number}.js": "" for number in range(300)} | {"src/boot.js": LOADS_BY_MODE})
    assert "src/boot.js loads .env.production" in command.fw("check").err
    assert "Updated the lines for STRIPE_KEY" in import_files(command, {})
    assert run_env(command)[find_reference(command, ".env.production", "STRIPE_KEY")] == OTHER
    assert "boot.js" not in command.fw("check").err


def test_the_references_of_version_1_5_keep_working(command: CommandLine) -> None:
    import_files(command, NODE | BASE | PRODUCTION, *BASE, *PRODUCTION)
    usual = "FW_STRIPE_KEY_0000000A"
    live = "FW_STRIPE_KEY_0000000B"
    write(command, {".env": f"STRIPE_KEY=${{{usual}}}\n", ".env.production": f"STRIPE_KEY=${{{live}}}\n"})
    assert run_env(command) == {"STRIPE_KEY": SECRET, usual: SECRET, live: ""}
    assert run_env(command, "--profile", "production") == {"STRIPE_KEY": OTHER, usual: OTHER, live: OTHER}
    assert run_env(command, env={"NODE_ENV": "production"})[live] == OTHER
    write(command, {"index.js": LOADS_BY_MODE})
    got = run_env(command)
    assert got[usual] == SECRET
    assert got[live] == OTHER
    assert "STRIPE_KEY" not in got


def read_everywhere(command: CommandLine, name: str) -> set[str]:
    """A variable as `run`, `get` and `export` have it."""
    exported = command.fw("export --secrets --format json").json()
    return {run_env(command)[name], command.fw("get", name).text.removesuffix("\n"), exported[name]}


def explain_source(command: CommandLine, name: str) -> str:
    return str(command.fw("project explain", name, "--json").json()["source"])


@pytest.mark.parametrize(
    "line",
    [
        "# STRIPE_KEY=fw://local.shop/stripe-key",
        "# # STRIPE_KEY=fw://local.shop/stripe-key",
        "STRIPE_KEY=${FW_STRIPE_KEY_0000000A}",
        "STRIPE_KEY=",
        "STRIPE_KEY=changeme",
        f"STRIPE_KEY=typed{SECRET}",
    ],
    ids=["comment", "disabled", "reference", "blank", "sample", "typed"],
)
def test_stored_secret_of_a_profile_without_a_dotenv_file_overrides_the_base_dotenv_line(
    command: CommandLine, line: str
) -> None:
    import_files(command, PYTHON | BASE)
    add_profiles(command)
    set_value(command, "STRIPE_KEY", OTHER, "production")
    (command.directory / ".env.production").unlink(missing_ok=True)
    write(command, {".env": f"{line}\nURL=https://${{STRIPE_KEY}}@example.com\n"})
    assert OTHER not in str(run_env(command))
    command.env["FACTORYWAGER_PROFILE"] = "production"
    assert read_everywhere(command, "STRIPE_KEY") == {OTHER}
    assert read_everywhere(command, "URL") == {f"https://{OTHER}@example.com"}
    assert explain_source(command, "STRIPE_KEY").startswith("store")
    assert command.fw("run -- true").err == ""
    assert "does not pass" not in command.fw("check").err


def test_value_stored_for_production_overrides_a_dotenv_setting_only_in_that_profile(command: CommandLine) -> None:
    import_files(command, PYTHON | BASE)
    add_profiles(command)
    set_value(command, "PORT", "80", "production")
    assert (run_env(command), run_env(command, "--profile", BOTH)["PORT"]) == (DEVELOPMENT_VALUES, "80")


def test_blank_dotenv_line_overrides_a_secret_that_production_inherits(command: CommandLine) -> None:
    import_files(command, BASE)
    add_profiles(command)
    write(command, {".env": "STRIPE_KEY=\n"})
    assert run_env(command, "--profile", BOTH) == {"STRIPE_KEY": ""}


@pytest.mark.parametrize("imported", [[".env"], [".env", ".env.production"]], ids=["plaintext", "imported"])
def test_value_in_env_production_overrides_a_secret_inherited_from_the_default_profile(
    command: CommandLine, imported: list[str]
) -> None:
    production = f"MAIL_TOKEN={OTHER}\nDATABASE_URL=postgres://db/shop\n"
    files = {".env": f"DATABASE_URL=postgres://app:{SECRET}@localhost/shop\n", ".env.production": production}
    import_files(command, PYTHON | files, *imported)
    if ".env.production" not in imported:
        add_profiles(command)
    command.env["FACTORYWAGER_PROFILE"] = "production"
    assert read_everywhere(command, "DATABASE_URL") == {"postgres://db/shop"}
    assert explain_source(command, "DATABASE_URL").endswith(".env.production")


def test_blank_line_in_env_production_overrides_a_secret_inherited_from_the_default_profile(
    command: CommandLine,
) -> None:
    files = BASE | {".env.production": f"STRIPE_KEY=\nMAIL_TOKEN={OTHER}\nPORT=80\n"}
    import_files(command, PYTHON | files, *files)
    assert b".env.production: for the profile production" in command.fw("project explain PORT").out
    command.env["FACTORYWAGER_PROFILE"] = "production"
    assert (run_env(command)["STRIPE_KEY"], command.fw("get STRIPE_KEY").out.strip()) == ("", b"")
    assert b".env: overridden by the profile" in command.fw("project explain PORT").out


def test_fw_run_with_production_profile_overrides_env_test_in_test_mode(command: CommandLine) -> None:
    files = BASE | PRODUCTION | {".env.test": f"STRIPE_KEY=test{SECRET}\nPORT=1\n"}
    import_files(command, DJANGO | files, *files)
    assert run_env(command, "--profile", "production", env={"APP_ENV": "test"}).items() > PRODUCTION_VALUES.items()


def test_fw_run_warns_of_each_profile_variable_that_it_cannot_pass(command: CommandLine) -> None:
    url = "DATABASE_URL=postgres://app:${STRIPE_KEY}@"
    production = f"STRIPE_KEY={OTHER}\n{url}${{UNKNOWN}}/shop\nNODE_OPTIONS=--require=./x\n"
    files = {".env": f"STRIPE_KEY={SECRET}\n{url}localhost/shop\n", ".env.production": production}
    import_files(command, PYTHON | files, *files)
    warnings = command.fw("run --profile production -- true").err
    assert "profile's DATABASE_URL" in warnings
    assert "profile's NODE_OPTIONS" in warnings


def test_the_root_of_a_monorepo_passes_the_profile_to_its_apps(command: CommandLine) -> None:
    files = {f"{app}/{name}": text for app in ("api", "web") for name, text in (PYTHON | BASE).items()}
    files["api/.env.production"] = PRODUCTION[".env.production"]
    import_files(command, files, "api/.env", "web/.env", "api/.env.production")
    assert OTHER not in str(run_env(command))
    assert "STRIPE_KEY" in command.fw("run --profile production -- true", status=3).err
    got = run_env(command, "--profile", BOTH)
    assert got == {
        find_reference(command, "api/.env", "STRIPE_KEY"): OTHER,
        find_reference(command, "web/.env", "STRIPE_KEY"): SECRET,
        re.findall(r"FW_PORT_\w+", (command.directory / "api/.env").read_text())[0]: "80",
    }
    assert "PORT" not in command.fw(f"run --profile {BOTH} -- true").err


def test_the_secret_of_the_only_app_is_a_plain_variable_at_the_root(command: CommandLine) -> None:
    files = {f"backend/{name}": text for name, text in (PYTHON | BASE).items()}
    import_files(command, files | {".git/HEAD": ""})
    assert run_env(command)["STRIPE_KEY"] == SECRET


@pytest.mark.external
def test_load_builds_the_settings_of_a_profile_from_both_files(command: CommandLine) -> None:
    files = {
        ".env": f"STRIPE_KEY={SECRET}\nREGION=eu\nHOST=localhost\nDOCS=http://${{HOST}}/docs\n",
        ".env.production": f"STRIPE_KEY={OTHER}\nHOST=${{REGION}}.shop.example\n",
        ".env.test": "HOST=test\n",
    }
    import_files(command, PYTHON | files, ".env", ".env.production")
    program = "import factorywager, os\nfactorywager.load(profile='production')\n"
    write(command, {"app.py": program + "print(*map(os.getenv, ('STRIPE_KEY', 'HOST', 'DOCS')))"})
    done = command.shell(f"APP_ENV=test {sys.executable} app.py")
    assert done.text == f"{OTHER} eu.shop.example http://eu.shop.example/docs\n", done.err
