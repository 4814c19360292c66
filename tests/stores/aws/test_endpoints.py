"""Endpoints are those that botocore, AWS's own client, finds with the same configuration."""

import os
from pathlib import Path

import pytest
from botocore.awsrequest import AWSPreparedRequest
from botocore.endpoint_provider import EndpointProvider
from botocore.loaders import Loader, create_loader
from botocore.session import Session

from factorywager.flow import Deadline, blocking
from factorywager.stores.aws.endpoints import build_regional_host, find_global_endpoint
from factorywager.stores.aws.identity import PARAMETER_STORE, SECRETS_MANAGER, STS, AwsIdentity, AwsService
from factorywager.stores.store import Terms

pytestmark = pytest.mark.external

REGIONS = (
    "eu-central-1", "us-east-1", "us-gov-west-1", "cn-north-1", "eusc-de-east-1", "us-iso-east-1", "us-isob-east-1",
    "us-isof-south-1", "eu-isoe-west-1",
)  # fmt: skip

CONFIG = """
[default]
region = eu-central-1
services = private
[services private]
secrets_manager =
  endpoint_url = https://secrets.example
ssm =
  endpoint_url = https://parameters.example:8443
[profile all]
region = eu-central-1
endpoint_url = https://all.example
aws_access_key_id = made-up
aws_secret_access_key = made-up-too
[profile fips]
region = us-gov-west-1
use_fips_endpoint = true
aws_access_key_id = made-up
aws_secret_access_key = made-up-too
"""


@pytest.fixture(autouse=True)
def _configured(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in list(os.environ):
        if name.startswith("AWS_"):
            monkeypatch.delenv(name)
    (tmp_path / "config").write_text(CONFIG)
    monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "config"))
    monkeypatch.setenv("AWS_SHARED_CREDENTIALS_FILE", str(tmp_path / "none"))
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "made-up")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "made-up-too")


@pytest.fixture(scope="module")
def loader() -> Loader:
    """Keeps botocore's descriptions of the services, which are long."""
    return create_loader()


@pytest.mark.parametrize("service", [SECRETS_MANAGER, PARAMETER_STORE, STS], ids=lambda each: each.section)
def test_regional_endpoints_match_botocore(service: AwsService, loader: Loader) -> None:
    rules = loader.load_service_model(service.name, "endpoint-rule-set-1")
    provider = EndpointProvider(rules, loader.load_data("partitions"))
    for region in REGIONS:
        for fips, both in ((False, False), (True, False), (False, True), (True, True)):
            wanted = provider.resolve_endpoint(Region=region, UseFIPS=fips, UseDualStack=both).url
            assert f"https://{build_regional_host(service.name, region, fips=fips, dualstack=both)}" == wanted


@pytest.mark.parametrize("service", ["iam", "sts"])
def test_global_iam_and_sts_endpoints_match_botocore(service: str, loader: Loader) -> None:
    rules = loader.load_service_model(service, "endpoint-rule-set-1")
    provider = EndpointProvider(rules, loader.load_data("partitions"))
    for region in REGIONS:
        for fips in (False, True) if region.startswith(("eu-central", "us-")) and "isof" not in region else (False,):
            host, home = find_global_endpoint(service, region, fips=fips)
            found = provider.resolve_endpoint(Region=home, UseFIPS=fips, UseDualStack=False)
            schemes = found.properties.get("authSchemes", [{"signingRegion": home}])
            assert (f"https://{host}", home) == (found.url, schemes[0]["signingRegion"])


def _asked(service: AwsService, profile: str, loader: Loader) -> str:
    """The URL that botocore would send a request to."""
    session = Session(profile=profile or None)
    session.register_component("data_loader", loader)
    client = session.create_client(service.name)
    found: list[str] = []

    def note(request: AWSPreparedRequest, **_: object) -> None:
        found.append(request.url)
        raise InterruptedError

    client.meta.events.register("before-send", note)
    with pytest.raises(InterruptedError):
        client.list_secrets() if service is SECRETS_MANAGER else client.describe_parameters()
    return found[0].rstrip("/")


CASES = [
    {},
    {"AWS_REGION": "eu-central-1", "AWS_DEFAULT_REGION": "eu-central-1"},
    {"AWS_IGNORE_CONFIGURED_ENDPOINT_URLS": "true"},
    {"AWS_ENDPOINT_URL": "https://mine.example"},
    {"AWS_ENDPOINT_URL_SSM": "https://mine.example"},
]


@pytest.mark.parametrize(
    ("profile", "environment"),
    [*((profile, each) for profile in ("", "all") for each in CASES), ("fips", {})],
)
def test_configured_endpoints_match_botocore(
    profile: str, environment: dict[str, str], monkeypatch: pytest.MonkeyPatch, loader: Loader
) -> None:
    for name, text in environment.items():
        monkeypatch.setenv(name, text)
    for service in (SECRETS_MANAGER, PARAMETER_STORE):
        access = blocking.run(AwsIdentity(profile, service).access(Terms(Deadline(60), False)))
        assert access.url.removesuffix(":443") == _asked(service, profile, loader)
