"""Outside a project `migrate` stores in the shared service, and never over another folder's value."""

import pytest

from harness.command_line import CommandLine

SHARED = "com.factorywager.cli"


def _folder(command: CommandLine, name: str, password: str) -> CommandLine:
    folder = command.directory / name
    folder.mkdir(exist_ok=True)
    (folder / ".env").write_text(f"DATABASE_PASSWORD={password}\nTIER_API_TOKEN=made-up-token\n")
    return CommandLine(folder)


def _migrate(folder: CommandLine, *options: str) -> str:
    """The service that was used."""
    return folder.fw("migrate --json", *options).json()["service"]


def _shared_password(command: CommandLine) -> str:
    return command.fw("get db-password --service", SHARED, "--no-newline").text


@pytest.mark.parametrize("treatment", ["--keep", "--blank", "--replace"])
def test_migrate_uses_the_shared_service_in_a_git_clone_without_a_manifest(
    command: CommandLine, treatment: str
) -> None:
    shop = _folder(command, "shop", "made-up-1")
    (shop.directory / "package.json").write_text('{"name": "shop"}')
    (shop.directory / ".git").mkdir()
    (shop.directory / ".git/config").write_text('[remote "origin"]\n\turl = https://example.com/acme/shop.git\n')
    assert _migrate(shop, treatment) == SHARED
    assert command.fw("get-token").out == b"made-up-token\n"
    for name in ("db-password", "DATABASE_PASSWORD", "database-password"):
        assert shop.fw("get", name).out == b"made-up-1\n"
    shop.fw("migrate --undo")
    assert command.fw("list --all --json").json() == []


@pytest.mark.parametrize("options", [(), ("--force",), ("--force", "--replace")])
def test_a_second_folder_with_another_value_gets_its_own_service(
    command: CommandLine, options: tuple[str, ...]
) -> None:
    assert _migrate(_folder(command, "shop", "made-up-1"), "--blank") == SHARED
    blog = _folder(command, "blog", "made-up-2")
    assert _migrate(blog, "--dry-run", *options) == "local.blog"
    assert blog.fw("get DATABASE_PASSWORD").out == b"made-up-1\n"  # the dry run recorded nothing
    done = blog.fw("migrate", *options)
    assert f"{SHARED} already has a different value for DATABASE_PASSWORD" in done.err
    assert "its own service, local.blog" in done.err
    assert blog.fw("get DATABASE_PASSWORD").out == b"made-up-2\n"
    assert _shared_password(command) == "made-up-1"
    blog.fw("migrate --forget")
    assert _migrate(_folder(command, "blog", "made-up-1"), "--force") == "local.blog"


def test_migrate_overwrites_a_value_stored_by_fw_set_only_with_force_flag(command: CommandLine) -> None:
    command.fw("set db-password", stdin="made-up-0")
    shop = _folder(command, "shop", "made-up-1")
    refused = shop.fw("migrate", status=12)
    assert "--force" in refused.err
    assert shop.fw("get db-password").out == b"made-up-0\n"
    assert _migrate(shop, "--force") == SHARED
    assert _shared_password(command) == "made-up-1"


def test_migrate_overwrites_the_same_folders_earlier_value_only_with_force_flag(command: CommandLine) -> None:
    assert _migrate(_folder(command, "shop", "made-up-1")) == SHARED
    assert _migrate(_folder(command, "shop", "made-up-1"), "--blank") == SHARED
    shop = _folder(command, "shop", "made-up-2")
    refused = shop.fw("migrate", status=12)
    assert "--force" in refused.err
    assert _shared_password(command) == "made-up-1"
    assert _migrate(shop, "--force") == SHARED
    assert _shared_password(command) == "made-up-2"


@pytest.mark.parametrize("changed", ["shop", "blog"])
def test_folders_share_an_equal_secret_until_one_migrates_a_new_value_to_its_own_service(
    command: CommandLine, changed: str
) -> None:
    for name in ("shop", "blog"):
        assert _migrate(_folder(command, name, "made-up-1"), "--blank") == SHARED
    done = _folder(command, changed, "made-up-2").fw("migrate --force")
    assert f"its own service, local.{changed}" in done.err
    assert f"secrets migrated from this folder earlier are in the service {SHARED}" in done.err
    assert _shared_password(command) == "made-up-1"


def test_migrate_exits_with_12_rather_than_overwrite_the_value_of_a_forgotten_migration(command: CommandLine) -> None:
    shop = _folder(command, "shop", "made-up-1")
    assert _migrate(shop) == SHARED
    shop.fw("migrate --forget")
    refused = _folder(command, "shop", "made-up-2").fw("migrate", status=12)
    assert "--service" in refused.err
    assert _shared_password(command) == "made-up-1"


def test_a_later_import_makes_a_project_with_its_own_service(command: CommandLine) -> None:
    shop = _folder(command, "shop", "made-up-1")
    assert _migrate(shop) == SHARED
    shop.fw("import")
    shop.fw("set DATABASE_PASSWORD", stdin="made-up-2")
    assert shop.fw("run -- printenv DATABASE_PASSWORD").out == b"made-up-2\n"
    assert _shared_password(command) == "made-up-1"


def test_init_after_migrate_uses_the_shared_service_and_warns_that_others_can_overwrite_it(
    command: CommandLine,
) -> None:
    shop = _folder(command, "shop", "made-up-1")
    assert _migrate(shop, "--blank") == SHARED
    done = shop.fw("init --json")
    assert done.json()["project"] == "shop"
    assert "where other projects can overwrite them" in done.err
    assert shop.fw("run -- printenv DATABASE_PASSWORD").out == b"made-up-1\n"
