import pytest

from .situations import write_project
from .team_offer import LIVE, OLD, PRODUCTION, commit
from .user import User, start_machine


@pytest.fixture(params=["secret-service", "vault"])
def store(request):
    """The store that `auto` must choose; no test here names it to the program."""
    return request.param


@pytest.fixture
def user(request, store, tmp_path):
    if store == "vault":
        yield User(tmp_path / "ada")
        return
    bus = request.getfixturevalue("keyring").start().bus
    link = start_machine()[1] / "bus"
    link.symlink_to(bus.address.partition("path=")[2].partition(",")[0])
    yield User(tmp_path / "ada", bus)
    link.unlink()


@pytest.fixture
def alice(tmp_path):
    user = User(tmp_path / "alice")
    texts = {".gitignore": ".env*\n", ".env": f"API_KEY={OLD}\n", ".env.production": f"API_KEY={LIVE}\n"}
    write_project(user, user.home / "shop", texts)
    for line in ("import .env .env.production", "team init alice", "team push API_KEY"):
        user.fw(line)
    user.fw(f"team push API_KEY {PRODUCTION}")
    return user


@pytest.fixture
def bob(alice):
    """He has no copies."""
    user = User(alice.home.parent / "bob")
    alice.fw("team add bob", user.fw("team key").text.strip())
    commit(alice)
    user.shell(f"git clone -q {alice.directory} shop")
    user.directory = user.home / "shop"
    return user
