"""The readers of .env files themselves: each returns the variables that it gets from a text."""

import atexit
import io
import json
import os
import re
import subprocess
from collections.abc import Callable, Mapping
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import dotenv

from formats.compose import Compose
from harness.parts import require
from harness.writers import PEERS, peer

_GENERATOR = "/usr/lib/systemd/user-environment-generators/30-systemd-environment-d-generator"
_WRITTEN = {"n": "\n", "t": "\t", "r": "\r"}  # as the generator writes them


@cache
def _node() -> subprocess.Popen[str]:
    (node,) = require("node")
    peer("@next/env")
    script = Path(__file__).with_name("readers.mjs")
    process = subprocess.Popen([node, script, PEERS], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env={})
    atexit.register(process.kill)
    return process


def _of_node(reader: str) -> Callable[[str], Mapping[str, str]]:
    def read(text: str) -> Any:
        process = _node()
        assert process.stdin is not None
        assert process.stdout is not None
        process.stdin.write(json.dumps({"reader": reader, "text": text}) + "\n")
        process.stdin.flush()
        return json.loads(process.stdout.readline())

    return read


def _python(text: str) -> Mapping[str, str]:
    return {name: value or "" for name, value in dotenv.dotenv_values(stream=io.StringIO(text)).items()}


def _bun(text: str) -> Any:
    (program,) = require("bun")
    with TemporaryDirectory() as folder:
        file = _file(folder, text)
        shown = "console.log(JSON.stringify(process.env))"
        return json.loads(_output([program, f"--env-file={file}", "-e", shown], folder))


def _compose(text: str) -> Mapping[str, str]:
    with TemporaryDirectory() as folder:
        return Compose(Path(folder)).read(text) or {}


def _shell(name: str) -> Callable[[str], Mapping[str, str]]:
    def read(text: str) -> Mapping[str, str]:
        (program,) = require(name)
        with TemporaryDirectory() as folder:
            shown = _output([program, "-c", f"set -a; . {_file(folder, text)}; exec env -0"], folder)
        return dict(each.split("=", 1) for each in shown.split("\0") if each)

    return read


def _systemd(text: str) -> Mapping[str, str]:
    """The parser of ``EnvironmentFile=``, in the one program that prints what it reads, but replaces ``$NAME``."""
    with TemporaryDirectory() as folder:
        directory = Path(folder, ".config/environment.d")
        directory.mkdir(parents=True)
        (directory / "values.conf").write_text(text, newline="")
        shown = _output(require(_GENERATOR), folder)
    values = dict(line.split("=", 1) for line in shown.splitlines())
    return {name: _unescaped(value) for name, value in values.items()}


def _unescaped(written: str) -> str:
    inner = written[1:-1] if written.startswith('"') else written
    return re.sub(r"\\(.)", lambda found: _WRITTEN.get(found[1], found[1]), inner)


def _file(folder: str, text: str) -> Path:
    file = Path(folder, "values")
    file.write_text(text, newline="")
    return file


def _output(command: list[str], folder: str) -> str:
    env = {"PATH": os.environ["PATH"], "HOME": folder, "LC_ALL": "C.UTF-8"}
    done = subprocess.run(command, cwd=folder, env=env, capture_output=True, timeout=60, check=False)
    return done.stdout.decode(errors="replace")


PYTHON = {"python-dotenv": _python}
FOR_NODE = {name: _of_node(name) for name in ("node", "npm's dotenv 18", "npm's dotenv 16")}
OF_SHELLS = {"bash": _shell("bash"), "dash": _shell("dash"), "systemd": _systemd}
EXPANDING = {**{name: _of_node(name) for name in ("next", "vite 8", "vite 5")}, "bun": _bun}
READERS = {**PYTHON, **FOR_NODE, "docker compose": _compose, **OF_SHELLS, **EXPANDING}
