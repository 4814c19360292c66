"""A variable that the manifest does not declare comes from the imported file, for every reader."""

import os
import sys

import pytest

from harness.command_line import CommandLine
from migration.importing.workshop import NEXT, OTHER, SECRET, import_files, read, run_env, write

pytestmark = pytest.mark.external


@pytest.fixture
def shop(command: CommandLine) -> CommandLine:
    files = {
        ".env": f"API_KEY={SECRET}\nPORT=3000\nSITE=http://localhost\nLEVEL=info\n",
        ".env.production": f"API_KEY={OTHER}\nSITE=https://shop.example\nREGION=eu\n",
        ".env.test": "PORT=4000\n",
    }
    import_files(command, {**NEXT, **files}, ".env", ".env.production")
    return command


def export(command: CommandLine, *words: str) -> dict[str, str]:
    done = command.fw("export --format json", *words)
    return dict(done.json())


def test_export_has_the_settings_of_the_selected_profile(shop: CommandLine) -> None:
    base = {"PORT": "3000", "SITE": "http://localhost", "LEVEL": "info"}
    production = {"SITE": "https://shop.example", "REGION": "eu"}
    assert export(shop) == base
    assert export(shop, "--secrets") == {**base, "API_KEY": SECRET}
    assert export(shop, "--secrets", "--profile", "production") == {**production, "API_KEY": OTHER}
    assert export(shop, "--profile", "default,production") == base | production
    assert export(shop, "--only", "PORT") == {"PORT": "3000"}
    assert "PORT" not in export(shop, "--except", "PORT")


def test_export_sets_the_settings_that_run_sets_and_lists_the_rest(shop: CommandLine) -> None:
    done = shop.fw("export --secrets")
    assert b"LEVEL=" in done.out
    assert b"PORT=" not in done.out
    assert "PORT" in done.err
    assert b"unset LEVEL" in shop.fw("export --unset", env={"LEVEL": "info"}).out
    assert b"unset LEVEL" not in shop.fw("export --unset", env={"LEVEL": "mine"}).out


def test_export_includes_undeclared_possible_secrets_only_with_secrets_flag(shop: CommandLine) -> None:
    more = f"BUILT=https://x.example/${{API_KEY}}\nLATE_TOKEN={OTHER}\nNODE_OPTIONS=--require=./x\n"
    write(shop, {".env": read(shop, ".env") + more})
    assert export(shop).keys() == {"PORT", "SITE", "LEVEL"}
    everything = export(shop, "--secrets")
    assert (everything["BUILT"], everything["LATE_TOKEN"]) == (f"https://x.example/{SECRET}", OTHER)
    done = shop.fw("export --secrets --format json --except API_KEY")
    assert SECRET.encode() not in done.out
    assert "skipped BUILT" in done.err
    assert "NODE_OPTIONS" not in everything
    assert "skipped NODE_OPTIONS" in done.err


def test_inject_fills_a_template_with_non_secret_settings_from_dotenv(shop: CommandLine) -> None:
    assert shop.fw("inject -", stdin="{{ PORT }} {{ API_KEY }}").out == f"3000 {SECRET}\n".encode()


def test_resolve_and_settings_class_read_non_secret_settings_from_dotenv(shop: CommandLine) -> None:
    program = """
import dataclasses, factorywager
from factorywager.blocking import resolve, resolve_all

@dataclasses.dataclass
class Config(factorywager.Settings):
    port: int

print(Config.load().port + 1, resolve("PORT"), resolve_all()["LEVEL"], resolve("REGION", profile="production"))
"""
    write(shop, {"app.py": program})
    done = shop.shell(f"{sys.executable} app.py && PORT=1 {sys.executable} app.py")
    assert done.out == b"3001 3000 info eu\n2 1 info eu\n", done.err


def test_fw_run_sets_a_non_secret_setting_only_if_no_other_dotenv_file_defines_it(shop: CommandLine) -> None:
    given = run_env(shop)
    assert given["LEVEL"] == "info"
    assert "PORT" not in given
    assert "SITE" not in given
    given = run_env(shop, "--profile", "production")
    assert (given["SITE"], given["REGION"]) == ("https://shop.example", "eu")


def test_run_leaves_the_defaults_of_test_runners_to_the_loader(command: CommandLine) -> None:
    files = {
        "composer.json": '{"require": {"laravel/framework": "^12"}}',
        "phpunit.xml": '<env name="DB_DATABASE" value=":memory:"/>',
        ".env": f"API_KEY={SECRET}\nAPP_ENV=local\nDB_DATABASE=shop\nPORT=3000\nODD=a # comment\n",
    }
    import_files(command, files)
    assert run_env(command) == {"API_KEY": SECRET, "PORT": "3000"}
    assert command.fw("run -- sh -c", "echo $PORT # pest").out == b"\n"


@pytest.mark.parametrize("form", ["sh", "dotenv", "gitlab", "github"])
def test_export_writes_a_private_file(shop: CommandLine, form: str) -> None:
    words = ("export", "--secrets", "--format", form, "--output", "out")
    done = shop.fw(*words)
    assert SECRET in read(shop, "out"), done.err
    assert os.stat(shop.directory / "out").st_mode & 0o777 == 0o600
    assert form == "github" or done.out == b""
    assert "already exists" in shop.fw(*words, status=12).err
    shop.fw(*words, "--force")


def test_export_names_the_settings_of_a_file_without_secrets(command: CommandLine) -> None:
    import_files(command, {**NEXT, ".env": "SITE=http://localhost\n", ".env.local": f"API_KEY={SECRET}\n"})
    assert "skipped SITE in .env" in command.fw("export --secrets --format json").err
    manifest = command.directory / "factorywager.toml"
    manifest.write_text(manifest.read_text().replace("files = [", 'files = [".env", '))
    assert export(command, "--secrets") == {"API_KEY": SECRET, "SITE": "http://localhost"}


def test_add_warns_of_a_variable_that_differs_only_in_case(shop: CommandLine) -> None:
    assert "API_KEY is declared too" in shop.fw("add api_key").err
