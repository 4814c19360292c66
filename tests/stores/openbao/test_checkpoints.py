"""Checkpoints of the audit log in a real OpenBao server, also those that were replaced there."""

import shutil
from pathlib import Path

import pytest

from harness.in_process import fw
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
    log: Path, server: Development
) -> None:
    before = log.with_name("before")
    shutil.copytree(log, before)
    for _ in range(2):
        fw("audit checkpoint --openbao", PATH)
        write(5)
    assert server.cli("kv", "get", "-field=value", f"secret/{PATH}").startswith("factorywager/")
    assert "records covered by the checkpoint in OpenBao are intact" in fw("audit verify").text

    shutil.rmtree(log)
    before.rename(log)
    write(100)  # so that the log is longer than both
    fw("audit checkpoint --openbao", PATH)  # this one is right, and hides the other two
    assert "records do not match the checkpoint" in fw("audit verify", status=14).err


@pytest.mark.long
def test_audit_reports_foreign_deleted_or_unavailable_checkpoints(
    log: Path, server: Development, monkeypatch: pytest.MonkeyPatch
) -> None:
    server.cli("kv", "put", f"secret/{PATH}", "value=another secret")
    done = fw("audit checkpoint --openbao", PATH, status=12)
    assert "holds something other than a checkpoint of this log" in done.err
    server.api("DELETE", f"secret/metadata/{PATH}")
    fw("audit checkpoint --openbao", PATH)
    server.api("DELETE", f"secret/metadata/{PATH}")
    assert "Not verified against OpenBao: the checkpoints have been deleted" in fw("audit verify").text
    monkeypatch.delenv("BAO_ADDR")
    assert "Not verified against OpenBao: no OpenBao server is configured" in fw("audit verify").text
