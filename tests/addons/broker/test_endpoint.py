"""The startup of the broker's process, which the command of `run` waits for."""

import asyncio
import os
import subprocess
import sys
from pathlib import Path

import pytest

from factorywager.addons.broker import endpoint
from factorywager.addons.broker.certificates import CertificateAuthority
from factorywager.addons.broker.environment import collect_ca_bundle
from factorywager.addons.broker.rejection import Rejection
from factorywager.addons.broker.routes import Connector
from factorywager.errors import UnavailableError

from .running import API
from .upstream import Upstream

LATER = {"asyncio", "h11", "subprocess", "factorywager.addons.broker.proxy"}
PROGRAM = """
import socket, sys
from factorywager.addons.broker.process_main import FolderFiles, BrokerEndpoint

folder = FolderFiles(base=sys.argv[1])
opening = BrokerEndpoint(folder, socket.create_server(("127.0.0.1", 0)))
folder.close()
print(*sys.modules)
"""


@pytest.mark.external
@pytest.mark.unmeasured
def test_proxy_modules_are_not_imported_before_the_command_starts(own_environment: None, tmp_path: Path) -> None:
    done = subprocess.run(
        [sys.executable, "-c", PROGRAM, str(tmp_path)],
        env={"PATH": os.environ["PATH"], "PYTHONPATH": os.pathsep.join(sys.path)},
        capture_output=True,
        check=True,
    )
    assert LATER & {*done.stdout.decode().split()} == set()


def test_endpoint_fails_if_the_broker_extra_is_missing(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(endpoint, "find_spec", lambda name: None)
    with pytest.raises(UnavailableError, match="requires the `broker` extra") as raised:
        endpoint.BrokerEndpoint(None, None)
    assert "broker" in raised.value.hint


def test_ca_bundle_includes_certificates_from_ssl_cert_dir(tmp_path: Path) -> None:
    """As in OpenSSL, the directories add to the CA file and are separated by colons."""
    made = CertificateAuthority().pem.encode()
    (tmp_path / "company.pem").write_bytes(b"a company's\n" + made)
    of_system = collect_ca_bundle({}).pem
    found = collect_ca_bundle({"SSL_CERT_DIR": f"/nowhere{os.pathsep}{tmp_path}"})
    assert (found.pem, found.warnings) == (of_system + made, [])


def test_invalid_certificate_in_the_ca_bundle_is_reported_on_each_connection(upstream: Upstream) -> None:
    faulty = "-----BEGIN CERTIFICATE-----\nbm9uZQ==\n-----END CERTIFICATE-----\n"
    routes = Connector({(API, 443): upstream.port}, faulty, None, "")
    routes.prepare()
    for _ in range(2):
        with pytest.raises(Rejection, match="your CA bundle contains an invalid certificate"):
            asyncio.run(routes.connect(API, 443, protocol="http/1.1"))
