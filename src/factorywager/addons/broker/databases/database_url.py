"""Rewrites a database URL so that a program connects through the broker."""

from collections.abc import Mapping
from typing import Final
from urllib.parse import SplitResult, quote, unquote, urlsplit

from factorywager.errors import ArgumentValueError
from factorywager.matching.tls_names import is_tls_option
from factorywager.system.database_tls.client_defaults import read_libpq_defaults
from factorywager.system.database_tls.options import split_options

from .database import POSTGRESQL, parse_database_url

# What overrides a client's own defaults for the unencrypted connection to the broker.
_BROKER_TLS_OPTIONS: Final = {
    "sslmode": "disable",
    "channel_binding": "disable",
    "require_auth": "password",
    "sslnegotiation": "postgres",
}


def rewrite_database_url(
    value: bytes | None, placeholder: str, proxy: str, environment: Mapping[str, str], bundle: str = ""
) -> str | None:
    """Return a database URL that points to the broker, which handles TLS for the client.

    Args:
        proxy: the broker's URL.
        environment: the variables from which the broker takes TLS defaults.
        bundle: the CA bundle that has the broker's CA.
    """
    database = parse_database_url(value)
    if database is None:
        return None
    url, user = database.url, quote(database.login.user or "", safe="")
    kept = [pair for pair in url.query.split("&") if pair and not is_tls_option(unquote(pair.partition("=")[0]))]
    if database.engine == POSTGRESQL:
        kept += _override_defaults(url, environment, bundle)
    options = f"?{'&'.join(kept)}" if kept else ""
    # Without TLS, so that it works for clients that cannot trust the broker's CA, such as Java's.
    scheme = {"rediss": "redis", "valkeys": "valkey"}.get(url.scheme, url.scheme)
    return f"{scheme}://{user}:{placeholder}@127.0.0.1:{urlsplit(proxy).port}{url.path}{options}"


def _override_defaults(url: SplitResult, environment: Mapping[str, str], bundle: str) -> list[str]:
    """Options that stop a client from applying PGSSLMODE and the like to the broker, which enforces them itself.

    They are only added where needed, because some clients reject libpq's options.
    """
    try:
        sources = read_libpq_defaults(dict(split_options(url)).get("service"), environment)
    except ArgumentValueError:
        return []  # reported when the program connects
    defaults = {name: text for _, options in sources for name, text in options}
    overrides = {name: text for name, text in _BROKER_TLS_OPTIONS.items() if name in defaults}
    if defaults.get("sslrootcert") == "system":  # libpq allows it with verify-full only
        overrides |= {"sslmode": "disable", "sslrootcert": ""}
    elif bundle and "sslrootcert" in defaults and (overrides or "PGSSLROOTCERT" in environment):
        overrides["sslrootcert"] = quote(bundle)  # for a program that sets sslmode itself
    return [f"{name}={text}" for name, text in overrides.items()]
