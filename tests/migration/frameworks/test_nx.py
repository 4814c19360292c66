"""Nx at the root of a workspace with two apps."""

import json
import sys

import pytest

from .cases import OPTIONS, Case
from .comparison import Comparison, remove_preload
from .later_steps.production import NX_TARGETS_WITH_BUILD
from .rows import NX, ROWS

pytestmark = pytest.mark.long

ROW = ROWS["node:nx"]._replace(
    files={
        "package.json": '{"devDependencies": {"nx": "*"}}',
        **{
            f"apps/{app}/project.json": json.dumps({"name": app, "targets": NX_TARGETS_WITH_BUILD})
            for app in ("api", "web")
        },
        **{f"apps/{app}/print.cjs": ROWS["node:nx"].files["print.cjs"] for app in ("api", "web")},
    },
    commands=[f"{NX} test api", f"{NX} serve api", f"{NX} serve web"],
)
URL = "postgres://app:${SHOP_DB_PASSWORD}@localhost/shop"
FILES = {
    ".env": {
        "SHOP_TOKEN": "%s",
        "SHOP_ESCAPED_SECRET": "pa\\$word%s",
        "SHOP_DB_PASSWORD": "%s",
        "SHOP_DATABASE_URL": URL,
    },
    "apps/api/.env": {"SHOP_TOKEN": "%s"},
    "apps/web/.env": {"SHOP_TOKEN": "%s", "SHOP_PORT": "3000"},
}
TEST_FILE = "SHOP_TOKEN=test\nSHOP_ESCAPED_SECRET=test\nSHOP_DATABASE_URL=test\n"


@pytest.mark.parametrize("is_added_later", [False, True])
def test_each_task_gets_its_own_app_s_files(command, is_added_later):
    project = Comparison(command, ROW, Case(FILES))
    project.write("apps/api/.env.test", TEST_FILE)
    before = project.read_all(through_fw=False)
    tokens = [values["SHOP_TOKEN"] for values in before.values()]
    assert tokens == ["test", *(project.secrets[f"apps/{app}/.env", "SHOP_TOKEN"] for app in ("api", "web"))]

    if is_added_later:
        (project.root / "apps/api/.env.test").unlink()
    kept, output = project.run_import()
    assert not kept
    assert "checked that Nx gets the same values" in output

    project.write("apps/api/.env.test", TEST_FILE)
    assert project.read_all(through_fw=True) == before


_RUN = [sys.executable, "-m", "factorywager", "run"]
_AT_TERMINAL = [sys.executable, "-c", "import pty, sys; pty.spawn(sys.argv[1:])"]
_OPTIONS = {"NODE_OPTIONS": OPTIONS["NODE_OPTIONS"]}


@pytest.mark.parametrize("folder", ["", "apps/api/"])
def test_a_staging_build_gets_staging_s_secret_and_tests_get_their_own(command, folder):
    files = {f"{folder}.env{mode}": {"SHOP_DB_PASSWORD": "%s"} for mode in ("", ".staging", ".production")}
    files[f"{folder}.env"] |= {"SHOP_DATABASE_URL": URL, **_OPTIONS}
    files[".env"] = {"SHOP_TOKEN": "%s", **files.get(".env", {})}
    project = Comparison(command, ROW, Case(files))
    project.write("apps/api/.env.test", "SHOP_DB_PASSWORD=test\nSHOP_DATABASE_URL=test\n")
    command.fw("import", *files)

    def read(task: str, *options: str) -> list[str | None]:
        values = remove_preload(project.read(f"{NX} {task} api", [*_RUN, *options, "--"]))
        assert values["NODE_OPTIONS"] == OPTIONS["NODE_OPTIONS"]
        return [values["SHOP_DB_PASSWORD"], values["SHOP_DATABASE_URL"]]

    for mode, options in (("staging", ["--profile", "default,staging"]), ("production", [])):
        password = project.secrets[f"{folder}.env.{mode}", "SHOP_DB_PASSWORD"]
        assert read("build", *options) == [password, f"postgres://app:{password}@localhost/shop"]
    assert read("test") == ["test", "test"]
    own_password = project.secrets[f"{folder}.env", "SHOP_DB_PASSWORD"]
    assert read("test", "--only", "SHOP_DB_PASSWORD") == [own_password, "test"]


@pytest.mark.parametrize("password", ["%s", "pa\\$word%s"])
@pytest.mark.parametrize("options", [[], ["--only", "SHOP_DB_PASSWORD"], ["--except", "SHOP_PORT"]], ids=str)
def test_a_build_gets_those_lines_of_its_profile_that_run_does_not_set(command, password, options):
    files = {
        ".env": {
            "SHOP_DB_PASSWORD": "%s",
            "SHOP_DATABASE_URL": URL,
            "SHOP_PORT": "3000",
            "NODE_OPTIONS": "--trace-exit",
        },
        ".env.production": {
            "SHOP_DB_PASSWORD": password,
            "SHOP_DATABASE_URL": f"{URL}-live",
            "SHOP_PORT": "80",
            **_OPTIONS,
        },
    }
    project = Comparison(command, ROW, Case(files))
    before = project.read(f"{NX} build api", [])
    command.fw("import", *files)
    after = remove_preload(project.read(f"{NX} build api", [*_RUN, "--profile", "production", *options, "--"]))
    if "--only" in options and "$" in password:  # `fw run` warns that Nx cuts it there
        del before["SHOP_DATABASE_URL"], after["SHOP_DATABASE_URL"]
    assert after == before


def test_a_task_at_a_terminal_gets_the_preload_beside_the_line_s_options(command):
    """There, Nx starts its tasks in native code."""
    project = Comparison(command, ROW, Case({".env": {"SHOP_TOKEN": "%s", **_OPTIONS}}))
    project.write("apps/api/project.json", json.dumps({"name": "api", "targets": {"serve": {"command": "env"}}}))
    project.run_import()
    output = project.start([*_AT_TERMINAL, *_RUN, "--", "env", "NX_TUI=false", *NX.split(), "serve", "api"], {})
    assert f"preload.cjs {OPTIONS['NODE_OPTIONS']}" in output.decode()
