"""What the command of `run` leaves running on Windows goes on, as `code .` and Gradle's daemon need."""

from pathlib import Path

import pytest

from harness.platforms.windows_project import WindowsProject
from harness.platforms.wine import Wine

pytestmark = pytest.mark.long  # Windows starts slowly

DETACH = """
import subprocess, sys
from subprocess import DEVNULL
code = 'import threading; threading.Event().wait(600)'
streams = dict(stdin=DEVNULL, stdout=DEVNULL, stderr=DEVNULL)
daemon = subprocess.Popen([sys.executable, '-c', code], creationflags=subprocess.DETACHED_PROCESS, **streams)
print(daemon.pid, flush=True)
sys.stdin.read()
"""
# A job that is closed has ended its processes by the time their launcher is reported to have exited.
DRIVER = """
run = start(stdin=PIPE, stdout=PIPE)
daemon = open_process(run.stdout.readline())
run.stdin.close()
print(run.wait(), has_ended(daemon, 1))
kernel.TerminateProcess(daemon, 1)
"""


@pytest.fixture
def project(wine: Wine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> WindowsProject:
    return WindowsProject(wine, tmp_path, monkeypatch)


@pytest.mark.parametrize("option", ["--", "--mask", "--watch", "--allow-disk", "--broker"])
def test_a_detached_process_outlives_run(project: WindowsProject, option: str) -> None:
    rest = {"--allow-disk": "as = { file = 'key' }", "--broker": "requests = ['api.example.com']"}.get(option, "")
    project.declare(f"[secrets.KEY]\n{rest}\n", KEY="made-up-9f8Qz7Lk2Xw4")
    if option == "--broker":
        project.fw("allow")
    assert project.drive(DRIVER, "run", option, *project.script(DETACH)) == "0 False"
    assert project.list_temporary_files() == []


def test_a_killed_run_ends_the_whole_tree(project: WindowsProject) -> None:
    project.declare("")
    driver = "run = start(stdin=PIPE, stdout=PIPE); daemon = open_process(run.stdout.readline()); run.kill()\n"
    assert project.drive(f"{driver}print(has_ended(daemon))", "run", "--", *project.script(DETACH)) == "True"
