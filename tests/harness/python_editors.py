"""Start the project's Python as editors do: ``python python_editors.py debug|test|notebook``, in the project."""

import json
import os
import subprocess
import sys
from pathlib import Path

from dotenv import dotenv_values

PYTHON = str(Path(".venv/bin/python").absolute())


def debug():
    """VS Code's F5. It reads .env itself, where a reference is empty, and starts the adapter with the same Python."""
    launch = {"program": str(Path("app.py").absolute()), "python": [PYTHON], "cwd": str(Path.cwd())}
    launch |= {"env": dotenv_values(".env"), "console": "internalConsole"}
    with subprocess.Popen([PYTHON, "-m", "debugpy.adapter"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as adapter:
        _send_request(adapter.stdin, "initialize", {"adapterID": "debugpy"})
        _send_request(adapter.stdin, "launch", launch)
        for event in _read_events(adapter.stdout):
            if event == "initialized":
                _send_request(adapter.stdin, "configurationDone", {})
            if event == "terminated":
                break
        adapter.communicate(timeout=60)


def _send_request(stream, command, arguments):
    text = json.dumps({"type": "request", "seq": 1, "command": command, "arguments": arguments})
    stream.write(f"Content-Length: {len(text)}\r\n\r\n{text}".encode())
    stream.flush()


def _read_events(stream):
    for header in iter(stream.readline, b""):
        size = int(header.partition(b":")[2])
        message = json.loads(stream.read(len("\r\n") + size))
        assert message.get("success", True), message
        yield message.get("event")


def test():
    """VS Code's Test button runs a script of its extension, which is outside the project."""
    script = Path.home() / "run_pytest_script.py"
    script.write_text("import pytest, sys\nsys.path.insert(0, '.')\nsys.exit(pytest.main())\n")
    subprocess.run([PYTHON, script], env={**dotenv_values(".env"), **os.environ}, check=True)


def notebook():
    from jupyter_client.manager import run_kernel

    kernel = Path.home() / ".local/share/jupyter/kernels/shop"
    kernel.mkdir(parents=True, exist_ok=True)
    argv = [PYTHON, "-m", "ipykernel_launcher", "-f", "{connection_file}"]
    (kernel / "kernel.json").write_text(json.dumps({"argv": argv, "display_name": "shop", "language": "python"}))
    with run_kernel(kernel_name="shop") as client:
        client.execute_interactive(Path("app.py").read_text(), timeout=120)


if __name__ == "__main__":
    globals()[sys.argv[1]]()
