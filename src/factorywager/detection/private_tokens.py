"""Tell the credentials that must stay on a server from those that their issuers let a browser have."""

import base64
import re
from typing import Final

from .heuristics import is_sample_token
from .samples import is_default_password
from .tokens import TokenKind, find_tokens

# The formats of identifiers, of keys for browsers and apps, and those that a public and a private key share.
MAYBE_PUBLIC_KINDS: Final = frozenset(
    {
        "Alibaba access key id", "Alibaba temporary key id", "AWS AppSync key", "Axiom token", "Azure Functions key",
        "Azure key", "Azure search key", "Azure shared access signature", "ConfigCat SDK key", "Dynatrace token",
        "Exoscale key", "Facebook app token", "Fleetbase key", "Flutterwave public key", "GitLab feature flag token",
        "GitLab incoming mail address", "Google API key", "Google service account key id", "Honeycomb ingest key",
        "JSON Web Token in base64", "Lob key", "Mollie key", "New Relic browser key", "New Relic mobile token",
        "Pydantic Logfire token", "Razorpay key id", "Scaleway access key", "Tines webhook", "Tinybird token",
        "Tolgee token", "Twilio API key", "VolcEngine access key id", "Zapier webhook",
    }
)  # fmt: skip
# A browser may be meant to request these with their passwords, as it does an older Sentry DSN.
_BROWSER_SCHEMES: Final = ("http", "ws", "mqtt", "turn")


def name_private_token(text: str) -> str | None:
    """Return the kind of the first credential in a text whose format is never meant for a browser."""
    if is_default_password(text):
        return None
    for kind, token in find_tokens(text):
        if _is_private(kind, token):
            return kind.name
    return None


def _is_private(kind: TokenKind, token: str) -> bool:
    if kind.name == "JSON Web Token":
        return _has_service_role(token)
    if kind.name == "URL with a password":
        return not token.lower().startswith(_BROWSER_SCHEMES)
    if kind.name == "private key":  # the match is only its header, which shows nothing about a sample
        return True
    return kind.name not in MAYBE_PUBLIC_KINDS and not is_sample_token(token)


def _has_service_role(token: str) -> bool:
    """Supabase's anon key and its service key differ only in this claim."""
    try:
        claims = base64.urlsafe_b64decode(token.split(".")[1] + "==")
    except ValueError:
        return False
    return re.search(rb'"role"\s*:\s*"service_role"', claims) is not None
