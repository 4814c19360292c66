"""`create_tls_context`: an `ssl.SSLContext` that enforces a `TlsPolicy`."""

import os
import ssl
from collections.abc import Iterator
from contextlib import contextmanager

from factorywager.errors import ArgumentValueError
from factorywager.system.system_cas import load_system_cas

from .policy import TlsMode, TlsPolicy


def create_tls_context(policy: TlsPolicy) -> ssl.SSLContext:
    """Create a client context that enforces the policy.

    Raises:
        ArgumentValueError: one of the policy's files cannot be used.
    """
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = policy.mode == TlsMode.VERIFY_FULL
    if policy.ca is not None:
        _load_trusted(context, "CA file", policy.ca)
    elif policy.mode >= TlsMode.VERIFY_CA:
        load_system_cas(context)
    else:
        context.verify_mode = ssl.CERT_NONE

    for crl in policy.crls:
        _load_trusted(context, "revocation list", crl)
        context.verify_flags |= ssl.VERIFY_CRL_CHECK_CHAIN

    if policy.cert is not None:
        with _explain_failure("client certificate", policy.cert):
            for path in filter(None, (policy.cert, policy.key)):
                _require_file(path)
            # Without a password argument, OpenSSL would prompt on the terminal.
            context.load_cert_chain(policy.cert, policy.key, policy.key_password or "")

    if policy.min_version is not None:
        context.minimum_version = max(context.minimum_version, ssl.TLSVersion[policy.min_version])
    if policy.max_version is not None:
        if ssl.TLSVersion[policy.max_version] < context.minimum_version:
            raise ArgumentValueError("the maximum TLS version is lower than the minimum version (TLSv1.2 or later)")
        context.maximum_version = ssl.TLSVersion[policy.max_version]
    return context


def _load_trusted(context: ssl.SSLContext, kind: str, source: str) -> None:
    with _explain_failure(kind, source):
        if _is_pem(source):
            context.load_verify_locations(cadata=source)
        elif os.path.isdir(source):
            context.load_verify_locations(capath=source)
        else:
            _require_file(source)
            context.load_verify_locations(source)


def _require_file(path: str) -> None:
    """OpenSSL would wait forever on a named pipe."""
    if not os.path.isfile(path):
        raise OSError(0, "not a regular file" if os.path.exists(path) else "file not found")


def _is_pem(source: str) -> bool:
    return "-----BEGIN" in source


@contextmanager
def _explain_failure(kind: str, source: str) -> Iterator[None]:
    shown = kind if _is_pem(source) else f"{kind} {source}"
    try:
        yield
    except ssl.SSLError, ValueError, TypeError:
        advice = ", together with its key (sslkey) and the key's password" if kind == "client certificate" else ""
        raise ArgumentValueError(f"cannot load the {shown}: expected PEM format{advice}") from None
    except OSError as error:
        raise ArgumentValueError(f"cannot load the {shown}: {(error.strerror or 'unreadable').lower()}") from None
