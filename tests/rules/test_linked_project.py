"""Commands agree on a project that is reached through a symbolic link, or whose home directory is."""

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
    user.fw("import --yes", shop / ".env")
    user.fw("team init ada")
    user.fw("set API_TOKEN --yes", stdin=NEW_TOKEN)
    user.fw("allow")
    user.fw("team push --yes")
    user.fw("--store", f"team://{shop}", "list", "--all")
    for line in ("team pull --yes", "check", "status"):
        user.fw(line)
    user.fw("scan", shop)
    assert user.fw("run -- printenv API_TOKEN").text == f"{NEW_TOKEN}\n"
    user.directory = user.home
    user.fw("import --undo", shop / ".env")
    assert (shop / ".env").read_text() == DOTENV


@pytest.mark.parametrize("named", [False, True], ids=["in-folder", "named"])
def test_an_import_is_undone_after_a_move_that_left_a_link(user, tmp_path, named):
    shop = user.directory
    files = [shop / ".env"] if named else []
    user.fw("import --yes", *files)
    shop.symlink_to(shop.rename(tmp_path / "second-disk"))
    user.fw("import --undo", *files)
    assert (shop / ".env").read_text() == DOTENV
    assert sorted(path.name for path in shop.iterdir()) == [".env"]
    assert "api" not in user.fw("list --all").text.lower()


@pytest.mark.long
def test_store_restore_recovers_a_folders_service_if_the_new_home_directory_is_a_symlink(user, tmp_path):
    """A backup records a folder below the home directory relative to it."""
    user.shell(f'python -c "{_RECORD_SERVICE}"')
    user.fw("set api-token --service local.shop", stdin=TOKEN)
    (tmp_path / "new-disk" / "shop").mkdir(parents=True)
    (tmp_path / "new-home").symlink_to("new-disk")
    user.shell(f"ssh-keygen -q -t ed25519 -N '' -f {tmp_path}/key")
    user.fw("store backup", tmp_path / "backup.age", "--to", tmp_path / "key.pub")
    returning = User(tmp_path / "new-home")
    returning.fw("store restore", tmp_path / "backup.age", "--key", tmp_path / "key")
    returning.directory = returning.home / "shop"
    assert returning.fw("get api-token").text.strip() == TOKEN
