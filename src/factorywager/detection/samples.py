"""Tell a harmless sample in an example file from a real key that has slipped into it."""

import re
from typing import Final

from .heuristics import is_sample_token
from .tokens import find_tokens

# Formats without an issuer. Local development stacks, such as Supabase's, publish such values.
_GENERAL_KINDS: Final = ("JSON Web Token", "URL with a password")

# What container images and their manuals set, and words that tutorials use.
_WELL_KNOWN: Final = (
    r"(?i)(?:minio(?:[-_]?admin)?|postgres|mysql|mariadb|mongo|redis|rabbitmq|neo4j|elastic|keycloak|grafana|airflow"
    r"|guest|root|admin|user|test|dev|example|changeme"
    r"|(?:my|super|top|root|admin|user|db|dev|test|local|secret|[-_]){0,4}(?:password|passwd|pass|secret))"
    r"(?:123(?:4|45|456)?)?"
)
# A host without a dot is this machine, or a service of Compose.
_LOCAL_URL: Final = (
    r"[a-z][a-z0-9+.-]{0,30}://[\w.-]{0,64}:([^\s/@]{1,64})@(?:[\w-]+|127\.0\.0\.1)(?::[0-9]+)?(?:/[\w.-]*)?"
)


def has_issued_token(text: str) -> bool:
    """Whether a text has a credential in an issuer's format, such as a GitHub token, and not just a sample of one."""
    return any(kind.name not in _GENERAL_KINDS and not is_sample_token(token) for kind, token in find_tokens(text))


def is_default_password(text: str) -> bool:
    """Whether everybody knows a value: ``minioadmin``, or ``postgres://app:postgres@localhost/app``."""
    url = re.fullmatch(_LOCAL_URL, text)
    password = text if url is None else url[1]
    return re.fullmatch(_WELL_KNOWN, password) is not None
