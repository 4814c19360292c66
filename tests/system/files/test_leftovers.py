"""The plaintext that a killed `export` or `inject` leaves behind is deleted by the next one."""

import os
import signal
import sys

import pytest

from factorywager.system.files.leftovers import remove_leftovers

TOKEN = "made_up_7Qb2aZ93kLm4"
LEFTOVER = "out.0123456789abcdef"

# Without O_TMPFILE, as on macOS, and killed once the value is in the temporary file.
_KILLED = """
import os
vars(os).pop("O_TMPFILE", None)
os.fsync = lambda descriptor: "/out." in os.readlink(f"/proc/self/fd/{descriptor}") and os.kill(os.getpid(), 9)
from factorywager.cli.main import program
program()
"""


@pytest.mark.parametrize("line", ["export --secrets", "inject template"])
def test_export_and_inject_delete_the_temporary_file_that_a_killed_run_left(command, tmp_path, line):
    (tmp_path / ".env").write_text(f"API_TOKEN={TOKEN}\n")
    (tmp_path / "template").write_text("{{ API_TOKEN }}")
    command.fw("import")
    command.shell(f"exec {sys.executable} -c '{_KILLED}' {line} --output out", status=-signal.SIGKILL)
    (leftover,) = tmp_path.glob("out*")
    assert TOKEN in leftover.read_text()
    command.fw(line, "--output", "out")
    assert list(tmp_path.glob("out*")) == [tmp_path / "out"]


def test_remove_leftovers_keeps_unrelated_files(tmp_path):
    others = {"out": 0o600, "out.old": 0o600, f"my{LEFTOVER}": 0o600, f"{LEFTOVER}0": 0o600, "out." + "f" * 16: 0o400}
    for name, mode in (others | {LEFTOVER: 0o600}).items():
        (tmp_path / name).touch(mode)
    with remove_leftovers(str(tmp_path / "out")):
        assert set(os.listdir(tmp_path)) == others.keys()


@pytest.mark.posix("locks on directories")
def test_remove_leftovers_keeps_the_temporary_file_of_a_running_writer(tmp_path):
    with remove_leftovers(str(tmp_path / "out")):
        (tmp_path / LEFTOVER).touch(0o600)
        with remove_leftovers(str(tmp_path / "out")):
            assert os.listdir(tmp_path) == [LEFTOVER]
