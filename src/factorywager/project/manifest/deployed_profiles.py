"""Tell the profiles of deployments from those of development and tests.  No I/O."""

from __future__ import annotations

from typing import Final

from .compiled import DEFAULT_PROFILE

# Every other name may be a deployment's, such as `eu` or a customer's.
_LOCAL_PROFILES: Final = frozenset(
    {DEFAULT_PROFILE, "dev", "develop", "development", "local", "test", "tests", "testing", "e2e", "ci"}
)


def is_deployed_profile(name: str) -> bool:
    """Whether a profile may be that of a server."""
    return name.lower() not in _LOCAL_PROFILES
