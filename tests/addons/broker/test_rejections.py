"""The text and format of each rejection, and that a request works once the missing rule or value is added."""

import json
import os
import re
import socket
import ssl
import sys
from collections.abc import Callable, Iterator

import pytest

from factorywager.addons.broker.certificates import CertificateAuthority
from harness.servers.web_server import CLOSE_NOTIFY, HANDSHAKE_FAILURE, ending

from .advice import adapt_advice
from .conftest import OTHER
from .running import API, MARK, Running, credential
from .upstream import Upstream

KEY = {"X-Api-Key": MARK}
AWS = "the broker cannot re-sign this kind of AWS request; use a lease with --give instead"
SIGNED = f"AWS4-HMAC-SHA256 Credential={MARK}/20261222/eu-central-1/s3/aws4_request, SignedHeaders=host, Signature=0"
TWO_WAYS = "the URL path is ambiguous, so it cannot be checked against the rules"


@pytest.mark.parametrize(
    ("rules", "request_", "headers", "words", "missing"),
    [
        pytest.param(
            ["GET api.example.test/user"], "POST /v1/customers", KEY,
            "no rule allows API_TOKEN in this request: POST api.example.test/v1/customers",
            "'POST api.example.test/v1/customers'", id="no rule",
        ),
        pytest.param(
            ["GET api.example.test/user"], "GET /map?key=" + MARK, {},
            "no rule allows API_TOKEN in this request: GET api.example.test/map?key",
            "'GET api.example.test/map?key'", id="no rule for the parameter",
        ),
        pytest.param(
            ["GET api.example.test/user"], "GET /acme/app.git/info/refs?service=git-upload-pack", KEY,
            "no rule allows API_TOKEN in this request: GET api.example.test/acme/app.git/info/refs",
            "'api.example.test/acme/app.git/**'", id="git",
        ),
        pytest.param(
            ["POST api.example.test"], "GET /a%5Cb", KEY,
            "no rule allows API_TOKEN in this request: GET api.example.test",
            "'GET api.example.test'", id="a path that no rule can name",
        ),
        pytest.param([API], "GET /user", {"Cookie": f"a={MARK}"},
                     "API_TOKEN cannot be sent in the cookie header", None, id="cookie"),
        pytest.param([API], "GET /user", {"User-Agent": MARK},
                     "API_TOKEN cannot be sent in the user-agent header", None, id="user agent"),
        pytest.param([API], f"GET /bot{MARK}/send", {},
                     "no rule allows API_TOKEN in this request: GET api.example.test/bot{secret}/send",
                     "'GET api.example.test/bot{secret}/send'", id="path"),
        pytest.param([API], f"GET /user?{MARK}=1", {},
                     "API_TOKEN cannot be sent in a query parameter name", None, id="parameter's name"),
        pytest.param(["GET api.example.test/user/*"], "GET /user/../admin", KEY, TWO_WAYS, None, id="dots"),
        pytest.param(["GET api.example.test/user/*"], "GET /user/a%252fb", KEY, TWO_WAYS, None, id="encoded twice"),
        pytest.param(
            ["GET api.example.test/user/*"], "GET /user/a%2fb", KEY,
            "no rule allows API_TOKEN in this request: GET api.example.test/user/a%2fb",
            "'GET api.example.test/user/a%2fb'", id="encoded slash",
        ),
        pytest.param(["GET api.example.test/user/**"], "GET /user//a", KEY, TWO_WAYS, None, id="two slashes"),
        pytest.param([API], "GET /", {"Authorization": SIGNED}, AWS, None, id="AWS"),
        pytest.param([API], f"GET /?X-Amz-Credential={MARK}%2F2026&X-Amz-Signature=0", {}, AWS, None, id="AWS's URL"),
    ],
)  # fmt: skip
def test_rejection_gives_the_reason_and_the_rule_to_add(
    rules: list[str],
    request_: str,
    headers: dict[str, str],
    words: str,
    missing: str | None,
    started: Callable[..., Running],
    upstream: Upstream,
) -> None:
    method, path = request_.split(" ")
    answer = started(credential(*rules)).ask(method, path, headers)
    lines = [f"factorywager: {words}"]
    if missing is not None:
        lines.append(adapt_advice(f"to allow it, run: fw agent rule add API_TOKEN {missing}"))
    assert answer.status == 403
    assert answer.reason == "; ".join(lines)
    assert answer.headers["X-FactoryWager"] == "refused"
    assert answer.headers["Content-Type"] == "text/plain; charset=utf-8"
    assert answer.body.decode().splitlines() == lines
    assert not upstream.seen


def test_rejection_is_json_if_the_client_accepts_json(started: Callable[..., Running]) -> None:
    answer = started(credential(API, value=None)).ask("GET", "/", {**KEY, "Accept": "application/vnd.github+json"})
    text = adapt_advice("factorywager: API_TOKEN is not stored yet; run: fw set API_TOKEN")
    assert json.loads(answer.body) == {"message": text, "error": {"message": text}}
    assert answer.headers["Content-Type"] == "application/json"


@pytest.mark.parametrize(
    "before", [credential(API, value=None), credential("POST api.example.test")], ids=["value", "rule"]
)
def test_request_succeeds_once_the_missing_rule_or_value_is_added(
    before: object, started: Callable[..., Running]
) -> None:
    running = started(before)
    assert running.ask("GET", "/user", KEY).status == 403
    running.known.after = [credential(API)]
    assert running.ask("GET", "/user", KEY).status == 200


def test_rule_without_a_path_allows_a_path_with_an_encoded_slash(running: Running) -> None:
    assert running.ask("GET", "/projects/acme%2Fapp", KEY).status == 200


@pytest.mark.parametrize("host", [OTHER, f"{API}:444", f"{API}."])
def test_mismatched_host_header_gets_421(host: str, running: Running) -> None:
    answer = running.ask("GET", "/user", {**KEY, "Host": host})
    assert answer.status == 421
    assert answer.reason == f"factorywager: the request's host does not match this connection, which is to {API}"


@pytest.fixture
def closed_port() -> Iterator[int]:
    """A port that refuses connections. On Linux it stays bound, so that no server can get it."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        port = reserved.getsockname()[1]
        if sys.platform != "linux":  # elsewhere, a connection to a bound port may time out instead
            reserved.close()
        yield port


def test_unreachable_server_gives_502_with_the_host_and_reason(
    started: Callable[..., Running], closed_port: int
) -> None:
    running = started(credential(API), places={(API, 443): closed_port, (OTHER, 443): closed_port})
    answer = running.ask("GET", "/user", KEY)
    reason = ".+" if os.name == "nt" else "connection refused"  # Windows words it in the user's language
    assert answer.status == 502
    assert re.fullmatch(f"factorywager: cannot connect to {re.escape(API)}: {reason}", answer.reason)
    with pytest.raises(OSError, match=f"502 factorywager: cannot connect to {OTHER}: {reason}"):
        running.ask("GET", "/user", host=OTHER)
    with pytest.raises(OSError, match=r"absent\.example.test:443 is not in the list of reachable servers"):
        running.ask("GET", "/user", host="absent.example.test")


@pytest.mark.parametrize(
    ("last", "words"),
    [
        pytest.param(b"", f"{API} closed the connection", id="killed"),
        pytest.param(CLOSE_NOTIFY, f"{API} closed the connection", id="close_notify"),
        pytest.param(HANDSHAKE_FAILURE, f"TLS connection to {API} failed: ", id="handshake_failure"),
    ],
)
def test_tls_error_distinguishes_a_closed_connection_from_a_failed_handshake(
    started: Callable[..., Running], last: bytes, words: str
) -> None:
    with ending(last) as port:
        answer = started(credential(API), places={(API, 443): port}).ask("GET", "/user", KEY)
    assert answer.status == 502
    assert answer.reason.startswith(f"factorywager: {words}")


def test_broker_rejects_an_untrusted_or_mismatched_server_certificate(
    started: Callable[..., Running], upstream: Upstream
) -> None:
    answer = started(credential(API), trusted=CertificateAuthority().pem).ask("GET", "/user", KEY)
    assert answer.status == 502
    assert answer.reason.startswith(f"factorywager: the certificate of {API} is not trusted: ")
    wrong = started(credential(API, "wrong.example.test"), places={("wrong.example.test", 443): upstream.port})
    assert "is not trusted: hostname mismatch" in wrong.ask("GET", "/", KEY, host="wrong.example.test").reason


def test_error_reports_that_the_server_requires_a_client_certificate(started: Callable[..., Running]) -> None:
    authority = CertificateAuthority()
    context = authority.context(API)
    context.load_verify_locations(cadata=authority.pem)
    context.verify_mode = ssl.CERT_REQUIRED
    upstream = Upstream({API: context})
    try:
        running = started(credential(API), places={(API, 443): upstream.port}, trusted=authority.pem)
        assert running.ask("GET", "/").reason.endswith(f"{API} closed the connection: certificate required")
    finally:
        upstream.stop()


def test_wrong_proxy_password_gets_407_and_can_be_retried(running: Running, upstream: Upstream) -> None:
    client = running.client()
    client.set_tunnel(API, 443, {"Proxy-Authorization": "Basic Znc6d3Jvbmc="})
    with pytest.raises(OSError, match="407"):
        client.request("GET", "/user", headers=KEY)
    with socket.create_connection(("127.0.0.1", running.port)) as asked:
        lines = asked.makefile("rb")
        for login, status in (("", b"407"), ("Proxy-Authorization: Basic !\r\n", b"407"),
                              (f"Proxy-Authorization: {running.login}\r\n", b"200")):  # fmt: skip
            asked.sendall(f"CONNECT {API}:443 HTTP/1.1\r\nHost: {API}:443\r\n{login}\r\n".encode())
            assert lines.readline().split()[1] == status
            length = 0
            while (line := lines.readline()) != b"\r\n":
                if line.lower().startswith(b"content-length:"):
                    length = int(line[15:])
            lines.read(length)
    assert upstream.connections == 0
