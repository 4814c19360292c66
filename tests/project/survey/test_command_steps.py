"""The steps of a command."""

import json
import os
from pathlib import Path

import pytest

from factorywager.project.survey.scripts.command_steps import find_certain_step, list_steps

_SCRIPTS = {
    "predev": "tsc",
    "dev": "cross-env OPTIONS='--a --b' npm run serve -- --mode staging",
    "postdev": "cd web && eslint .",
    "serve": "node_modules/.bin/vite",
    "test": "jest && jest --config e2e",
    "ci": "mocha",
    "loop": "npm run loop",
    "quoted": "node 'a b'",
}


@pytest.fixture(autouse=True)
def _package(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "package.json").write_text(json.dumps({"scripts": _SCRIPTS}))
    (tmp_path / "web").mkdir()
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("DEBUG=1 timeout 60 uv run .venv/bin/pytest -x", ["pytest -x"]),
        ("env", ["env"]),
        ("/usr/bin/env node_modules/.bin/cross-env .venv/bin/coverage run app.py", ["app.py"]),
        ("bin/env python app.py", ["env python app.py"]),
        ("npm run dev", ["tsc", "vite --mode staging", "cd web", "eslint ."]),
        ("npm t --if-present -- api", ["jest", "jest --config e2e api"]),
        ("npm ci", ["npm ci"]),
        ("npm run serve -w web", ["npm run serve -w web"]),
        ("npm run loop", ["npm run loop"]),
        ("npm run", ["npm run"]),
        ("yarn prisma migrate dev", ["prisma migrate dev"]),
        ("sh -c tsc;jest", ["sh -c tsc;jest"]),
    ],
)
def test_scripts_replace_their_call_and_launchers_are_left_out(command: str, expected: list[str]) -> None:
    assert [step.command for step in list_steps(command.split(), os.getcwd())] == expected


@pytest.mark.parametrize(
    ("command", "is_certain"),
    [("npm run serve -- x", True), ("npm run serve --help", False), ("npm run quoted", False), ("npm test", False)],
)
def test_only_a_script_that_is_one_plain_command_counts_as_typed(command: str, is_certain: bool) -> None:
    assert (find_certain_step(command.split()) is not None) is is_certain
