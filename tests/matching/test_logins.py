"""Who else has a login, in whatever form, and what becomes of that text when the login changes."""

import pytest

from factorywager.detection.login import Login
from factorywager.matching.logins import apply_secret_change, contains_secret, find_logins, list_contained_secrets

OLD, NEW = "made-up-4711", "made-up-4712"


@pytest.mark.parametrize(
    ("old", "text"),
    [
        ("redis://:{}@cache", "redis://default:{}@cache:6379/0"),
        ("redis://default:{}@cache", "redis://:{}@cache"),
        ("{}", '{{"username": "app", "password": "{}"}}'),
        ('{{"username": "app", "password": "{}"}}', "{}\n"),
        ('{{"username": "app", "password": "{}"}}', "postgresql://app:{}@db/shop"),
        ("postgresql://app:{}@db/shop", "app:{}"),
        ("postgresql://app:{}@db/shop", "API_URL=https://example.com\nDB_USER=app\nDB_PASSWORD={}\n"),
        ('{{"api_key": "{}"}}', "Authorization: Bearer {}"),
    ],
)
def test_apply_secret_change_replaces_a_password_embedded_in_a_differently_formatted_value(old: str, text: str) -> None:
    first, last = old.format(OLD), old.format(NEW)
    assert contains_secret(text.format(OLD), list_contained_secrets(first))
    assert apply_secret_change(text.format(OLD), first, last) == text.format(NEW)


@pytest.mark.parametrize(
    "text", ["postgresql://root:{}@db/shop", '{{"username": "root", "password": "{}"}}', "made-up"]
)
def test_same_password_of_another_user_is_not_replaced(text: str) -> None:
    first, last = f"postgresql://app:{OLD}@db/shop", f"postgresql://app:{NEW}@db/shop"
    assert not contains_secret(text.format(OLD), list_contained_secrets(first))
    assert apply_secret_change(text.format(OLD), first, last) is None


@pytest.mark.parametrize(
    ("text", "hosts"),
    [
        ("postgresql://app:{}@localhost:5432/shop", "localhost:5432"),
        ("postgresql://app:{}@db.example.com:6543/shop?sslmode=require", "db.example.com:6543"),
        ("postgresql://app:{}@one:5432,two:5433/shop", "one:5432 two:5433"),
        ("postgresql://app:{}@[::1]:5432/shop", "[::1]:5432"),
        ("rediss://:{}@my_cache:6380/0", "my_cache:6380"),
        ("amqp://app:{}@secret:5672/", "secret:5672"),
        ("jdbc:mysql://db:3306/shop?user=app&password={}", "db:3306"),
        ("Server=db:3306;User Id=app;Password={}", "db:3306"),
        ("cache:6380,password={},ssl=True", "cache:6380"),
        ('{{"host": "db:5432", "username": "app", "password": "{}"}}', "db:5432"),
        ('{{"url": "mysql://app:{}@db:3306/shop"}}', "db:3306"),
        ("DB_HOST=db:5432\nDB_USER=app\nDB_PASSWORD={}\n", "db:5432"),
    ],
)
def test_find_logins_extracts_hosts_with_their_ports(text: str, hosts: str) -> None:
    (access,) = find_logins(text.format(OLD))
    assert (access.hosts, access.login.password) == (tuple(hosts.split()), OLD)


def test_apply_secret_change_keeps_the_quotes_if_the_new_password_starts_with_a_digit() -> None:
    text = "USER=app\nPASSWORD='{}'\n"
    assert apply_secret_change(text.format(OLD), OLD, "7720madeup") == text.format("7720madeup")


def test_apply_secret_change_also_replaces_the_user_name_if_it_changed_with_the_password() -> None:
    text = '{"main": "postgres://a:x-4711@db/shop", "user": "a", "password": "x-4711", "admin_password": "x-4711"}'
    after = apply_secret_change(text, "postgres://a:x-4711@db/shop", "postgres://b:x-4712@db/shop")
    assert after is not None
    assert {access.login for access in find_logins(after)} >= {Login("b", "x-4712")}
    assert after.startswith('{"main": "postgres://b:x-4712@db/shop", "user": "b", "password": "x-4712"')
    assert "x-4711" not in repr(find_logins(text))
