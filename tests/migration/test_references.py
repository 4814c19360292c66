"""What earlier migrations have left in a `.env` file: references in the place of values, and in comments."""

import pytest

from harness.command_line import CommandLine

_ENV = "DATABASE_URL=postgres://app:made-up@db/shop\nAPI_TOKEN=made-up-1234567\nPORT=3000\n"
_SHARED = "com.factorywager.cli"


@pytest.fixture
def shop(command: CommandLine) -> CommandLine:
    (command.directory / ".env").write_text(_ENV)
    return command


def _delivered(command: CommandLine) -> str:
    return command.fw("run -- sh -c", "echo $DATABASE_URL $API_TOKEN $PORT").output


@pytest.mark.parametrize("treatment", ["--keep", "--replace"])
def test_import_copies_shared_entries_into_the_project_s_service(treatment: str, shop: CommandLine) -> None:
    env = shop.directory / ".env"
    shop.fw("migrate --secrets", treatment, "--service", _SHARED)  # as earlier versions did
    migrated = env.read_text()
    shop.fw("import")
    service = f"local.{shop.directory.name}"
    assert (
        env.read_text().split("\n", 2)[2]
        == f"# DATABASE_URL=fw://{service}/database-url\n# API_TOKEN=fw://{service}/api-token\nPORT=3000\n"
    )
    assert _delivered(shop) == "postgres://app:made-up@db/shop made-up-1234567 3000\n"
    assert shop.fw("get --service", _SHARED, "api-token").out == b"made-up-1234567\n"  # for scripts elsewhere
    shop.fw("import --undo")
    assert env.read_text() == migrated
    shop.fw("import --undo")
    assert env.read_text() == _ENV
    assert shop.fw("list --all").out == b""


def test_import_recreates_a_deleted_manifest(shop: CommandLine) -> None:
    """As after a change to a branch that does not have it."""
    file = shop.directory / "factorywager.toml"
    shop.fw("import")
    before = file.read_text()
    file.unlink()
    refused = shop.fw("run -- echo started", status=3)
    assert refused.out == b""
    assert "DATABASE_URL, API_TOKEN" in refused.err
    assert "`fw import`" in refused.err
    assert shop.fw("run -- echo started", env={"DATABASE_URL": "x", "API_TOKEN": "x"}).out == b"started\n"
    assert shop.fw("get api-token").out == b"made-up-1234567\n"
    shop.fw("import")
    assert file.read_text() == before
    assert _delivered(shop) == "postgres://app:made-up@db/shop made-up-1234567 3000\n"
    assert b"removed factorywager.toml" in shop.fw("import --undo").out


def test_a_handwritten_commented_reference_is_ignored(command: CommandLine) -> None:
    (command.directory / ".env").write_text("# API_TOKEN=fw://com.example/api-token\n")
    assert command.fw("run -- echo started").out == b"started\n"
    command.fw("init")
    assert command.fw("run -- echo started").out == b"started\n"


def test_declare_writes_a_manifest_for_a_file_with_only_settings(command: CommandLine) -> None:
    (command.directory / ".env").write_text("PORT=3000\n")
    assert "`fw import`" in command.fw("run -- true").err
    done = command.fw("migrate --declare")
    assert "Wrote factorywager.toml with 1 variable" in done.err
    assert command.fw("run -- printenv PORT").out == b"3000\n"
    (command.directory / "factorywager.toml").unlink()
    (command.directory / ".env").write_text("")
    command.fw("migrate --declare")
    assert not (command.directory / "factorywager.toml").exists()


def test_import_takes_env_local_where_there_is_no_env(command: CommandLine) -> None:
    """Next.js begins with this file alone."""
    (command.directory / ".env.local").write_text("API_TOKEN=made-up-1234567\nPORT=3000\n")
    assert "run `fw import`" in command.fw("run -- true").err
    command.fw("import")
    assert command.fw("run -- printenv API_TOKEN").out == b"made-up-1234567\n"
    command.fw("import --undo")


def test_import_treats_a_symlinked_dotenv_as_the_project_s_file(command: CommandLine) -> None:
    shared = command.directory / "shared"
    shared.mkdir()
    (shared / ".env").write_text("API_TOKEN=made-up-1234567\n")
    (command.directory / ".env").symlink_to("shared/.env")
    done = command.fw("import")
    assert b"fw run -- COMMAND" in done.out
    assert b"Import more files" not in done.out
    assert command.fw("run -- printenv API_TOKEN").out == b"made-up-1234567\n"
