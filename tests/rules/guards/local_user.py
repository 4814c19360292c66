"""`LocalUser`: a `User` whose commands run in the test's own process, where each takes milliseconds."""

import os
import subprocess
from pathlib import Path
from unittest.mock import patch

from factorywager.cli.session import Session
from factorywager.system.terminal.prompts import Prompts
from harness.default_store import remember_vault
from harness.in_process import capture_main
from harness.runner import Result
from rules.changed_values import LeakCheckedUser


class LocalUser(LeakCheckedUser):
    """The test has this user's environment and directory too. `fw run` needs a real `User`.

    Attributes:
        questions: those that were asked at the terminal.
    """

    def __init__(self, monkeypatch):
        self._monkeypatch = monkeypatch
        self.home = self.directory = Path(os.environ["HOME"])
        self.env = os.environ
        self.questions = []
        self._seconds = 1_700_000_000
        for name in [name for name in os.environ if name.startswith("GIT_")]:
            monkeypatch.delenv(name)
        monkeypatch.setenv("COLUMNS", "1000")
        (self.home / ".gitconfig").write_text("[user]\nname = Ada\nemail = ada@example.com\n[maintenance]\nauto = no\n")
        remember_vault(self.home / "factorywager")

    @property
    def directory(self):
        return self._directory

    @directory.setter
    def directory(self, path):
        path.mkdir(parents=True, exist_ok=True)
        self._monkeypatch.chdir(path)
        self._directory = path

    def sit_at_terminal(self, *answers):
        """From now on, commands may ask questions. They get these answers, and then the last one again."""
        remaining = list(answers)

        def choose_answer(_, question, choices, *, default):
            self.questions.append(question)
            return remaining.pop(0) if remaining else answers[-1]

        self._monkeypatch.setattr(Session, "can_prompt_at_terminal", True)
        self._monkeypatch.setattr(Prompts, "choose_answer", choose_answer)

    def _execute(self, arguments, stdin, env):
        with patch.dict(os.environ, env):
            return capture_main(arguments, stdin)

    def start(self, *words):
        self._seconds += 1  # a checkout is recognized by the second in which it was made
        env = os.environ | {"GIT_COMMITTER_DATE": f"{self._seconds} +0000"}
        done = subprocess.run(words, cwd=self.directory, env=env, capture_output=True, check=False)
        self.directory = self.directory if self.directory.exists() else self.home
        return Result(done.returncode, done.stdout, done.stderr.decode())
