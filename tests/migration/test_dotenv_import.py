"""`migrate` hands a project's dotenv file to the import, and never lets tests get development's value unnoticed."""

import sys

import pytest

DEVELOPMENT = "postgres://app:made-up-4Rt9Kp2@db/dev"
TEST = "postgres://db/test"
LIVE = "postgres://app:made-up-7Hq2Wx5@db/live"
ENV = f"DATABASE_URL={DEVELOPMENT}\nPORT=3000\n"
APP = """\
import os, dotenv
if os.environ.get("APP_ENV") == "test":
    dotenv.load_dotenv(".env.test")
dotenv.load_dotenv(".env")
print(os.environ["DATABASE_URL"])
"""
MIGRATE = "secret migrate --replace --declare"
WARNING = "tests would get DATABASE_URL from .env instead of .env.test"


def write(command, files):
    for name, text in files.items():
        (command.directory / name).write_text(text)


def read(command, name):
    return (command.directory / name).read_text()


def start_app(command, *options, mode="development"):
    return command.fw("run", *options, "--", sys.executable, "app.py", env={"APP_ENV": mode}).text.strip()


@pytest.fixture
def shop(command):
    write(command, {".env": ENV, ".env.test": f"DATABASE_URL={TEST}\n", "app.py": APP})
    return command


@pytest.mark.parametrize("options", ["", "--secrets --json", ".env --format dotenv --only DATABASE_URL"])
def test_tests_keep_their_database_after_replace_with_declare(shop, options):
    shop.fw(f"{MIGRATE} {options}")
    assert DEVELOPMENT not in read(shop, ".env")
    assert start_app(shop) == DEVELOPMENT
    assert start_app(shop, mode="test") == TEST


def test_a_dry_run_changes_nothing_and_leaves_env_local_out(shop):
    write(shop, {".env.local": "API_TOKEN=made-up-9Zk3Vb8\n"})
    document = shop.fw(f"{MIGRATE} --dry-run --json").json()
    assert [(entry["variable"], entry["outcome"]) for entry in document["entries"]] == [("DATABASE_URL", "new")]
    assert read(shop, ".env") == ENV


@pytest.mark.parametrize(("arguments", "profile"), [(".env.prod.db", "prod"), (".env.eu.db --profile eu", "eu")])
def test_a_deployments_file_gets_its_profile(shop, arguments, profile):
    write(shop, {arguments.split()[0]: f"DATABASE_URL={LIVE}\n"})
    shop.fw(MIGRATE)
    shop.fw(f"{MIGRATE} {arguments}")
    assert shop.fw("get DATABASE_URL --profile", profile).text.strip() == LIVE
    assert start_app(shop) == DEVELOPMENT


def test_another_format_does_not_go_to_the_default_profile_for_an_unknown_one(shop):
    write(shop, {".env.eu.db": '{"password": "made-up-7Hq2Wx5"}'})
    shop.fw("import")
    assert "unknown profile 'eu'" in shop.fw(f"{MIGRATE} .env.eu.db --format json --profile eu", status=2).err


def test_one_undo_restores_the_files_of_every_profile(shop):
    write(shop, {".env.production": f"DATABASE_URL={LIVE}\n"})
    shop.fw(f"{MIGRATE} .env .env.production")
    assert shop.fw("secret migrate --undo --dry-run --json").json()["files"] == [".env.production", ".env"]
    shop.fw("secret migrate --undo")
    assert read(shop, ".env") == ENV
    assert read(shop, ".env.production") == f"DATABASE_URL={LIVE}\n"
    assert not (shop.directory / "factorywager.toml").exists()


def test_an_undo_changes_no_file_if_one_cannot_be_restored(shop):
    write(shop, {".env.production": f"DATABASE_URL={LIVE}\n"})
    shop.fw(f"{MIGRATE} .env .env.production")
    (shop.directory / "second").hardlink_to(shop.directory / ".env")
    shop.fw("secret migrate --undo", status=12)
    assert LIVE not in read(shop, ".env.production")


def test_map_is_rejected_and_the_manifest_names_the_secret_instead(shop):
    assert '`name = "NAME"`' in shop.fw(f"{MIGRATE} --map DATABASE_URL=main-db", status=2).unwrapped
    shop.fw("project init")
    header = "[secrets.DATABASE_URL]\n"
    write(shop, {"factorywager.toml": read(shop, "factorywager.toml").replace(header, f'{header}name = "main-db"\n')})
    shop.fw(MIGRATE)
    assert shop.fw("get main-db").text.strip() == DEVELOPMENT


def test_column_is_rejected(shop):
    assert "remove --column" in shop.fw(f"{MIGRATE} --column 1", status=2).err


def test_replace_imports_a_declared_variable_that_tests_set(shop):
    shop.fw("project init")
    shop.fw("secret migrate --replace")
    assert start_app(shop) == DEVELOPMENT
    assert start_app(shop, mode="test") == TEST


@pytest.mark.parametrize("line", ["secret migrate --declare", "migrate --declare --blank", "import .env config.json"])
def test_declaring_without_the_import_stops_if_tests_set_the_variable(shop, line):
    write(shop, {"config.json": '{"password": "made-up-7Hq2Wx5"}'})
    error = shop.fw(line, status=2).unwrapped
    assert WARNING in error
    assert "`fw import .env`" in error
    assert read(shop, ".env") == ENV


@pytest.mark.parametrize("line", ["secret migrate - --declare", "import -", f"{MIGRATE} config.json"])
def test_declaring_a_copy_of_the_value_in_env_stops_too(shop, line):
    write(shop, {"config.json": f'{{"DATABASE_URL": "{DEVELOPMENT}"}}'})
    error = shop.fw(line, stdin=ENV.encode(), status=2).unwrapped
    assert WARNING in error
    assert "`fw import .env`" in error


def test_another_tools_export_is_not_taken_for_a_copy_of_env(shop):
    write(shop, {".env.test": "PORT=3001\n"})
    shop.fw("import -", stdin=f"DATABASE_URL={LIVE}\n".encode())
    assert start_app(shop) == LIVE


@pytest.mark.parametrize("earlier", ["--version", "project init"])
def test_a_piped_value_that_env_lacks_stops_if_tests_set_the_variable(shop, earlier):
    write(shop, {".env": "PORT=3000\n", "ci.sh": f"APP_ENV=test '{sys.executable}' app.py"})
    shop.fw(earlier)
    export = f"DATABASE_URL={DEVELOPMENT}\nAPI_TOKEN=made-up-9Zk3Vb8\n".encode()
    assert "put DATABASE_URL in .env and use `fw import .env`" in shop.fw("import -", stdin=export, status=2).unwrapped

    write(shop, {".env": ENV})
    shop.fw("import .env")
    shop.fw("import - --except DATABASE_URL", stdin=export)
    assert start_app(shop) == DEVELOPMENT
    assert shop.fw("run -- sh ci.sh").text.strip() == TEST


def test_a_job_without_env_may_pipe_a_declared_value(shop):
    (shop.directory / ".env").unlink()
    write(shop, {"factorywager.toml": '[project]\nservice = "local.shop"\n[secrets.DATABASE_URL]\n'})
    shop.fw("import -", stdin=f"DATABASE_URL={LIVE}\n".encode())
    assert start_app(shop) == LIVE


def test_an_imported_project_takes_a_piped_value_that_tests_set(shop):
    write(shop, {".env": "API_TOKEN=made-up-9Zk3Vb8\n"})
    shop.fw("import")
    shop.fw("import -", stdin=f"DATABASE_URL={DEVELOPMENT}\n".encode())
    assert start_app(shop, mode="test") == TEST


@pytest.mark.parametrize("app", [APP.replace('".env.test"', '".env.test", override=True'), "import os"])
def test_a_piped_value_is_stored_if_no_loader_would_prefer_it_to_that_of_tests(shop, app):
    write(shop, {".env": "PORT=3000\n", "app.py": app})
    shop.fw("import -", stdin=f"DATABASE_URL={DEVELOPMENT}\n".encode())


def test_a_file_that_nothing_loads_is_imported_and_tests_keep_their_value(shop):
    write(shop, {".env": "PORT=3000\n", "db.env": ENV})
    shop.fw("import db.env")
    assert start_app(shop) == DEVELOPMENT
    assert start_app(shop, mode="test") == TEST


def test_a_copy_of_the_value_in_env_may_go_to_a_profile(shop):
    write(shop, {"factorywager.toml": '[project]\nservice = "local.shop"\n[profiles.eu]\ninherits = ["default"]\n'})
    shop.fw("import - --profile eu", stdin=ENV.encode())
    assert start_app(shop, mode="test") == TEST


def test_a_file_that_needs_format_is_to_be_renamed_for_the_import(shop):
    write(shop, {"keys.cfg": ENV})
    error = shop.fw(f"{MIGRATE} keys.cfg --format dotenv", status=2).unwrapped
    assert "give keys.cfg a name that ends in .env" in error


def test_a_default_in_conftest_counts_as_a_value_for_tests(command):
    write(command, {".env": ENV, "conftest.py": f'import os\nos.environ.setdefault("DATABASE_URL", "{TEST}")\n'})
    assert "instead of conftest.py" in command.fw("secret migrate --declare", status=2).unwrapped


def test_replace_without_a_project_warns_and_an_import_then_helps(shop):
    assert WARNING in shop.fw("secret migrate --replace").unwrapped
    shop.fw("import .env")
    assert start_app(shop) == DEVELOPMENT
    assert start_app(shop, mode="test") == TEST


def test_a_plain_migration_warns_only_if_the_variable_is_declared(shop):
    assert "warning" not in shop.fw("migrate").err
    shop.fw("project init")
    assert WARNING in shop.fw("migrate").unwrapped


@pytest.mark.parametrize("text", [ENV, "PORT=3001\n"], ids=["same value", "other variable"])
def test_declare_works_if_tests_have_no_value_of_their_own(shop, text):
    write(shop, {".env.test": text, ".env.production": f"DATABASE_URL={LIVE}\n"})
    assert "warning" not in shop.fw("secret migrate --declare").err
