"""After a restore or an interruption, `fw` says that a real PostgreSQL server may reject the stored password."""

import os
import re
import shlex
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from factorywager import Secrets
from factorywager.addons.rotation.state_machine import RotationMachine
from factorywager.detection.login import Login, parse_login
from factorywager.errors import BestPracticeWarning
from harness.in_process import fw
from harness.servers.logins import can_log_in
from harness.servers.postgres import ADMIN, Postgres

pytestmark = [pytest.mark.external, pytest.mark.xdist_group("postgres")]

MANIFEST = '[project]\nname = "shop"\n[secrets]\nDATABASE_URL = {}\n'


class Role:
    def __init__(self, server: Postgres, name: str) -> None:
        self._server = server
        self._name = name

    def renew(self) -> str:
        """Set a new password, and return the URL."""
        login = Login(self._name, os.urandom(8).hex())
        self._server.query(f"alter role {login.user} password '{login.password}'")
        return self._server.url(login)

    def accepts(self, url: str) -> bool:
        return can_log_in(self._server.session, parse_login(url))


@pytest.fixture(autouse=True)
def _enter_empty_folder(tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path_factory.mktemp("shop"))


@pytest.fixture(scope="module")
def server() -> Iterator[Postgres]:
    server = Postgres()
    server.query("create role app login")
    yield server
    server.stop()


@pytest.fixture
def role(server: Postgres) -> Role:
    return Role(server, "app")


def _can_log_in(role: Role) -> bool:
    return role.accepts(fw("get DATABASE_URL").text.strip())


def _follow(output: str, number: int = 0) -> str:
    return fw("", *shlex.split(re.findall(r"`fw ([^`]+)`", output)[number])).err


@pytest.mark.parametrize("advice", [0, 1], ids=["undo the rotation", "undo the restore"])
def test_restore_of_a_revoked_password_warns_and_its_advice_works(role: Role, advice: int) -> None:
    Path("factorywager.toml").write_text(MANIFEST)
    fw("set DATABASE_URL", stdin=role.renew())
    fw("rotate DATABASE_URL")
    assert "was revoked" in fw("secret restore DATABASE_URL --dry-run").err

    said = fw("secret restore DATABASE_URL").err
    assert not _can_log_in(role)
    assert "version 1 of DATABASE_URL was revoked" in said
    assert "warning" not in _follow(said, advice)
    assert _can_log_in(role)


def test_restore_of_the_password_that_an_undo_has_revoked_warns(role: Role) -> None:
    fw("set DATABASE_URL", stdin=role.renew())
    fw("rotate DATABASE_URL")
    fw("rotate DATABASE_URL --undo")
    assert "was revoked" in fw("secret restore DATABASE_URL").err
    assert not _can_log_in(role)


def test_restore_of_a_leaked_password_warns_and_does_not_advise_an_undo_of_the_rotation(role: Role) -> None:
    fw("set --service shop DATABASE_URL", stdin=role.renew())
    fw("rotate --service shop DATABASE_URL --leaked")
    said = fw("secret restore --service shop DATABASE_URL").err
    assert "has leaked" in said
    assert "fw rotate" not in said
    with Secrets() as secrets, pytest.warns(BestPracticeWarning, match="has leaked"):
        secrets.restore("shop", "DATABASE_URL", number=1)


def _interrupt(monkeypatch: pytest.MonkeyPatch, line: str) -> str:
    """Press Ctrl-C between the change of the password and the write to the store."""

    def interrupt(*_: Any, **__: Any) -> Iterator[None]:
        raise KeyboardInterrupt
        yield

    with monkeypatch.context() as patch:
        patch.setattr(RotationMachine, "_publish", interrupt)
        return fw(line, status=130).err


@pytest.mark.parametrize(("is_undo", "in_project"), [(False, True), (True, False)], ids=["rotation", "undo"])
def test_status_and_ctrl_c_name_an_interrupted_rotation(
    role: Role, monkeypatch: pytest.MonkeyPatch, is_undo: bool, in_project: bool
) -> None:
    if in_project:
        Path("factorywager.toml").write_text(MANIFEST)
    fw("set DATABASE_URL", stdin=role.renew())
    if is_undo:
        fw("rotate DATABASE_URL")
    assert "may not work" in _interrupt(monkeypatch, "rotate DATABASE_URL" + " --undo" * is_undo)
    assert not _can_log_in(role)

    said = fw("status")
    assert "no problems found" not in said.output
    assert "the stored value may not work" in said.err
    _follow(said.err)
    assert _can_log_in(role)
    assert "no problems found" in fw("status").output


def test_status_names_an_interrupted_rotation_in_the_team_file(role: Role, monkeypatch: pytest.MonkeyPatch) -> None:
    Path("factorywager.toml").write_text(MANIFEST)
    fw("team init alice")
    fw("set DATABASE_URL --store team", stdin=role.renew())
    _interrupt(monkeypatch, "rotate DATABASE_URL")
    _follow(fw("status").err)
    assert _can_log_in(role)


def test_status_is_silent_about_another_project_and_during_the_overlap(
    server: Postgres, role: Role, monkeypatch
) -> None:
    Path("factorywager.toml").write_text(MANIFEST)
    fw("set --service other DATABASE_URL", stdin=role.renew())
    _interrupt(monkeypatch, "rotate --service other DATABASE_URL")

    server.query("create role app_a login", "create role app_b login")
    pair = Role(server, "app_a")
    fw("set DATABASE_URL", stdin=pair.renew())
    fw("set admin", stdin=server.url(ADMIN))
    fw("rotate DATABASE_URL --overlap 1h --with admin=admin --with roles=app_a --with roles=app_b")
    assert "rotation of" not in fw("status").err
    assert "rotation of other/DATABASE_URL" in fw("status --all").err
