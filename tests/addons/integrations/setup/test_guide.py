"""The commands of docs/guides/integrate.md, with the real git."""

from __future__ import annotations

import os
import re
import sys
from contextlib import closing
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from harness.pages.journey import follow
from harness.parts import require
from harness.shell import Shell

PAGE = Path(__file__).parents[4] / "docs/guides/integrate.md"
LOGIN = "https://alice:made-up-password@example.com\n"


@pytest.mark.long
def test_the_guide_moves_git_s_credentials_and_writes_them_back() -> None:
    require("git")
    text = re.sub(r"(?s)```sh\n.*?```", "", PAGE.read_text())  # that push needs macOS and a remote
    setup, undo = text.split("## Undo the setup")
    with TemporaryDirectory(prefix="fw") as home:
        file = Path(home, ".git-credentials")
        file.write_text(LOGIN)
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
            follow(undo.replace("$ fw integrate", "$ factorywager integrate"), shell)
        assert file.read_text() == LOGIN
