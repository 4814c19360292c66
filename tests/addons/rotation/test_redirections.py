"""A rotation changes nothing if the app's client may be using another server than its URL names."""

import os
from pathlib import Path
from unittest.mock import MagicMock, Mock

import pytest

from addons.rotation.campaign import rotations, store
from factorywager.addons.rotation.drivers.mariadb import MariaDbDriver
from factorywager.addons.rotation.drivers.postgresql import PostgresDriver
from factorywager.addons.rotation.rotations import RotationTask
from factorywager.errors import (
    ArgumentValueError,
    AuthenticationError,
    DeadlineError,
    PlatformError,
    UnavailableError,
)
from factorywager.flow.blocking import run
from harness.in_process import fw

_POSTGRES = "postgresql://app:made-up-7Qx2@127.0.0.1"
_MYSQL = "mysql://app:made-up-7Qx2@127.0.0.1"


@pytest.fixture(autouse=True)
def connect(monkeypatch: pytest.MonkeyPatch) -> Mock:
    """Replace the connection, since a default port may belong to a server of the developer's."""
    connect = Mock(side_effect=UnavailableError("no server"))
    monkeypatch.setattr(PostgresDriver, "connect", connect)
    monkeypatch.setattr(MariaDbDriver, "connect", connect)
    return connect


def _list_ports(connect: Mock) -> list[int | None]:
    return [call.args[0].port for call in connect.call_args_list]


def _rotate(value: str, **options: str) -> None:
    driver = "mariadb" if value.startswith("mysql") else "postgresql"
    run(rotations().rotate(RotationTask(store("login", value), driver, options)))


@pytest.mark.parametrize(
    ("value", "variables", "cause"),
    [
        (f"{_POSTGRES}/shop", {"PGPORT": "none"}, "PGPORT"),
        (f"{_POSTGRES}:5433/shop", {"PGHOSTADDR": "127.0.0.2"}, "PGHOSTADDR"),
        (f"{_POSTGRES}:5433/shop?hostaddr=127.0.0.2", {}, "hostaddr"),
        ("host=127.0.0.1 hostaddr=127.0.0.2 user=app password=made-up-7Qx2", {}, "hostaddr"),
    ],
)
def test_rotate_fails_if_a_setting_names_another_server(connect, monkeypatch, value, variables, cause):
    for name, text in variables.items():
        monkeypatch.setenv(name, text)
    with pytest.raises(ArgumentValueError, match=cause):
        _rotate(value)
    connect.assert_not_called()


def test_rotate_fails_if_the_url_option_has_another_hostaddr():
    with pytest.raises(ArgumentValueError, match="hostaddr"):
        _rotate("made-up-7Qx2", url="postgresql://app@127.0.0.1/shop?hostaddr=127.0.0.2")


@pytest.mark.posix("the clients' files in HOME")
@pytest.mark.parametrize(
    ("value", "file", "group"),
    [(f"{_POSTGRES}/shop?service=shop", ".pg_service.conf", "shop"), (f"{_MYSQL}/shop", ".my.cnf", "client")],
)
def test_rotate_fails_if_a_client_file_sets_another_port(connect, value, file, group):
    Path(os.environ["HOME"], file).write_text(f"[{group}]\nport=7000\n")
    connect.side_effect = [MagicMock()]
    with pytest.raises(ArgumentValueError, match=file):
        _rotate(value)


@pytest.mark.parametrize(
    ("value", "variables"),
    [
        (f"{_POSTGRES}:5432/shop", {"PGPORT": "5433"}),
        (f"{_POSTGRES}/shop?port=5434", {"PGPORT": "5433"}),
        (f"{_POSTGRES}/shop", {"PGPORT": "5432", "MYSQL_TCP_PORT": "3307"}),
        (f"{_POSTGRES}/shop?hostaddr=127.0.0.1", {"PGHOSTADDR": "127.0.0.2"}),
        ("postgresql://app:made-up-7Qx2@localhost/shop?hostaddr=127.0.0.1", {}),
        (f"{_MYSQL}/shop", {"PGPORT": "5433"}),
    ],
)
def test_rotate_connects_if_all_clients_reach_one_server(monkeypatch, value, variables):
    for name, text in variables.items():
        monkeypatch.setenv(name, text)
    with pytest.raises(UnavailableError, match="no server"):
        _rotate(value)


@pytest.mark.external
def test_rotate_fails_if_the_dotenv_file_sets_another_port(connect, monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    Path(".env").write_text(f"DATABASE_URL={_POSTGRES}/shop\nPGPORT=5433\n")
    fw("import --yes")

    done = fw("rotate DATABASE_URL --driver postgresql --yes", status=2)

    assert "PGPORT" in done.err
    assert _list_ports(connect) == [5433]


@pytest.mark.parametrize(("url", "variable"), [(_POSTGRES, "PGPORT"), (_MYSQL, "MYSQL_TCP_PORT")])
def test_rotate_fails_if_the_other_port_accepts_the_login(connect, monkeypatch, url, variable):
    monkeypatch.setenv(variable, "7000")
    connect.side_effect = [MagicMock()]
    with pytest.raises(ArgumentValueError, match=variable):
        _rotate(f"{url}/shop")
    assert _list_ports(connect) == [7000]


def test_rotate_goes_on_if_only_the_default_port_accepts_the_login(connect, monkeypatch):
    monkeypatch.setenv("PGPORT", "7000")
    connect.side_effect = [AuthenticationError("rejected"), MagicMock(), UnavailableError("went on")]
    with pytest.raises(UnavailableError, match="went on"):
        _rotate(f"{_POSTGRES}/shop")
    assert _list_ports(connect) == [7000, None, None]


@pytest.mark.parametrize("answer", [UnavailableError("no server"), DeadlineError("silent"), PlatformError("no TLS")])
@pytest.mark.parametrize(("url", "variable"), [(_POSTGRES, "PGPORT"), (_MYSQL, "MYSQL_TCP_PORT")])
def test_rotate_goes_on_if_the_login_fails_at_the_port_from_the_shell(connect, monkeypatch, url, variable, answer):
    monkeypatch.setenv(variable, "7000")
    connect.side_effect = [answer, MagicMock(), UnavailableError("went on")]
    with pytest.raises(UnavailableError, match="went on"):
        _rotate(f"{url}/shop")


@pytest.mark.external
@pytest.mark.parametrize(("timeout", "seconds"), [(60, 3), (10, 2.5)])
def test_rotate_gives_the_other_port_only_a_part_of_the_timeout(connect, monkeypatch, timeout, seconds):
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    monkeypatch.setenv("PGPORT", "7000")
    fw("set url", stdin=f"{_POSTGRES}/shop")

    fw(f"rotate url --driver postgresql --yes --timeout {timeout}", status=UnavailableError.exit_status)

    assert [call.args[2].seconds for call in connect.call_args_list] == [seconds, timeout]


def test_rotate_fails_if_neither_port_accepts_the_login(connect, monkeypatch):
    monkeypatch.setenv("PGPORT", "7000")
    connect.side_effect = AuthenticationError("rejected")
    with pytest.raises(ArgumentValueError, match="PGPORT"):
        _rotate(f"{_POSTGRES}/shop")


@pytest.mark.parametrize("variable", [("PGPORT", "7000"), ("PGHOSTADDR", "127.0.0.2")])
@pytest.mark.parametrize("verb", ["resume", "undo"])
def test_resume_and_undo_connect_only_to_the_server_on_which_the_rotation_began(connect, monkeypatch, verb, variable):
    connect.side_effect = None
    connect.return_value = MagicMock()
    mine = rotations()
    with monkeypatch.context() as patched:
        patched.setattr(PostgresDriver, "put", Mock(side_effect=UnavailableError("no answer")))
        with pytest.raises(UnavailableError, match="no answer"):
            run(mine.rotate(RotationTask(store("login", f"{_POSTGRES}/shop"), "postgresql", {})))
    (journal,) = run(mine.journals())
    monkeypatch.setenv(*variable)
    connect.reset_mock()
    connect.side_effect = UnavailableError("went on")

    with pytest.raises(UnavailableError, match="went on"):
        run(getattr(mine, verb)(journal))

    assert _list_ports(connect) == [None]
