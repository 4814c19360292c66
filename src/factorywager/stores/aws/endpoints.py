"""Resolve the endpoint of an AWS service: the configured one, or else the region's default.

The precedence follows the SDK reference guide ("Service-specific endpoints"): the service's variable, the global
variable, the profile's section for the service, then the profile itself.
"""

from collections.abc import Mapping
from typing import Any, Final, NamedTuple
lazy from configparser import Error, RawConfigParser

# How a partition's regions begin, its domain, that of endpoints with IPv6 (botocore, partitions.json), and the region
# that has its IAM (the same, endpoint-rule-set of iam)
_PARTITIONS: Final = (
    ("cn-", "amazonaws.com.cn", "api.amazonwebservices.com.cn", "cn-north-1"),
    ("eusc-", "amazonaws.eu", "api.amazonwebservices.eu", "eusc-de-east-1"),
    ("us-gov-", "amazonaws.com", "api.aws", "us-gov-west-1"),
    ("us-iso-", "c2s.ic.gov", "api.aws.ic.gov", "us-iso-east-1"),
    ("us-isob-", "sc2s.sgov.gov", "api.aws.scloud", "us-isob-east-1"),
    ("us-isof-", "csp.hci.ic.gov", "api.aws.hci.ic.gov", "us-isof-south-1"),
    ("eu-isoe-", "cloud.adc-e.uk", "api.cloud-aws.adc-e.uk", "eu-isoe-west-1"),
    ("", "amazonaws.com", "api.aws", "us-east-1"),
)
_IAM: Final = {"us-east-1": "iam.amazonaws.com", "us-gov-west-1": "iam.us-gov.amazonaws.com"}
_MANAGER: Final = "secretsmanager"


class AwsConfig(NamedTuple):
    """The settings from ``~/.aws/config``.

    Attributes:
        profile: the keys of the profile's section.
        services: the ``[services NAME]`` sections by name, each with its settings by service.
    """

    profile: Mapping[str, Any]
    services: Mapping[str, Any]

    def endpoint(self, service: str, environment: Mapping[str, str]) -> str | None:
        """Return the configured endpoint of a service, or ``None`` to use the regional default.

        Args:
            service: its lowercase name in variables and config sections, such as ``secrets_manager``.
        """
        if self.is_enabled("ignore_configured_endpoint_urls", environment):
            return None
        section = self.services.get(str(self.profile.get("services")))
        service_settings = section.get(service) if isinstance(section, Mapping) else None
        url = (
            environment.get(f"AWS_ENDPOINT_URL_{service.upper()}")
            or environment.get("AWS_ENDPOINT_URL")
            or (service_settings.get("endpoint_url") if isinstance(service_settings, Mapping) else None)
            or self.profile.get("endpoint_url")
        )
        return url if isinstance(url, str) else None

    def is_enabled(self, setting_name: str, environment: Mapping[str, str]) -> bool:
        """Return whether a boolean setting, such as ``use_fips_endpoint``, is true."""
        setting = environment.get(f"AWS_{setting_name.upper()}") or self.profile.get(setting_name)
        return str(setting).strip().lower() == "true"


def parse_aws_config(text: str, profile: str) -> AwsConfig:
    """A profile's settings in ``~/.aws/config``; none if it is not such a file."""
    parser = RawConfigParser(default_section="", strict=False)
    try:
        parser.read_string(text)
    except Error:
        return AwsConfig({}, {})

    profile_settings: dict[str, Any] = {}
    services: dict[str, Any] = {}
    for section in parser.sections():
        kind, _, name = section.partition(" ")
        settings = {key: _parse_nested(value) for key, value in parser.items(section)}
        if kind == "services":
            services[name.strip().strip("\"'")] = settings
        elif section == profile or (kind == "profile" and name.strip().strip("\"'") == profile):
            profile_settings |= settings
    return AwsConfig(profile_settings, services)


def build_regional_host(service: str, region: str, *, fips: bool = False, dualstack: bool = False) -> str:
    """The host of a region's own endpoint.

    Args:
        service: ``secretsmanager``, ``ssm`` or ``sts``.
        fips: the one with validated cryptography.
        dualstack: the one that has IPv6, too.
    """
    domain, dualstack_domain, _ = _find_partition(region)
    is_govcloud_ssm = service != _MANAGER and region.startswith("us-gov-")
    if dualstack and not (
        service == _MANAGER and (domain == "amazonaws.com" or (domain == "amazonaws.com.cn" and not fips))
    ):
        domain = dualstack_domain
        is_govcloud_ssm = False
    return f"{service}{'-fips' if fips and not is_govcloud_ssm else ''}.{region}.{domain}"


def find_global_endpoint(service: str, region: str, *, fips: bool = False) -> tuple[str, str]:
    """Return the IAM or STS host for a region's partition, and the region to sign its requests for.

    Args:
        service: ``iam`` or ``sts``.
    """
    home_region = _find_partition(region)[2]
    if service == "iam" and home_region in _IAM:
        return ("iam-fips.amazonaws.com" if fips and home_region == "us-east-1" else _IAM[home_region]), home_region
    return build_regional_host(service, home_region, fips=fips), home_region


def _find_partition(region: str) -> list[str]:
    return next(names for prefix, *names in _PARTITIONS if region.startswith(prefix))


def _parse_nested(value: str) -> Any:
    """Parse a setting whose value is a block of ``key = value`` lines. Other values are returned unchanged."""
    if not value.startswith("\n"):
        return value
    pairs = (line.partition("=") for line in value.split("\n") if "=" in line)
    return {key.strip(): text.strip() for key, _, text in pairs}
