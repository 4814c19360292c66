"""Values are read from a copy while their server cannot be reached, and only then."""

import http.client
import os
import socket
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from factorywager.blocking import Secrets
from factorywager.cli.secrets.purging import purge
from factorywager.errors import AccessDeniedError, AuthenticationError, OfflineWarning, UnavailableError
from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.middleware.offline import copies
from factorywager.model import Ref
from factorywager.stores.openbao.store import OpenBaoStore
from harness.command_line import CommandLine
from harness.in_process import fw
from harness.servers.openbao import Development
from harness.servers.web_server import WebServer

SERVICE = "com.example.offline"
VALUE = "made-up-value"


class Line:
    """The way to a server, which can be cut, or end at a server that answers something else.

    Attributes:
        instead: the whole answer to everything; ``None`` for the server's own.
    """

    def __init__(self, server: Development) -> None:
        self.instead: bytes | None = None
        self._port = server.port
        self.web = WebServer(self._answer)

    def _answer(self, connection: socket.socket) -> None:
        if self.instead is not None:
            connection.sendall(self.instead)
            connection.shutdown(socket.SHUT_RDWR)
            return
        with socket.create_connection(("127.0.0.1", self._port)) as onward:
            onward.sendall(self.web.requests[-1])
            reply = http.client.HTTPResponse(onward)
            reply.begin()
            body = reply.read()
        connection.sendall(b"HTTP/1.1 %d -\r\nContent-Length: %d\r\n\r\n%b" % (reply.status, len(body), body))


CUT = b""
SEALED = b'HTTP/1.1 503 -\r\nConnection: close\r\n\r\n{"errors": ["Vault is sealed"]}'


@pytest.fixture
def line(server: Development, store: OpenBaoStore, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Line]:
    server.api("PUT", "sys/policies/acl/offline", {"policy": 'path "secret/*" {capabilities = ["read", "list"]}'})
    token = server.api("POST", "auth/token/create", {"policies": ["offline"]})[1]["auth"]["client_token"]
    line = Line(server)
    monkeypatch.setenv("BAO_ADDR", line.web.url)
    monkeypatch.setenv("BAO_TOKEN", token)
    monkeypatch.setenv("FACTORYWAGER_HOME", str(tmp_path / "home"))
    for name in ("db", "other"):
        server.api("POST", f"secret/data/{SERVICE}/{name}", {"data": {"value": VALUE}})
    yield line
    line.web.stop()


@pytest.fixture
def secrets(store: OpenBaoStore, line: Line) -> Secrets:
    return Secrets(store, timeout=120, interactive=False, offline=3600)


pytestmark = [pytest.mark.external, pytest.mark.filterwarnings("ignore::factorywager.errors.FallbackWarning")]


def test_previously_read_values_are_available_offline(secrets: Secrets, line: Line, tmp_path: Path) -> None:
    both = {"db": VALUE, "other": VALUE}
    assert secrets.get_many(SERVICE) == both
    assert secrets.get(SERVICE, "none") is None
    line.instead = CUT
    with pytest.warns(OfflineWarning, match=f"cannot reach .*; using the value of {SERVICE}/db cached on 20"):
        assert secrets.get(SERVICE, "db") == VALUE
    with pytest.warns(OfflineWarning):
        assert (secrets.get(SERVICE, "none"), secrets.get_many(SERVICE)) == (None, both)
    with pytest.warns(OfflineWarning):
        assert secrets.get_many(SERVICE, ["db", "none"]) == {"db": VALUE}
    for unknown in (lambda: secrets.get(SERVICE, "never asked for"), lambda: secrets.get_many("com.example.never")):
        with pytest.raises(UnavailableError):
            unknown()
    files = [path for path in (tmp_path / "home").rglob("*") if path.is_file()]
    assert files
    assert not [path for path in files if VALUE.encode() in path.read_bytes()]


def test_offline_copy_is_used_behind_a_captive_portal(secrets: Secrets, line: Line) -> None:
    """As a hotel's does until one has logged in there; with TLS, its certificate is not trusted."""
    assert secrets.get(SERVICE, "db") == VALUE
    line.instead = b"<html>log in first</html>\r\n\r\n"
    with pytest.warns(OfflineWarning, match="invalid HTTP response"):
        assert secrets.get(SERVICE, "db") == VALUE


def _deleted(server: Development, secrets: Secrets, line: Line) -> None:
    server.api("DELETE", f"secret/data/{SERVICE}/db")
    assert secrets.get(SERVICE, "db") is None


def _forbidden(server: Development, secrets: Secrets, line: Line) -> None:
    server.api("PUT", "sys/policies/acl/offline", {"policy": 'path "secret/*" {capabilities = ["deny"]}'})
    with pytest.raises(AccessDeniedError):
        secrets.get(SERVICE, "db")


def _revoked(server: Development, secrets: Secrets, line: Line) -> None:
    server.api("POST", "auth/token/revoke", {"token": os.environ["BAO_TOKEN"]})
    with pytest.raises(AuthenticationError):
        secrets.get(SERVICE, "other")


def _written(server: Development, secrets: Secrets, line: Line) -> None:
    server.api("PUT", "sys/policies/acl/offline", {"policy": 'path "secret/*" {capabilities = ["read", "update"]}'})
    secrets.set(SERVICE, "db", "two")


def _purged(server: Development, secrets: Secrets, line: Line) -> None:
    """By a user who wants no copies any more."""
    server.api("PUT", "sys/policies/acl/offline", {"policy": 'path "secret/*" {capabilities = ["read", "delete"]}'})
    run(purge(Secrets(secrets.operations.store, timeout=120, interactive=False).operations, Ref(SERVICE, "db")))


@pytest.mark.filterwarnings("ignore::factorywager.errors.OfflineWarning")
@pytest.mark.parametrize("taken_back", [_deleted, _forbidden, _revoked, _written, _purged])
def test_offline_copy_is_dropped_after_deletion_denial_or_overwrite(
    secrets: Secrets, line: Line, server: Development, taken_back: Callable[..., None]
) -> None:
    assert secrets.get(SERVICE, "db") == VALUE
    taken_back(server, secrets, line)
    line.instead = CUT
    try:
        assert secrets.get(SERVICE, "db") is None
        assert taken_back is _deleted
    except UnavailableError:
        assert taken_back is not _deleted


def test_expired_offline_copy_is_not_used(secrets: Secrets, line: Line, monkeypatch: pytest.MonkeyPatch) -> None:
    assert secrets.get(SERVICE, "db") == VALUE
    line.instead = CUT
    later = time.time() + 3601
    monkeypatch.setattr(copies, "_now", lambda: later)
    with pytest.raises(UnavailableError):
        secrets.get(SERVICE, "db")


def test_offline_copy_is_not_used_if_the_server_is_sealed(secrets: Secrets, line: Line) -> None:
    """An operator may have sealed it to end all reading."""
    assert secrets.get(SERVICE, "db") == VALUE
    line.instead = SEALED
    with pytest.raises(UnavailableError, match="is sealed"):
        secrets.get(SERVICE, "db")


def test_offline_copy_is_used_if_the_server_times_out(
    secrets: Secrets, line: Line, store: OpenBaoStore, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A lost network often gives no error. Half of the timeout is reserved for the offline copy."""
    assert secrets.get(SERVICE, "db") == VALUE
    left: list[float | None] = []

    def silent(ref: object, terms: object) -> None:
        left.append(terms.deadline.seconds)
        raise Deadline(1).error("the request could not be completed")

    monkeypatch.setattr(store, "get", silent)
    with pytest.warns(OfflineWarning):
        assert secrets.get(SERVICE, "db") == VALUE
    assert left[0] is not None
    assert left[0] <= 60


@pytest.mark.long
def test_get_uses_the_offline_copy_but_diff_does_not(line: Line, monkeypatch: pytest.MonkeyPatch) -> None:
    """Commands that write get no copy to read."""
    monkeypatch.setenv("FACTORYWAGER_STORE", "openbao")
    monkeypatch.setenv("FACTORYWAGER_OFFLINE", "8h")
    get = ["get", "--service", SERVICE, "db"]
    fw(*get)
    line.instead = CUT
    said = fw(*get)
    assert said.text.strip() == VALUE
    assert "warning: cannot reach the openbao store" in said.err
    fw("diff --service", SERVICE, "db", status=UnavailableError.exit_status)
    line.instead = None
    doctor = fw("doctor --all", status=4)  # the token may only read, so the read/write test fails
    assert "1 cached, last updated 20" in doctor.text


@pytest.mark.long
def test_run_resolves_references_and_project_secrets_offline(line: Line, command: CommandLine) -> None:
    command.env |= {name: text for name, text in os.environ.items() if name.startswith(("BAO_", "FACTORYWAGER_"))}
    command.env |= {"FACTORYWAGER_OFFLINE": "8h", "FACTORYWAGER_STORE": "vault"}
    (command.directory / "app.env").write_text(f"PASSWORD=fw://openbao@{SERVICE}/db\n")
    (command.directory / "factorywager.toml").write_text(
        f'[project]\nname = "offline"\n[defaults]\nchain = ["company"]\n'
        f'[sources]\ncompany = {{ kind = "openbao", service = "{SERVICE}" }}\n'
        '[secrets]\nOTHER = { name = "other" }\nNONE = { name = "none", required = false }\n'
    )
    argv = ["run", "--env-file", "app.env", "--", "sh", "-c", 'echo "$PASSWORD $OTHER"']
    for instead in (None, CUT):
        line.instead = instead
        done = command.fw(*argv)
        assert done.text == f"{VALUE} {VALUE}\n", done.err
    assert "cannot reach" in done.err
