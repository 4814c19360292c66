"""A broker of its own process: the memory that it takes does not depend on the length of a body."""

import http.client
import json
import ssl
import subprocess
import sys
from pathlib import Path

import pytest

from factorywager.addons.broker.certificates import CertificateAuthority

from .running import API, MARK, VALUE, basic
from .upstream import Upstream

MEBIBYTE = 1 << 20
BODY = 200 * MEBIBYTE
MOST = 12 * MEBIBYTE  # above the peak at startup, which depends on the Python and on its bytecode cache

PROGRAM = """
import asyncio, json, socket, sys
from factorywager.addons.broker.credential import BrokerCredential
from factorywager.addons.broker.proxy import Broker
from factorywager.project.manifest.requests import parse_request_rule

host, port, mark, value, trusted = sys.argv[1:]

class Known:
    def get_cached(self):
        return [BrokerCredential("API_TOKEN", mark, value.encode(), [parse_request_rule(host)])]
    reload = get_cached
    def record_use(self, *_):
        pass

broker = Broker(Known(), places={(host, 443): int(port)}, trusted=trusted)
listener = socket.create_server(("127.0.0.1", 0))
print(json.dumps([listener.getsockname()[1], broker.password, broker.authority]), flush=True)
asyncio.run(broker.serve(listener))
"""


def _read_peak(pid: int) -> int:
    return int(Path(f"/proc/{pid}/status").read_text().partition("VmHWM:")[2].split()[0]) * 1024


@pytest.mark.long
@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
@pytest.mark.unmeasured
def test_memory_does_not_grow_with_the_body(upstream: Upstream, authority: CertificateAuthority) -> None:
    received = []

    def take(connection: ssl.SSLSocket) -> None:
        left = BODY
        while left and (data := connection.recv(MEBIBYTE)):
            left -= len(data)
        received.append(BODY - left)
        connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")

    def give(connection: ssl.SSLSocket) -> None:
        connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n" % BODY)
        for _ in range(BODY // MEBIBYTE):
            connection.sendall(bytes(MEBIBYTE))

    upstream.scripts |= {"/take": take, "/give": give}
    command = [sys.executable, "-c", PROGRAM, API, str(upstream.port), MARK, VALUE, authority.pem]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as broker:
        try:
            port, password, own = json.loads(broker.stdout.readline())
            at_start = _read_peak(broker.pid)
            for method, path, length in (("POST", "/take", BODY), ("GET", "/give", 0)):
                context = ssl.create_default_context(cadata=own)
                client = http.client.HTTPSConnection("127.0.0.1", port, context=context, timeout=100)
                client.set_tunnel(API, 443, {"Proxy-Authorization": basic("fw", password)})
                body = (bytes(MEBIBYTE) for _ in range(length // MEBIBYTE))
                client.request(method, path, body, {"X-Api-Key": MARK, "Content-Length": str(length)})
                answer = client.getresponse()
                got = 0
                while data := answer.read(MEBIBYTE):
                    got += len(data)
                client.close()
            assert (received, got) == ([BODY], BODY)
            growth = _read_peak(broker.pid) - at_start
            assert growth <= MOST, f"{growth / MEBIBYTE:.0f} MiB"
        finally:
            broker.kill()
