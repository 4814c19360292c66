"""The policy of docs/stores/openbao.md, which covers only the project's service."""

import json
from pathlib import Path

import pytest

from factorywager.errors import AccessDeniedError
from harness.in_process import fw
from harness.servers.openbao import Development

pytestmark = pytest.mark.external


def test_list_skips_the_shared_service_if_it_is_denied(
    server: Development, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    rights = {"capabilities": ["create", "read", "update", "delete", "list"]}
    policy = {"path": dict.fromkeys(["secret/data/narrow/*", "secret/metadata/narrow/*"], rights)}
    server.api("PUT", "sys/policies/acl/narrow", {"policy": json.dumps(policy)})
    server.cli("kv", "put", "secret/narrow/api-key", "value=made-up")
    monkeypatch.setenv("BAO_ADDR", server.address)
    monkeypatch.setenv("BAO_TOKEN", server.cli("token", "create", "-policy=narrow", "-field=token"))
    monkeypatch.setenv("FACTORYWAGER_STORE", "openbao")
    monkeypatch.chdir(tmp_path)
    Path("factorywager.toml").write_text('[project]\nname = "narrow"\n[secrets.API_KEY]\n')
    fw("allow")

    done = fw("list")
    assert b"api-key" in done.out
    assert "permission denied" in done.err
    fw("list --service com.factorywager.cli", status=AccessDeniedError.exit_status)
