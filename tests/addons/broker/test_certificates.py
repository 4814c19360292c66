import ssl
from contextlib import suppress
from types import SimpleNamespace

import pytest

from factorywager.addons.broker import certificates


@pytest.mark.parametrize("memory", [True, False], ids=["memory", "folder"])
def test_private_key_of_a_host_certificate_is_encrypted_in_its_temporary_file(
    memory: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    if not memory:
        monkeypatch.setattr(certificates, "sys", SimpleNamespace(platform="darwin"))
    written = []
    path_of = certificates._temporary_file

    def spied(data: bytes):
        written.append(data)
        return path_of(data)

    monkeypatch.setattr(certificates, "_temporary_file", spied)
    assert certificates.CertificateAuthority().context("api.example.test") is not None
    [data] = written
    assert data.count(b"PRIVATE KEY") == 2  # its first and its last line
    assert b"Proc-Type: 4,ENCRYPTED" in data


@pytest.mark.parametrize("host", ["api.example.test", "127.0.0.1"])
def test_broker_certificate_passes_strict_x509_verification(host: str) -> None:
    authority = certificates.CertificateAuthority()
    client = ssl.create_default_context(cadata=authority.pem)
    client.verify_flags |= ssl.VERIFY_X509_STRICT
    ends = [ssl.MemoryBIO(), ssl.MemoryBIO()]
    asking = client.wrap_bio(*ends, server_hostname=host)
    answering = authority.context(host).wrap_bio(*reversed(ends), server_side=True)
    for _ in range(2):
        for side in (asking, answering):
            with suppress(ssl.SSLWantReadError):
                side.do_handshake()
    assert asking.version() == answering.version() == "TLSv1.3"
    assert authority.context(host) is authority.context(host)
