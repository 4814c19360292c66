"""HTTP works the same through the broker: lengths, closing, upgrades, early responses and failing servers."""

import contextlib
import http.client
import socket
import ssl
import threading
from collections.abc import Callable

import pytest

from harness.servers.proxy import Proxy

from ..conftest import OTHER
from ..running import API, MARK, VALUE, Running, ask, credential
from ..upstream import Upstream

pytestmark = pytest.mark.external

KEY = {"X-Api-Key": MARK}
HEAD = f"Host: {API}\r\nX-Api-Key: {MARK}\r\n"
WAIT = 20  # seconds, for what comes at once


def answering(*parts: str | bytes) -> Callable[[ssl.SSLSocket], None]:
    def script(connection: ssl.SSLSocket) -> None:
        for part in parts:
            connection.sendall(part if isinstance(part, bytes) else part.encode())

    return script


def read_until(connection: socket.socket, end: bytes) -> bytes:
    data = b""
    while not data.endswith(end):
        received = connection.recv(65536)
        assert received, data
        data += received
    return data


def read_all(connection: socket.socket) -> bytes:
    data = b""
    with contextlib.suppress(ssl.SSLError, ConnectionResetError):  # an end without the words for it
        while received := connection.recv(65536):
            data += received
    return data


def test_broker_reuses_the_upstream_connection_and_reconnects_if_the_server_closes_it(
    running: Running, upstream: Upstream
) -> None:
    client = running.client()
    for method, body in (("GET", None), ("POST", b"b"), ("PUT", b"")):
        assert ask(client, method, "/a", KEY, body).status == 200
    assert ask(client, "POST", "/a", KEY, iter([b"one", b"two"])).repeated["size"] == 6  # in chunks
    assert upstream.connections == 1
    upstream.end_connections()
    assert ask(client, "GET", "/a", KEY).status == 200
    assert upstream.connections == 2
    client.close()


def test_pipelined_requests_are_answered_in_order(running: Running) -> None:
    with running.raw() as client:
        client.sendall("".join(f"GET /{number} HTTP/1.1\r\n{HEAD}\r\n" for number in range(5)).encode())
        data = b""
        while data.count(b"HTTP/1.1 200") < 5 or not data.endswith(b"}"):
            data += client.recv(65536)
    assert [int(part[:1]) for part in data.split(b'"target": "/')[1:]] == list(range(5))


@pytest.mark.parametrize(
    ("method", "head"),
    [
        ("HEAD", "200 OK\r\nContent-Length: 5"),
        ("GET", "204 No Content"),
        ("GET", "304 Not Modified\r\nContent-Length: 5"),
    ],
)
def test_response_without_a_body_ends_after_its_headers(
    method: str, head: str, running: Running, upstream: Upstream
) -> None:
    def answer(connection: ssl.SSLSocket) -> None:
        connection.sendall(f"HTTP/1.1 {head}\r\n\r\n".encode())
        read_until(connection, b"\r\n\r\n")
        connection.sendall(f"HTTP/1.1 {head}\r\n\r\n".encode())

    upstream.scripts["/empty"] = answer
    client = running.client()
    for _ in range(2):
        answer = ask(client, method, "/empty", KEY)
        assert answer.status == int(head[:3])
        assert answer.body == b""
    client.close()


def test_response_delimited_by_connection_close_arrives_complete(running: Running, upstream: Upstream) -> None:
    upstream.scripts["/old"] = answering(f"HTTP/1.0 200 OK\r\n\r\na{VALUE}", "b")
    assert running.ask("GET", "/old", KEY).body == f"a{MARK}b".encode()
    with running.raw() as client:  # and for a client of those days
        client.sendall(f"GET /old HTTP/1.0\r\n{HEAD}\r\n".encode())
        assert read_all(client).endswith(f"\r\n\r\na{MARK}b".encode())


def test_response_sent_byte_by_byte_is_masked(running: Running, upstream: Upstream) -> None:
    body = "".join(f"{len(part):x}\r\n{part}\r\n" for part in (f"a{VALUE[:9]}", VALUE[9:], "b", VALUE, "c"))
    answer = f"HTTP/1.1 200 OK\r\nTrailer: X-End\r\nTransfer-Encoding: chunked\r\n\r\n{body}0\r\nX-End: {VALUE}\r\n\r\n"
    upstream.scripts["/slow"] = answering(*answer)
    with running.raw() as client:
        for letter in f"GET /slow HTTP/1.1\r\n{HEAD}\r\n":
            client.sendall(letter.encode())
        got = read_until(client, f"X-End: {MARK}\r\n\r\n".encode()).partition(b"\r\n\r\n")[2]
    assert VALUE.encode() not in got
    assert b"".join(got.split(b"\r\n")[1::2]).startswith(f"a{MARK}b{MARK}c".encode())


def test_server_sent_events_are_streamed_without_buffering(running: Running, upstream: Upstream) -> None:
    arrived = threading.Semaphore(0)

    def stream(connection: ssl.SSLSocket) -> None:
        connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n")
        for number in range(3):
            connection.sendall(b"9\r\ndata: %d\n\n\r\n" % number)
            assert arrived.acquire(timeout=WAIT)
        connection.sendall(b"0\r\n\r\n")

    upstream.scripts["/events"] = stream
    client = running.client()
    client.request("GET", "/events", headers=KEY)
    answer = client.getresponse()
    for number in range(3):
        assert (answer.readline(), answer.readline()) == (b"data: %d\n" % number, b"\n")
        arrived.release()
    assert answer.read() == b""
    client.close()


def test_a_websocket_passes_in_both_directions(running: Running, upstream: Upstream) -> None:
    def repeat(connection: ssl.SSLSocket) -> None:
        connection.sendall(
            b"HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\r\nhello"
        )
        while data := connection.recv(100):
            connection.sendall(data)

    upstream.scripts["/socket"] = repeat
    with running.raw() as client:
        client.sendall(f"GET /socket HTTP/1.1\r\n{HEAD}Upgrade: websocket\r\nConnection: Upgrade\r\n\r\n".encode())
        assert read_until(client, b"hello").startswith(b"HTTP/1.1 101 ")
        client.sendall(b"\x81\x00")
        assert read_until(client, b"\x81\x00") == b"\x81\x00"


def test_connect_request_is_tunneled_through_an_upstream_server(running: Running, upstream: Upstream) -> None:
    upstream.scripts["b.test:1"] = answering("HTTP/1.1 200 OK\r\n\r\nhello")
    with running.raw() as client:
        client.sendall(f"CONNECT b.test:1 HTTP/1.1\r\n{HEAD}\r\n".encode())
        assert read_until(client, b"hello").startswith(b"HTTP/1.1 200 ")


def test_expect_100_continue_is_relayed_to_the_server(running: Running, upstream: Upstream) -> None:
    upstream.scripts["/no"] = answering("HTTP/1.1 401 Unauthorized\r\nContent-Length: 0\r\n\r\n")
    asking = f"HTTP/1.1\r\n{HEAD}Content-Length: 4\r\nExpect: 100-continue\r\n\r\n"
    with running.raw() as client:
        client.sendall(f"POST /yes {asking}".encode())
        assert read_until(client, b"\r\n\r\n").startswith(b"HTTP/1.1 100 ")
        client.sendall(b"body")
        assert b'"size": 4' in read_until(client, b"}")
    with running.raw() as client:
        client.sendall(f"POST /no {asking}".encode())
        assert b"connection: close" in read_until(client, b"\r\n\r\n").lower()


@pytest.mark.parametrize("ends", [True, False], ids=["the server ends", "the server waits"])
def test_early_response_during_an_upload_reaches_the_client(ends: bool, running: Running, upstream: Upstream) -> None:
    over = threading.Event()

    def answer(connection: ssl.SSLSocket) -> None:
        connection.sendall(b"HTTP/1.1 413 Too Large\r\nContent-Length: 5\r\n\r\nlarge")
        if not ends:
            over.wait(WAIT)

    upstream.scripts["/large"] = answer
    body = bytes(300_000)  # more than the buffers on the way
    if ends:
        assert running.ask("POST", "/large", KEY, body).body == b"large"
        return
    with running.raw() as client:
        client.sendall(f"POST /large HTTP/1.1\r\n{HEAD}Content-Length: {len(body)}\r\n\r\n".encode())
        assert read_until(client, b"large").startswith(b"HTTP/1.1 413 ")
    over.set()


def test_client_gets_the_403_for_a_rejected_large_upload(started: Callable[..., Running]) -> None:
    running = started(credential("GET api.example.test"))
    assert running.ask("POST", "/", KEY, bytes(3_000_000)).status == 403


def test_missing_or_invalid_server_response_gives_502_with_the_host(running: Running, upstream: Upstream) -> None:
    upstream.scripts["/end"] = answering()
    upstream.scripts["/else"] = answering("SSH-2.0-made-up\r\n\r\n")
    words = f"factorywager: {API}"
    assert running.ask("GET", "/end", KEY)[:2] == (502, f"{words} closed the connection without a response")
    assert running.ask("POST", "/end", KEY, b"body").status == 502
    assert running.ask("GET", "/else", KEY)[:2] == (502, f"{words} sent an invalid HTTP response")


def test_truncated_response_closes_the_clients_connection(running: Running, upstream: Upstream) -> None:
    from http.client import IncompleteRead

    upstream.scripts["/length"] = answering("HTTP/1.1 200 OK\r\nContent-Length: 50\r\n\r\npart")
    upstream.scripts["/chunks"] = answering("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\npart\r\n")
    for path in upstream.scripts:
        with pytest.raises(IncompleteRead):
            running.ask("GET", path, KEY)


def test_stalled_server_connection_is_closed_when_the_client_disconnects(running: Running, upstream: Upstream) -> None:
    asked, left = threading.Event(), threading.Event()

    def stall(connection: ssl.SSLSocket) -> None:
        asked.set()
        with contextlib.suppress(OSError):
            connection.recv(1)
        left.set()

    upstream.scripts["/stall"] = stall
    with running.raw() as client:
        client.sendall(f"GET /stall HTTP/1.1\r\n{HEAD}\r\n".encode())
        assert asked.wait(WAIT)
        assert not left.is_set()
    assert left.wait(WAIT)


def test_absolute_https_url_is_fetched_over_tls_without_substitution(running: Running, upstream: Upstream) -> None:
    with socket.create_connection(("127.0.0.1", running.port)) as client:
        login = f"Proxy-Authorization: {running.login}\r\n"
        for host in (API, OTHER):  # on one connection
            client.sendall(
                f"GET https://{host}/a?b HTTP/1.1\r\nHost: else.test\r\n{login}X-Api-Key: {MARK}\r\n\r\n".encode()
            )
            assert read_until(client, b"}").startswith(b"HTTP/1.1 200 ")
    assert [(each.target, each.headers) for each in upstream.seen] == [
        ("/a?b", {"host": host, "x-api-key": MARK}) for host in (API, OTHER)
    ]


def test_upstream_proxy_is_used_except_for_no_proxy_hosts(started: Callable[..., Running], upstream: Upstream) -> None:
    company = Proxy(upstream.port)
    try:
        places = {("proxy.example.test", 3128): company.port}
        options = {"places": places, "proxy": "http://ada:made-up@proxy.example.test:3128"}
        running = started(credential(API), **options)
        for host in (API, OTHER):
            assert running.ask("GET", "/", KEY, host=host).status == 200
        assert company.asked == [f"{API}:443", f"{OTHER}:443"]
        assert company.accounts == ["ada:made-up"] * 2
        company.status = 503
        refused = running.ask("GET", "/", KEY).reason
        assert refused == f"factorywager: the proxy proxy.example.test:3128 did not connect to {API}: 503 X"
        places[API, 443] = upstream.port
        assert started(credential(API), **options, no_proxy=".example.test").ask("GET", "/", KEY).status == 200
    finally:
        company.stop()


@pytest.mark.parametrize(
    ("header", "reason"),
    [
        (f"Bad Header: {MARK}", "400 factorywager: invalid HTTP/1.1 request"),
        (
            "Transfer-Encoding: gzip, chunked",
            "501 factorywager: unsupported transfer encoding: only `chunked` is supported",
        ),
        ("X-Long: " + "a" * 1_000_000, "431 factorywager: the request headers are too large"),
    ],
    ids=["no header", "coding", "length"],
)
def test_malformed_request_gets_an_error_and_the_connection_closes(header: str, reason: str, running: Running) -> None:
    with running.raw() as client:
        client.sendall(f"GET / HTTP/1.1\r\n{HEAD}{header}\r\n\r\n".encode())
        assert read_all(client).startswith(f"HTTP/1.1 {reason}\r\n".encode())


@pytest.mark.parametrize("target", ["a:99999", "a..b:443", ".a:443", "a", "a:443:443", "a%:443", "[::1:443"])
def test_connect_to_an_invalid_target_gets_400(target: str, running: Running) -> None:
    with socket.create_connection(("127.0.0.1", running.port)) as client:
        login = f"Proxy-Authorization: {running.login}\r\n"
        client.sendall(f"CONNECT {target} HTTP/1.1\r\nHost: a\r\n{login}\r\n".encode())
        assert client.recv(13) == b"HTTP/1.1 400 "


def test_stopping_the_broker_closes_all_client_connections(running: Running) -> None:
    with running.raw() as client, running.raw(OTHER) as other:
        running.stop()
        assert read_all(client) == read_all(other) == b""


def test_keep_alive_upstream_connection_is_not_reused_for_a_different_host(
    running: Running, upstream: Upstream
) -> None:
    client = http.client.HTTPConnection("127.0.0.1", running.port, timeout=20)
    for host in (API, OTHER):
        assert ask(client, "GET", f"https://{host}/", {"Proxy-Authorization": running.login}).status == 200
    client.close()
    assert upstream.connections == 2


def test_masking_disables_compression_and_flushes_a_partial_match_at_the_end(
    running: Running, upstream: Upstream
) -> None:
    assert running.ask("GET", "/", KEY | {"Accept-Encoding": "br"}).repeated["headers"]["accept-encoding"] == "identity"
    start = VALUE[:12].encode()
    upstream.scripts["/"] = lambda connection: connection.sendall(b"HTTP/1.1 200 OK\r\n\r\n" + start)
    assert running.ask("GET", "/", KEY).body == start
