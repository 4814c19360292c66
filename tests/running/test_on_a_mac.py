"""`run` and `edit` where the system has no files in memory: a mock of macOS. See also `test_behaviours.py`."""

import os
import subprocess
from pathlib import Path

import pytest

from harness.behaviours import line
from harness.command_line import ON_A_MAC, CommandLine
from harness.process import WAIT_TIMEOUT, eventually

pytestmark = pytest.mark.external

KEY = "made_up_key_\nof_two_lines_4Xd"
_PROJECT = '[project]\nname = "com.example.shop"\n[secrets.TLS_KEY]\nas = { file = "tls.key" }\n'


@pytest.fixture
def project(command: CommandLine) -> CommandLine:
    (command.directory / "factorywager.toml").write_text(_PROJECT)
    command.fw("set --service com.example.shop tls-key", stdin=KEY)
    return command


def _calls() -> list[str]:
    return Path(os.environ["HOME"], "diskutil.calls").read_text().splitlines()


@pytest.mark.parametrize("is_old", [False, True])
def test_run_puts_a_file_secret_on_a_ram_disk_and_ejects_it_afterwards(project: CommandLine, is_old: bool) -> None:
    if is_old:
        Path(os.environ["HOME"], "diskutil.old").touch()
    project.env["TMPDIR"] = os.environ["HOME"]
    done = project.on_a_mac("run", "sh", "-c", 'cat "$TLS_KEY"; echo; echo "$TLS_KEY"; exit 5', status=5)
    key, _, path = done.out.decode().strip().rpartition("\n")
    folder = os.path.dirname(path)
    assert key == KEY
    assert _calls()[1:] == [
        f"mount nobrowse -mountOptions rw,noatime -mountPoint {folder} /dev/disk{5 if is_old else 4}",
        f"quiet eject {folder}",
    ]
    assert not os.path.lexists(folder)


def test_the_ram_disk_is_removed_when_run_is_killed(project: CommandLine) -> None:
    project.env["TMPDIR"] = os.environ["HOME"]
    argv = [*ON_A_MAC, "run", "sh", "-c", 'echo "$TLS_KEY"; exec sleep 600']
    process = subprocess.Popen(argv, cwd=project.directory, env=project.env, stdout=subprocess.PIPE)
    try:
        folder = Path(line(process).decode().strip()).parent
        volume = folder.resolve()
        assert volume.parent == Path("/dev/shm")
        project.fw("run true")  # as other tests do meanwhile
        assert (folder / "tls.key").exists()
    finally:
        process.kill()
        process.communicate(timeout=WAIT_TIMEOUT)  # which the command would hold up
    eventually(lambda: not os.path.lexists(folder) and not volume.exists(), "it is gone")


def test_run_starts_nothing_if_the_ram_disk_cannot_be_created(project: CommandLine) -> None:
    program = Path(os.environ["HOME"], "diskutil")
    program.write_text(
        '#!/bin/sh\ncase "$1" in mount) echo "Volume on disk4 failed to mount" >&2; exit 1;; esac\necho d\n'
    )
    program.chmod(0o755)
    done = project.on_a_mac("run", "touch", "started", status=17)
    assert "cannot create a RAM disk" in done.err
    assert "Volume on disk4 failed to mount" in done.err
    assert not (project.directory / "started").exists()


def test_edit_saves_the_editor_s_changes(project: CommandLine) -> None:
    project.env |= {"EDITOR": "sed -i s/two/three/", "TMPDIR": os.environ["HOME"]}
    project.on_a_mac("edit", "--service", "com.example.shop", "tls-key")
    assert project.fw("get --service com.example.shop tls-key").text == KEY.replace("two", "three") + "\n"
