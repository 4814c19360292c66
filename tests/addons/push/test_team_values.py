"""A push holds back what the team has replaced, and warns of what an outsider knows. The host is in memory."""

from contextlib import contextmanager

import pytest

from harness.homes import move_home

from .memory_host import MemoryProject

pytestmark = pytest.mark.external

OLD, NEW = "live5Nw8Hs3Jc6Vb", "live2Kd4Fg6Hj8Lp"
PRODUCTION = "--profile production"


@pytest.fixture
def shop(tmp_path, monkeypatch):
    shop = MemoryProject(tmp_path, monkeypatch)
    shop.declare("KEY = {}")
    shop.store(key=OLD)
    shop.git("init -b main")
    shop.git("add -A")
    shop.git("commit -m alone")
    shop.git("branch alone")
    for line in ("team init ada", f"team push KEY {PRODUCTION}"):
        shop.fw(line)
    return shop


@pytest.fixture
def as_bob(tmp_path, monkeypatch):
    """A context in which another user, with an own vault, works in the same folder."""

    @contextmanager
    def switch():
        (tmp_path / "bob").mkdir(0o700, exist_ok=True)
        with monkeypatch.context() as patch:
            move_home(patch, tmp_path / "bob")
            patch.setenv("FACTORYWAGER_HOME", str(tmp_path / "bob/factorywager"))
            yield

    return switch


def add_bob(shop, as_bob):
    with as_bob():
        key = shop.fw("team key").text
    shop.fw(f"team add bob {key}")


@pytest.mark.parametrize(("branch", "option"), [("old", ""), ("old", "--store team"), ("alone", "")])
def test_push_from_an_old_branch_skips_a_value_that_the_team_file_has_since_replaced(shop, branch, option):
    shop.git("add -A")
    shop.git("commit -m team")
    shop.git("branch old")
    shop.store(key=NEW)
    shop.fw(f"team push KEY {PRODUCTION}")
    shop.git("commit -am change")
    shop.git(f"switch {branch}")
    shop.store(key=OLD)
    if option:
        shop.declare("KEY = {}")  # which does not name the team as a source
    assert (shop.push(option, status=22), shop.host) == ({"KEY": "older"}, {})


def test_a_push_warns_of_a_value_that_a_removed_member_knows(shop, as_bob):
    add_bob(shop, as_bob)
    shop.push("--dry-run")
    assert "--exposed" not in shop.messages
    shop.fw("team remove bob")
    shop.push()
    assert "--exposed" in shop.messages


@pytest.mark.parametrize("has_key", [True, False])
def test_user_outside_the_team_can_push_the_value_from_their_own_store(shop, as_bob, has_key):
    with as_bob():
        if has_key:
            shop.fw("team key")
        shop.store(key=NEW)
        shop.push()
    assert shop.host == {"KEY": NEW}


@pytest.mark.long
@pytest.mark.smoke
def test_status_suggests_no_push_of_a_restricted_profile_to_a_non_member(shop, as_bob):
    add_bob(shop, as_bob)
    with as_bob():
        shop.store(key=OLD)
        shop.push()
        shop.store(key=NEW)
        assert "fw push" in shop.fw("status").output
    shop.fw("team restrict production ada")
    with as_bob():
        assert "fw push" not in shop.fw("status").output
