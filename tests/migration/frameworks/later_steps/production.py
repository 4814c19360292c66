"""The commands that build a row's app in production mode, for each tool that has modes."""

import json
import re

from factorywager.project.dotenv.syntax.loaders import LOADERS
from harness.loaders import Probe
from migration.frameworks.rows import NX, NX_TARGETS, Row

_TEST_MODE = re.compile(r"(_ENV=|mode )test\b")
_BUILD_TARGET = {**NX_TARGETS["serve"], "configurations": {"production": {}}, "defaultConfiguration": "production"}
NX_TARGETS_WITH_BUILD = {**NX_TARGETS, "build": _BUILD_TARGET}


def add_nx_build(row: Row) -> Row:
    """Return the row with a target whose default configuration is production, as Nx's generators write it."""
    if "project.json" not in row.files:
        return row
    project = {**json.loads(row.files["project.json"]), "targets": NX_TARGETS_WITH_BUILD}
    return row._replace(files={**row.files, "project.json": json.dumps(project)})


def list_production_commands(row: Row) -> list[str | Probe]:
    """Return the row's commands for tests, in production mode instead. A probe takes its mode from the environment."""
    if "project.json" in row.files:
        return [f"{NX} build api"]
    if "vite" in row.commands:  # it chooses production without showing the mode
        return ["vite build"]

    commands: list[str | Probe] = []
    for command in row.commands:
        if isinstance(command, Probe):
            if LOADERS[command.row].modes:
                commands.append(command)
        elif _TEST_MODE.search(command):
            commands.append(_TEST_MODE.sub(r"\1production", command))
    return commands
