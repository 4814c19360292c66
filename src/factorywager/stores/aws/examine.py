"""The `fw doctor` checks for an AWS service."""

import os

from factorywager.errors import FactoryWagerError
from factorywager.flow import Flow
from factorywager.stores.abilities import Diagnosis
from factorywager.stores.store import Terms

from .identity import AwsAccess
from .session import AwsSession


def examine(session: AwsSession, profile: str, action: str, terms: Terms) -> Flow[list[Diagnosis]]:
    """Check the credentials and the service. Returns nothing if AWS is not configured.

    Args:
        action: the service's list action, which is used as a test request.
    """
    if not profile and not any(name in os.environ for name in ("AWS_ACCESS_KEY_ID", "AWS_PROFILE")):
        return []
    try:
        access: AwsAccess = yield from session.identity.access(terms)
        response = yield from session.request(action, {"MaxResults": 1}, terms)
        if not response.ok:
            raise session.error(response, action)
    except FactoryWagerError as error:
        return [Diagnosis("problem", "AWS", error.message, error.hint)]
    return [Diagnosis("ok", "AWS", f"connected to {access.url} with access key {access.login.key}")]
