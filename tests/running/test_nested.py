"""A value that `fw` has delivered is not the caller's own."""

import os
import sys
from pathlib import Path

import pytest

from factorywager.model.settings import DELIVERED_VARIABLE
from harness.command_line import CommandLine
from migration.importing.workshop import NEXT, write

pytestmark = pytest.mark.external

SHOP, BLOG, NEW = (f"postgres://app:{each}-Pw-7Qx2Lm9Rt@db/app" for each in ("shop", "blog", "new"))
SHOW = "printenv DATABASE_URL"


@pytest.fixture
def projects(command: CommandLine, tmp_path_factory: pytest.TempPathFactory) -> CommandLine:
    """Two imported projects, and `fw` as a program that nested shells find."""
    program = tmp_path_factory.mktemp("bin") / "fw"
    program.write_text(f'#!/bin/sh\nexec "{sys.executable}" -m factorywager "$@"\n')
    program.chmod(0o755)
    command.env["PATH"] = f"{program.parent}{os.pathsep}{command.env['PATH']}"
    top = command.directory
    for name, url, port in (("shop", SHOP, 3000), ("blog", BLOG, 4000)):
        write(command, {f"{name}/.env": f"DATABASE_URL={url}\nPORT={port}\n"})
        command.directory = top / name
        command.fw("import")
        command.directory = top
    command.directory = top / "shop"
    return command


def enter(command: CommandLine, *options: str, env: dict[str, str] | None = None) -> None:
    """Continue in the environment of `fw run -- bash`."""
    done = command.fw("run", *options, "--", "env", "-0", env=env)
    command.env |= dict(each.split("=", 1) for each in done.text.split("\0") if each)


def move(command: CommandLine, name: str) -> None:
    command.directory = command.directory.parent / name


def show(command: CommandLine, *options: str, env: dict[str, str] | None = None) -> str:
    return command.fw("run", *options, "--", *SHOW.split(), env=env).text.strip()


def test_nested_run_in_another_project_gets_that_project_s_values_and_not_the_outer_ones(projects: CommandLine) -> None:
    enter(projects)
    move(projects, "blog")
    assert projects.fw("run -- printenv DATABASE_URL PORT").text.split() == [BLOG, "4000"]
    assert show(projects, env={"DATABASE_URL": "mine"}) == "mine"
    projects.fw("delete DATABASE_URL")
    for line in ("run -- true", "check", "export --secrets", "get DATABASE_URL"):
        projects.fw(line, status=3)


def test_nested_run_unsets_an_outer_variable_that_the_inner_project_s_dotenv_loader_sets(projects: CommandLine) -> None:
    enter(projects)
    write(projects, {f"../wiki/{name}": text for name, text in NEXT.items()})
    write(projects, {"../wiki/.env": f"DATABASE_URL={NEW}\nPORT=1\n", "../wiki/.env.test": "DATABASE_URL=a\nPORT=2\n"})
    move(projects, "wiki")
    projects.fw("import")
    assert projects.fw("run -- printenv DATABASE_URL PORT", status=1).out == b""


def test_nested_run_in_the_same_project_sees_a_secret_changed_or_deleted_since_the_outer_run(
    projects: CommandLine,
) -> None:
    enter(projects)
    projects.fw("set DATABASE_URL", stdin=NEW)
    assert show(projects) == NEW
    projects.fw("delete DATABASE_URL")
    projects.fw("run -- true", status=3)


def test_outer_value_is_replaced_in_another_project_even_after_an_intermediate_run(projects: CommandLine) -> None:
    enter(projects)
    move(projects, ".")
    enter(projects)
    assert projects.env["DATABASE_URL"] == SHOP
    projects.directory /= "blog"
    assert show(projects) == BLOG


def test_a_variable_set_by_the_caller_survives_nested_runs(projects: CommandLine) -> None:
    enter(projects, env={"DATABASE_URL": "of-ci"})
    move(projects, "blog")
    assert show(projects) == "of-ci"


def test_the_outer_run_s_profile_and_env_file_apply_within_its_project(projects: CommandLine) -> None:
    write(projects, {".env.staging": f"DATABASE_URL={NEW}\n", "extra": "PORT=9\n"})
    projects.fw("import .env.staging")
    enter(projects, "--profile", "staging", "--env-file", "extra")
    assert projects.fw("run -- printenv DATABASE_URL PORT").text.split() == [NEW, "9"]
    assert show(projects, "--profile", "default") == SHOP
    move(projects, "blog")
    assert projects.fw("run -- printenv DATABASE_URL PORT").text.split() == [BLOG, "4000"]


def test_the_outer_run_s_value_is_used_if_the_store_is_unreachable(projects: CommandLine, tmp_path: Path) -> None:
    enter(projects)
    unreachable = {"FACTORYWAGER_STORE": "secret-service", "DBUS_SESSION_BUS_ADDRESS": f"unix:path={tmp_path}/none"}
    done = projects.fw("run --", *SHOW.split(), env=unreachable)
    assert done.text.strip() == SHOP
    assert "an outer `fw run`" in done.err
    move(projects, "blog")
    assert projects.fw("run --", *SHOW.split(), env=unreachable, status=10).out == b""


def test_a_run_in_a_container_keeps_the_inherited_values(projects: CommandLine, tmp_path: Path) -> None:
    enter(projects)
    names = ("HOME", "XDG_STATE_HOME", "XDG_DATA_HOME", "FACTORYWAGER_HOME", "TMPDIR")
    assert show(projects, env={name: str(tmp_path / "container") for name in names}) == SHOP


def test_another_project_gets_its_own_values_without_a_writable_home(
    projects: CommandLine, tmp_path_factory: pytest.TempPathFactory
) -> None:
    enter(projects, env={"XDG_STATE_HOME": "/proc/none", "TMPDIR": str(tmp_path_factory.mktemp("temporary"))})
    move(projects, "blog")
    assert show(projects) == BLOG


def test_record_of_delivered_variables_differs_between_users_with_different_keys(
    projects: CommandLine, tmp_path: Path
) -> None:
    environments = [{"XDG_STATE_HOME": str(tmp_path / name)} for name in ("a", "a", "b")]
    printed = [projects.fw("run -- printenv", DELIVERED_VARIABLE, env=env).out for env in environments]
    records = [each.rpartition(b".")[2] for each in printed]
    assert records[0] == records[1] != records[2]


@pytest.mark.parametrize("words", ["export --secrets", "hook bash --update", "hook direnv --update"])
def test_run_replaces_another_project_s_values_that_the_shell_has_loaded(projects: CommandLine, words: str) -> None:
    manifest = projects.directory / "factorywager.toml"
    manifest.write_text(manifest.read_text().replace("DATABASE_URL = {}", 'DATABASE_URL = { deliver = "shell" }'))
    projects.fw("allow")
    write(projects, {"script": f'watch_file() {{ :; }}; eval "$(fw {words})"; {SHOW}; cd ../blog; fw run -- {SHOW}'})
    assert projects.shell("bash script").out.decode().split() == [SHOP, BLOG]


@pytest.mark.parametrize(
    "call", ["factorywager.load()", "from factorywager.contrib.dotenv import load_dotenv; load_dotenv('.env')"]
)
def test_load_replaces_outer_values_and_a_nested_run_replaces_its_values(projects: CommandLine, call: str) -> None:
    show_both = "printenv DATABASE_URL PORT"
    program = f"import os, factorywager\n{call}\nos.system('{show_both}; cd ../shop; fw run -- {show_both}')"
    enter(projects)
    move(projects, "blog")
    write(projects, {"app.py": program})
    done = projects.shell(f'"{sys.executable}" app.py')
    assert done.out.decode().split() == [BLOG, "4000", SHOP, "3000"], done.err


def test_explain_and_check_name_the_source_that_run_uses(projects: CommandLine) -> None:
    def find_sources(**env: str) -> set[str]:
        checked = projects.fw("check --json", env=env).json()["variables"][0]
        return {checked["source"], projects.fw("explain DATABASE_URL --json", env=env).json()["source"]}

    assert find_sources(DATABASE_URL="mine") == {"env ($DATABASE_URL)"}
    assert b"database-url): not used here" in projects.fw("explain DATABASE_URL", env={"DATABASE_URL": "mine"}).out
    assert projects.fw("explain PORT").out.startswith(b"PORT comes from .env:4.")
    manifest = projects.directory / "factorywager.toml"
    manifest.write_text(
        manifest.read_text().replace("loaders = []", "").replace("[dotenv]", '[dotenv]\nloaders = ["bun"]')
    )
    write(projects, {".env": f"DATABASE_URL={NEW}\n"})
    assert find_sources() == {str(projects.directory / ".env")}
    projects.fw("delete DATABASE_URL")
    write(projects, {".env": "DATABASE_URL='postgres://app:pa$$word@db/app'\n"})
    projects.fw("check")
    projects.fw("run -- true")


def test_export_all_includes_secrets_stored_in_the_team_file(command: CommandLine) -> None:
    write(command, {".env": f"DATABASE_URL={SHOP}\n"})
    command.fw("team init me")
    command.fw("import --store team")
    done = command.fw("export --all --format bitwarden")
    assert SHOP.encode() in done.out, done.err


LIBRARY_READS = """\
import dataclasses, os
from factorywager import Settings, blocking
from factorywager.contrib.redaction import Redactor

@dataclasses.dataclass
class Config(Settings):
    database_url: str

print(Redactor().within(os.environ["DATABASE_URL"]))
print(blocking.resolve("DATABASE_URL"), Config.load().database_url)
print(blocking.SecretsManager().retrieve_securely("database-url"))
print(blocking.resolve("DATABASE_URL", profile="default"), blocking.resolve("DATABASE_URL", directory="../blog"))
blocking.load(override=True)
print(os.environ["DATABASE_URL"])
"""


@pytest.mark.long
@pytest.mark.smoke
def test_the_library_reads_the_profile_of_the_run(projects: CommandLine) -> None:
    for name in ("blog", "shop"):
        move(projects, name)
        write(projects, {".env.production": f"DATABASE_URL={NEW}\n", "app.py": LIBRARY_READS})
        projects.fw("import .env.production")
    done = projects.fw("run --profile production --", sys.executable, "app.py")
    assert done.text.split() == ["[masked:DATABASE_URL]", NEW, NEW, NEW, SHOP, BLOG, NEW], done.err


@pytest.mark.long
@pytest.mark.smoke
def test_the_library_reads_the_store_of_the_run(keyring, projects: CommandLine) -> None:
    projects.env |= {"DBUS_SESSION_BUS_ADDRESS": keyring.start().bus.address, "FACTORYWAGER_STORE": "vault"}
    projects.fw("set DATABASE_URL --store secret-service", stdin=NEW)
    code = "from factorywager.blocking import resolve; print(resolve('DATABASE_URL'))"
    for options, expected in (((), SHOP), (("--store", "secret-service"), NEW)):
        done = projects.fw("run", *options, "--", sys.executable, "-c", code)
        assert done.text.split() == [expected], done.err
