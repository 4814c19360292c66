"""A secret whose KMS key cannot be used is an error. Taken for missing, it would be replaced by another value."""

import json
import os
from pathlib import Path

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import AccessDeniedError
from harness.in_process import fw
from harness.mocks.aws import Moto

pytestmark = pytest.mark.external

_DENIED = AccessDeniedError.exit_status
_KEYS = ["alias/denied", "alias/disabled"]


@pytest.fixture(autouse=True)
def _use_mock(own_environment: None, server: Moto, monkeypatch: pytest.MonkeyPatch) -> None:
    for name, value in server.environment.items():
        if name.startswith("AWS_"):
            monkeypatch.setenv(name, value)


@pytest.fixture
def service(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    monkeypatch.chdir(tmp_path)
    return f"com.example.{os.urandom(4).hex()}"


def _declare_chain(kind: str, service: str) -> None:
    """A project that asks AWS first, and then the laptop, which has a password too."""
    Path("factorywager.toml").write_text(
        f'[project]\nname = "shop"\n[secrets.DB_PASSWORD]\n[defaults]\nchain = ["cloud", "store"]\n'
        f'[sources.cloud]\nkind = "{kind}"\nservice = "{service}"\n'
    )
    fw("allow")
    with Secrets() as secrets:
        secrets.set("shop", "db-password", "laptop")


@pytest.mark.parametrize("key", _KEYS)
def test_commands_fail_with_access_denied_on_json_fields_of_an_undecryptable_secret(
    server: Moto, service: str, key: str
) -> None:
    aws = server.client("secretsmanager")
    aws.create_secret(Name=service, SecretString=json.dumps({"DB_PASSWORD": "cloud"}), KmsKeyId=key)
    _declare_chain("aws", service)
    there = ["--store", "aws", "--service", service]
    for words in (["export"], ["list", *there], ["get", "DB_PASSWORD", *there], ["set", "DB_PASSWORD", *there]):
        assert "KMS key" in fw(*words, stdin="new", status=_DENIED).err
    assert len(aws.list_secrets(Filters=[{"Key": "name", "Values": [service]}])["SecretList"]) == 1


@pytest.mark.parametrize(("kind", "key"), [("aws", _KEYS[0]), ("ssm", _KEYS[0]), ("ssm", _KEYS[1])])
def test_get_and_export_fail_with_access_denied_if_a_secret_named_like_its_variable_is_undecryptable(
    server: Moto, service: str, kind: str, key: str
) -> None:
    name = f"{service}/DB_PASSWORD"
    if kind == "aws":
        server.client("secretsmanager").create_secret(Name=name, SecretString="cloud", KmsKeyId=key)
    else:
        server.client("ssm").put_parameter(Name=f"/{name}", Value="cloud", Type="SecureString", KeyId=key)
    _declare_chain(kind, service)
    fw("export", status=_DENIED)

    Path("factorywager.toml").write_text(f'[project]\nname = "web"\nservice = "{service}"\n[secrets.DB_PASSWORD]\n')
    fw("allow")
    fw("get DB_PASSWORD --store", kind, status=_DENIED)
    fw("set DB_PASSWORD --store", kind, stdin="new", status=(0, _DENIED))
    with Secrets(kind) as secrets:
        assert [info.name for info in secrets.list(service)] == ["DB_PASSWORD"]


def test_get_of_an_undecryptable_secret_does_not_fall_back_to_a_json_field_of_the_same_name(
    server: Moto, service: str
) -> None:
    aws = server.client("secretsmanager")
    aws.create_secret(Name=service, SecretString=json.dumps({"token": "outdated"}))
    aws.create_secret(Name=f"{service}/token", SecretString="current", KmsKeyId=_KEYS[0])
    with Secrets("aws", service=service) as secrets:
        with pytest.raises(AccessDeniedError, match="KMS key"):
            secrets.get("token")
        with pytest.raises(AccessDeniedError, match="KMS key"):
            secrets.get_many(service, ["token"])


def test_secret_stays_usable_if_the_secret_at_its_parent_path_is_undecryptable(server: Moto, service: str) -> None:
    aws = server.client("secretsmanager")
    aws.create_secret(Name=service, SecretString="another team's", KmsKeyId=_KEYS[0])
    aws.create_secret(Name=f"{service}/token", SecretString="old")
    with Secrets("aws", service=service) as secrets:
        assert secrets.exists("token")
        secrets.set("token", "new")
        assert secrets.get("token") == "new"
        assert secrets.delete("token")
