"""`run --watch` on Windows, and what `run` and `env-file` cannot do there."""

from pathlib import Path

import pytest

from harness.platforms.windows_project import WindowsProject
from harness.platforms.wine import Wine

pytestmark = pytest.mark.long  # Windows starts slowly

SERVER = """
import os, subprocess, sys
worker = subprocess.Popen([sys.executable, '-c', 'import threading; threading.Event().wait(600)'])
print(worker.pid, os.environ['Mode'], open(os.environ['KEY']).read(), flush=True)
if os.environ['Mode'] == 'b': worker.kill(); sys.exit(5)
worker.wait()
"""


@pytest.fixture
def project(wine: Wine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> WindowsProject:
    return WindowsProject(wine, tmp_path, monkeypatch)


def test_run_watch_restarts_the_process_tree_when_a_secret_or_env_file_changes(project: WindowsProject) -> None:
    project.declare("[secrets.KEY]\nas = { file = 'key' }\n", KEY="first")
    Path("more.env").write_text("Mode=a\n")
    driver = (
        "run = start(stdout=PIPE)\n"
        "def read():\n"
        "    pid, *values = run.stdout.readline().decode().split(); print(*values); return open_process(pid)\n"
        "worker = read()\n"
        "Popen([*FW, 'set', 'KEY', '--yes'], stdin=PIPE).communicate(b'second')\n"
        "old, worker = worker, read(); print(has_ended(old))\n"
        "with open('more.env', 'r+') as file: file.write('Mode=b')\n"  # the same file, and the same size
        "read(); print(has_ended(worker), run.wait())"
    )
    shown = project.drive(driver, "run", "--watch", "--allow-disk", "--env-file", "more.env", *project.script(SERVER))
    assert shown.splitlines() == ["a first", "a second", "True", "b second", "True 5"]
    assert project.list_temporary_files() == []


def test_watch_in_signal_mode_and_the_env_file_command_exit_with_17_and_a_hint(project: WindowsProject) -> None:
    project.declare("[commands.dev]\nrun = ['cmd']\nwatch = 'signal'\n")
    project.fw("allow")
    for line, hint in [
        ("run @dev", 'use `watch = "restart"`'),
        ("env-file .env", "run -- COMMAND"),
    ]:
        done = project.fw(line, status=17)
        assert hint in done.err, done
