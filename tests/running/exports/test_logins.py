"""curl, Python and PostgreSQL's own library read the exported credentials files correctly."""

import ctypes
import netrc
import os
import subprocess
from pathlib import Path

import pytest

from factorywager.errors import ArgumentValueError
from factorywager.running.exports.registry import EXPORTS
from harness.parts import require
from harness.process import WAIT_TIMEOUT
from harness.servers.guarded_server import GuardedServer

pytestmark = pytest.mark.external

_PASSWORDS = ["plain", "two words", 'say "hi"', "back\\slash\\", "#hash", "it's $x", "p\u00e4ss"]


def _url(password: str, rest: str) -> str:
    from urllib.parse import quote

    return f"{rest.partition('//')[0]}//app:{quote(password, safe='')}@{rest.partition('//')[2]}"


@pytest.mark.parametrize("password", _PASSWORDS)
def test_python_reads_a_netrc(password: str, tmp_path: Path) -> None:
    file = tmp_path / "netrc"
    file.write_text(EXPORTS["netrc"].write({"A": _url(password, "https://example.com/x"), "B": "ftp://u:p@b.example"}))
    read = netrc.netrc(file).hosts
    assert read == {"example.com": ("app", "", password), "b.example": ("u", "", "p")}


def test_curl_reads_a_netrc(tmp_path: Path) -> None:
    (curl,) = require("curl")
    server = GuardedServer(lambda request: b"{}")
    file = tmp_path / "netrc"
    try:
        for password in _PASSWORDS:
            file.write_text(EXPORTS["netrc"].write({"A": _url(password, server.url)}))
            words = [curl, "--silent", "--fail", "--netrc-file", file, server.url]
            subprocess.run(words, check=True, timeout=WAIT_TIMEOUT, env={})
    finally:
        server.stop()
    assert server.accounts == [f"app:{password}" for password in _PASSWORDS]


class _Service:
    """The settings that libpq takes from a service file, before it has any connection."""

    def __init__(self, file: Path, name: str) -> None:
        require("psql")
        library = ctypes.CDLL("libpq.so.5")
        library.PQconnectStart.restype = ctypes.c_void_p
        os.environ["PGSERVICEFILE"] = str(file)
        connection = ctypes.c_void_p(library.PQconnectStart(f"service={name}".encode()))
        self.said = {}
        for each in ("host", "port", "user", "pass", "db"):
            function = getattr(library, f"PQ{each}")
            function.restype = ctypes.c_char_p
            self.said[each] = function(connection).decode()
        library.PQfinish(connection)


@pytest.mark.parametrize("password", _PASSWORDS)
def test_postgresql_reads_a_service_file(password: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PGSERVICEFILE", "")
    file = tmp_path / "services"
    values = {
        "ONE": _url(password, "postgresql://127.0.0.1:1/shop?connect_timeout=2&sslmode=disable"),
        "TWO": "postgres://u@[::1],127.0.0.1:2/x%20y",
    }
    file.write_text(EXPORTS["service-file"].write(values))
    assert _Service(file, "ONE").said == {
        "host": "127.0.0.1",
        "port": "1",
        "user": "app",
        "pass": password,
        "db": "shop",
    }
    assert "host=::1,127.0.0.1\nport=,2\nuser=u\ndbname=x y\n" in file.read_text()
    assert _Service(file, "TWO").said["db"] == "x y"


@pytest.mark.parametrize("form", ["netrc", "service-file"])
@pytest.mark.parametrize(
    "value", ["made-up-token", "https://example.com", "x://[", "postgresql://a:b%0Ac@h", "postgresql://a:b\nc@h"]
)
def test_a_value_that_is_not_a_valid_credentials_url_is_rejected_by_name(form: str, value: str) -> None:
    with pytest.raises(ArgumentValueError, match=r"^cannot export A: ") as caught:
        EXPORTS[form].write({"A": value})
    assert value not in str(caught.value)


@pytest.mark.parametrize("password", _PASSWORDS)
def test_mariadb_reads_an_option_file(password: str, tmp_path: Path) -> None:
    (program,) = require("my_print_defaults")
    file = tmp_path / "options.cnf"
    values = {"ONE": _url(password, "mysql://127.0.0.1:3307/shop"), "TWO": "mariadb+x://u@[::1]/x"}
    file.write_text(EXPORTS["option-file"].write(values))
    said = {}
    for name in values:
        argv = [program, f"--defaults-file={file}", f"--defaults-group-suffix={name}", "client"]
        done = subprocess.run(argv, capture_output=True, text=True, check=True, timeout=WAIT_TIMEOUT)
        said[name] = done.stdout.splitlines()
    assert said == {
        "ONE": ["--host=127.0.0.1", "--port=3307", "--user=app", f"--password={password}"],
        "TWO": ["--host=::1", "--user=u"],
    }
    with pytest.raises(ArgumentValueError):
        EXPORTS["option-file"].write({"A": "postgresql://u:p@h/d"})


@pytest.mark.parametrize(
    ("form", "scheme"), [("netrc", "https"), ("service-file", "postgresql"), ("option-file", "mysql")]
)
def test_password_with_bytes_that_are_not_utf8_is_rejected(form: str, scheme: str) -> None:
    with pytest.raises(ArgumentValueError, match="not UTF-8"):
        EXPORTS[form].write({"A": f"{scheme}://bob:p%E4ss@h.example/"})
