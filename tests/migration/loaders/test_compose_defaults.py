"""A default in a Compose file applies after the import wherever it did before."""

import pytest

from harness.command_line import CommandLine
from harness.imported import Project, make_secret
from harness.loader_apps import APPS
from harness.loaders import PROBES, Probe

pytestmark = pytest.mark.long

COMPOSE = """services:
  app:
    image: app
    environment:
      DB_HOST: ${DB_HOST:-db}
      DB_PASSWORD: ${DB_PASSWORD:-postgres}
      CHECK: $${PORT:-80}
"""


@pytest.mark.parametrize("path", ["compose.yaml", "docker/compose.yaml", "deploy/local/stack.yml"])
def test_compose_file_defaults_apply_after_import_exactly_where_they_did_before(
    command: CommandLine, path: str
) -> None:
    moved = {"DB_PASSWORD": make_secret("DB_PASSWORD")}
    dotenv = f"DB_PASSWORD={moved['DB_PASSWORD']}\nDB_HOST=localhost\nPORT=3000\n"
    project = Project(command, {**APPS["dotenv"].files, ".env": dotenv, path: COMPOSE}, ["DB_HOST", "DB_PASSWORD"])
    program = PROBES["compose"].words.split()[0]
    compose = Probe("compose-env-file", f"{program} -p probe -f {path} config --format json")
    is_beside = path == "compose.yaml"
    assert project.record(compose, {"compose": {}})["compose"]["DB_HOST"] == ("localhost" if is_beside else "db")
    project.record(APPS["dotenv"].probe, {"app": {}})
    project.run_import(moved=moved)
    assert project.find_differences() == ""
    variables = project.start(["env"], {}, through_fw=True).splitlines()
    assert b"PORT=3000" in variables
    assert (b"DB_HOST=localhost" in variables) == is_beside
