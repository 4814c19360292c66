"""Parses PostgreSQL and Redis URLs, and checks that a rule allows the connection."""

import re
from collections.abc import Iterable
from hmac import compare_digest
from typing import Final, NamedTuple
from urllib.parse import SplitResult, urlsplit

from factorywager.addons.broker.credential import BrokerCredential
from factorywager.addons.broker.rejection import Rejection, no_rule_error, not_stored_error
from factorywager.detection.login import SCHEME, Login, find_userinfo, parse_login, strip_login
from factorywager.project.manifest.requests import AllowedRequest

POSTGRESQL, REDIS = "PostgreSQL", "Redis"
_ENGINES: Final = (
    (POSTGRESQL, re.compile(r"(?:postgres(?:ql)?|postgis)(?:\+\w+)?", re.IGNORECASE), 5432),  # `+psycopg`: SQLAlchemy
    (REDIS, re.compile("(?:redis|valkey)s?", re.IGNORECASE), 6379),
)


class DatabaseTarget(NamedTuple):
    """The database server that a secret's URL points to.

    Attributes:
        engine: `POSTGRESQL` or `REDIS`.
        url: without the credentials.
    """

    engine: str
    host: str
    port: int
    login: Login
    url: SplitResult

    @property
    def request(self) -> str:
        """The rule that allows it."""
        return str(AllowedRequest((), self.host, self.port, "", ""))

    def is_allowed(self, credential: BrokerCredential) -> bool:
        """Whether one of the credential's rules names this server."""
        return self.request in map(str, credential.requests)

    def __repr__(self) -> str:
        return f"DatabaseTarget({self.request})"


def parse_database_url(value: bytes | None) -> DatabaseTarget | None:
    """Return the database that a URL points to; ``None`` for other values, and for several servers."""
    text = (value or b"").decode(errors="replace").strip()
    scheme = SCHEME.match(text)
    if scheme is None or scheme["jdbc"] or find_userinfo(text) is None:
        return None
    for engine, schemes, default_port in _ENGINES:
        if schemes.fullmatch(scheme["name"]):
            try:
                url = urlsplit(strip_login(text))
                host, port = url.hostname or "", url.port or default_port
            except ValueError:
                return None
            return DatabaseTarget(engine, host, port, parse_login(text), url) if host and "," not in host else None
    return None


def authorize_database(
    placeholder: bytes, engine: str, credentials: Iterable[BrokerCredential]
) -> tuple[BrokerCredential, DatabaseTarget]:
    """Return the credential with this placeholder, and the database that its value points to.

    Raises:
        Rejection: no credential has this placeholder, its value is no usable URL, or no rule allows the database.
    """
    known = (credential for credential in credentials if compare_digest(credential.placeholder.encode(), placeholder))
    credential = next(known, None)
    if credential is None:
        raise Rejection(403, "the password is not a placeholder from this broker")
    if credential.value is None:
        raise not_stored_error(credential, "")
    database = parse_database_url(credential.value)
    if database is None or database.engine != engine:
        raise Rejection(403, f"{credential.name} is not a {engine} URL with a single server")
    if not database.is_allowed(credential):
        raise no_rule_error(credential, "", database.host, database.port, "", "")
    return credential, database
