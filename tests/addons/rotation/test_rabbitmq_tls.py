"""`rotate` verifies a real RabbitMQ server's certificate, on its AMQP port and on its management interface."""

from collections.abc import Iterator
from typing import NamedTuple

import pytest

from addons.rotation.campaign import SERVICE, stored
from addons.rotation.rabbitmq_server import Server, User
from addons.rotation.tls_rotation import check_rotation
from factorywager.model import Ref
from harness.servers.ports import free_ports
from harness.servers.web_server import Authority

pytestmark = [pytest.mark.long, pytest.mark.release, pytest.mark.xdist_group("rabbitmq")]


class TlsServer(NamedTuple):
    """A server with a certificate for localhost, and what the tests' URLs are formatted with."""

    server: Server
    fields: dict[str, object]


@pytest.fixture(scope="module")
def tls(tmp_path_factory: pytest.TempPathFactory) -> Iterator[TlsServer]:
    folder = tmp_path_factory.mktemp("certificates")
    authority = Authority(folder)
    cert, key = authority.issue("localhost")
    amqps, https, closed = free_ports(3)
    settings = f"listeners.ssl.default = 127.0.0.1:{amqps}\n"
    settings += f"management.ssl.port = {https}\nmanagement.ssl.ip = 127.0.0.1\n"
    for section in ("ssl_options", "management.ssl"):
        settings += f"{section}.cacertfile = {authority.file}\n{section}.certfile = {cert}\n{section}.keyfile = {key}\n"
    server = Server(settings=settings)
    fields = {"ca": authority.file, "other": Authority(folder, "other").file, "amqps": amqps, "https": https}
    yield TlsServer(server, {**fields, "amqp": server.port, "http": server.management, "closed": closed})
    server.stop()


HTTP, HTTPS = "http://127.0.0.1:{http}", "https://localhost:{https}"


@pytest.mark.parametrize("admin", [True, False], ids=["by an administrator", "by itself"])
@pytest.mark.parametrize(
    ("address", "management", "trusted", "error"),
    [
        ("localhost:{amqps}/%2F?cacertfile={ca}&verify=verify_peer&heartbeat=30", HTTP, "other", ""),
        ("localhost:{amqps}/%2F?cacertfile={ca}", HTTPS, "other", "SSL_CERT_FILE"),
        ("localhost:{amqps}/", HTTPS, "ca", ""),
        ("localhost:{amqps}/?verify=verify_none", HTTP, "other", "add cacertfile=FILE"),
        ("localhost:{amqps}/?verify=verify_none&cacertfile={ca}", HTTP, "other", ""),
        ("localhost:{amqps}/", HTTP, "other", "not trusted"),
        ("localhost:{amqps}/?cacertfile={other}", HTTP, "ca", "not trusted"),
        ("localhost:{amqps}/?cacertfile={other}", HTTPS, "ca", "not trusted"),
        ("localhost:{amqps}/?cacertfile={other}", "http://127.0.0.1:{closed}", "ca", "not trusted"),
        ("127.0.0.1:{amqps}/?cacertfile={ca}", HTTP, "ca", "not trusted"),
        ("localhost:{amqps}/?verify=verify_none", HTTPS, "other", "not trusted"),
        ("localhost:{amqp}/?cacertfile={ca}", HTTP, "ca", "TLS"),
        ("localhost:{amqps}/?verify=verify", HTTP, "ca", "unsupported value"),
    ],
)
def test_rotate_changes_the_password_only_if_the_server_certificate_verifies(
    address: str,
    management: str,
    trusted: str,
    error: str,
    admin: bool,
    tls: TlsServer,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """``trusted`` is the system's CA.  The closed port shows that AMQP is verified before management is contacted."""
    user = User(tls.server)
    user.renew()
    tls.server.api("PUT", "users/app", {"password": "made-up-4711", "tags": "" if admin else "administrator"})
    url = f"amqps://app:made-up-4711@{address}".format(**tls.fields)
    monkeypatch.setenv("SSL_CERT_FILE", str(tls.fields[trusted]))
    options = ["--with", f"management={management}".format(**tls.fields), *(["--with", "admin=admin"] * admin)]
    check_rotation(url, error, *options)
    assert user.accepts(stored(Ref(SERVICE, "url"))) is True
    assert user.accepts(url) == bool(error)
