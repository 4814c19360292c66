"""Checkpoints of the audit log in a real OpenBao server, also those that were replaced there."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from factorywager.cli.main import main
from harness.servers.openbao import TOKEN, Development
from middleware.audit.workshop import turned_on, write

PATH = "audit/laptop"


@pytest.fixture
def log(server: Development, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The directory of a log with some records, and without a checkpoint."""
    monkeypatch.setenv("BAO_ADDR", server.address)
    monkeypatch.setenv("BAO_TOKEN", TOKEN)
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    server.api("DELETE", f"secret/metadata/{PATH}")
    directory = turned_on()
    write(20)
    return directory


@pytest.mark.long
def test_audit_verify_detects_a_rewritten_log_using_older_checkpoints_in_openbao(
    log: Path, server: Development, capfd: pytest.CaptureFixture[str]
) -> None:
    before = log.with_name("before")
    shutil.copytree(log, before)
    for _ in range(2):
        assert main(["audit", "checkpoint", "--openbao", PATH]) == 0
        write(5)
    assert server.cli("kv", "get", "-field=value", f"secret/{PATH}").startswith("factorywager/")
    assert main(["audit", "verify"]) == 0
    assert "records covered by the checkpoint in OpenBao are intact" in capfd.readouterr().out

    shutil.rmtree(log)
    before.rename(log)
    write(100)  # so that the log is longer than both
    assert main(["audit", "checkpoint", "--openbao", PATH]) == 0, "this one is right, and hides the other two"
    assert main(["audit", "verify"]) == 14
    assert "records do not match the checkpoint" in capfd.readouterr().err


@pytest.mark.long
def test_audit_reports_foreign_deleted_or_unavailable_checkpoints(
    log: Path, server: Development, capfd: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    server.cli("kv", "put", f"secret/{PATH}", "value=another secret")
    assert main(["audit", "checkpoint", "--openbao", PATH]) == 12
    assert "holds something other than a checkpoint of this log" in capfd.readouterr().err
    server.api("DELETE", f"secret/metadata/{PATH}")
    assert main(["audit", "checkpoint", "--openbao", PATH]) == 0
    server.api("DELETE", f"secret/metadata/{PATH}")
    main(["audit", "verify"])
    assert "Not verified against OpenBao: the checkpoints have been deleted" in capfd.readouterr().out
    monkeypatch.delenv("BAO_ADDR")
    main(["audit", "verify"])
    assert "Not verified against OpenBao: no OpenBao server is configured" in capfd.readouterr().out
