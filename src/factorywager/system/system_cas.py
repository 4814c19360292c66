"""Load the system's CA certificates, even if Python's OpenSSL is not configured to find them.

python.org's Python for macOS has none until the user runs its ``Install Certificates.command``.
"""

import os
import re
from contextlib import suppress
from typing import Final
lazy import ssl

# Debian and Arch; Fedora; openSUSE; RHEL; Alpine, macOS and the BSDs (Go's crypto/x509/root_linux.go and root_bsd.go).
_BUNDLES: Final = (
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
    "/etc/ssl/cert.pem",
)
_HASHED: Final = re.compile(r"[0-9a-f]{8}\.[0-9]+")  # the names under which OpenSSL looks for a CA in a directory


def list_distribution_bundles() -> tuple[str, ...]:
    """Where Unix systems keep their CA bundle.  Unlike `list_system_bundles`, this does not load `ssl`."""
    return _BUNDLES


def list_system_bundles() -> tuple[str, ...]:
    """The files that may hold the system's CA certificates, in order of preference."""
    if os.name == "nt":  # it has a certificate store instead, and any user may create C:\etc
        return ()
    return (ssl.get_default_verify_paths().openssl_cafile, *_BUNDLES)


def load_system_cas(context: ssl.SSLContext) -> None:
    """Make a new context trust OpenSSL's default CAs or, if there are none, the system's bundle.

    ``SSL_CERT_FILE`` and ``SSL_CERT_DIR`` are the user's choice: with either of them, no bundle is added.
    """
    context.load_default_certs()
    if "SSL_CERT_FILE" in os.environ or "SSL_CERT_DIR" in os.environ or context.cert_store_stats()["x509"]:
        return
    with suppress(OSError):
        if has_hashed_names(ssl.get_default_verify_paths().openssl_capath):  # these are loaded on demand
            return
    for path in list_system_bundles():
        with suppress(OSError):
            context.load_verify_locations(path)
            return


def has_hashed_names(directory: str) -> bool:
    """Whether OpenSSL can find CA certificates in this directory.

    Raises:
        OSError: it cannot be listed.
    """
    return any(map(_HASHED.fullmatch, os.listdir(directory)))
