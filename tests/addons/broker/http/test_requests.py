"""What a program can rely on when it sends requests with a placeholder instead of a credential."""

import json
import logging
import ssl
from collections.abc import Callable
from urllib.parse import quote

import pytest

from factorywager.addons.broker.certificates import CertificateAuthority

from ..advice import adapt_advice
from ..conftest import OTHER
from ..running import API, MARK, VALUE, Running, ask, basic, credential
from ..upstream import Upstream

BEARER = {"Authorization": f"Bearer {MARK}"}


@pytest.mark.parametrize(
    ("sent", "arrived"),
    [
        (BEARER, {"Authorization": f"Bearer {VALUE}"}),
        ({"X-Api-Key": MARK}, {"X-Api-Key": VALUE}),
        ({"Authorization": basic("ada", MARK)}, {"Authorization": basic("ada", VALUE)}),
        ({"Authorization": basic(MARK, "")}, {"Authorization": basic(VALUE, "")}),
    ],
)
def test_placeholder_is_replaced_in_any_header(
    sent: dict[str, str], arrived: dict[str, str], running: Running, upstream: Upstream
) -> None:
    answer = running.ask("GET", "/user", sent)
    [(name, value)] = arrived.items()
    assert upstream.seen[0].headers[name.lower()] == value
    assert answer.repeated["headers"][name.lower()] == sent[name]  # the server has repeated it


def test_placeholder_is_replaced_only_in_the_query_parameter_of_the_rule(
    started: Callable[..., Running], upstream: Upstream
) -> None:
    value = "made up/value+1&2=3"
    running = started(credential("GET api.example.test/map?key", value=value))
    assert running.ask("GET", f"/map?q=a+b%2Fc&key={MARK}&x").repeated["target"] == f"/map?q=a+b%2Fc&key={MARK}&x"
    assert upstream.seen[0].target == f"/map?q=a+b%2Fc&key={quote(value, safe='')}&x"
    assert running.ask("GET", f"/map?other={MARK}").status == 403
    assert running.ask("GET", "/map", BEARER).status == 403


_FORM, _JSON = "application/x-www-form-urlencoded", "application/json; charset=utf-8"


@pytest.mark.parametrize(
    ("kind", "written", "expected"),
    [
        (
            _FORM,
            f"grant_type=a+b&client_secret={MARK}&note={MARK}+is+it",
            "grant_type=a+b&client_secret=VALUE&note=MARK+is+it",
        ),
        (
            _JSON,
            f'{{"a": [1.0, "é"],\n "client_secret" : "{MARK}", "b": 1e5}}',
            '{"a": [1.0, "é"],\n "client_secret" : VALUE, "b": 1e5}',
        ),
        (_JSON, f'{{"a": {{"client_secret": "{MARK}"}}}}', '{"a": {"client_secret": "MARK"}}'),
        (_JSON, f'{{"client_secret": "{MARK}", oh', '{"client_secret": VALUE, oh'),
        ("text/plain", f"client_secret={MARK}", "client_secret=MARK"),
    ],
)
def test_placeholder_is_replaced_only_in_the_body_field_of_the_rule(
    kind: str, written: str, expected: str, started: Callable[..., Running], upstream: Upstream
) -> None:
    value = 'made up/value+1&2="3"\\ü'
    running = started(credential("POST api.example.test/token?client_secret", value=value))
    answer = running.ask("POST", "/token", {"Content-Type": kind}, written.encode())
    encoded = quote(value, safe="") if kind == _FORM else json.dumps(value, ensure_ascii=False)
    body = upstream.seen[0].body
    assert body.decode() == expected.replace("VALUE", encoded).replace("MARK", MARK)
    assert answer.repeated["size"] == len(body)


def test_placeholder_in_a_body_field_without_a_rule_is_rejected(
    started: Callable[..., Running], upstream: Upstream
) -> None:
    running = started(credential("api.example.test"))
    for kind, body in ((_FORM, f"client_secret={MARK}"), (_JSON, f'{{"client_secret": "{MARK}"}}')):
        answer = running.ask("POST", "/token", {"Content-Type": kind}, body)
        assert adapt_advice("fw agent rule add API_TOKEN 'POST api.example.test/token?client_secret'") in answer.reason
    assert not upstream.seen


def test_non_ascii_url_is_percent_encoded(running: Running, upstream: Upstream) -> None:
    """curl sends such URLs unencoded. Non-ASCII bytes in headers stay unchanged."""
    with running.raw() as client:
        for piece in ("GET /größe?q=müll HTTP/1.1\r\nHost: api.example.test\r\n", "X-Name: Jürgen\r\n\r\n"):
            client.sendall(piece.encode())
        assert client.recv(100).startswith(b"HTTP/1.1 200 ")
    assert upstream.seen[0].target == "/gr%C3%B6%C3%9Fe?q=m%C3%BCll"
    assert upstream.seen[0].headers["x-name"].encode("latin-1").decode() == "Jürgen"


def test_request_without_a_placeholder_is_forwarded_even_if_no_rule_matches(started: Callable[..., Running]) -> None:
    running = started(credential("GET api.example.test/user"))
    assert running.ask("POST", "/anything?a=%20b", {"Cookie": "a=b"}, b"text").repeated["size"] == 4


def test_request_that_no_rule_allows_gets_403_and_never_reaches_the_server(
    started: Callable[..., Running], upstream: Upstream
) -> None:
    running = started(credential("GET api.example.test/user"))
    assert running.ask("POST", "/user", BEARER, b"text").status == 403
    assert upstream.connections == 0


def test_placeholder_in_an_unstructured_request_body_is_not_replaced(running: Running, upstream: Upstream) -> None:
    running.ask("POST", "/user", BEARER, MARK * 3000)
    assert upstream.seen[0].body == MARK.encode() * 3000


def test_secret_is_masked_in_later_responses_from_the_same_server(running: Running, upstream: Upstream) -> None:
    def answer(connection: ssl.SSLSocket) -> None:
        text = f'{{"a": "{VALUE}"}}'
        head = f"HTTP/1.1 200 {VALUE}\r\nX-Token: {VALUE}\r\nContent-Length: {len(text)}\r\n\r\n"
        connection.sendall((head + text).encode())

    upstream.scripts["/later"] = answer
    assert running.ask("GET", "/user", BEARER).status == 200
    later = running.ask("GET", "/later")
    assert (later.reason, later.headers["X-Token"], later.body) == (MARK, MARK, f'{{"a": "{MARK}"}}'.encode())


def test_response_is_complete_if_placeholder_and_secret_differ_in_length(started: Callable[..., Running]) -> None:
    running = started(credential(API, mark=MARK + "-longer"))
    client = running.client()
    for _ in range(2):  # so the end of the first is where the client expects it
        answer = ask(client, "GET", "/user", {"X-Api-Key": MARK + "-longer"})
        assert answer.repeated["headers"]["x-api-key"] == MARK + "-longer"
    assert ask(client, "HEAD", "/user", {"X-Api-Key": MARK + "-longer"}).body == b""
    client.close()


def test_host_without_a_rule_is_not_intercepted_and_gets_no_secret(
    running: Running, upstream: Upstream, authority: CertificateAuthority
) -> None:
    running.context = ssl.create_default_context(cadata=authority.pem)
    running.ask("GET", "/user", BEARER, host=OTHER)
    assert upstream.seen[0].headers["authorization"] == f"Bearer {MARK}"
    assert upstream.seen[0].headers["accept-encoding"] == "identity"  # of http.client
    with pytest.raises(ssl.SSLCertVerificationError):
        running.ask("GET", "/user", BEARER)


def test_broker_reloads_the_secret_after_a_401_and_uses_it_in_the_next_request(
    started: Callable[..., Running], upstream: Upstream
) -> None:
    def refuse(connection: ssl.SSLSocket) -> None:
        connection.sendall(b"HTTP/1.1 401 Unauthorized\r\nContent-Length: 0\r\n\r\n")

    upstream.scripts["/refused"] = refuse
    running = started(credential(API))
    running.known.after = [credential(API, value="made-up-newer-value")]
    assert running.ask("GET", "/refused").status == 401
    assert running.known.readings == 0  # it had no value, so the credential is not in doubt
    assert running.ask("GET", "/refused", BEARER).status == 401
    running.ask("GET", "/user", BEARER)
    assert upstream.seen[0].headers["authorization"] == "Bearer made-up-newer-value"
    assert running.ask("GET", "/refused", BEARER).status == 401
    assert running.known.readings == 1  # at most every ten seconds


def test_allowed_and_blocked_uses_of_a_secret_are_logged_without_the_query_string(
    started: Callable[..., Running],
) -> None:
    running = started(credential("GET api.example.test/user"))
    running.ask("GET", "/user?private=1", BEARER)
    running.ask("GET", "/other?private=1", BEARER)
    running.ask("GET", "/other")
    running.stop()
    assert running.known.notes == [
        ("used", "API_TOKEN", "GET api.example.test/user"),
        ("refused", "API_TOKEN", "GET api.example.test/other"),
    ]


def test_broker_logs_and_error_responses_never_contain_the_secret(
    started: Callable[..., Running], upstream: Upstream, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.DEBUG)
    upstream.scripts["/broken"] = lambda connection: connection.sendall(f"{VALUE}\r\n\r\n".encode())
    value = f"{VALUE}\n"
    running = started(credential(API), credential(API, name="LINES", mark="made-up-mark-of-lines", value=value))
    for path, mark in (("/user", MARK), ("/broken", MARK), ("/user", "made-up-mark-of-lines")):
        answer = running.ask("GET", path, {"X-Api-Key": mark})
        assert VALUE not in f"{answer.reason} {answer.headers} {answer.body!r}"
    assert "LINES cannot be sent in a header: it contains a newline" in answer.reason
    assert VALUE not in caplog.text + repr(running.known.credentials) + "".join(running.faults)
