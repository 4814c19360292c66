"""Reading /proc/PID/stat."""

import os
import sys

import pytest

from factorywager.system import proc_stat
from factorywager.system.proc_stat import ProcStat, read_proc_stat


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux has the file")
def test_read_proc_stat_returns_the_process_s_parent_group_and_session() -> None:
    status = read_proc_stat(os.getpid())
    assert (status.parent, status.group, status.session) == (os.getppid(), os.getpgid(0), os.getsid(0))


def test_process_name_with_spaces_and_parentheses_is_parsed(monkeypatch: pytest.MonkeyPatch) -> None:
    line = b"7 (a) Z 1 (b\xff) S " + b" ".join(b"%d" % number for number in range(4, 53)) + b"\n"
    monkeypatch.setattr(proc_stat, "read_regular_file", lambda *_: line)
    assert read_proc_stat(7) == ProcStat("a) Z 1 (b\N{REPLACEMENT CHARACTER}", "S", 4, 5, 6, 20, 22, 7)


@pytest.mark.parametrize("line", [b"", b"7 (a) S 1 2", b"7 (a) S" + b" x" * 50])
def test_read_proc_stat_raises_os_error_for_a_malformed_line(line: bytes, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(proc_stat, "read_regular_file", lambda *_: line)
    with pytest.raises(OSError, match="cannot parse"):
        read_proc_stat(7)
