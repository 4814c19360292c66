"""`read_roots`: the root CAs that Windows trusts for servers, for clients that read them from a file."""

import re
import ssl
import sys
from base64 import b64decode
from contextlib import suppress
from typing import Final

_SERVER_AUTH: Final = ssl.Purpose.SERVER_AUTH.oid


def read_roots() -> list[bytes]:
    """The certificates of the user's and the machine's store ``ROOT``, each as PEM without a final newline.

    Windows downloads most public roots only when Schannel first needs them, so certifi's are added if it is installed.
    """
    distrusted = {der for der, _ in _read_store("Disallowed")}
    trial = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    roots = []
    for der, uses in _read_store("ROOT"):
        if uses is True or (uses and _SERVER_AUTH in uses):
            with suppress(ssl.SSLError):  # one that OpenSSL cannot parse would make it reject the whole bundle
                trial.load_verify_locations(cadata=der)
                roots.append(der)
    trusted = [der for der in (*roots, *_read_certifi()) if der not in distrusted]
    return [ssl.DER_cert_to_PEM_cert(der).rstrip().encode() for der in trusted]


def _read_store(name: str) -> list[tuple[bytes, set[str] | bool]]:
    """Each certificate as DER, with the purposes for which it counts (``True``: all)."""
    if sys.platform == "win32":
        with suppress(OSError):  # there is no such store, or this account may not read it
            return [(der, uses) for der, encoding, uses in ssl.enum_certificates(name) if encoding == "x509_asn"]
    return []


def _read_certifi() -> list[bytes]:
    try:
        import certifi  # noqa: PLC0415 - optional
    except ImportError:
        return []
    return [b64decode(text) for text in re.findall("-----BEGIN CERTIFICATE-----([^-]+)", certifi.contents())]
