"""The broker's internal host name, to which credential helpers send the credentials of tools."""

import http.client
import json
import ssl
import threading
from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager.addons.broker.logins import HelperLogins
from factorywager.errors import FactoryWagerError, PlatformError
from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.model.settings import BROKER
from factorywager.running.broker_client import BROKER_HOST, request_placeholder

from .conftest import OTHER
from .running import API, MARK, VALUE, Answer, Running, ask, basic, credential
from .upstream import Upstream


def hand_over(running: Running, **said: str) -> Answer:
    body = json.dumps({"name": "git:x", "server": OTHER, "value": VALUE} | said)
    return running.ask("POST", "/", body=body, host=BROKER_HOST)


def test_helper_credentials_are_sent_only_to_their_own_server(running: Running, upstream: Upstream) -> None:
    mark = hand_over(running).body.decode()
    assert VALUE not in mark
    answer = running.ask("GET", "/r.git", {"Authorization": basic("ada", mark)}, host=OTHER)
    assert answer.repeated["headers"]["authorization"] == basic("ada", mark)  # as the client has sent it
    assert upstream.seen[0].headers["authorization"] == basic("ada", VALUE)
    refused = running.ask("GET", "/user", {"X-Api-Key": mark})
    assert (
        refused.body.decode()
        == f"factorywager: the credentials for {OTHER} cannot be sent to another server: GET {API}/user\n"
    )
    assert running.known.notes == []


def test_only_the_docker_registry_of_a_credential_can_allow_a_token_server_for_it() -> None:
    logins = HelperLogins()
    for name, server in (("docker:a", API), ("docker:b", OTHER), ("git:a", API)):
        logins.register(json.dumps({"name": name, "server": server, "value": VALUE}).encode())
    realm = b'Bearer realm="https://%s.test/token"'
    logins.allow_token_realm(API, 443, [(b"WWW-Authenticate", realm % b"tokens"), (b"X-Echo", realm % b"echo")])
    assert [[rule.host for rule in login.requests] for login in logins] == [[API, "tokens.test"], [OTHER], [API]]


def test_helper_credential_keeps_its_placeholder_when_its_value_changes(running: Running, upstream: Upstream) -> None:
    first, second = hand_over(running), hand_over(running, value="made-up-and-rotated")
    assert first.body == second.body != hand_over(running, name="git:y").body
    running.ask("GET", "/", {"X-Api-Key": first.body.decode()}, host=OTHER)
    assert upstream.seen[0].headers["x-api-key"] == "made-up-and-rotated"


def test_request_placeholder_fails_for_an_untrusted_broker_or_a_wrong_proxy_password(
    started: Callable[..., Running], tmp_path: Path
) -> None:
    own, stranger = started(credential(API)), started(credential(API))
    file = tmp_path / "authorities.pem"
    file.write_text(own.broker.authority)

    def mark(at: Running, password: str) -> str:
        address = f"http://fw:{password}@127.0.0.1:{at.port}"
        environment = {BROKER: address, "HTTPS_PROXY": address, "SSL_CERT_FILE": str(file)}
        return run(request_placeholder("git:x", VALUE.encode(), f"https://{OTHER}", Deadline(20), environment))

    assert mark(own, own.broker.password) == hand_over(own).body.decode()
    with pytest.raises(PlatformError, match="is not trusted"):
        mark(stranger, stranger.broker.password)
    with pytest.raises(FactoryWagerError, match="407"):
        mark(own, "made-up")


@pytest.mark.parametrize("server", ["", "a b", "other.example.test/path"])
def test_helper_credentials_with_an_invalid_server_get_400(server: str, running: Running) -> None:
    answer = hand_over(running, server=server)
    assert answer.status == 400
    assert answer.body.startswith(b"factorywager: invalid credentials from the credential helper: ")


def test_new_helper_credentials_close_idle_tunnels_but_not_busy_ones(
    started: Callable[..., Running], upstream: Upstream
) -> None:
    running = started(credential(API))
    begun, release = threading.Event(), threading.Event()

    def late(connection: ssl.SSLSocket) -> None:
        begun.set()
        release.wait(20)
        connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nlate")

    upstream.scripts["/late"] = late
    quiet, waiting = running.client(OTHER), running.client(OTHER)
    assert ask(quiet, "GET", "/", {"X-Api-Key": MARK}).repeated["headers"]["x-api-key"] == MARK  # through a tunnel
    ask(waiting, "GET", "/")  # what a server sends at the end of TLS's handshake could pass for an answer
    waiting.request("GET", "/late")
    assert begun.wait(20)
    mark = hand_over(running).body.decode()
    with pytest.raises((http.client.RemoteDisconnected, OSError)):
        ask(quiet, "GET", "/")
    quiet.close()
    ask(quiet, "GET", "/", {"X-Api-Key": mark})
    assert upstream.seen[-1].headers["x-api-key"] == VALUE
    release.set()
    assert waiting.getresponse().read() == b"late"
    for client in (quiet, waiting):
        client.close()
