"""Commands agree on a project that is reached through a symbolic link, or whose home directory is."""

from __future__ import annotations

import pytest

from .user import User

pytestmark = pytest.mark.external

TOKEN = "tok_9fj3Kd82mfLq0zXw7Vb1"
NEW_TOKEN = "tok_Lq0zXw7Vb19fj3Kd82mf"
DOTENV = f"API_TOKEN={TOKEN}\nPORT=3000\n"
_RECORD_SERVICE = """
import os
from factorywager.project.folder_services import plan_service_record
plan_service_record(os.getcwd(), 'local.shop').write()
"""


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


@pytest.mark.long
def test_store_restore_recovers_a_folders_service_if_the_new_home_directory_is_a_symlink(user, tmp_path):
    """A backup records a folder below the home directory relative to it."""
    user.shell(f'python -c "{_RECORD_SERVICE}"')
    user.do("set api-token --service local.shop", TOKEN)
    (tmp_path / "new-disk" / "shop").mkdir(parents=True)
    (tmp_path / "new-home").symlink_to("new-disk")
    user.shell(f"ssh-keygen -q -t ed25519 -N '' -f {tmp_path}/key")
    user.do(["store", "backup", tmp_path / "backup.age", "--to", tmp_path / "key.pub"])
    returning = User(tmp_path / "new-home")
    returning.do(["store", "restore", tmp_path / "backup.age", "--key", tmp_path / "key"])
    returning.directory = returning.home / "shop"
    assert returning.do("get api-token").strip() == TOKEN
