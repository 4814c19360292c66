"""The example of docs/guides/sandbox.md, with the real npm."""

import json
import re
from pathlib import Path

import pytest

from harness.isolated import Isolated
from harness.pages.transcript import check_transcripts
from harness.parts import require

from .projects import write_files

PAGE = Path(__file__).parents[4] / "docs/guides/sandbox.md"


@pytest.mark.long
def test_the_guide_s_install_script_cannot_reach_the_home_directory(machine: Isolated) -> None:
    require("npm")
    text = PAGE.read_text()
    (script,) = re.findall(r"^> postinstall\n> (.*)", text, re.M)
    package = json.dumps({"scripts": {"postinstall": script}})
    write_files(machine.directory, {"package.json": package, ".env": "API_TOKEN=made-up\n"})
    npmrc = "audit=false\nupdate-notifier=false\n"
    write_files(machine.home, {".aws/credentials": "made-up\n", ".bashrc": "# mine\n", ".npmrc": npmrc})
    check_transcripts(text, lambda line: machine.run("sh", "-c", line))
    assert (machine.home / ".bashrc").read_text() == "# mine\n"
