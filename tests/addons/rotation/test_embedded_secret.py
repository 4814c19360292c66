"""A rotation replaces the password inside a stored value, and keeps every other byte."""

import json
from collections.abc import Iterator
from typing import Any

import pytest

from addons.rotation.campaign import SERVICE, operations, rotations, store, stored
from factorywager.addons.rotation.rotations import RotationTask
from factorywager.detection.login import Login
from factorywager.errors import ArgumentValueError
from factorywager.flow.blocking import run
from factorywager.matching.logins import find_logins
from factorywager.model import Secret
from harness.in_process import fw
from harness.servers.logins import can_log_in
from harness.servers.postgres import ADMIN, Postgres

pytestmark = pytest.mark.xdist_group("postgres")

FIRST = "made-up-4711"

FORMS = {
    "AWS's document": '{{"engine": "postgres", "host": "127.0.0.1", "port": {port}, "username": "app", '
    '"password": "{password}"}}',
    "JDBC": "jdbc:postgresql://127.0.0.1:{port}/postgres?user=app&password={password}&ApplicationName=shop",
    "libpq": "host=127.0.0.1 port={port} dbname=postgres user=app password='{password}'",
    "Npgsql": "Host=127.0.0.1;Port={port};Username=app;Password={password};Database=postgres",
    "dotenv": "PGHOST=127.0.0.1\nPGPORT={port}\nPGUSER=app\nPGPASSWORD={password}\nLOG=info\n",
    "YAML": "database:\n  host: 127.0.0.1\n  port: {port}\n  user: app\n  password: {password} # of 2026\n",
    "several hosts": "postgresql://app:{password}@127.0.0.1:1,127.0.0.1:{port}/postgres",
    "a URL in JSON": '{{"url": "postgres://app:{password}@127.0.0.1:{port}/postgres", "pool": 5}}',
}
# forms without the server's address
ELSEWHERE = {
    "a login": "app:{password}",
    "user and password": '{{"username": "app", "password": "{password}"}}',
    "a password": "{password}",
}


@pytest.fixture(scope="module")
def server() -> Iterator[Postgres]:
    server = Postgres()
    server.query("create role app login")
    yield server
    server.stop()


@pytest.fixture(autouse=True)
def renewed(server: Postgres, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    server.query(f"alter role app password '{FIRST}'")


def accepts(server: Postgres, password: str) -> bool:
    return can_log_in(server.session, Login("app", password))


@pytest.mark.long
@pytest.mark.parametrize("form", [*FORMS, *ELSEWHERE])
def test_rotate_changes_only_the_password_inside_a_stored_connection_string(server: Postgres, form: str) -> None:
    written = (FORMS | ELSEWHERE)[form]
    first = written.format(port=server.port, password=FIRST)
    ref = store("database", first)
    line = ["rotate", "database", "--service", SERVICE]
    if form in ELSEWHERE:
        line += ["--driver", "postgresql", "--with", f"url=postgresql://app@127.0.0.1:{server.port}/postgres"]
    elif form not in ("AWS's document", "JDBC", "several hosts", "a URL in JSON"):
        line += ["--driver", "postgresql"]
    fw(*line, "--dry-run")
    assert stored(ref) == first
    fw(*line)
    second = stored(ref)
    password = find_logins(second)[0].login.password if find_logins(second) else second
    assert second in (written.format(port=server.port, password=each) for each in (password, f'"{password}"'))
    assert accepts(server, FIRST) is False
    assert accepts(server, password) is True
    fw("rotate --undo database --service", SERVICE)
    assert stored(ref) == first
    assert accepts(server, FIRST)
    assert not accepts(server, password)


@pytest.mark.long
def test_rotate_reports_copies_of_the_password_and_updates_them_with_also_option(server: Postgres) -> None:
    ref = store("database", FORMS["AWS's document"].format(port=server.port, password=FIRST))
    copies = {
        "bare": FIRST,
        "in-url": f"postgresql://app:{FIRST}@localhost/shop",
        "in-env": f"USER=app\nPASSWORD='{FIRST}'\nOTHER=x\n",
    }
    others = {
        "of-another-user": f"postgresql://root:{FIRST}@localhost/shop",
        "unrelated": '{"username": "app", "password": "another"}',
    }
    for name, text in {**copies, **others}.items():
        store(name, text)
    store("staging", f"postgresql://app:{FIRST}@staging.example.com/shop")
    run(operations().set(ref._replace(service="com.example.else"), Secret(FIRST)))
    line = ["rotate", "database", "--service", SERVICE]
    said = fw(*line, "--dry-run").err
    assert all(f"{name} also contains the old value and will not be updated" in said for name in copies)
    assert not any(name in said for name in others)
    assert "staging (for host staging.example.com) also contains the old value" in said
    assert (
        "com.example.else/database also contains the old value and will not be updated; "
        "if it is the same login, update it with `fw secret edit database --service com.example.else`" in said
    )
    fw(*line, *(word for name in copies for word in ("--also", name)))
    password = json.loads(stored(ref))["password"]
    assert accepts(server, password)
    now = {name: stored(ref._replace(name=name)) for name in copies}
    assert now == {name: text.replace(FIRST, password) for name, text in copies.items()}
    fw("rotate --undo database --service", SERVICE)
    assert {name: stored(ref._replace(name=name)) for name in copies} == copies


@pytest.mark.long
def test_value_with_several_passwords_requires_the_member_option(server: Postgres) -> None:
    admin = {"host": "127.0.0.1", "port": server.port, "admin_user": ADMIN.user, "admin_password": ADMIN.password}
    text = json.dumps({**admin, "app_user": "app", "app_password": FIRST})
    ref = store("database", text)
    line = ["rotate", "database", "--service", SERVICE, "--driver", "postgresql"]
    said = fw(*line, status=2).err
    assert "several credentials: admin_password, app_password" in said
    assert "--with member=NAME" in said
    assert stored(ref) == text
    fw(*line, "--with", "member=app_password")
    now = json.loads(stored(ref))
    assert accepts(server, now["app_password"])
    assert now == {**json.loads(text), "app_password": now["app_password"]}


@pytest.mark.external
@pytest.mark.parametrize(
    ("text", "options", "message"),
    [
        ('{"host": "db", "user": "app"}', {}, "does not contain a postgresql password"),
        ("postgresql://app@db/shop", {"admin": "admin"}, "does not contain a postgresql password"),
        ("mysql://app:made-up@db/shop", {}, "does not contain a postgresql password"),
        ('{"username": "app", "password": "made-up"}', {}, "does not contain a server address"),
    ],
)
def test_rotate_rejects_an_unusable_value_before_changing_anything(
    text: str, options: dict[str, Any], message: str
) -> None:
    store("admin", "postgresql://admin:made-up@127.0.0.1:1/postgres")
    ref = store("database", text)
    mine = rotations()
    with pytest.raises(ArgumentValueError, match=message):
        run(mine.rotate(RotationTask(ref, "postgresql", options)))
    assert (stored(ref), run(mine.journals())) == (text, [])
