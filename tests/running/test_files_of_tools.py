"""Programs that ask nobody read their logins from a file that is on no disk, by its descriptor."""

import json
import sys
from collections.abc import Callable

import pytest
from cryptography.hazmat.primitives.asymmetric import rsa
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from formats.postgres_double import PostgresDouble
from harness.command_line import CommandLine
from harness.parts import require
from harness.servers.guarded_server import GuardedServer

_GOOGLE = "import google.auth; print(google.auth.default(scopes=['s'])[0].service_account_email)"


@pytest.fixture
def given(command: CommandLine) -> Callable[..., str]:
    """The output of a program whose variable leads to a file with this text."""

    def run(variable: str, text: str, *argv: str, status: int = 0) -> str:
        declared = f'[project]\nname = "com.example.shop"\n[secrets.LOGIN]\nas = {{ variable = "{variable}" }}\n'
        (command.directory / "factorywager.toml").write_text(declared)
        command.fw("set --service com.example.shop login", stdin=text)
        return command.fw("run --", *argv, status=status).output

    return run


@pytest.mark.long
def test_google_auth_reads_the_key_of_a_service_account(given: Callable[..., str]) -> None:
    key = rsa.generate_private_key(65537, 2048).private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    account = {
        "type": "service_account",
        "client_email": "made-up@example.com",
        "private_key": key.decode(),
        "token_uri": "https://example.com/token",
    }
    said = given("GOOGLE_APPLICATION_CREDENTIALS", json.dumps(account), sys.executable, "-W", "ignore", "-c", _GOOGLE)
    assert said == "made-up@example.com\n"


@pytest.mark.long
def test_psql_reads_a_service_file(given: Callable[..., str]) -> None:
    require("psql")
    server = PostgresDouble()
    try:
        where = f"host=127.0.0.1\nport={server.port}\nuser=alice\ndbname=a\nsslmode=disable\ngssencmode=disable"
        said = given("PGSERVICEFILE", f"[shop]\n{where}\npassword=made up\n", "psql", "-Xw", "service=shop", status=2)
        assert server.sent == ["made up"], said
    finally:
        server.close()


@pytest.mark.long
def test_mariadb_reads_an_option_file(given: Callable[..., str]) -> None:
    require("my_print_defaults")
    line = 'exec my_print_defaults --defaults-file="$OPTIONS" client'
    assert "--password=made up" in given("OPTIONS", '[client]\npassword="made up"\n', "sh", "-c", line)


@pytest.mark.long
def test_curl_reads_a_netrc_for_each_transfer(given: Callable[..., str]) -> None:
    require("curl")
    server = GuardedServer(lambda _: b"{}")
    try:
        line = f'exec curl --silent --netrc-file "$LOGINS" {server.url}/a {server.url}/b'
        said = given("LOGINS", "machine 127.0.0.1 login alice password made-up\n", "sh", "-c", line)
        assert server.accounts == ["alice:made-up"] * 2, said
    finally:
        server.stop()
