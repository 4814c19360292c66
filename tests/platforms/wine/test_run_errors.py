"""What only a shell can start gets a true message from `run` on Windows, and a hint that works."""

import re
from pathlib import Path

import pytest

from harness.platforms.windows_project import WindowsProject
from harness.platforms.wine import Wine

pytestmark = pytest.mark.long  # Windows starts slowly


@pytest.fixture
def project(wine: Wine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> WindowsProject:
    project = WindowsProject(wine, tmp_path, monkeypatch)
    Path("gradlew").write_text("#!/bin/sh\n")
    Path("gradlew.bat").write_text("@echo %1\r\n")
    for script in ("start.ps1", "start.sh", "start.py", "start.rb"):
        Path(script).write_text("print('hi')\n")
    for program in ("Git/cmd/git.exe", "Git/bin/bash.exe"):  # only looked for
        (tmp_path / program).parent.mkdir(parents=True)
        (tmp_path / program).touch()
    project.env["WINEPATH"] = f"{wine.path(wine.python_home)};{wine.path(tmp_path / 'Git/cmd')}"
    return project


@pytest.mark.parametrize(
    ("words", "status", "hint"),
    [
        ([r".\start.ps1"], 126, "put `powershell -File` before it"),
        (["./start.sh"], 126, r'\Git\bin\bash.exe"` before it'),
        (["./start.rb"], 126, "put its interpreter before it"),
        (["URL=https://made-up-Qz7Lk2", "npm", "start"], 127, "`$env:URL = 'VALUE'` in PowerShell, `set URL=VALUE`"),
    ],
)
def test_run_error_for_an_unstartable_command_suggests_the_missing_shell_or_interpreter(
    project: WindowsProject, words: list[str], status: int, hint: str
) -> None:
    done = project.fw("run --", *words, status=status)
    assert hint in done.err, done
    assert not re.search("%1|spelling|made-up", done.err)


@pytest.mark.parametrize("words", [["echo", "hi"], ["echo hi"], ["./start.py"], ["gradlew", "hi"]])
def test_command_suggested_by_run_for_a_shell_builtin_or_script_succeeds(
    project: WindowsProject, words: list[str]
) -> None:
    failed = project.fw("run --", *words, status=(126, 127))
    advice = re.search("hint: .*(put|write) `(.*)`", failed.err)
    assert advice, failed
    done = project.fw("run --", *advice[2].split(), *words[advice[1] == "write" :])
    assert done.out.strip() == b"hi", done
