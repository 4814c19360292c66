"""Lines that foreman skips, and that a Rails app gets from its own dotenv."""

import pytest

from harness.command_line import CommandLine
from harness.imported import Project, make_secret
from harness.loader_apps import APPS
from harness.loaders import PROBES, Probe
from harness.parts import require

pytestmark = pytest.mark.long

SECRETS = {name: make_secret(name) for name in ("SECRET_KEY_BASE", "API_TOKEN", "DB_PASSWORD")}
DOTENV = "export SECRET_KEY_BASE={SECRET_KEY_BASE}\nAPI_TOKEN = {API_TOKEN}\n  DB_PASSWORD={DB_PASSWORD}\n"


def test_rails_gets_the_same_values_from_lines_that_foreman_skips(command: CommandLine) -> None:
    require("foreman")
    files = {
        "Gemfile": 'gem "dotenv-rails"\ngem "foreman"\n',
        "Procfile": "web: bin/rails server\n",
        ".env": DOTENV.format(**SECRETS),
        ".env.test": "export SECRET_KEY_BASE=test\n",
    }
    project = Project(command, files, SECRETS)
    for probe in (PROBES["ruby-dotenv"], Probe("foreman", "foreman run ruby {home}/probe.rb dotenv")):
        assert project.record(probe, {"plain": {}, "test": {"APP_ENV": "test"}})["plain"] == SECRETS
    project.run_import(moved=SECRETS)
    assert project.find_differences() == ""


def test_import_says_how_to_write_a_line_that_only_foreman_would_read(command: CommandLine) -> None:
    secret = {"API_TOKEN": SECRETS["API_TOKEN"]}
    project = Project(command, {**APPS["foreman"].files, ".env": f"export API_TOKEN={secret['API_TOKEN']}\n"}, secret)
    assert "without `export`" in project.run_import(moved={}, kept=secret)
    (project.root / ".env").write_text(f"API_TOKEN={secret['API_TOKEN']}\n")
    project.run_import(moved=secret)
