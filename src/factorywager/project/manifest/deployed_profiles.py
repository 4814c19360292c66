"""Tell the profiles of deployments from those of development and tests.  No I/O."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from .compiled import DEFAULT_PROFILE

if TYPE_CHECKING:
    from collections.abc import Iterable

# Every other name may be a deployment's, such as `eu` or a customer's.
_LOCAL_PROFILES: Final = frozenset(
    {DEFAULT_PROFILE, "dev", "develop", "development", "local", "test", "tests", "testing", "e2e", "ci"}
)


def is_deployed_profile(name: str) -> bool:
    """Whether a profile may be that of a server."""
    return name.lower() not in _LOCAL_PROFILES


def format_server_option(profiles: Iterable[str]) -> str:
    """Return the option that a hint gives a server of a project with these profiles; empty if none is deployed."""
    deployments = list(filter(is_deployed_profile, profiles))
    if not deployments:
        return ""
    return f"--profile {deployments[0] if len(deployments) == 1 else 'NAME'}"
