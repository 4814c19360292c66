"""A profile without `inherits` is a selected profile like any other, although it is the only active one."""

import pytest

PRODUCTION = "--profile production"


@pytest.fixture
def shop(command):
    folder = command.directory
    (folder / ".env").write_text("DB_HOST=localhost\nDB_PASSWORD=dev-5Hd1cV82nPq6\n")
    (folder / ".env.production").write_text("DB_HOST=live\nDB_PASSWORD=live-9Sd4cX15kLm4\n")
    (folder / "app.py").write_text("from dotenv import load_dotenv\nload_dotenv(override=True)\n")
    command.fw("import --yes .env .env.production")
    return command


def remove_inherits(command):
    manifest = command.directory / "factorywager.toml"
    manifest.write_text(manifest.read_text().replace('inherits = ["default"]', ""))


def test_check_names_a_loader_that_keeps_developments_host(shop):
    remove_inherits(shop)
    (shop.directory / ".env.production").write_text("DB_HOST=\n")  # for which no line can yield
    assert "takes DB_HOST from .env, not from production" in shop.fw(f"check {PRODUCTION}", status=12).err


def test_the_profiles_missing_file_is_noticed(shop):
    remove_inherits(shop)
    (shop.directory / ".env.production").unlink()
    done = shop.fw(f"run {PRODUCTION} -- true", status=None)  # only the message is the subject here
    assert ".env.production not found" in done.err
