"""The policy that lets only public servers pass, and plain HTTP.  Every connection goes to a server of the test."""

import http.client
import http.server
import socket
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from ipaddress import ip_address

import pytest

from factorywager.addons.broker import addresses
from factorywager.addons.broker.addresses import is_public
from factorywager.addons.broker.hosts import HostPolicy, is_listed
from factorywager.addons.broker.project_credentials import ProjectCredentials
from harness.parts import require

from .running import API, MARK, Answer, Running, ask, credential

linux = pytest.mark.skipif(sys.platform != "linux", reason="only the sandbox has this policy")


class Web(http.server.ThreadingHTTPServer):
    """Plays a plain HTTP server, or a proxy."""

    def __init__(self) -> None:
        seen = self.seen = []

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                seen.append((self.path, {name: value for name, value in self.headers.items() if "Accept" not in name}))
                self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nok")

        super().__init__(("127.0.0.1", 0), Handler)
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()


@pytest.fixture
def web() -> Iterator[Web]:
    with Web() as made:
        yield made
        made.shutdown()


@pytest.fixture
def names(monkeypatch: pytest.MonkeyPatch) -> dict[str, list[str]]:
    """A mock of DNS: each lookup of a name takes its next address."""
    known: dict[str, list[str]] = {}
    real = socket.getaddrinfo

    def resolve(host, port, *_, **__):
        return real(
            known[host].pop(0) if known.get(host) else host, port, 0, socket.SOCK_STREAM, 0, socket.AI_NUMERICHOST
        )

    monkeypatch.setattr(socket, "getaddrinfo", resolve)
    return known


def make_policy(*extra: str) -> ProjectCredentials:
    policy = ProjectCredentials()
    policy.receive(
        {
            "root": "/project",
            "manifest": {},
            "credentials": {},
            "contained": True,
            "public_only": True,
            "extra_hosts": extra,
        }
    )
    return policy


def get_url(running: Running, url: str, **headers: str) -> Answer:
    client = http.client.HTTPConnection("127.0.0.1", running.port, timeout=20)
    try:
        return ask(client, "GET", url, {"Proxy-Authorization": running.login, **headers})
    finally:
        client.close()


def test_local_addresses_are_not_public_in_any_form() -> None:
    text = """0.0.0.0 127.8.9.1 10.1.2.3 172.31.0.1 192.168.1.1 169.254.169.254 100.100.100.200 224.0.0.1 198.18.0.1
    255.255.255.255 :: ::1 fe80::1%eth0 fd00:ec2::254 fec0::1 ff02::1 ::127.0.0.1 ::ffff:10.0.0.1 64:ff9b::7f00:1
    64:ff9b:1::1 2002:c0a8:101::1 2001::1"""
    local = text.split()
    public = ["203.0.113.7", "172.32.0.1", "100.128.0.1", "2001:db8::1", "::ffff:203.0.113.7", "64:ff9b::203.0.113.7"]
    assert [each for each in local + public if is_public(each)] == public
    own = [ip_address("203.0.113.7").packed, ip_address("2001:db8::1").packed]
    assert [each for each in public if is_public(each, own)] == ["172.32.0.1", "100.128.0.1"]


@linux
@pytest.mark.long
@pytest.mark.smoke
def test_resolve_public_rejects_the_addresses_of_this_machines_network_interfaces() -> None:
    unshare, ip = require("unshare", "ip")
    devices = ["link add name one type veth peer name two", "addr add 203.0.113.1/24 dev one"]
    devices += ["addr add 203.0.113.2/24 dev one", "addr add 2001:db8::1/64 dev one"]
    code = """import asyncio; from factorywager.addons.broker.addresses import resolve_public
for each in "203.0.113.1", "203.0.113.2", "2001:db8::1", "203.0.113.3":
    print(asyncio.run(resolve_public(each, 80, has_proxy=False)))"""
    script = "".join(f"{ip} {each} && " for each in devices) + 'exec "$@"'
    words = [unshare, "-Urn", "sh", "-c", script, "sh", sys.executable, "-c", code]
    assert subprocess.check_output(words, text=True).split() == ["None", "None", "None", "['203.0.113.3']"]


def test_host_listed_without_a_port_allows_only_ports_443_and_80() -> None:
    hosts = ["a.test", "b.test:443", "*.c.test:8080", "localhost:11434"]
    listed = [("a.test", 443), ("a.test", 80), ("b.test", 443), ("x.c.test", 8080), ("::1", 11434)]
    others = [("a.test", 22), ("b.test", 80), ("x.c.test", 80), ("localhost", 80), ("127.0.0.2", 11434)]
    assert [each for each in listed + others if is_listed(hosts, *each)] == listed


@linux
def test_a_local_server_is_reached_only_if_it_is_listed(started: Callable[..., Running], web: Web, names) -> None:
    port = web.server_port
    names.update({"local.test": ["127.0.0.1"], "listed.test": ["127.0.0.1"]})
    running = started(places=None, policy=make_policy(f"listed.test:{port}"))
    for host in ("local.test", "127.0.0.1", "2130706433", "[::ffff:127.0.0.1]"):
        answer = get_url(running, f"http://{host}:{port}/")
        assert answer.status == 403
        assert "is on this machine or a private network" in answer.reason
    assert get_url(running, f"https://127.0.0.1:{port}/").status == 403
    assert not web.seen
    assert get_url(running, f"http://listed.test:{port}/").body == b"ok"


@linux
def test_broker_connects_to_the_checked_address_without_resolving_again(
    started: Callable[..., Running], web: Web, names, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(addresses, "is_public", lambda address, own: address == "127.0.0.1")
    names["public.test"] = ["127.0.0.1", "127.0.0.2"]
    running = started(places=None, policy=make_policy())
    assert get_url(running, f"http://public.test:{web.server_port}/").body == b"ok"
    assert names["public.test"] == ["127.0.0.2"]


@linux
def test_broker_forwards_only_requests_for_public_hosts_to_the_company_proxy(
    started: Callable[..., Running], web: Web, names
) -> None:
    names["local.test"] = ["127.0.0.1"]
    running = started(places=None, policy=make_policy(), http_proxy=f"http://a:b@127.0.0.1:{web.server_port}")
    for host in ("local.test", "intranet", "wiki.internal", "127.0.0.1."):
        assert get_url(running, f"http://{host}/").status == 403
    assert get_url(running, "http://public.test/a?b").body == b"ok"
    assert web.seen == [("http://public.test/a?b", {"Host": "public.test", "Proxy-Authorization": "Basic YTpi"})]


def test_plain_http_never_gets_a_secret(started: Callable[..., Running], web: Web) -> None:
    running = started(credential(API, f"{API}:80"), places={(API, 80): web.server_port})
    assert get_url(running, f"http://{API}/a", Authorization=MARK).body == b"ok"
    assert web.seen == [("/a", {"Host": API, "Authorization": MARK})]


def test_a_rule_does_not_open_its_host_to_plain_http(started: Callable[..., Running], web: Web) -> None:
    policy = HostPolicy()
    policy.allows = lambda *_: False
    running = started(credential(f"{API}:80"), places={(API, 80): web.server_port}, policy=policy)
    assert get_url(running, f"http://{API}/a").status == 403
    assert web.seen == []
