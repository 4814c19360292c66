"""`Repository`: a `BrokerProject` under git, in which the same script can run inside and outside the sandbox."""

import os
import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from .brokered import BrokerProject
from .parts import require
from .runner import Result

_SETUP = """
git init -q -b main . && git init -q --bare -b main ../remote.git && git remote add origin "$PWD/../remote.git"
echo 'export A=1' > .envrc && git add -A && git commit -qm first && git push -qu origin main
"""


class Repository:
    """The project has one commit and the remote ``../remote.git``, which the sandbox sees too."""

    def __init__(self, shop: BrokerProject) -> None:
        require("bwrap", "git")
        self.shop, self.home, self.top = shop, Path(os.environ["HOME"]), shop.directory
        for name in [name for name in shop.env if name.startswith("GIT_")]:
            del shop.env[name]
        shop.env |= dict.fromkeys(("GIT_AUTHOR_DATE", "GIT_COMMITTER_DATE"), "2024-01-01T00:00:00Z")
        (self.home / ".gitconfig").write_text("[user]\nname = Ada\nemail = ada@example.test\n")
        with (self.top / "factorywager.toml").open("a") as file:
            file.write(f'[agents]\nfiles = ["{self.top.parent}/remote.git"]\n')
        self.outside(_SETUP)
        shop.fw("allow")

    def outside(self, script: str) -> str:
        done = subprocess.run(
            ["sh", "-ec", script],
            cwd=self.shop.directory,
            env=self.shop.env,
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 0, done.stderr
        return done.stdout

    def inside(self, script: str) -> Result:
        done = self.shop.behind("sh", "-ec", script, options=["--contain"])
        assert "cannot finish" not in done.err
        return done

    @contextmanager
    def running(self, before: str, after: str = "") -> Iterator[subprocess.Popen[str]]:
        """Keep a sandbox waiting between two scripts. A line on its input continues it."""
        words = self.shop.words("sh", "-ec", f"{before}\necho waiting\nread line\n{after}", options=["--contain"])
        with subprocess.Popen(
            [sys.executable, "-m", "harness.brokered", *words],
            cwd=self.shop.directory,
            env={**self.shop.env, "PYTHONPATH": os.pathsep.join(filter(None, sys.path))},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        ) as process:
            try:
                assert process.stdout.readline() == "waiting\n", process.stderr.read()
                yield process
            finally:
                process.kill()

    def follow_advice(self, messages: str) -> None:
        """Run each command that the warnings suggest."""
        commands = re.findall(r"run: (.*)", messages)
        assert commands, messages
        self.outside("\n".join(commands))
