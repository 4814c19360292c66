"""Tell the profiles of deployments from those of development and tests.  No I/O."""

from typing import Final

from .compiled import DEFAULT_PROFILE

# These name the part of a configuration that stays out of git, as in .env.secrets, and no environment.
SECRET_PARTS: Final = ("secret", "secrets", "private", "credentials")
# Every other name may be a deployment's, such as `eu` or a customer's.
_LOCAL_PROFILES: Final = frozenset(
    {DEFAULT_PROFILE, "dev", "develop", "development", "local", "test", "tests", "testing", "e2e", "ci", *SECRET_PARTS}
)


def is_deployed_profile(name: str) -> bool:
    """Whether a profile may be that of a server."""
    return name.lower() not in _LOCAL_PROFILES
