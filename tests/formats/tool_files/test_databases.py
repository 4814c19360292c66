"""What is read in the files of database clients is what the clients read, however it is written; or it is refused."""

import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from factorywager.errors import CorruptError
from factorywager.formats.registry import by_name
from harness.parts import require

from ..programs import Place, psql
from ..registry_double import RegistryDouble

_WRITTEN = st.text("ab =#;'\"\\\\nts\t\v\f\r\xa0à[]!:", max_size=8)


@pytest.fixture(scope="module")
def place(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Place]:
    registry = RegistryDouble()
    yield Place(tmp_path_factory.mktemp("databases"), registry)
    registry.close()


@pytest.mark.long
@settings(max_examples=200)
@given(written=_WRITTEN, equals=st.sampled_from(["=", " = "]))
def test_option_files_are_read_as_mariadb_does(place: Place, written: str, equals: str) -> None:
    (program,) = require("my_print_defaults")
    raw = f"[client]\nuser=me\npassword{equals}{written}\nport=1\n".encode()
    command = [program, f"--defaults-file={place.file('my.cnf', raw)}", "client"]
    told = subprocess.run(command, capture_output=True, check=True, timeout=60).stdout
    password = told.removeprefix(b"--user=me\n--password=").removesuffix(b"\n--port=1\n")
    try:
        values = by_name("mysql").read_values(raw, "my.cnf", {})
    except CorruptError:
        with pytest.raises(UnicodeDecodeError):
            password.decode()
    else:
        assert values["client.password"].encode() == password


@pytest.mark.long
@settings(max_examples=50)
@given(written=_WRITTEN)
def test_passwords_are_read_as_psql_does(place: Place, written: str) -> None:
    raw = f"127.0.0.1:*:app:me:{written}\n".encode()
    told = psql(place, PGPASSFILE=place.file(".pgpass", raw), PGUSER="me", PGDATABASE="app")
    try:
        values = by_name("pgpass").read_values(raw, ".pgpass", {})
    except CorruptError:
        assert ":" in written, "what libpq cuts off is refused"
    else:
        assert values["127.0.0.1:*:app:me"] == told


@pytest.mark.long
@settings(max_examples=50)
@given(written=_WRITTEN)
def test_services_are_read_as_psql_does(place: Place, written: str) -> None:
    raw = f"[app]\nuser=me\npassword={written}\n".encode()
    told = psql(place, "service=app", PGSERVICEFILE=place.file("pg_service.conf", raw))
    assert by_name("pg-service").read_values(raw, "pg_service.conf", {})["app.password"] == told


@pytest.mark.parametrize(
    ("name", "text", "line"),
    [
        ("pgpass", "h:1:d:u:p\nh:1:d:u\n", 2),
        ("pgpass", "h:1:d:u:p:w\n", 1),
        ("pg-service", "[a]\nuser=u\npassword = p\n", 3),
        ("pg-service", "[a]\nuser=u\n[a]\npassword=p\n", 3),
        ("pg-service", "password=p\n", 1),
        ("mysql", "password=p\n", 1),
        ("mysql", "[client]\npassword p\n", 2),
        ("mysql", f"[client]\npassword={'p' * 5000}\n", 2),
    ],
)
def test_lines_that_the_client_would_ignore_or_misread_are_rejected(name: str, text: str, line: int) -> None:
    with pytest.raises(CorruptError, match=f"line {line}"):
        by_name(name).read(text.encode(), "file", {})


def test_pgpass_format_is_detected_from_content_under_a_nonstandard_file_name() -> None:
    from factorywager.formats.recognition import detect_format

    raw = (Path(__file__).parent.with_name("samples") / "pgpass-1").read_bytes()
    assert detect_format(raw, "passwords").name == "pgpass"


def test_indented_comment_in_pgpass_is_skipped() -> None:
    assert by_name("pgpass").read_values(b"  # staging: old\nh:1:d:u:p\n", ".pgpass", {}) == {"h:1:d:u": "p"}
