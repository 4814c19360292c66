"""The examples in the guides to profiles, monorepos and editors, run as they are written."""

from __future__ import annotations

import json
import os
import re
import shlex
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import IO, Any

import pytest

from factorywager.testing.waiting import eventually
from harness.command_line import CommandLine, replay_guide
from harness.loaders import find_node
from harness.parts import require
from harness.servers.ports import free_ports

pytestmark = pytest.mark.long

GUIDES = Path(__file__).parents[2] / "docs/guides"


@pytest.fixture
def reader(command: CommandLine) -> CommandLine:
    """A user with a vault, Python and Node.js, in an empty repository named acme."""
    require("git")
    command.directory /= "acme"
    subprocess.run(["git", "init", "-q", command.directory], check=True, timeout=60)
    programs = [str(Path(sys.executable).parent), str(find_node().parent), os.environ["PATH"]]
    command.env |= {"PATH": os.pathsep.join(programs), "npm_config_update_notifier": "false"}
    assert command("vault", "init").status == 0
    return command


def _replay(name: str, reader: CommandLine) -> str:
    """Write each block that the page introduces with "`FILE`:", replay its console blocks, and return the page."""
    page = (GUIDES / name).read_text()
    for file, text in re.findall(r"`([\w./]+\.(?:toml|json))`:\n\n```\w+\n(.*?)^```", page, re.M | re.S):
        (reader.directory / file).parent.mkdir(parents=True, exist_ok=True)
        (reader.directory / file).write_text(text)
    replay_guide("".join(re.findall(r"^```console\n(.*?)^```", page, re.M | re.S)), reader)
    return page


def test_profiles(reader: CommandLine) -> None:
    _replay("profiles.md", reader)


def test_monorepos(reader: CommandLine) -> None:
    api = re.findall(r"^```json\n(.*?)^```", (GUIDES / "monorepos.md").read_text(), re.M | re.S)[1]
    (reader.directory / "apps/web").mkdir(parents=True)
    (reader.directory / "apps/web/package.json").write_text(api.replace('"api"', '"web"'))
    npm = reader.directory.parent / "bin/npm"  # the wheel that provides Node.js has no launcher for it
    npm.parent.mkdir()
    npm.symlink_to(find_node().parents[1] / "lib/node_modules/npm/bin/npm-cli.js")
    reader.env["PATH"] = f"{npm.parent}{os.pathsep}{reader.env['PATH']}"
    _replay("monorepos.md", reader)


def test_vs_code_configurations_start_the_app_with_its_secrets(reader: CommandLine) -> None:
    """VS Code itself is not run: this starts the command lines that its files specify."""
    _replay("editors.md", reader)
    (reader.directory / "app.js").write_text("console.log(process.env.API_KEY)")
    launch = json.loads((reader.directory / ".vscode/launch.json").read_text())["configurations"][-1]
    (task,) = json.loads((reader.directory / ".vscode/tasks.json").read_text())["tasks"]
    for words in ([launch["runtimeExecutable"], *launch["runtimeArgs"]], [task["command"], *task["args"]]):
        assert reader.shell(shlex.join(words)).out == b"example-key\n"


@contextmanager
def _start_debuggee(reader: CommandLine, port_in_page: int) -> Iterator[tuple[subprocess.Popen[str], int]]:
    """Start the page's command for this debug port, on a free port instead."""
    (line,) = re.findall(rf"`fw (run [^`]*:{port_in_page} [^`]*)`", _replay("editors.md", reader))
    (port,) = free_ports(1)
    with subprocess.Popen(
        [sys.executable, "-m", "factorywager", *line.replace(str(port_in_page), str(port)).split()],
        cwd=reader.directory,
        env=reader.env,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    ) as app:
        try:
            yield app, port
        finally:
            app.kill()


def _read_until(stream: IO[str] | None, text: str) -> None:
    assert stream is not None
    seen = ""
    while not seen.endswith(text):
        character = stream.read(1)
        assert character, f"expected {text!r} after {seen!r}"
        seen += character


def test_the_node_debugger_attaches(reader: CommandLine) -> None:
    (reader.directory / "app.js").write_text("console.log('started')")
    with _start_debuggee(reader, 9229) as (app, port):
        _read_until(app.stdout, "Debugger listening")
        words = [str(find_node()), "inspect", f"127.0.0.1:{port}"]
        with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as debugger:
            try:
                _read_until(debugger.stdout, "console.log('started')")
                print("exec process.env.API_KEY", file=debugger.stdin, flush=True)
                _read_until(debugger.stdout, "'example-key'")
            finally:
                debugger.kill()


def _try_to_connect(port: int) -> socket.socket | None:
    try:
        return socket.create_connection(("127.0.0.1", port), timeout=60)
    except ConnectionRefusedError:
        return None


def test_debugpy_attaches(reader: CommandLine) -> None:
    (reader.directory / "app.py").write_text("import os\nprint('key:', os.environ['API_KEY'], flush=True)\n")
    pytest.importorskip("debugpy")
    with (
        _start_debuggee(reader, 5678) as (app, port),
        eventually(lambda: _try_to_connect(port), "debugpy to listen") as link,
        link.makefile("rb") as replies,
    ):

        def send(command: str, **arguments: Any) -> None:
            body = json.dumps({"seq": 1, "type": "request", "command": command, "arguments": arguments})
            link.sendall(f"Content-Length: {len(body)}\r\n\r\n{body}".encode())

        def wait_for(key: str, name: str) -> None:
            while json.loads(replies.read(int(replies.readline().split()[1]) + 2)).get(key) != name:
                pass

        send("initialize", adapterID="debugpy")
        wait_for("command", "initialize")
        send("attach", connect={"host": "127.0.0.1", "port": port})
        wait_for("event", "initialized")
        send("configurationDone")
        _read_until(app.stdout, "key: example-key")
