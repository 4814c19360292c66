"""A real HashiCorp Vault server passes the conformance suite, with both versions of the KV engine."""

from collections.abc import Iterator

import pytest

from factorywager.blocking import Secrets
from factorywager.stores.openbao.store import OpenBaoStore
from factorywager.stores.openbao.unversioned import UnversionedStore
from factorywager.testing import StoreConformance
from harness.servers.openbao import TOKEN, Development

pytestmark = pytest.mark.long


@pytest.fixture(autouse=True)
def environment(hashicorp: Development, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("VAULT_ADDR", hashicorp.address)
    monkeypatch.setenv("VAULT_TOKEN", TOKEN)


class TestVersion2(StoreConformance):
    @pytest.fixture
    def store(self) -> Iterator[OpenBaoStore]:
        store = OpenBaoStore()
        yield store
        store.close()


class TestVersion1(StoreConformance):
    @pytest.fixture
    def store(self, hashicorp: Development) -> Iterator[UnversionedStore]:
        hashicorp.api("POST", "sys/mounts/old", {"type": "kv"})  # fails harmlessly once it is mounted
        store = UnversionedStore("/old?version=1")
        yield store
        store.close()


@pytest.mark.smoke
def test_the_vault_cli_sees_the_same_secrets(hashicorp: Development) -> None:
    with Secrets("openbao", service="com.example.smoke", interactive=False, timeout=60) as secrets:
        secrets.set("token", "made-up")
        assert hashicorp.cli("kv", "get", "-field=value", "secret/com.example.smoke/token") == "made-up"
        hashicorp.cli("kv", "put", "secret/com.example.smoke/token", "value=changed")
        assert secrets.get("token") == "changed"
        assert [each.name for each in secrets.list()] == ["token"]
        assert secrets.delete("token")
        assert secrets.get("token") is None
