"""The variables that compose takes from its environment are those that docker compose itself takes from it."""

from __future__ import annotations

import json
import os
import subprocess
from pathlib import Path

import pytest

from factorywager.project.needs.env_reads.compose import uses
from formats.compose import INSTALL, PROGRAM
from harness.command_line import CommandLine

_FILE = """\
x-environment: &common
  SHARED_KEY:
  SHARED_LEVEL: info
x-flow: &flow {FLOW_KEY: , FLOW_LEVEL: info}
services:
  web:
    image: web:${TAG:-latest}
    build:
      context: .
      args:
        - NPM_TOKEN
        - VERSION=1
    environment:
      <<: *common
      STRIPE_KEY:
      LOG_LEVEL: info
      NULLED: null
      TILDE: ~   # a comment
      "QUOTED":
      EMPTY: ""
      SEVERAL:
        |
        text
    labels:
      a-label: LABEL
  database:
    environment:
    - DB_PASSWORD
    - 'DB_USER'
    - DB_HOST=db
    - DB_PORT
    image: x
    expose:
    - "80"
  lists:
    image: x
    environment: [FIRST, "SECOND", THIRD=1,
      FOURTH]
  mapping:
    image: x
    environment: {FIFTH: , SIXTH: 1, SEVENTH: null}
  alias:
    image: x
    environment: *flow
  merged:
    image: x
    environment:
      <<: [*common, *flow]
  braces: {image: x, build: {context: ., args: [NINTH]}, environment: {
    TENTH: , "ELEVENTH": null, TWELFTH: "a # b"}}
secrets:
  token:
    environment: "TOKEN_FROM"
"""
_OTHERS = [
    "SHARED_LEVEL",
    "FLOW_LEVEL",
    "VERSION",
    "LOG_LEVEL",
    "EMPTY",
    "SEVERAL",
    "LABEL",
    "DB_HOST",
    "THIRD",
    "SIXTH",
    "TWELFTH",
]


@pytest.mark.external
def test_what_compose_takes_from_its_environment_is_found(tmp_path: Path) -> None:
    if not PROGRAM.exists():
        pytest.skip(f"needs docker compose: run `{INSTALL}`")
    found = {use.name: use.line for use in uses(_FILE)}
    (tmp_path / "compose.yaml").write_text(_FILE)
    given = {name: f"from-{name.lower()}-" for name in [*found, *_OTHERS]}
    done = subprocess.run(
        [PROGRAM, "config"], cwd=tmp_path, capture_output=True, text=True, timeout=60, check=True,
        env={"PATH": os.environ["PATH"], "HOME": str(tmp_path), **given},
    )  # fmt: skip
    taken = {name for name, value in given.items() if value in done.stdout}
    assert taken == found.keys() - {"TOKEN_FROM"}  # it shows no secret
    assert found["STRIPE_KEY"] == 15
    assert found["SHARED_KEY"] == 2


def test_files_that_a_compose_file_includes_are_read(command: CommandLine) -> None:
    (command.directory / "compose.yaml").write_text(
        "include:\n  - infra/db.yml\n  - path: ../gone.yml\nservices:\n  web:\n    extends: {file: common.yml}\n"
    )
    (command.directory / "infra").mkdir()
    (command.directory / "infra/db.yml").write_text("services:\n  db:\n    environment:\n      DB_PASSWORD:\n")
    (command.directory / "common.yml").write_text("services:\n  web:\n    image: ${IMAGE}\n")
    found = {each["name"]: each["found"] for each in json.loads(command("init", "--json").out)["variables"]}
    assert found == {"DB_PASSWORD": ["infra/db.yml:4"], "IMAGE": ["common.yml:3"]}
