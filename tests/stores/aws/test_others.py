"""Secrets that services of AWS manage, and lists that lack what was written a moment ago."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from addons.sync.machines import SERVICE, Machine
from factorywager.blocking import Secrets
from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.model import Ref
from factorywager.stores.aws.names import encode_secret_name
from factorywager.stores.aws.store import AwsStore
from factorywager.stores.store import Terms
from harness.command_line import CommandLine
from harness.mocks.aws import Moto

pytestmark = pytest.mark.external

MANAGED = "rds!db-11111111-2222-3333-4444-555555555555"


@pytest.fixture
def secrets(store: AwsStore) -> Iterator[Secrets]:
    with Secrets(store, service=SERVICE, interactive=False, timeout=60) as secrets:
        yield secrets


def test_aws_managed_secrets_can_be_read_listed_and_written(secrets: Secrets, store: AwsStore, server: Moto) -> None:
    terms = Terms(Deadline(60), False)
    aws = server.client("secretsmanager")
    aws.create_secret(Name=MANAGED, SecretString="made-up")
    aws.create_secret(Name="events!connection/shop/1", SecretString="made-up-too")
    assert secrets.get("/", MANAGED) == "made-up"
    assert secrets.exists("/", MANAGED)
    assert secrets.get_many("/", [MANAGED]) == {MANAGED: "made-up"}
    assert secrets.get_many("events!connection/shop") == {"1": "made-up-too"}
    assert MANAGED in {info.name for info in secrets.list("/")}
    assert ("events!connection/shop", "1") in {(info.service, info.name) for info in run(store.list(None, terms))}
    secrets.set("/", MANAGED, "new")
    assert aws.get_secret_value(SecretId=MANAGED)["SecretString"] == "new"


def test_name_with_exclamation_mark_keeps_its_escaped_secret_name(secrets: Secrets, server: Moto) -> None:
    """Earlier versions created the secret under that name."""
    aws = server.client("secretsmanager")
    own = encode_secret_name(Ref(SERVICE, "wow!"))
    assert own == f"{SERVICE}/wow=21"
    aws.create_secret(Name=own, SecretString="one")
    assert secrets.get("wow!") == "one"
    secrets.set("wow!", "two")
    assert aws.get_secret_value(SecretId=own)["SecretString"] == "two"
    assert secrets.get_many() == {"wow!": "two"}
    assert secrets.delete("wow!")


def test_aws_secret_without_a_value_is_missing_for_get_exists_and_list(secrets: Secrets, server: Moto) -> None:
    server.client("secretsmanager").create_secret(Name=f"{SERVICE}/empty")
    assert secrets.get("empty") is None
    assert secrets.exists("empty") is False
    assert "empty" not in {info.name for info in secrets.list()}


def test_sync_deletes_nothing_if_the_listing_is_stale(
    store: AwsStore, server: Moto, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("FACTORYWAGER_HOME", str(tmp_path / "home"))
    machine = Machine(tmp_path / "home", store)
    server.behind.touch()
    try:
        machine.secrets.set("pushed", "one")
        assert machine.apply().failed == {}
        again = Machine(tmp_path / "home", AwsStore())  # another process, which has written nothing
        assert again.actions() == {}
        machine.secrets.set("pushed", "two")
        assert again.apply().failed == {}
        assert Machine(tmp_path / "home", AwsStore()).actions() == {}
        assert machine.entries() == {"pushed": "two"}
    finally:
        server.behind.unlink()


def test_fw_list_with_all_flag_includes_secrets_managed_by_aws_services(
    store: AwsStore, server: Moto, command: CommandLine
) -> None:
    server.client("secretsmanager").create_secret(Name="events!connection/crm/1f2e", SecretString='{"key": "made-up"}')
    done = command.fw("list --all --names --store aws", env=server.environment)
    assert "events!connection/crm/1f2e" in done.text.split(), done.err
