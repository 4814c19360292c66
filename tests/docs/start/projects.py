"""Projects with a `.env` file, as their developers have them.  Each program prints the secret that it has got."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from formats.compose import INSTALL, PROGRAM

SECRET = "sk_live_MadeUpMadeUpMadeUp12aZ"

_ENV = f"STRIPE_KEY={SECRET}\nPORT=3000\n"


def node(folder: Path) -> None:
    """A Node program that needs a key, and can do without a port."""
    _write(
        folder,
        {
            ".env": _ENV,
            ".gitignore": ".env\n",
            "package.json": '{\n  "name": "shop",\n  "scripts": {\n    "start": "node server.js"\n  }\n}\n',
            "server.js": """\
const port = process.env.PORT || 8000;
if (!process.env.STRIPE_KEY) throw new Error("there is no key");
console.log(`port ${port}, key ${process.env.STRIPE_KEY}`);
""",
        },
    )


def django(folder: Path) -> None:
    """A site whose settings come from `.env`; its server takes a free port."""
    _write(
        folder,
        {
            ".env": _ENV,
            "manage.py": """\
import os

from django.core.management import execute_from_command_line
from django.core.management.commands.runserver import Command

Command.default_port = "0"
os.environ["DJANGO_SETTINGS_MODULE"] = "settings"
execute_from_command_line()
""",
            "settings.py": """\
import os

from dotenv import load_dotenv

load_dotenv()
SECRET_KEY = STRIPE_KEY = os.environ["STRIPE_KEY"]
DEBUG = True
ROOT_URLCONF = "settings"
urlpatterns = []
print(f"port {os.environ.get('PORT')}, key {STRIPE_KEY}")
""",
        },
    )


# Resolves the project with the real compose, and starts what a container would run, because there is no daemon.
_DOCKER = """\
#!{python}
import json, subprocess, sys

assert sys.argv[1:] == ["compose", "up"]
project = json.loads(subprocess.check_output(["{compose}", "config", "--format", "json"]))
for service in project["services"].values():
    command = [word.replace("$$", "$") for word in service["command"]]
    subprocess.run(command, env=service["environment"] | {{"PATH": "/bin:/usr/bin"}}, check=True)
"""


def compose(folder: Path) -> None:
    """A service that gets `.env`, and a `docker` on the path of its user."""
    if not PROGRAM.exists():
        pytest.skip(f"needs docker compose: run `{INSTALL}`")
    docker = folder.parent / "bin" / "docker"
    _write(
        folder,
        {
            ".env": _ENV,
            "compose.yaml": """\
services:
  api:
    image: busybox
    env_file: .env
    command: sh -c 'echo "port $$PORT, key $$STRIPE_KEY"'
""",
            os.path.relpath(docker, folder): _DOCKER.format(python=sys.executable, compose=PROGRAM),
        },
    )
    docker.chmod(0o755)


def repository(folder: Path, remote: Path) -> None:
    """A Node project in a clone, whose remote is known to every machine."""
    node(folder)
    for line in (
        "git init --quiet",
        "git add .",
        'git commit --quiet --message "Begin"',
        f"git clone --quiet --bare . '{remote}'",
        "git remote add origin https://git.example.com/shop.git",
        "git push --quiet --set-upstream origin main",
    ):
        subprocess.run(
            ["sh", "-c", line], cwd=folder, env={**os.environ, "HOME": str(folder.parent)}, check=True, timeout=60
        )


def write_program(home: Path, name: str, line: str) -> None:
    """Put a mock of a program on the PATH of this home's machine, for Unix and for Windows."""
    _write(home / "bin", {name: f"#!/bin/sh\n{line}\n", f"{name}.cmd": f"@{line}\r\n"})
    (home / "bin" / name).chmod(0o755)


def _write(folder: Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
