"""A program finds its project wherever it is started, as it finds its .env file with python-dotenv."""

import os
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager.blocking import Secrets

pytestmark = pytest.mark.external

Program = Callable[..., str]

_PROJECT = '[project]\nname = "com.example.shop"\n[secrets.TOKEN]\n'

# What a program does with its project, and what it prints then.
_WAYS = {
    "load": "from factorywager.blocking import load\nload()\nimport os\nprint(os.environ['TOKEN'])",
    "resolve": "from factorywager.blocking import resolve\nprint(resolve('TOKEN'))",
    "settings": (
        "from dataclasses import dataclass\nfrom factorywager import Settings\n"
        "@dataclass\nclass Config(Settings):\n    token: str\nprint(Config.load().token)"
    ),
    "asyncio": "import asyncio\nfrom factorywager import resolve\nprint(asyncio.run(resolve('TOKEN')))",
    "a task": (
        "import asyncio\nfrom factorywager import resolve\n"
        "async def main():\n    print(await asyncio.create_task(resolve('TOKEN')))\nasyncio.run(main())"
    ),
    "a thread": (
        "from concurrent.futures import ThreadPoolExecutor\nfrom factorywager.blocking import resolve\n"
        "print(ThreadPoolExecutor().submit(resolve, 'TOKEN').result())"
    ),
    "a module": "import sys\nsys.path.insert(0, sys.path[0] + '/inner')\nimport reading",
    "a manager": "from factorywager.blocking import SecretsManager\nprint(SecretsManager().retrieve_securely('token'))",
    "the filter": (
        "import logging, sys\nfrom factorywager.contrib.logging import guard\n"
        "guard()\nlogging.basicConfig(stream=sys.stdout, format='%(message)s')\n"
        "logging.warning('made-up'.replace('-', '-') + '-one')"
    ),
}


@pytest.fixture
def program(tmp_path: Path) -> Program:
    """Runs a program of a project in another directory; what it prints."""
    Secrets().set("com.example.shop", "token", "made-up-one")
    (tmp_path / "shop/bin/inner").mkdir(parents=True)
    (tmp_path / "shop/factorywager.toml").write_text(_PROJECT)
    (tmp_path / "shop/bin/inner/reading.py").write_text(_WAYS["resolve"])

    def program(code: str, directory: str | Path = "/") -> str:
        file = tmp_path / "shop/bin/job.py"
        file.write_text(code)
        done = subprocess.run(
            [sys.executable, file], cwd=directory, env=dict(os.environ), capture_output=True, text=True, timeout=60
        )
        assert done.returncode == 0, done.stderr
        return done.stdout.strip()

    return program


@pytest.mark.parametrize("way", _WAYS)
def test_a_program_finds_its_project_from_any_directory(program: Program, way: str) -> None:
    assert program(_WAYS[way]) == ("[masked:TOKEN]" if way == "the filter" else "made-up-one")


def test_the_current_directory_s_project_comes_first(program: Program, tmp_path: Path) -> None:
    (tmp_path / "other").mkdir()
    (tmp_path / "other/factorywager.toml").write_text(_PROJECT.replace("shop", "other"))
    Secrets().set("com.example.other", "token", "made-up-two")
    assert program(_WAYS["resolve"], tmp_path / "other") == "made-up-two"


def test_resolve_without_a_project_reports_the_directories_it_searched(program: Program, tmp_path: Path) -> None:
    (tmp_path / "shop/factorywager.toml").unlink()
    code = "from factorywager import errors\nfrom factorywager.blocking import load, resolve\nprint(load())\n"
    said = program(f"{code}try: resolve('TOKEN')\nexcept errors.NotFoundError as error: print(error, error.hint)")
    load, resolve = said.splitlines()
    assert load == "False"
    assert "in / or its parent directories within the repository (also searched from " in resolve
    assert f"{tmp_path}/shop/bin/job.py" in resolve
