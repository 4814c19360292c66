"""Secrets move although a loader does not expand references: foreman beside Compose, godotenv beside a test file."""

import pytest

from harness.command_line import CommandLine
from harness.imported import Project, make_secret
from harness.loader_apps import APPS
from harness.loaders import HOME, PROBES, parse_output
from harness.parts import require

pytestmark = pytest.mark.long

SECRETS = {name: make_secret(name) for name in ("API_TOKEN", "DB_PASSWORD")}
DOTENV = "".join(f"{name}={value}\n" for name, value in SECRETS.items()) + "PORT=3000\n"
NAMES = [*SECRETS, "PORT"]


def test_rails_under_foreman_and_compose_gets_the_same_values_after_import(command: CommandLine) -> None:
    require("foreman")
    files = {
        **APPS["ruby-dotenv"].files,
        **APPS["compose-env-file"].files,
        "bin/dev": "#!/bin/sh\nexec foreman start -f Procfile.dev\n",
        "Procfile.dev": f"web: ruby {HOME}/probe.rb dotenv {' '.join(SECRETS)}\n",
        ".env": DOTENV,
        ".env.test": "API_TOKEN=test\n",
    }
    project = Project(command, files, NAMES)
    situations = {"plain": {}, "test": {"APP_ENV": "test"}, "caller": {"DB_PASSWORD": "from-the-caller"}}
    for name in ("foreman", "ruby-dotenv", "compose-env-file"):
        project.record(PROBES[name], situations)
    project.run_import(moved=SECRETS)
    assert project.find_differences() == ""
    assert parse_output(project.start(["sh", "bin/dev"], {}, through_fw=True), SECRETS) == SECRETS


def test_godotenv_keeps_the_values_of_an_end_to_end_test_file_after_import(command: CommandLine) -> None:
    project = Project(command, {**APPS["godotenv"].files, ".env": DOTENV, "e2e/.env": "API_TOKEN=test\n"}, NAMES)
    project.record(PROBES["godotenv"], {"plain": {}})
    assert "e2e/.env" in project.run_import(moved=SECRETS)
    assert project.find_differences() == ""
    assert command.fw("run -- true").err == ""
    probe = " ".join(PROBES["godotenv"].build_command(project.root, NAMES))
    (project.root / "Makefile").write_text(f"test:\n\tcd e2e && {probe}\n")
    assert parse_output(project.start(["make", "-s", "test"], {}, through_fw=True), NAMES)["API_TOKEN"] == "test"
