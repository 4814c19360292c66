import contextlib
import ssl
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from factorywager.addons.broker.certificates import CertificateAuthority
from factorywager.addons.broker.credential import BrokerCredential
from harness.parts import require
from harness.process import Process
from harness.servers.ports import free_ports
from harness.servers.web_server import Authority

from .running import API, Known, Running, credential
from .upstream import Upstream

OTHER = "other.example.test"


@pytest.fixture(scope="package")
def authority() -> CertificateAuthority:
    """Another one than the broker's, which has signed for the servers."""
    return CertificateAuthority()


@pytest.fixture(scope="package")
def contexts(authority: CertificateAuthority) -> dict[str, ssl.SSLContext]:
    made = {name: authority.context(name) for name in (API, OTHER)}
    for each in made.values():
        each.set_alpn_protocols(["http/1.1"])
    return made


@pytest.fixture
def upstream(contexts: dict[str, ssl.SSLContext]) -> Iterator[Upstream]:
    made = Upstream(contexts)
    yield made
    made.stop()


@pytest.fixture
def started(upstream: Upstream, authority: CertificateAuthority) -> Iterator[Callable[..., Running]]:
    """Start a broker for credentials; `API` and `OTHER` lead to the upstream, and no other host can be reached."""
    with contextlib.ExitStack() as stack:

        def start(*credentials: BrokerCredential, **options: Any) -> Running:
            places = {(name, 443): upstream.port for name in (API, OTHER)}
            usual = {"places": places, "trusted": authority.pem}
            made = Running(Known(credentials), **{**usual, **options})
            stack.callback(made.stop)
            return made

        yield start


@pytest.fixture
def running(started: Callable[..., Running]) -> Running:
    """A broker whose one credential may go into any request to `API`."""
    return started(credential(API))


@pytest.fixture(scope="module")
def redis(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[str, str]]:
    """The URLs of a server, without and with TLS."""
    (program,) = require("redis-server")
    folder = tmp_path_factory.mktemp("redis")
    authority = Authority(folder)
    certificate, key = authority.issue("127.0.0.1")
    port, secure = free_ports(2)
    words = (
        f"--port {port} --tls-port {secure} --tls-cert-file {certificate} --tls-key-file {key} --tls-auth-clients no"
    )
    argv = [program, *words.split(), "--bind", "127.0.0.1", "--save", "", "--requirepass", "made-up-redis"]
    process = Process([*argv, "--dir", str(folder)], env={})
    process.wait_for_line("Ready to accept connections", within=60)
    place = "://default:made-up-redis@127.0.0.1"
    yield f"redis{place}:{port}/0", f"rediss{place}:{secure}/0?ssl_ca_certs={authority.file}"
    process.stop()
