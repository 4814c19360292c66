"""The broker and `rotate` accept and reject the same PostgreSQL servers as psql."""

import datetime
import shutil
import subprocess
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

from addons.rotation.campaign import SERVICE, store, stored
from factorywager.addons.broker.databases.database_url import rewrite_database_url
from factorywager.addons.databases.postgresql.scram import verifier
from factorywager.detection.login import Login
from harness.in_process import fw
from harness.parts import require
from harness.servers.postgres import Postgres
from harness.servers.web_server import Authority

from ..running import MARK, Running, credential

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("postgres")]

_FAILURES = range(2, 20)  # the statuses of `factorywager.errors`

APP = Login("app", "made-up-4711")
SCRAM, CLIENT_CERT = "scram-sha-256", "scram-sha-256 clientcert=verify-ca"


@pytest.fixture(scope="module")
def postgres() -> Iterator[Postgres]:
    """Its certificate is for 127.0.0.1, and not for localhost."""
    server = Postgres()
    server.query("create role app login")
    yield server
    server.stop()


@pytest.fixture
def files(postgres: Postgres, tmp_path: Path) -> dict[str, str]:
    cert, key = postgres.authority.issue("app")
    Path(key).chmod(0o600)
    signed = x509.load_pem_x509_certificate(postgres.authority.file.with_name("127.0.0.11.pem").read_bytes())
    day = datetime.timedelta(days=1)
    now = datetime.datetime.now(datetime.UTC)
    entry = x509.RevokedCertificateBuilder(signed.serial_number, now - day).build()
    crl = x509.CertificateRevocationListBuilder(signed.issuer, now - day, now + day, [], [entry])
    pem = crl.sign(postgres.authority._key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM)
    (tmp_path / "revoked.crl").write_bytes(pem)
    other = Authority(tmp_path, "other").file
    (tmp_path / "services").write_text(f"[shop]\nsslmode=verify-ca\nsslrootcert={other}\n")
    (tmp_path / "other-home/.postgresql").mkdir(parents=True)
    shutil.copy(other, tmp_path / "other-home/.postgresql/root.crt")
    return {"ca": str(postgres.authority.file), "other": str(other), "cert": cert, "key": key, "tmp": str(tmp_path)}


def psql(url: str, environment: Mapping[str, str], query: str = "select 1") -> subprocess.CompletedProcess[str]:
    argv = [*require("psql"), url, "-XAtwc", query]
    return subprocess.run(argv, capture_output=True, text=True, timeout=60, check=False, env=environment)


def through_broker(
    started: Callable[..., Running], url: str, place: tuple[str, int], environment: Mapping[str, str], *query: str
) -> subprocess.CompletedProcess[str]:
    running = started(credential("{}:{}".format(*place), name="DATABASE_URL", value=url), places={place: place[1]})
    running.broker.environment.update(environment)
    return psql(
        rewrite_database_url(url.encode(), MARK, f"http://127.0.0.1:{running.port}", environment), environment, *query
    )


# The method in pg_hba.conf, the host, the URL's options, variables, and our error: empty if the login succeeds.
CASES = [
    (SCRAM, "localhost", "", "", ""),
    (SCRAM, "localhost", "sslmode=require", "", ""),
    (SCRAM, "localhost", "sslmode=require&sslrootcert={ca}", "", ""),
    (SCRAM, "localhost", "sslmode=require&sslrootcert={other}", "", "not trusted"),
    ("password", "localhost", "sslmode=require&sslrootcert={other}", "", "not trusted"),
    (SCRAM, "localhost", "sslmode=verify-ca&sslrootcert={ca}", "", ""),
    (SCRAM, "localhost", "sslmode=verify-ca", "", "needs a CA file"),
    (SCRAM, "localhost", "sslmode=verify-full&sslrootcert={ca}", "", "not trusted"),
    (SCRAM, "127.0.0.1", "sslmode=verify-full&sslrootcert={ca}", "", ""),
    (SCRAM, "127.0.0.1", "sslmode=verify-full&sslrootcert={tmp}/missing", "", "file not found"),
    (SCRAM, "127.0.0.1", "sslmode=verify-full&sslrootcert={ca}&sslcrl={tmp}/revoked.crl", "", "revoked"),
    (SCRAM, "localhost", "sslmode=require&sslmode=verify-full&sslrootcert={ca}", "", "not trusted"),
    (SCRAM, "localhost", "sslmode=verify_full", "", "unsupported value"),
    (SCRAM, "localhost", "sslmode=", "", "unsupported value"),
    (SCRAM, "localhost", "sslmod=verify-full", "", "not a supported TLS option"),
    (SCRAM, "localhost", "ssl=true&sslrootcert={other}", "", "not trusted"),
    (SCRAM, "localhost", "gssencmode=require", "", "unsupported value"),
    (SCRAM, "localhost", "sslmode=require&ssl_min_protocol_version=TLSv1.3", "", ""),
    (SCRAM, "localhost", "sslmode=require&channel_binding=require", "", ""),
    (SCRAM, "localhost", "sslmode=require&channel_binding=disable", "", ""),
    (SCRAM, "localhost", "sslmode=disable&channel_binding=require", "", "channel binding"),
    ("password", "localhost", "sslmode=require&channel_binding=require", "", "channel binding"),
    ("trust", "localhost", "sslmode=require&channel_binding=require", "", "channel binding"),
    ("password", "localhost", "sslmode=require", "PGCHANNELBINDING=require", "channel binding"),
    (SCRAM, "localhost", "", "PGCHANNELBINDING=require", ""),
    (SCRAM, "localhost", "", "PGSSLMODE=verify-full", "needs a CA file"),
    ("password", "127.0.0.1", "sslmode=verify-full", "SSL_CERT_FILE={ca}", "sslrootcert=system"),
    (SCRAM, "127.0.0.1", "sslmode=verify-full", "SSL_CERT_FILE={ca}", "sslrootcert=system"),
    (SCRAM, "127.0.0.1", "sslmode=verify-ca", "SSL_CERT_FILE={ca}", "sslrootcert=system"),
    (SCRAM, "127.0.0.1", "", "PGSSLMODE=verify-full SSL_CERT_FILE={ca}", "sslrootcert=system"),
    (SCRAM, "localhost", "sslmode=Require", "", "unsupported value"),
    (SCRAM, "127.0.0.1", "sslmode=VerifyFull&sslrootcert={ca}", "", "unsupported value"),
    (SCRAM, "localhost", "", "PGSSLMODE=Require", "unsupported value"),
    (SCRAM, "localhost", "sslMode=require", "", "did you mean sslmode"),
    (SCRAM, "localhost", "ssl_mode=disable", "", "did you mean sslmode"),
    (SCRAM, "localhost", "sslmode=require&channel_binding=DISABLE", "", "unsupported value"),
    (SCRAM, "localhost", "sslmode=require&ssl_verify_cert=false", "", "not a supported TLS option"),
    (SCRAM, "localhost", "tls=false", "", "not a supported TLS option"),
    (SCRAM, "localhost", "sslmode=require", "PGSSLMODE=verify-full", ""),
    (SCRAM, "127.0.0.1", "", "PGSSLMODE=verify-full PGSSLROOTCERT={ca}", ""),
    pytest.param(
        SCRAM, "localhost", "sslmode=require", "PGSSLROOTCERT={other}", "not trusted", marks=pytest.mark.smoke
    ),
    (SCRAM, "localhost", "sslmode=require", "HOME={tmp}/other-home", "not trusted"),
    (SCRAM, "localhost", "", "HOME={tmp}/other-home", ""),
    (SCRAM, "localhost", "service=shop", "PGSERVICEFILE={tmp}/services", "not trusted"),
    (CLIENT_CERT, "localhost", "sslmode=require&sslcert={cert}&sslkey={key}", "", ""),
    (CLIENT_CERT, "localhost", "sslmode=require", "", "valid client certificate"),
]


@pytest.mark.parametrize(("method", "host", "options", "variables", "error"), CASES)
def test_broker_and_rotate_accept_the_same_tls_setups_as_psql(
    method: str,
    host: str,
    options: str,
    variables: str,
    error: str,
    postgres: Postgres,
    files: dict[str, str],
    started: Callable[..., Running],
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    postgres.query(f"alter role app password '{APP.password}'")
    postgres.allow(method, "hostssl" if method == CLIENT_CERT else "host")
    url = f"{postgres.url(APP).replace('127.0.0.1', host)}?{options.format(**files)}".rstrip("?")
    environment = {"HOME": files["tmp"], **dict(each.format(**files).split("=") for each in variables.split())}
    direct = psql(url, environment)
    assert (direct.returncode != 0) is bool(error), direct.stderr

    brokered = through_broker(started, url, (host, postgres.port), environment)
    assert (brokered.returncode != 0) == bool(error), brokered.stderr
    assert error in brokered.stderr, brokered.stderr

    ref = store("url", url)
    for name, value in environment.items():
        monkeypatch.setenv(name, value)
    said = fw("--store vault rotate url --service", SERVICE, status=_FAILURES if error else 0).err
    assert (stored(ref) == url) == bool(error), said
    assert error in said, said
    assert APP.password not in said + brokered.stderr


@pytest.mark.parametrize(
    ("options", "trusted", "error"),
    [
        ("sslmode=verify-full&sslrootcert=system", "ca", ""),
        ("sslrootcert=system", "other", "not trusted"),
        ("sslmode=require&sslrootcert=system", "ca", "requires sslmode=verify-full"),
        ("ssl=true", "other", "not trusted"),
        ("require_auth=scram-sha-256", "ca", "require_auth does not allow"),
        ("require_auth=!md5", "ca", ""),
    ],
)
def test_broker_supports_tls_options_of_newer_clients(
    options: str,
    trusted: str,
    error: str,
    postgres: Postgres,
    files: dict[str, str],
    started: Callable[..., Running],
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The installed psql lacks them: the options of libpq 16, and node-postgres's ``ssl=true``."""
    postgres.query(f"alter role app password '{APP.password}'")
    postgres.allow("password")
    monkeypatch.setenv("SSL_CERT_FILE", files[trusted])
    done = through_broker(started, f"{postgres.url(APP)}?{options}", ("127.0.0.1", postgres.port), {})
    assert (done.returncode != 0) == bool(error), done.stderr
    assert error in done.stderr, done.stderr


@pytest.mark.parametrize(
    ("value", "error"),
    [
        ("Host=127.0.0.1;Port={port};Username=app;Password={password};SSL Mode=VerifyFull", ""),
        ("Host=localhost;Port={port};Username=app;Password={password};SslMode=verifyfull", "not trusted"),
        ("host=127.0.0.1 port={port} user=app password={password} sslmode=verify-full", "needs a CA file"),
        ("host=127.0.0.1 port={port} user=app password={password} sslmode=Require", "unsupported value"),
        ("jdbc:postgresql://127.0.0.1:{port}/postgres?user=app&password={password}&ssl=true", "needs a CA file"),
        ("jdbc:postgresql://127.0.0.1:{port}/postgres?user=app&password={password}&ssl=true&sslrootcert={ca}", ""),
        ("postgresql://app:{password}@127.0.0.1:{port}/postgres?ssl=true", ""),
        ("postgresql://app:{password}@127.0.0.1:{port}/postgres?sslmode=require&sslrootcert={other}", "not trusted"),
        ("postgresql://app:{password}@127.0.0.1:{port}/postgres?sslmode=require&sslaccept=strict", ""),
        ("DB_HOST=127.0.0.1:{port}\nDB_USER=app\nDB_PASSWORD={password}\nDB_SSL_MODE=require\n", ""),
    ],
)
def test_rotate_trusts_system_cas_only_for_url_formats_whose_client_library_trusts_them(
    value: str,
    error: str,
    postgres: Postgres,
    files: dict[str, str],
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Npgsql, node-postgres and Prisma do; libpq and JDBC do not."""
    postgres.query(f"alter role app password '{APP.password}'")
    postgres.allow(SCRAM)
    monkeypatch.setenv("SSL_CERT_FILE", files["ca"])
    value = value.format(port=postgres.port, password=APP.password, **files)
    ref = store("url", value)
    said = fw(f"--store vault rotate url --service {SERVICE} --driver postgresql", status=_FAILURES if error else 0).err
    assert (stored(ref) == value) == bool(error), said
    assert error in said, said


@pytest.mark.parametrize("password", ["soft\u00adhyphen", "no\u00a0break", "\U0001f511\ufb01", "tab\there"])
def test_non_ascii_passwords_are_normalized_as_the_server_does(password: str, postgres: Postgres) -> None:
    postgres.allow(SCRAM)
    postgres.query(f"alter role app password '{password}'")
    with postgres.session(Login("app", password)) as session:
        assert session.query("select current_user") == [["app"]]
    postgres.query(f"alter role app password '{verifier(password)}'")
    assert psql(f"postgresql://app@127.0.0.1:{postgres.port}/postgres", {"PGPASSWORD": password}).stdout == "1\n"


def test_broker_forwards_non_tls_url_options_to_postgresql_unchanged(
    postgres: Postgres, started: Callable[..., Running]
) -> None:
    postgres.query(f"alter role app password '{APP.password}'")
    postgres.allow(SCRAM)
    url = f"{postgres.url(APP)}?sslmode=require&options=-c%20statement_timeout%3D5000"
    assert through_broker(started, url, ("127.0.0.1", postgres.port), {}, "show statement_timeout").stdout == "5s\n"
