"""Create the issuer for each kind of lease."""

from collections.abc import Mapping

from factorywager.project.sources.lease_record import AuthLookup, LeaseRecord

from .lease import LeaseIssuer
lazy from .aws import AwsLeaseIssuer
lazy from .azure import AzureLeaseIssuer
lazy from .command import CommandLeaseIssuer
lazy from .github import GitHubLeaseIssuer
lazy from .google import GoogleLeaseIssuer
lazy from .kubernetes import KubernetesLeaseIssuer
lazy from .openbao import OpenBaoLeaseIssuer


def create_lease_issuer(
    lease: LeaseRecord, environment: Mapping[str, str], auth: AuthLookup | None = None
) -> LeaseIssuer:
    """The issuer of a lease.

    Args:
        environment: contains the login at a server; programs are started with it.
        auth: needed to obtain a lease, and not to revoke it.
    """
    match lease.kind:
        case "openbao":
            return OpenBaoLeaseIssuer(lease.means, environment)
        case "aws":
            return AwsLeaseIssuer(lease.means, environment, auth)
        case "azure":
            return AzureLeaseIssuer(lease.means, environment)
        case "github":
            return GitHubLeaseIssuer(lease.means, environment, auth)
        case "google":
            return GoogleLeaseIssuer(lease.means, environment)
        case "kubernetes":
            return KubernetesLeaseIssuer(lease.means, environment)
    return CommandLeaseIssuer(lease.means, environment)
