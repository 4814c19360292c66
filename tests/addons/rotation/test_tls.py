"""`rotate` rejects every MariaDB and Redis server that their own clients reject.

PostgreSQL is in tests/addons/broker/databases/test_postgresql_tls.py.
"""

import json
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from addons.rotation.tls_rotation import check_rotation
from factorywager.detection.login import parse_login
from harness.parts import require
from harness.process import Process
from harness.servers.databases import Database
from harness.servers.ports import free_ports
from harness.servers.web_server import Authority

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("mariadb"), pytest.mark.filterwarnings("ignore:the value of")]


@pytest.fixture(scope="module")
def files() -> Iterator[dict[str, str]]:
    """A certificate for localhost, its CA and an unrelated one, where the server's own user can read them."""
    folder = Path(tempfile.mkdtemp(prefix="certificates-"))
    authority = Authority(folder)
    cert, key = authority.issue("localhost")
    paths = {"ca": str(authority.file), "other": str(Authority(folder, "other").file), "cert": cert, "key": key}
    for path in (folder, *folder.iterdir()):
        path.chmod(0o755)
    yield paths
    shutil.rmtree(folder)


@pytest.fixture(scope="module")
def mariadb(files: dict[str, str]) -> Iterator[Database]:
    server = Database("mysql_native_password", f"--ssl-cert={files['cert']}", f"--ssl-key={files['key']}")
    yield server
    server.stop()


VERIFY = "--ssl-verify-server-cert --ssl-ca="


@pytest.mark.parametrize(
    ("host", "options", "flags", "error"),
    [
        ("localhost", "", "", ""),
        ("localhost", "ssl-mode=REQUIRED", "--ssl", ""),
        ("localhost", "useSSL=true&serverTimezone=UTC", "--ssl", ""),
        ("localhost", "ssl-mode=VERIFY_IDENTITY&ssl-ca={ca}", VERIFY + "{ca}", ""),
        ("localhost", "ssl-mode=VERIFY_IDENTITY&ssl-ca={other}", VERIFY + "{other}", "not trusted"),
        ("127.0.0.1", "ssl-mode=VERIFY_IDENTITY&ssl-ca={ca}", VERIFY + "{ca}", "not trusted"),
        ("localhost", "sslMode=VERIFY_CA&ssl-ca={other}", VERIFY + "{other}", "not trusted"),
        ("localhost", "ssl_ca={ca}&ssl_verify_cert=true", VERIFY + "{ca}", ""),
        ("localhost", "ssl_ca={other}&ssl_verify_cert=true", VERIFY + "{other}", "not trusted"),
        ("localhost", "ssl_ca={other}", VERIFY + "{other}", "not trusted"),
        ("localhost", "sslaccept=strict", "--ssl-verify-server-cert", "not trusted"),
        ("localhost", 'ssl={{"rejectUnauthorized":true}}', "--ssl-verify-server-cert", "not trusted"),
        ("localhost", "ssl-mode=VERIFY", "--ssl-mode=VERIFY", "unsupported value"),
        ("localhost", "ssl-fingerprint=00", "--ssl-fingerprint=00", "not a supported TLS option"),
    ],
)
def test_rotate_accepts_the_same_tls_setups_as_the_mariadb_client(
    host: str,
    options: str,
    flags: str,
    error: str,
    mariadb: Database,
    files: dict[str, str],
) -> None:
    url = f"{mariadb.renew().replace('127.0.0.1', host)}shop?{options.format(**files)}"
    argv = [*require("mariadb"), "--no-defaults", "--protocol=tcp", f"--host={host}", f"--port={mariadb.port}"]
    argv += ["--user=app", *flags.format(**files).split(), "--execute=select 1"]
    environment = {"MYSQL_PWD": parse_login(url).password}
    done = subprocess.run(argv, env=environment, capture_output=True, text=True, timeout=60)
    assert (done.returncode != 0) is bool(error), done.stderr
    check_rotation(url, error, "--with", "admin=admin")


@pytest.mark.parametrize(
    ("value", "url"),
    [
        ("jdbc:mysql://localhost:{port}/shop?user=app&password={password}&sslMode=VERIFY_IDENTITY", ""),
        ("jdbc:mariadb://localhost:{port}/shop?user=app&password={password}&useSsl=true&serverSslCert={other}", ""),
        ("jdbc:mariadb://localhost:{port}/shop?user=app&password={password}&useSsl=true", ""),
        ("Server=localhost;Port={port};User Id=app;Password={password};SslMode=VerifyFull", ""),
        ("DB_HOST=localhost:{port}\nDB_USER=app\nDB_PASSWORD={password}\nDB_SSL_CA={other}\n", ""),
        ('{{"host": "localhost", "port": {port}, "user": "app", "password": "{password}", "ssl": true}}', ""),
        ('{{"user": "app", "password": "{password}", "sslmode": "verify-full"}}', "mysql://app@localhost:{port}/"),
        ("app:{password}@tcp(localhost:{port})/shop?tls=true", "mysql://app@localhost:{port}/"),
        ("mysql://app:{password}@localhost:{port}/shop", "mysql://app@localhost:{port}/?sslmode=verify-full"),
    ],
)
def test_tls_options_apply_in_every_connection_string_format(
    value: str, url: str, mariadb: Database, files: dict[str, str]
) -> None:
    fields = {**files, "port": mariadb.port, "password": parse_login(mariadb.renew()).password}
    options = ["--with", f"url={url.format(**fields)}"] if url else []
    check_rotation(value.format(**fields), "not trusted", "--driver", "mariadb", *options)


def test_rotate_applies_the_tls_options_in_my_cnf(mariadb: Database, files: dict[str, str]) -> None:
    text = f'[mysqldump]\nssl-ca={files["ca"]}\n[client]\nssl-ca = "{files["other"]}"\nssl-verify-server-cert\n'
    home = Path(os.environ["HOME"])
    (home / "dotfile").write_text(text)
    (home / ".my.cnf").symlink_to("dotfile")
    check_rotation(mariadb.renew().replace("127.0.0.1", "localhost"), "not trusted")


@pytest.fixture
def redis(files: dict[str, str], tmp_path: Path) -> Iterator[int]:
    """The port of a server that speaks only TLS, and requires a client certificate."""
    (port,) = free_ports(1)
    (tmp_path / "users.acl").write_text("user default on >made-up-4711 ~* &* +@all\n")
    words = "--tls-cert-file {cert} --tls-key-file {key} --tls-ca-cert-file {ca}".format(**files)
    words += f" --port 0 --tls-port {port} --bind 127.0.0.1 --aclfile {tmp_path}/users.acl --dir {tmp_path}"
    process = Process([*require("redis-server"), *words.split(), "--save", ""], env={})
    process.wait_for_line("Ready to accept connections", within=60)
    yield port
    process.stop()


@pytest.mark.parametrize(
    ("options", "flags", "error"),
    [
        ("ssl_ca_certs={ca}", "--cacert {ca}", ""),
        ("ssl_ca_certs={other}", "--cacert {other}", "not trusted"),
        ("", "", "not trusted"),
        ("ssl_cert_reqs=none&ssl_ca_certs={ca}", "--insecure", ""),
        ("ssl_cert_reqs=CERT_REQUIRED", "", "not trusted"),
        ("ssl_cert_reqs=nope", "--nope", "unsupported value"),
    ],
)
def test_rotate_accepts_the_same_tls_setups_as_redis_cli(
    options: str, flags: str, error: str, redis: int, files: dict[str, str]
) -> None:
    url = f"rediss://default:made-up-4711@localhost:{redis}/0"
    words = f"--cert {{cert}} --key {{key}} {flags}".format(**files).split()
    done = subprocess.run([*require("redis-cli"), "-u", url, *words, "PING"], capture_output=True, timeout=60)
    assert (done.stdout != b"PONG\n") is bool(error), done.stderr
    check_rotation(f"{url}?ssl_certfile={{cert}}&ssl_keyfile={{key}}&{options}".format(**files), error)


def test_rotate_fails_if_the_redis_url_disables_certificate_verification(redis: int) -> None:
    url = f"rediss://default:made-up-4711@localhost:{redis}/0?ssl_cert_reqs=none"
    check_rotation(url, "add ssl_ca_certs=FILE")


def test_a_json_boolean_turns_tls_on_for_redis(redis: int) -> None:
    document = {"engine": "redis", "host": f"localhost:{redis}", "password": "made-up-4711", "tls": True}
    check_rotation(json.dumps(document), "not trusted")
