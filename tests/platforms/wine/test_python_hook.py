"""`fw integrate python` in a virtual environment on Windows."""

import shutil

import pytest

from harness.platforms.newest_windows_python import install_newest_python
from harness.platforms.windows_project import WindowsProject

pytestmark = pytest.mark.long

_APP = """\
import os, subprocess
print(os.environ.get("API_TOKEN"), flush=True)
subprocess.run("echo %API_TOKEN%", shell=True)
subprocess.run("echo %API_TOKEN% & rem C:\\\\Tools\\\\UV.EXE", shell=True)
"""


def test_script_gets_the_secrets_and_an_installer_does_not(wine, tmp_path, monkeypatch):
    project = WindowsProject(wine, tmp_path, monkeypatch)
    project.declare("[secrets]\nAPI_TOKEN = {}\n", API_TOKEN="example-tökén")
    home = install_newest_python().parent
    python = project.root / ".venv/Scripts/python.exe"
    python.parent.mkdir(parents=True)
    (project.root / ".venv/Lib/site-packages").mkdir(parents=True)
    (project.root / ".venv/pyvenv.cfg").write_text(f"home = {wine.path(home)}\n")
    shutil.copy(home / "Lib/venv/scripts/nt/venvlauncher.exe", python)
    project.script(_APP, "app.py")
    done = project.fw("integrate", "python")
    assert done.status == 0, done
    done = wine.run([python, "app.py"], env=project.env)
    own, child, installer = done.out.split()
    assert (own.decode(), done.err) == ("example-tökén", "")
    assert child.startswith(b"example-")
    assert not installer.startswith(b"example-")
    assert project.fw("integrate", "python", "--undo").status == 0
    assert wine.run([python, "app.py"], env=project.env).out.startswith(b"None")
