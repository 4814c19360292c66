"""`HttpRequest` against servers on loopback that do what servers should not; on a thread and in asyncio."""

import asyncio
import http.client
import socket
import struct
import threading
from contextlib import closing
from pathlib import Path

import pytest

from factorywager.errors import (
    ArgumentValueError,
    DeadlineError,
    PlatformError,
    UnavailableError,
)
from factorywager.flow import Deadline, asynchronous, blocking
from factorywager.system import sockets
from factorywager.system.database_tls.policy import TlsMode, TlsPolicy
from factorywager.system.http import HttpClient, HttpRequest
from harness.forks import fork, status_of
from harness.process import eventually
from harness.servers.web_server import CLOSE_NOTIFY, HANDSHAKE_FAILURE, Authority, Script, WebServer, ending
from harness.timing import GRACE, under
from harness.web_request import AMPLE, OK, SECRET, SHORT, flow, get, once, refused, says

pytestmark = pytest.mark.external

# --- replies ------------------------------------------------------------------------------------------


def test_post_sends_headers_and_body_and_reprs_hide_them(serve, client: HttpClient, drive) -> None:
    server = serve(says(OK))
    body = bytearray(SECRET.encode())
    request = HttpRequest(
        client, "POST", f"{server.url}/v1/a%20b?list=true", Deadline(AMPLE), headers={"X-Token": SECRET}, body=body
    )
    reply = drive(request)
    assert reply.status == 200
    assert bytes(reply.body) == b"hello"
    assert reply.headers["content-LENGTH"] == "5"
    (received,) = server.requests
    assert received.startswith(b"POST /v1/a%20b?list=true HTTP/1.1\r\n")
    assert f"X-Token: {SECRET}\r\n".encode() in received
    assert received.endswith(body)
    assert SECRET not in repr(request) + repr(reply)
    assert "hello" not in repr(reply)


@pytest.mark.parametrize(
    "reply",
    [
        b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nhel\r\n2\r\nlo\r\n0\r\n\r\n",
        b"HTTP/1.1 200 OK\r\nTransfer-Encoding: Chunked\r\n\r\n5;a=b\r\nhello\r\n0\r\nX-Sum: 1\r\n\r\n",
        b"HTTP/1.1 200 OK\r\n\r\nhello",
        b"HTTP/1.0 200\nContent-Length: 5\n\nhello",
        b"HTTP/1.1 100 Continue\r\n\r\n" + OK,
        b"HTTP/1.1 102 Processing\r\n\r\nHTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n" + OK,
    ],
    ids=["chunked", "chunked, with more", "until the end", "1.0, with bare line ends", "100", "102 and 103"],
)
def test_response_bodies_with_chunked_and_other_framings_are_decoded(
    serve, client: HttpClient, drive, reply: bytes
) -> None:
    server = serve(once(reply))
    assert bytes(drive(get(client, server.url)).body) == b"hello"


def test_repeated_and_folded_headers_are_joined(serve, client: HttpClient, drive) -> None:
    fields = b"A: 1\r\nB: 2,\r\n  3\r\na:4\r\nContent-Length: 0\r\n\r\n"
    headers = drive(get(client, serve(says(b"HTTP/1.1 200 OK\r\n" + fields)).url)).headers
    assert (headers["A"], headers["b"], headers.get("C")) == ("1, 4", "2, 3", "")


def test_redirect_response_is_returned_and_not_followed(serve, client: HttpClient, drive) -> None:
    other = serve(says(OK))
    moved = f"HTTP/1.1 307 Temporary Redirect\r\nLocation: {other.url}/\r\nContent-Length: 0\r\n\r\n"
    reply = drive(get(client, serve(says(moved.encode())).url))
    assert reply.status == 307
    assert reply.headers["location"] == f"{other.url}/"
    assert other.connections == 0


def test_http_client_debuglevel_does_not_print_factorywager_s_request_headers(
    serve, client: HttpClient, drive, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    """As guides to `requests` say it: every connection then prints its headers on standard output."""
    monkeypatch.setattr(http.client.HTTPConnection, "debuglevel", 1)
    request = HttpRequest(client, "GET", serve(says(OK)).url, Deadline(AMPLE), headers={"X-Token": SECRET})
    assert drive(request).status == 200
    assert capfd.readouterr().out == ""


def test_a_compressed_body_is_left_as_it_came(serve, client: HttpClient, drive) -> None:
    server = serve(says(b"HTTP/1.1 200 OK\r\nContent-Encoding: gzip\r\nContent-Length: 3\r\n\r\n\x1f\x8b\x08"))
    assert bytes(drive(get(client, server.url)).body) == b"\x1f\x8b\x08"
    assert b"\r\nAccept-Encoding: identity\r\n" in server.requests[0]


def test_no_proxy_comes_from_the_environment(serve, client: HttpClient, drive, monkeypatch: pytest.MonkeyPatch) -> None:
    proxy = serve(says(OK))
    for name in ("http_proxy", "HTTP_PROXY", "all_proxy", "ALL_PROXY"):
        monkeypatch.setenv(name, proxy.url)
    assert drive(get(client, serve(says(OK)).url)).status == 200
    assert proxy.connections == 0


# --- what goes wrong ----------------------------------------------------------------------------------


def drips(server: list[WebServer], start: bytes, piece: bytes) -> Script:
    def script(connection: socket.socket) -> None:
        connection.sendall(start)
        while not server[0].over(SHORT / 10):
            connection.sendall(piece)

    return script


@pytest.mark.parametrize(
    ("start", "piece"),
    [
        (b"", b""),
        (b"HTTP/1.1 200 OK\r\nX: ", b"a"),
        (b"HTTP/1.1 200 OK\r\nContent-Length: 100000\r\n\r\n", b"b"),
        (b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n", b"1\r\nc\r\n"),
        (b"", b"HTTP/1.1 103 Early Hints\r\n\r\n"),
    ],
    ids=["silence", "headers", "body", "chunks", "interim replies"],
)
def test_a_slow_response_ends_at_the_deadline(serve, client: HttpClient, drive, start: bytes, piece: bytes) -> None:
    server: list[WebServer] = []
    server.append(serve(drips(server, start, piece)))
    with under(SHORT + GRACE):
        refused(DeadlineError, drive, get(client, server[0].url, SHORT))


def test_request_times_out_if_the_server_does_not_read(serve, client: HttpClient, drive) -> None:
    """It accepts, by the kernel's backlog, and takes what the socket's buffers take."""
    listener = socket.create_server(("127.0.0.1", 0))
    url = f"http://127.0.0.1:{listener.getsockname()[1]}"
    with listener, under(SHORT + GRACE):
        body = bytearray(32 * 1024 * 1024)
        refused(DeadlineError, drive, HttpRequest(client, "PUT", url, Deadline(SHORT), body=body))


def test_request_times_out_if_the_tls_handshake_stalls(serve, client: HttpClient, drive) -> None:
    listener = socket.create_server(("127.0.0.1", 0))
    with listener, under(SHORT + GRACE):
        refused(DeadlineError, drive, get(client, f"https://127.0.0.1:{listener.getsockname()[1]}", SHORT))


def test_response_larger_than_max_size_is_rejected(serve, client: HttpClient, drive) -> None:
    sent = 0

    def script(connection: socket.socket) -> None:
        nonlocal sent
        connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 1000000000\r\n\r\n")
        while True:
            sent += connection.send(bytes(65536))

    error = refused(PlatformError, drive, get(client, serve(script).url, max_size=1000))
    assert "larger than 1000 bytes" in error.message
    assert sent < 100_000_000


@pytest.mark.parametrize(
    "reply",
    [
        b"",
        b"HTTP/1.1 200 OK\r\nContent-Le",
        b"HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n" + SECRET.encode(),
        b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n50\r\n" + SECRET.encode(),
    ],
    ids=["nothing", "in the headers", "in the body", "in a chunk"],
)
def test_truncated_response_raises_unavailable_without_a_retry(serve, client: HttpClient, drive, reply: bytes) -> None:
    server = serve(once(reply))
    refused(UnavailableError, drive, get(client, server.url))
    assert server.connections == 1  # nothing was tried again


def test_connection_reset_raises_unavailable(serve, client: HttpClient, drive) -> None:
    def script(connection: socket.socket) -> None:
        connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n")
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        connection.close()

    refused(UnavailableError, drive, get(client, serve(script).url))


@pytest.mark.parametrize(
    ("last", "kind"),
    [(b"", UnavailableError), (CLOSE_NOTIFY, UnavailableError), (HANDSHAKE_FAILURE, PlatformError)],
    ids=["killed", "close_notify", "handshake_failure"],
)
def test_tls_handshake_raises_unavailable_on_disconnect_and_platform_error_on_refusal(
    client: HttpClient, drive, last: bytes, kind
) -> None:
    """Unless it refuses.  A database's connection makes the same difference."""
    with ending(last) as port:
        of_http = refused(kind, drive, get(client, f"https://127.0.0.1:{port}"))
        with (
            closing(sockets.SocketStream("127.0.0.1", port, Deadline(AMPLE))) as stream,
            pytest.raises(kind) as of_stream,
        ):
            stream.start_tls(TlsPolicy(TlsMode.REQUIRE))
    assert type(of_http) is type(of_stream.value) is kind


def test_connection_refused_raises_unavailable(client: HttpClient, drive) -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener, socket.socket() as holder:
        holder.bind(("127.0.0.1", 0))  # a client's port, which no server of another test can get
        holder.connect(listener.getsockname())
        port = holder.getsockname()[1]
        assert "refused" in refused(UnavailableError, drive, get(client, f"http://127.0.0.1:{port}")).message


@pytest.mark.parametrize(
    "reply",
    [
        b"SSH-2.0-OpenSSH\r\n\r\n",
        b"HTTP/1.1 200 OK\r\n" + b"A: b\r\n" * 200 + b"\r\n",
        b"HTTP/1.1 200 OK\r\nA: " + b"b" * 100_000,
        b"HTTP/1.1 200 OK\r\nno field\r\n\r\n",
        b"HTTP/1.1 200 OK\r\nContent-Length: -5\r\n\r\nhello",
        b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\nContent-Length: 6\r\n\r\nhello",
        b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n-5\r\nhello\r\n0\r\n\r\n",
        b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nhello\r\n0\r\n\r\n",
    ],
    ids=["SSH", "many fields", "a long field", "no field", "length", "two lengths", "a chunk's length", "a long chunk"],
)
def test_malformed_response_raises_platform_error(serve, client: HttpClient, drive, reply: bytes) -> None:
    refused(PlatformError, drive, get(client, serve(once(reply)).url))


@pytest.mark.parametrize("url", ["ftp://a/", "https:///a", "http://user:pw@a/", "http://a:b/", "http://a/#b", "a"])
def test_invalid_urls_are_rejected(client: HttpClient, url: str) -> None:
    with pytest.raises(ArgumentValueError):
        get(client, url)


@pytest.mark.parametrize("header", [f"{SECRET}\r\nInjected: yes", f"{SECRET}\N{SNOWMAN}"])
def test_invalid_header_value_is_rejected_before_sending(serve, client: HttpClient, drive, header: str) -> None:
    server = serve(says(OK))
    request = HttpRequest(client, "GET", server.url, Deadline(AMPLE), headers={"X-Token": header})
    refused(ArgumentValueError, drive, request)
    assert server.requests == []


# --- kept connections ---------------------------------------------------------------------------------


@pytest.mark.parametrize("tls", [False, True])
def test_one_connection_serves_many_requests(serve, drive, tmp_path: Path, tls: bool) -> None:
    authority = Authority(tmp_path)
    server = serve(says(OK), authority.server() if tls else None)
    client = HttpClient(ca_certs=str(authority.file))
    for _ in range(3):
        assert drive(get(client, server.url)).status == 200
    assert server.connections == 1
    client.close()
    assert drive(get(client, server.url)).status == 200
    assert server.connections == 2
    client.close()


def test_idle_connection_closed_by_the_server_is_replaced(serve, client: HttpClient, drive) -> None:
    server = serve(once(OK))
    drive(get(client, server.url))
    (idle,) = client._idle
    eventually(lambda: not idle.reusable, "the end of the connection has arrived")
    assert drive(get(client, server.url)).status == 200
    assert server.connections == 2


def test_connection_with_an_unsolicited_response_is_not_reused(serve, client: HttpClient, drive) -> None:
    first = threading.Event()

    def script(connection: socket.socket) -> None:
        connection.sendall(OK)
        if first.wait(AMPLE) and server.connections == 1:
            connection.sendall(OK.replace(b"hello", b"WRONG"))

    server = serve(script)
    drive(get(client, server.url))
    first.set()
    (idle,) = client._idle
    eventually(lambda: not idle.reusable, "the second reply has arrived")
    assert bytes(drive(get(client, server.url)).body) == b"hello"
    assert server.connections == 2


def test_a_forked_child_uses_no_connection_of_its_parent(serve, client: HttpClient) -> None:
    server = serve(says(OK))
    blocking.run(flow(get(client, server.url)))

    def child() -> None:
        assert blocking.run(flow(get(client, server.url))).status == 200

    assert status_of(fork(child)) == 0
    assert server.connections == 2
    blocking.run(flow(get(client, server.url)))
    assert server.connections == 2


def test_threads_share_a_client(serve, client: HttpClient) -> None:
    server = serve(says(OK))
    found: list[int] = []

    def ask() -> None:
        for _ in range(20):
            found.append(blocking.run(flow(get(client, server.url))).status)

    threads = [threading.Thread(target=ask) for _ in range(8)]
    for each in threads:
        each.start()
    for each in threads:
        each.join()
    assert found == [200] * 160
    assert server.connections <= 8


def test_client_stays_usable_after_an_async_request_is_canceled(serve, client: HttpClient) -> None:
    """The worker goes on until its own deadline; the loop does not wait for it, and the client stays usable."""
    asked = threading.Event()
    hold = threading.Event()

    def script(connection: socket.socket) -> None:
        asked.set()
        hold.wait(AMPLE)
        connection.sendall(OK)

    server = serve(script)

    async def main() -> None:
        task = asyncio.create_task(asynchronous.run(flow(get(client, server.url))))
        await asyncio.to_thread(asked.wait)
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task
        hold.set()
        assert (await asynchronous.run(flow(get(client, server.url)))).status == 200

    asyncio.run(main())
