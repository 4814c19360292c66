"""Values as files on Windows: only with consent, private, readable by ordinary programs, and deleted."""

from pathlib import Path

import pytest

from harness.platforms.windows_node import install_windows_node
from harness.platforms.windows_project import WindowsProject
from harness.platforms.windows_python import compile_windows
from harness.platforms.wine import Wine

pytestmark = pytest.mark.long  # Windows starts slowly

VALUE = "made-up-first\nmade-up-second"
DECLARED = "[secrets.TLS_KEY]\nas = { file = 'key.pem', variable = 'Key_Path' }\n"
WAIT = "import os, sys; print(os.environ['Key_Path'], flush=True); sys.stdin.read()"
READER = """
#include <stdio.h>
#include <stdlib.h>
int main(void) { char text[99]; fwrite(text, 1, fread(text, 1, 99, fopen(getenv("Key_Path"), "r")), stdout); }
"""
ACCESS = """
import ctypes, nt, os
path, room, text = nt.environ['Key_Path'], ctypes.create_string_buffer(4096), ctypes.c_wchar_p()
print(os.path.basename(path), open(path, 'rb').read())
for each in (path, os.path.dirname(path)):
    assert ctypes.windll.advapi32.GetFileSecurityW(each, 4, room, 4096, ctypes.byref(ctypes.c_uint32()))
    ctypes.windll.advapi32.ConvertSecurityDescriptorToStringSecurityDescriptorW(room, 1, 4, ctypes.byref(text), None)
    print(text.value)
"""


@pytest.fixture
def project(wine: Wine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> WindowsProject:
    project = WindowsProject(wine, tmp_path, monkeypatch)
    project.declare(DECLARED, TLS_KEY=VALUE)
    return project


def test_run_writes_a_secret_file_to_disk_only_after_confirmation_or_with_allow_disk(project: WindowsProject) -> None:
    command = project.script("print('started')")
    done = project.fw("run --", *command, status=17)
    assert done.out == b"", done
    assert project.list_temporary_files() == [], done
    assert "Key_Path: Windows has no in-memory directory" in done.err
    assert "--allow-disk, or set FACTORYWAGER_ALLOW_DISK=1" in done.err
    console = project.console("run", "--", *command)
    console.expect("[y/N]")
    console.type("y\r")
    console.expect("started")
    assert console.end() == 0


def test_secret_file_is_not_readable_by_everyone_and_is_deleted_after_run(project: WindowsProject) -> None:
    done = project.fw("run --", *project.script(ACCESS), env={"FACTORYWAGER_ALLOW_DISK": "1"})
    content, *access = done.text.splitlines()
    assert content == f"key.pem {VALUE.encode()}", done
    # Wine keeps a Unix mode, and reports it as entries for the system and the owner; WD is everyone
    assert [(";S-1-5-21-" in each, ";WD)" in each) for each in access] == [(True, False)] * 2, access
    assert project.list_temporary_files() == []


def test_c_and_node_programs_can_read_the_secret_file_that_run_creates(project: WindowsProject) -> None:
    Path("reader.c").write_text(READER)
    compile_windows(Path("reader.c"), Path("reader.exe"))
    node = [project.wine.path(install_windows_node() / "node.exe"), "-p"]
    driver = "sys.stdout.buffer.write(start(stdin=PIPE, stdout=PIPE, stderr=STDOUT).communicate()[0])"
    for command in ([r".\reader.exe"], [*node, "fs.readFileSync(process.env.Key_Path, 'utf8')"]):
        shown = project.drive(driver, "run", "--allow-disk", "--", *command, NODE_SKIP_PLATFORM_CHECK="1")
        assert shown.split() == VALUE.split()


def test_secret_file_survives_a_concurrent_run_and_is_deleted_when_its_own_run_is_killed(
    project: WindowsProject,
) -> None:
    driver = (
        "run = start(stdin=PIPE, stdout=PIPE); path = run.stdout.readline().decode().strip()\n"
        "other = start(stdin=PIPE, stdout=PIPE); other.communicate()\n"
        "was_there = os.path.exists(path)\n"
        "run.kill()\n"
        "print(was_there, eventually(lambda: not os.listdir(os.path.dirname(os.path.dirname(path)))))"
    )
    assert project.drive(driver, "run", "--allow-disk", "--", *project.script(WAIT)) == "True True"


def test_run_deletes_secret_files_left_by_a_power_failure(project: WindowsProject) -> None:
    folder = project.local / "factorywager" / "temp" / f"run-{'0' * 24}"
    folder.mkdir(parents=True)
    (folder / "key.pem").write_text(VALUE)
    folder.with_suffix(".lock").touch()
    project.declare("")
    project.fw("run --", *project.script("pass"))
    assert project.list_temporary_files() == []


def test_run_truncates_and_reports_a_secret_file_that_another_process_keeps_open(project: WindowsProject) -> None:
    code = (
        "import os, subprocess, sys\n"
        "file = open(os.environ['Key_Path']); print(file.name, flush=True)\n"
        "subprocess.Popen([sys.executable, '-c', 'input()'], stdout=file, stderr=subprocess.DEVNULL)"
    )
    driver = (
        "run = start(stdin=PIPE, stdout=PIPE, stderr=PIPE); path = run.stdout.readline().decode().strip()\n"
        "print(run.wait(), os.path.getsize(path), b'cannot delete' in run.stderr.readline())\n"
        "run.stdin.close()\n"
        "print(eventually(lambda: not os.path.exists(os.path.dirname(path))))"
    )
    assert project.drive(driver, "run", "--allow-disk", "--", *project.script(code)).split() == [
        "0",
        "0",
        "True",
        "True",
    ]


def test_run_rejects_a_secret_file_name_that_windows_reserves(project: WindowsProject) -> None:
    project.declare(DECLARED.replace("key.pem", "aux.pem"))
    done = project.fw("run --allow-disk --", *project.script("print('started')"), status=2)
    assert (done.out, project.list_temporary_files()) == (b"", [])
    assert "Key_Path: 'aux.pem' is not a valid file name on Windows" in done.err
