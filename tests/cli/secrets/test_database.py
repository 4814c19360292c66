"""`store-db` takes the URL that `get-db --url` prints, and no URL that says more than its five entries can hold."""

import pytest

from factorywager.api.database import DatabaseCredentials, parse_url
from factorywager.errors import ArgumentValueError
from factorywager.model import Secret
from harness.command_line import CommandLine


@pytest.mark.parametrize(
    "given",
    [
        DatabaseCredentials("localhost", "5432", "me", Secret("p@ss: %/?#&=+ \u5bc6"), "shop/eu"),
        DatabaseCredentials("::1", "5433", "me:you@here", Secret("x"), "d"),
        DatabaseCredentials("fe80::1%eth0", "1", "u", Secret("[x]:1"), "d?a=b"),
        DatabaseCredentials("/var/Run/postgresql", "5432", "u", Secret("p"), "d"),
    ],
    ids=["password", "address", "zone", "socket"],
)
def test_parse_url_round_trips_generated_urls(given: DatabaseCredentials) -> None:
    read = parse_url(given.url())
    assert read == {**given._asdict(), "password": given.password.reveal()}


def test_parse_url_omits_missing_parts() -> None:
    assert parse_url(Secret("postgres://db.example/shop")) == {"host": "db.example", "database": "shop"}
    assert parse_url(Secret("postgresql://me@db.example")) == {"host": "db.example", "user": "me"}


@pytest.mark.parametrize("url", ["mysql://u:p@h/d", "postgresql://u:p@h/d?sslmode=require", "postgresql://u:p@h/d#x"])
def test_parse_url_rejects_other_schemes_queries_and_fragments(url: str) -> None:
    with pytest.raises(ArgumentValueError, match="nothing was stored"):
        parse_url(Secret(url))


def test_store_db_reads_a_url_from_stdin_and_rejects_additional_arguments(command: CommandLine) -> None:
    url = b"postgresql://me:p%40ss@db.example:5433/shop\n"
    command.fw("store-db -", stdin=url)
    assert command.fw("get-db --url").out == url
    done = command.fw("store-db - 5432", stdin=url, status=2)
    assert "cannot be combined with other arguments" in done.err


def test_store_db_names_the_missing_field_if_it_cannot_prompt(command: CommandLine) -> None:
    assert 'cannot show the prompt "User"' in command.fw("store-db localhost 5432", status=8).err
