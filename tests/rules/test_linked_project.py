"""Commands agree on a project that is reached through a symbolic link, or whose home directory is."""

from __future__ import annotations

import pytest

from .user import User

pytestmark = pytest.mark.external

TOKEN = "tok_9fj3Kd82mfLq0zXw7Vb1"
NEW_TOKEN = "tok_Lq0zXw7Vb19fj3Kd82mf"
DOTENV = f"API_TOKEN={TOKEN}\nPORT=3000\n"


@pytest.fixture
def user(tmp_path):
    """A user in ``~/shop``, where the home directory is a link."""
    (tmp_path / "disk" / "shop").mkdir(parents=True)
    (tmp_path / "ada").symlink_to("disk")
    user = User(tmp_path / "ada")
    user.directory = user.home / "shop"
    (user.directory / ".env").write_text(DOTENV)
    return user


@pytest.mark.long
@pytest.mark.smoke
def test_commands_agree_on_a_project_behind_a_link(user):
    shop = user.directory
    user.do(["import", "--yes", shop / ".env"])
    user.do("team init ada")
    user.do("set API_TOKEN --yes", NEW_TOKEN)
    user.do("allow")
    user.do("team push --yes")
    user.do(["--store", f"team://{shop}", "list", "--all"])
    for line in ("team pull --yes", "check", "status", ["scan", shop]):
        user.do(line)
    assert user.do("run -- printenv API_TOKEN") == f"{NEW_TOKEN}\n"
    user.directory = user.home
    user.do(["import", "--undo", shop / ".env"])
    assert (shop / ".env").read_text() == DOTENV


@pytest.mark.parametrize("named", [False, True], ids=["in-folder", "named"])
def test_an_import_is_undone_after_a_move_that_left_a_link(user, tmp_path, named):
    shop = user.directory
    files = [shop / ".env"] if named else []
    user.do(["import", "--yes", *files])
    shop.symlink_to(shop.rename(tmp_path / "second-disk"))
    user.do(["import", "--undo", *files])
    assert (shop / ".env").read_text() == DOTENV
    assert sorted(path.name for path in shop.iterdir()) == [".env"]
    assert "api" not in user.do("list --all").lower()
