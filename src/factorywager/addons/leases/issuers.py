"""Create the issuer for each kind of lease."""

from collections.abc import Mapping

from factorywager.project.sources.lease_record import AuthLookup, LeaseRecord

from .lease import LeaseIssuer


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
            from .openbao import OpenBaoLeaseIssuer

            return OpenBaoLeaseIssuer(lease.means, environment)
        case "aws":
            from .aws import AwsLeaseIssuer

            return AwsLeaseIssuer(lease.means, environment, auth)
        case "azure":
            from .azure import AzureLeaseIssuer

            return AzureLeaseIssuer(lease.means, environment)
        case "github":
            from .github import GitHubLeaseIssuer

            return GitHubLeaseIssuer(lease.means, environment, auth)
        case "google":
            from .google import GoogleLeaseIssuer

            return GoogleLeaseIssuer(lease.means, environment)
        case "kubernetes":
            from .kubernetes import KubernetesLeaseIssuer

            return KubernetesLeaseIssuer(lease.means, environment)
    from .command import CommandLeaseIssuer

    return CommandLeaseIssuer(lease.means, environment)
