"""PostgreSQL and Redis through the broker: their own servers and clients, and PgBouncer between them."""

import signal
import socket
import subprocess
from collections.abc import Callable, Iterator

import pytest

from factorywager.addons.broker.databases.database import parse_database_url
from factorywager.addons.broker.databases.database_url import rewrite_database_url
from factorywager.addons.broker.databases.redis_sessions import _find_password
from factorywager.addons.databases.postgresql import messages
from factorywager.detection.login import Login
from harness.parts import require
from harness.process import Process, eventually
from harness.servers.postgres import ADMIN, Postgres

from ..running import MARK, Running, credential

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("postgres")]

APP = Login("app", "made-up/äpp?")
WITHIN = 60  # seconds, for what takes milliseconds


@pytest.fixture(scope="module")
def postgres() -> Iterator[Postgres]:
    made = Postgres()
    made.query(f"create role app login password '{APP.password}'")
    yield made
    made.stop()


@pytest.fixture
def begun(started: Callable[..., Running], postgres: Postgres) -> Callable[..., Running]:
    """A broker for a URL of the server; by default, a rule allows it."""

    def begin(value: str, *rules: str, port: int | None = None) -> Running:
        port = port or postgres.port
        places = {("127.0.0.1", port): port}
        given = credential(*(rules or (f"127.0.0.1:{port}",)), name="DATABASE_URL", value=value)
        return started(given, places=places)

    return begin


def url(running: Running, value: str) -> str:
    found = rewrite_database_url(value.encode(), MARK, f"http://127.0.0.1:{running.port}", running.broker.environment)
    assert found is not None
    return found


def psql(place: str, text: str) -> subprocess.CompletedProcess[str]:
    (program,) = require("psql")
    argv = [program, place, "-XAtc", text]
    return subprocess.run(argv, capture_output=True, text=True, timeout=WITHIN, check=False, env={"LC_ALL": "C.UTF-8"})


@pytest.mark.parametrize("method", ["scram-sha-256", "md5", "password"])
@pytest.mark.parametrize("mode", ["?sslmode=disable", "?sslmode=require", "?sslmode=verify-full&sslrootcert={}", ""])
def test_psql_logs_in_through_the_broker_with_a_placeholder_password(
    method: str, mode: str, begun: Callable[..., Running], postgres: Postgres
) -> None:
    postgres.allow("scram-sha-256" if method == "md5" else method)
    value = postgres.url(APP) + mode.format(postgres.authority.file)
    running = begun(value)
    done = psql(url(running, value), "select current_user, ssl from pg_stat_ssl where pid = pg_backend_pid()")
    if method == "password" and "verify-full" not in mode:
        assert done.stdout == ""
        assert "add sslmode=verify-full&sslrootcert=FILE" in done.stderr
        return
    assert done.stdout == f"app|{'f' if 'disable' in mode else 't'}\n", done.stderr
    running.stop()
    assert running.known.notes == [("used", "DATABASE_URL", f"127.0.0.1:{postgres.port}")]


def test_large_query_results_pass_through_the_broker(begun: Callable[..., Running], postgres: Postgres) -> None:
    running = begun(postgres.url(ADMIN))
    text = "select length(string_agg(md5(n::text), '')) from generate_series(1, 100000) n"
    assert psql(url(running, postgres.url(ADMIN)), text).stdout == "3200000\n"
    rows = psql(url(running, postgres.url(ADMIN)), "select md5(n::text) from generate_series(1, 100000) n").stdout
    assert len(rows) == 3_300_000


def test_a_query_can_be_canceled(begun: Callable[..., Running], postgres: Postgres) -> None:
    running = begun(postgres.url(ADMIN))
    (program,) = require("psql")
    process = Process([program, url(running, postgres.url(ADMIN)), "-Xc", "select 'begun', pg_sleep(600)"], env={})
    eventually(lambda: "select 'begun'" in postgres.log, "the query runs")
    process.send(signal.SIGINT)
    assert process.wait(within=WITHIN) == 1
    assert "canceling statement due to user request" in "\n".join(process.errors)


@pytest.mark.smoke
def test_blocked_connection_error_suggests_the_rule_to_add(begun: Callable[..., Running], postgres: Postgres) -> None:
    value = postgres.url(ADMIN)
    running = begun(value, f"127.0.0.1:{postgres.port}/path")
    refused = psql(url(running, value), "select 1").stderr
    assert f"no rule allows DATABASE_URL in this request: 127.0.0.1:{postgres.port}" in refused
    assert f"HINT:  to allow it, run: fw agent rule add DATABASE_URL 127.0.0.1:{postgres.port}" in refused
    assert "not a placeholder from this broker" in psql(url(running, value).replace(MARK, "other"), "select 1").stderr
    running.known.after = [credential(f"127.0.0.1:{postgres.port}", name="DATABASE_URL", value=value)]
    assert psql(url(running, value), "select 1").stdout == "1\n"


@pytest.mark.smoke
def test_broker_reloads_the_password_after_a_failed_login(begun: Callable[..., Running], postgres: Postgres) -> None:
    value = postgres.url(ADMIN)
    running = begun(value.replace(ADMIN.password, "of-yesterday"))
    running.known.after = [credential(f"127.0.0.1:{postgres.port}", name="DATABASE_URL", value=value)]
    once = url(running, value) + "?sslmode=require"  # with `prefer`, psql would try again by itself
    assert 'password authentication failed for user "admin"' in psql(once, "select 1").stderr
    assert psql(url(running, value), "select 1").stdout == "1\n"


def test_broker_connects_through_pgbouncer(begun: Callable[..., Running], postgres: Postgres) -> None:
    with postgres.pooled(ADMIN, asks=False) as value:
        running = begun(value, port=int(value.rpartition(":")[2].partition("/")[0]))
        assert psql(url(running, value), "select 1").stdout == "1\n"


def test_broker_works_with_a_pooler_that_sends_no_cancel_key(begun: Callable[..., Running]) -> None:
    """The pooler is a mock, because PgBouncer does send a key."""
    ready = messages.auth_request(messages.AUTH_OK) + messages.message(messages.READY, b"I")
    start = messages.add_length(b"\0\3\0\0user\0app\0\0")
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
        running = begun(f"postgresql://app:made-up@127.0.0.1:{port}/x?sslmode=disable", port=port)
        for _ in range(2):
            with socket.create_connection(("127.0.0.1", running.port), WITHIN) as client:
                client.sendall(start)
                assert client.recv(100) == messages.auth_request(messages.AUTH_PASSWORD)
                client.sendall(messages.password(MARK.encode() + b"\0"))
                server, _ = listener.accept()
                with server:
                    assert server.recv(100) == start
                    server.sendall(ready)
                    assert client.makefile("rb").read(len(ready)) == ready
                    client.sendall(messages.query("select 1"))
                    assert server.recv(100) == messages.query("select 1")


def redis_cli(place: str, *words: str) -> str:
    (program,) = require("redis-cli")
    argv = [program, "--no-auth-warning", "-u", place, *words]
    done = subprocess.run(argv, capture_output=True, text=True, timeout=WITHIN, check=False, env={})
    return done.stdout + done.stderr


@pytest.mark.parametrize("secure", [False, True])
def test_redis_cli_logs_in_through_the_broker_with_a_placeholder_password(
    secure: bool, redis: tuple[str, str], begun: Callable[..., Running]
) -> None:
    value = redis[secure]
    found = parse_database_url(value.encode())
    running = begun(value, port=found.port)
    assert redis_cli(url(running, value), "SET", "name", "x" * 100_000) == "OK\n"
    for resp in ("-2", "-3"):  # AUTH, HELLO
        assert redis_cli(url(running, value), resp, "STRLEN", "name") == "100000\n"
    running.stop()
    assert running.known.notes == [("used", "DATABASE_URL", found.request)] * 3


@pytest.mark.parametrize(
    ("command", "password"),
    [("AUTH pw", 1), ("auth me pw", 2), ("HELLO 3 AUTH me pw SETNAME x", 4), ("HELLO 3", None), ("GET auth", None)],
)
@pytest.mark.smoke
def test_find_password_locates_the_password_in_redis_auth_and_hello(command: str, password: int | None) -> None:
    assert _find_password(command.encode().split()) == password


@pytest.mark.smoke
def test_redis_cli_shows_why_its_login_through_the_broker_failed(
    redis: tuple[str, str], begun: Callable[..., Running], postgres: Postgres
) -> None:
    running = begun(redis[0], "127.0.0.1:1")
    said = redis_cli(url(running, redis[0]), "PING")
    assert f"no rule allows DATABASE_URL in this request: {parse_database_url(redis[0].encode()).request}" in said
    assert "NOAUTH" in redis_cli(f"redis://127.0.0.1:{running.port}", "PING")
    wrong = redis[0].replace("made-up-redis", "of-yesterday")
    running = begun(wrong, port=parse_database_url(wrong.encode()).port)
    assert "WRONGPASS" in redis_cli(url(running, wrong), "PING")
    assert running.known.readings == 1
    assert "not a Redis URL with a single server" in redis_cli(url(begun(postgres.url(ADMIN)), redis[0]), "PING")


@pytest.mark.smoke
def test_placeholder_url_has_no_tls_options(running: Running) -> None:
    value = "postgresql+asyncpg://a%40b:p%2Fw@db.example.com/shop?ssl=require&application_name=a+b"
    assert url(running, value) == (
        f"postgresql+asyncpg://a%40b:{MARK}@127.0.0.1:{running.port}/shop?application_name=a+b"
    )
    found = parse_database_url(value.encode())
    assert (found.host, found.port, found.login) == ("db.example.com", 5432, Login("a@b", "p/w"))


@pytest.mark.parametrize(
    "value", ["mysql://a:b@db/x", "postgres://db/x", "postgres://a:b@one,two/x", "text", "postgres://a:b@db:port/x"]
)
@pytest.mark.smoke
def test_parse_database_url_returns_none_for_unsupported_values(value: str) -> None:
    assert parse_database_url(value.encode()) is None
