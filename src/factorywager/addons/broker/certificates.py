"""A CA for one broker session, which issues the certificates that the broker presents to clients.

Its key is only in this process's memory.  `ssl` reads a server's key from a path alone, so that key is encrypted under
a password that only this process has, and on Linux the path leads to no file (memfd_create(2)).

The extensions are those that strict clients ask for: Python 3.13 (``VERIFY_X509_STRICT``), Go, and macOS, which refuses
a certificate that is valid for more than 825 days (support.apple.com/en-us/103769).
"""

import datetime
import os
import secrets
import ssl
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cached_property
from ipaddress import ip_address
from typing import Final
lazy import tempfile

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from factorywager.system.libc import create_memory_file

_PEM: Final = serialization.Encoding.PEM
_DAY: Final = datetime.timedelta(days=1)  # a client's clock may be behind
_VALIDITY: Final = datetime.timedelta(days=397)  # no program runs longer
_MAX_HOSTS: Final = 200  # a wildcard rule can match any number of hosts


class CertificateAuthority:
    """An in-memory CA that issues a TLS server certificate for each host.

    Attributes:
        pem: its own certificate, which clients have to trust.
    """

    def __init__(self) -> None:
        self._key = ec.generate_private_key(ec.SECP256R1())
        # A program that starts another broker trusts two, which some libraries tell apart by their names.
        name = f"FactoryWager's broker {secrets.token_hex(4)}"
        self._name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])
        self._id = x509.SubjectKeyIdentifier.from_public_key(self._key.public_key())
        ca_certificate = (
            self._start_certificate(self._name, self._key.public_key())
            .add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
            .add_extension(_build_key_usage(signs_certificates=True), critical=True)
            .add_extension(self._id, critical=False)
            .sign(self._key, hashes.SHA256())
        )
        self.pem = ca_certificate.public_bytes(_PEM).decode()
        self._contexts: dict[str, ssl.SSLContext] = {}

    def context(self, host: str) -> ssl.SSLContext:
        """Return the server-side TLS context for a host name."""
        context = self._contexts.get(host)
        if context is None:
            if len(self._contexts) == _MAX_HOSTS:
                self._contexts.clear()
            context = self._contexts[host] = self._create_context(host)
        return context

    def _create_context(self, host: str) -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        key, encrypted_key, password = self._server_key
        with _temporary_file(self._issue_certificate(host, key) + self.pem.encode() + encrypted_key) as path:
            context.load_cert_chain(path, password=password)
        context.set_alpn_protocols(["http/1.1", "h2"])  # the first one that the client knows
        context.options |= ssl.OP_NO_RENEGOTIATION
        return context

    @cached_property
    def _server_key(self) -> tuple[ec.EllipticCurvePublicKey, bytes, bytes]:
        """The public key of all servers, the private one as an encrypted PEM, and its password."""
        key, password = ec.generate_private_key(ec.SECP256R1()), secrets.token_hex(32).encode()
        encrypted_key = key.private_bytes(
            _PEM,
            # This format derives the key quickly, which is enough for a random 256-bit password.
            serialization.PrivateFormat.TraditionalOpenSSL,
            serialization.BestAvailableEncryption(password),
        )
        return key.public_key(), encrypted_key, password

    def _issue_certificate(self, host: str, key: ec.EllipticCurvePublicKey) -> bytes:
        # node-postgres checks a certificate for an IP address against "localhost".
        names = (
            [_build_general_name(host), _build_general_name("localhost")]
            if host == "127.0.0.1"
            else [_build_general_name(host)]
        )

        certificate = (
            self._start_certificate(x509.Name([]), key)
            .add_extension(x509.SubjectAlternativeName(names), critical=True)  # RFC 5280, 4.2.1.6: no subject
            .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
            .add_extension(_build_key_usage(signs_certificates=False), critical=True)
            .add_extension(x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH]), critical=False)
            .add_extension(x509.SubjectKeyIdentifier.from_public_key(key), critical=False)
            .add_extension(x509.AuthorityKeyIdentifier.from_issuer_subject_key_identifier(self._id), critical=False)
        )
        return certificate.sign(self._key, hashes.SHA256()).public_bytes(_PEM)

    def _start_certificate(self, subject: x509.Name, key: ec.EllipticCurvePublicKey) -> x509.CertificateBuilder:
        now = datetime.datetime.now(datetime.UTC)
        return (
            x509.CertificateBuilder()
            .subject_name(subject)
            .issuer_name(self._name)
            .public_key(key)
            .serial_number(x509.random_serial_number())
            .not_valid_before(now - _DAY)
            .not_valid_after(now + _VALIDITY)
        )


def _build_key_usage(*, signs_certificates: bool) -> x509.KeyUsage:
    return x509.KeyUsage(
        digital_signature=not signs_certificates,
        content_commitment=False,
        key_encipherment=False,
        data_encipherment=False,
        key_agreement=False,
        key_cert_sign=signs_certificates,
        crl_sign=signs_certificates,
        encipher_only=False,
        decipher_only=False,
    )


def _build_general_name(host: str) -> x509.GeneralName:
    try:
        return x509.IPAddress(ip_address(host))
    except ValueError:
        return x509.DNSName(host)


@contextmanager
def _temporary_file(data: bytes) -> Iterator[str]:
    if sys.platform == "linux":
        with os.fdopen(create_memory_file("certificate"), "wb") as file:
            file.write(data)
            file.flush()
            yield f"/proc/self/fd/{file.fileno()}"
    else:
        # Windows cannot reopen a delete-on-close file, or delete a file that a virus scanner has open.
        with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
            path = os.path.join(folder, "certificate")
            with open(path, "wb") as file:
                file.write(data)
            yield path
