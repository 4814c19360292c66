"""The commands of docs/guides/integrate.md, with the real git and a Docker login."""

import json
import os
import re
import sys
from base64 import b64encode
from contextlib import closing
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from harness.pages.journey import follow
from harness.parts import require
from harness.shell import Shell

PAGE = Path(__file__).parents[4] / "docs/guides/integrate.md"
LOGIN = "https://alice:made-up-password@example.com\n"
DOCKER_LOGIN = b64encode(b"alice:made-up-password").decode()


@pytest.mark.long
def test_the_guide_moves_git_s_credentials_and_writes_them_back() -> None:
    require("git")
    text = re.sub(r"(?s)```sh\n.*?```", "", PAGE.read_text())  # tests/docs/test_shell_examples.py types those
    setup, undo = text.split("## Undo the setup")
    with TemporaryDirectory(prefix="fw") as home:
        file = Path(home, ".git-credentials")
        file.write_text(LOGIN)
        docker = Path(home, ".docker/config.json")
        docker.parent.mkdir()
        docker.write_text(json.dumps({"auths": {"ghcr.io": {"auth": DOCKER_LOGIN}}}))
        environment = {
            "HOME": home,
            "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}",
            "LANG": "C.UTF-8",
            "FACTORYWAGER_STORE": "vault",
            "GIT_CONFIG_NOSYSTEM": "1",
        }
        with closing(Shell(environment, Path(home))) as shell:
            # The helper's path is that of the checkout, and can be wider than `follow` allows for `fw`.
            follow(setup.replace("$ fw integrate", "$ factorywager integrate"), shell, secret="made-up")
            assert "made-up-password" not in file.read_text()
            assert DOCKER_LOGIN not in docker.read_text()
            follow(undo.replace("$ fw integrate", "$ factorywager integrate"), shell)
        assert file.read_text() == LOGIN
