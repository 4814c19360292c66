"""The daemon does not keep a login open. Ordinary files stand in for logind's cgroups."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from harness.process import WAIT_TIMEOUT, eventually

from .conftest import Ready

pytestmark = pytest.mark.external

_SERVE = """
import sys
from factorywager.cli.daemon import server
server._CGROUPS, server._OWN_CGROUP, server._CHECK_EVERY = sys.argv[1], sys.argv[1] + "/own", 0.01
server.serve(sys.argv[3])
"""


def _write_cgroup(root: Path, name: str, *members: int) -> None:
    (root / name).mkdir(exist_ok=True)
    (root / name / "cgroup.procs").write_text("".join(f"{pid}\n" for pid in members))
    (root / "own").write_text(f"0::/{name}\n")


def test_daemon_exits_when_only_daemons_remain_in_the_login_session(
    fresh: Ready, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    from factorywager.cli.daemon import server

    monkeypatch.setattr(server, "_CGROUPS", str(tmp_path))
    monkeypatch.setattr(server, "_OWN_CGROUP", str(tmp_path / "own"))
    first = fresh.start()
    path = str(fresh.runtime / "factorywager/ready-1")
    _write_cgroup(tmp_path, "shop.service", first)
    assert not server._is_login_over(path)
    _write_cgroup(tmp_path, "session-1.scope", first, os.getpid())
    assert not server._is_login_over(path)
    with subprocess.Popen([sys.executable, "-c", _SERVE, tmp_path, "serve", path], env=fresh.env) as second:
        try:
            eventually(lambda: second.pid in fresh.servers, "a second daemon")
            _write_cgroup(tmp_path, "session-2.scope", first, second.pid)
            assert second.wait(WAIT_TIMEOUT) == 0
        finally:
            second.kill()
