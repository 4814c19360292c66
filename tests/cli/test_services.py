"""Property tests of the commands' building blocks: database URLs, value validation and output escaping."""

from urllib.parse import unquote, urlsplit

import pytest
from hypothesis import assume, given
from hypothesis import strategies as st

from factorywager import Secret
from factorywager.api.database import DatabaseCredentials
from factorywager.errors import ArgumentValueError
from factorywager.model.ref import escape_text
from factorywager.model.storable import require_storable

_TEXT = st.text(st.characters(exclude_categories=("Cs",), exclude_characters="\0"), min_size=1)


@pytest.mark.long
@given(_TEXT, _TEXT, _TEXT, _TEXT)
def test_database_url_round_trips_every_part(host: str, user: str, password: str, database: str) -> None:
    assume(":" not in host)
    with DatabaseCredentials(host, "6543", user, Secret(password), database).url().lease() as view:
        url = str(view, "ascii")
    parts = urlsplit(url)
    assert (parts.scheme, parts.port) == ("postgresql", 6543)
    credentials, _, place = parts.netloc.rpartition("@")
    assert [unquote(part) for part in credentials.split(":")] == [user, password]
    assert unquote(place.rpartition(":")[0]) == host
    assert unquote(parts.path) == f"/{database}"


@pytest.mark.parametrize(
    ("host", "place"),
    [
        ("::1", "[::1]"),
        ("fe80::1%eth0", "[fe80::1%25eth0]"),
        ("/var/run/postgresql", "%2Fvar%2Frun%2Fpostgresql"),
        ("db.example.com", "db.example.com"),
    ],
)
def test_database_url_encodes_ipv6_and_socket_hosts(host: str, place: str) -> None:
    with DatabaseCredentials(host, "5432", "u", Secret("p"), "d").url().lease() as url:
        assert str(url, "ascii") == f"postgresql://u:p@{place}:5432/d"


@given(st.binary(max_size=64))
def test_values_are_accepted_just_when_they_are_text_without_nul(raw: bytes) -> None:
    try:
        text = raw.decode()
        good = bool(text) and "\0" not in text
    except UnicodeDecodeError:
        good = False
    if not good:
        with pytest.raises(ArgumentValueError):
            require_storable(Secret(raw))
    else:
        assert require_storable(Secret(raw)).reveal() == text


@pytest.mark.smoke
@pytest.mark.long
@given(st.text())
def test_escape_text_returns_printable_text_and_keeps_plain_text_unchanged(text: str) -> None:
    assert escape_text(text).isprintable()
    assert escape_text(text) == text or not text.isprintable()
