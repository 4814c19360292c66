"""gRPC through the broker, with its own client and server; and a client that speaks HTTP/2 without gRPC."""

import json
import socket
import subprocess
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import Any

import grpc
import pytest
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, load_pem_private_key
from hpack import Encoder
from hyperframe.frame import Frame, HeadersFrame, SettingsFrame

from factorywager.addons.broker.certificates import CertificateAuthority
from harness.parts import node_home
from harness.process import eventually

from ..running import API, MARK, VALUE, Running, credential

pytestmark = pytest.mark.external

CALL = "/shop.Orders/List"
WITHIN = 20  # seconds, for what takes milliseconds


class Orders(grpc.GenericRpcHandler):
    """Answers with what it got.

    Attributes:
        seen: the metadata of each call.
        cancelled: is set when a client has given a call up.
    """

    def __init__(self) -> None:
        self.seen: list[dict[str, Any]] = []
        self.cancelled = threading.Event()

    def service(self, details: grpc.HandlerCallDetails) -> grpc.RpcMethodHandler:
        self.seen.append(dict(details.invocation_metadata))
        method = details.method.rpartition("/")[2]
        if method == "Each":
            return grpc.stream_stream_rpc_method_handler(
                lambda requests, context: (b"got " + each for each in requests)
            )
        if method == "Wait":
            return grpc.unary_stream_rpc_method_handler(self._wait)
        return grpc.unary_unary_rpc_method_handler(getattr(self, f"_{method.lower()}"))

    def _wait(self, request: bytes, context: grpc.ServicerContext) -> Iterator[bytes]:
        context.add_callback(self.cancelled.set)
        yield b"one"
        self.cancelled.wait(WITHIN)

    def _list(self, request: bytes, context: grpc.ServicerContext) -> bytes:
        context.set_trailing_metadata((("x-end", self.seen[-1].get("x-api-key", "")),))
        return b"you are " + self.seen[-1].get("x-api-key", "").encode() + b", " + request

    def _login(self, request: bytes, context: grpc.ServicerContext) -> bytes:
        context.abort(grpc.StatusCode.UNAUTHENTICATED, "who is that?")
        return b""


def signed(authority: CertificateAuthority) -> tuple[str, str]:
    """A key and its certificate, for a server that reads them itself."""
    key, sealed, password = authority._server_key
    plain = load_pem_private_key(sealed, password).private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    return plain.decode(), authority._issue_certificate(API, key).decode() + authority.pem


@pytest.fixture
def orders() -> Orders:
    return Orders()


@pytest.fixture
def place(orders: Orders, authority: CertificateAuthority) -> Iterator[int]:
    """The port of a server of gRPC."""
    key, certificate = signed(authority)
    server = grpc.server(ThreadPoolExecutor(8), handlers=[orders])
    port = server.add_secure_port("127.0.0.1:0", grpc.ssl_server_credentials([(key.encode(), certificate.encode())]))
    server.start()
    yield port
    server.stop(None).wait()


@pytest.fixture
def begun(started: Callable[..., Running], place: int) -> Callable[..., Running]:
    return lambda *credentials, **options: started(*credentials, **{"places": {(API, 443): place}, **options})


@contextmanager
def channel(running: Running, **options: Any) -> Iterator[grpc.Channel]:
    proxy = f"http://fw:{running.broker.password}@127.0.0.1:{running.port}"
    trusted = grpc.ssl_channel_credentials(running.broker.authority.encode())
    settings = {"grpc.http_proxy": proxy, "grpc.enable_retries": 0, **options}
    with grpc.secure_channel(f"{API}:443", trusted, options=[*settings.items()]) as made:
        yield made


def call(made: grpc.Channel, request: bytes = b"hello", method: str = CALL, **metadata: str) -> Any:
    named = [(name.replace("_", "-"), value) for name, value in metadata.items()]
    return made.unary_unary(method).with_call(request, metadata=named, timeout=WITHIN)


def test_grpc_call_gets_the_secret_and_its_response_is_masked(begun: Callable[..., Running], orders: Orders) -> None:
    running = begun(credential(f"POST {API}{CALL}"))
    with channel(running) as made:
        for _ in range(3):
            answer, ended = call(made, x_api_key=MARK, x_other="other")
            assert answer == f"you are {MARK}, hello".encode()
            assert dict(ended.trailing_metadata())["x-end"] == MARK
    assert [each["x-api-key"] for each in orders.seen] == [VALUE] * 3
    assert orders.seen[0]["x-other"] == "other"
    running.stop()
    assert running.known.notes == [("used", "API_TOKEN", f"POST {API}{CALL}")] * 3


def test_bidirectional_grpc_stream_is_relayed_without_buffering(begun: Callable[..., Running]) -> None:
    running = begun(credential(API))
    turn = threading.Semaphore(0)
    # the end of each answer could be the beginning of the value, which no later one completes
    requests = [VALUE[:size].encode() for size in range(1, len(VALUE) + 1)]

    def sent() -> Iterator[bytes]:
        for request in requests:
            yield request
            assert turn.acquire(timeout=WITHIN)

    with channel(running) as made:
        call(made, x_api_key=MARK)  # from now on, answers can repeat it
        got = []
        for answer in made.stream_stream("/shop.Orders/Each")(sent(), timeout=WITHIN):
            got.append(answer)
            turn.release()
    assert got == [b"got " + each for each in [*requests[:-1], MARK.encode()]]


def test_large_grpc_messages_are_relayed_complete_with_the_secret_masked(begun: Callable[..., Running]) -> None:
    running = begun(credential(API))
    message = bytes(range(256)) * 3000 + VALUE.encode() + bytes(range(256)) * 3000
    with channel(running) as made:
        call(made, x_api_key=MARK)
        answers = made.stream_stream("/shop.Orders/Each")((message for _ in range(20)), timeout=3 * WITHIN)
        expected = b"got " + message.replace(VALUE.encode(), MARK.encode())
        assert all(answer == expected for answer in answers)


def test_blocked_grpc_call_suggests_the_missing_rule(begun: Callable[..., Running], orders: Orders) -> None:
    running = begun(credential(f"POST {API}/shop.Orders/Each"))
    with channel(running) as made:
        for _ in range(3):  # more bytes than a connection has room for at first
            with pytest.raises(grpc.RpcError) as failed:
                call(made, bytes(1 << 20), x_api_key=MARK)
            assert failed.value.code() is grpc.StatusCode.PERMISSION_DENIED
            assert failed.value.details() == (
                f"factorywager: no rule allows API_TOKEN in this request: POST {API}{CALL}\n"
                f"to allow it, run: fw agent rule add API_TOKEN 'POST {API}{CALL}'"
            )
        assert not orders.seen
        assert call(made, b"x" * (1 << 20))[0].endswith(b"x")  # without the value, it may
        running.known.after = [credential(API)]
        assert call(made, x_api_key=MARK)[0].startswith(b"you are")


def test_masking_keeps_the_grpc_message_length(begun: Callable[..., Running]) -> None:
    for value in ("short-one", VALUE + "and-more"):
        running = begun(credential(API, value=value))
        with channel(running) as made:
            answer, _ = call(made, x_api_key=MARK)
        assert answer == b"you are " + MARK.encode()[: len(value)].ljust(len(value), b"x") + b", hello"


def test_client_cancellation_reaches_the_grpc_server(begun: Callable[..., Running], orders: Orders) -> None:
    with channel(begun(credential(API))) as made:
        answers = made.unary_stream("/shop.Orders/Wait")(b"", timeout=WITHIN)
        assert next(answers) == b"one"
        answers.cancel()
        assert orders.cancelled.wait(WITHIN)
        assert call(made)[0] == b"you are , hello"


def test_broker_reloads_the_secret_after_grpc_unauthenticated(begun: Callable[..., Running], orders: Orders) -> None:
    running = begun(credential(API, value="made-up-value-of-yesterday"))
    running.known.after = [credential(API)]
    with channel(running) as made:
        with pytest.raises(grpc.RpcError, match="who is that") as failed:
            call(made, method="/shop.Orders/Login", x_api_key=MARK)
        assert failed.value.code() is grpc.StatusCode.UNAUTHENTICATED
        call(made, x_api_key=MARK)
    assert orders.seen[-1]["x-api-key"] == VALUE


def test_unreachable_server_gives_grpc_unavailable_with_the_reason(started: Callable[..., Running]) -> None:
    for places, reason in (
        ({}, f"{API}:443 is not in the list of reachable servers"),
        (None, f"{API} does not support HTTP/2, which this request requires"),
    ):
        running = started(credential(API), **({} if places is None else {"places": places}))
        with channel(running) as made, pytest.raises(grpc.RpcError) as failed:
            call(made, x_api_key=MARK)
        assert (failed.value.code(), failed.value.details()) == (
            grpc.StatusCode.UNAVAILABLE,
            f"factorywager: {reason}",
        )


def test_http2_rejection_is_sent_to_the_client_only_after_the_servers_settings_frame(
    started: Callable[..., Running], authority: CertificateAuthority
) -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        running = started(credential(f"{API}/a"), places={(API, 443): listener.getsockname()[1]})
        running.context.set_alpn_protocols(["h2"])
        fields = {":method": "POST", ":scheme": "https", ":path": "/b", ":authority": API, "x-api-key": MARK}
        head = HeadersFrame(1, Encoder().encode(fields), flags=["END_HEADERS", "END_STREAM"])
        with running.raw() as client:
            client.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + SettingsFrame(0).serialize() + head.serialize())
            server = authority._create_context(API).wrap_socket(listener.accept()[0], server_side=True)
            eventually(lambda: running.known.notes, "it is refused")
            server.sendall(SettingsFrame(0, {SettingsFrame.MAX_FRAME_SIZE: 1 << 20}).serialize())
            frame, length = Frame.parse_frame_header(memoryview(client.recv(9)))
            assert isinstance(frame, SettingsFrame)
            frame.parse_body(memoryview(client.recv(length)))
            assert frame.settings == {SettingsFrame.MAX_FRAME_SIZE: 1 << 16}
            frame, _ = Frame.parse_frame_header(memoryview(client.recv(9)))
            assert (frame.stream_id, type(frame)) == (1, HeadersFrame)
        server.close()


_SERVER = """\
const server = require('http2').createSecureServer(JSON.parse(process.argv[1]), async (asked, answer) => {
  const size = (await require('stream/consumers').buffer(asked)).length
  const {'x-api-key': key, 'accept-encoding': coding} = asked.headers
  const text = JSON.stringify({path: asked.url, key, coding, size})
  answer.writeHead(200, {'content-length': text.length})
  answer.end(text)
})
server.listen(0, '127.0.0.1', () => console.log(server.address().port))
"""
_CLIENT = """\
const [port, login, host, ca, ...requests] = JSON.parse(process.argv[1])
const way = require('http').request({port, host: '127.0.0.1', method: 'CONNECT', path: `${host}:443`,
  headers: {'proxy-authorization': login}})
way.on('connect', (_, socket) => {
  const secure = require('tls').connect({socket, servername: host, ca, ALPNProtocols: ['h2']})
  const session = require('http2').connect(`https://${host}`, {createConnection: () => secure})
  Promise.all(requests.map(([headers, body]) => new Promise((resolve, reject) => {
    const asked = session.request({':method': 'POST', ...headers})
    const answer = {text: ''}
    asked.on('response', got => { answer.status = got[':status'] })
    asked.on('data', data => { answer.text += data })
    asked.on('end', () => resolve(answer))
    asked.on('error', reject)
    asked.end('x'.repeat(body))
  }))).then(answers => { console.log(JSON.stringify(answers)); session.close() })
}).end()
"""


def test_plain_http2_client_gets_responses_and_rejections(
    started: Callable[..., Running], authority: CertificateAuthority
) -> None:
    node = str(node_home() / "bin/node")
    key, certificate = signed(authority)
    server = subprocess.Popen(
        [node, "-e", _SERVER, json.dumps({"key": key, "cert": certificate})], stdout=subprocess.PIPE
    )
    try:
        running = started(credential(f"{API}/a*"), places={(API, 443): int(server.stdout.readline())})
        requests = [
            [{":path": "/a?b=1", "x-api-key": MARK, "accept-encoding": "gzip"}, 200_000],
            [{":path": "/other", "x-api-key": MARK}, 200_000],
            [{":path": "/other", "x-long": "x" * 30_000}, 0],
        ]
        given = json.dumps([running.port, running.login, API, running.broker.authority, *requests])
        done = subprocess.run([node, "-e", _CLIENT, given], capture_output=True, timeout=WITHIN, check=False)
    finally:
        server.terminate()
        server.wait()
    assert done.returncode == 0, done.stderr
    first, second, third = json.loads(done.stdout)
    assert json.loads(first["text"]) == {"path": "/a?b=1", "key": MARK, "coding": "identity", "size": 200_000}
    assert second["status"] == 403
    assert "no rule allows API_TOKEN in this request: POST api.example.test/other" in second["text"]
    assert json.loads(third["text"])["size"] == 0
