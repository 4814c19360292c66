"""What earlier migrations have left in a `.env` file: references in the place of values, and in comments."""

from __future__ import annotations

import pytest

from harness.command_line import CommandLine

_ENV = "DATABASE_URL=postgres://app:made-up@db/shop\nAPI_TOKEN=made-up-1234567\nPORT=3000\n"
_SHARED = "com.factorywager.cli"


@pytest.fixture
def shop(command: CommandLine) -> CommandLine:
    (command.directory / ".env").write_text(_ENV)
    return command


def _delivered(command: CommandLine) -> str:
    done = command("run", "--", "sh", "-c", "echo $DATABASE_URL $API_TOKEN $PORT")
    return done.out.decode() + done.err


@pytest.mark.parametrize("treatment", ["--keep", "--replace"])
def test_import_copies_shared_entries_into_the_project_s_service(treatment: str, shop: CommandLine) -> None:
    env = shop.directory / ".env"
    assert shop("migrate", "--secrets", treatment, "--service", _SHARED).status == 0  # as earlier versions did
    migrated = env.read_text()
    done = shop("import")
    assert done.status == 0, done.err
    service = f"local.{shop.directory.name}"
    assert (
        env.read_text().split("\n", 2)[2]
        == f"# DATABASE_URL=fw://{service}/database-url\n# API_TOKEN=fw://{service}/api-token\nPORT=3000\n"
    )
    assert _delivered(shop) == "postgres://app:made-up@db/shop made-up-1234567 3000\n"
    assert shop("get", "--service", _SHARED, "api-token").out == b"made-up-1234567\n"  # for scripts elsewhere
    assert shop("import", "--undo").status == 0
    assert env.read_text() == migrated
    assert shop("import", "--undo").status == 0
    assert env.read_text() == _ENV
    assert shop("list", "--all").out == b""


def test_import_recreates_a_deleted_manifest(shop: CommandLine) -> None:
    """As after a change to a branch that does not have it."""
    file = shop.directory / "factorywager.toml"
    assert shop("import").status == 0
    before = file.read_text()
    file.unlink()
    refused = shop("run", "--", "echo", "started")
    assert refused.status == 3
    assert refused.out == b""
    assert "DATABASE_URL, API_TOKEN" in refused.err
    assert "`fw import`" in refused.err
    assert shop("run", "--", "echo", "started", env={"DATABASE_URL": "x", "API_TOKEN": "x"}).out == b"started\n"
    assert shop("get", "api-token").out == b"made-up-1234567\n"
    assert shop("import").status == 0
    assert file.read_text() == before
    assert _delivered(shop) == "postgres://app:made-up@db/shop made-up-1234567 3000\n"
    assert b"removed factorywager.toml" in shop("import", "--undo").out


def test_a_handwritten_commented_reference_is_ignored(command: CommandLine) -> None:
    (command.directory / ".env").write_text("# API_TOKEN=fw://com.example/api-token\n")
    assert command("run", "--", "echo", "started").out == b"started\n"
    assert command("init").status == 0
    assert command("run", "--", "echo", "started").out == b"started\n"


def test_declare_writes_a_manifest_for_a_file_with_only_settings(command: CommandLine) -> None:
    (command.directory / ".env").write_text("PORT=3000\n")
    assert "`fw import`" in command("run", "--", "true").err
    done = command("migrate", "--replace", "--declare")
    assert done.status == 0
    assert "Wrote factorywager.toml with 1 variable" in done.err
    assert command("run", "--", "printenv", "PORT").out == b"3000\n"
    (command.directory / "factorywager.toml").unlink()
    (command.directory / ".env").write_text("")
    command("migrate", "--replace", "--declare")
    assert not (command.directory / "factorywager.toml").exists()


def test_import_takes_env_local_where_there_is_no_env(command: CommandLine) -> None:
    """Next.js begins with this file alone."""
    (command.directory / ".env.local").write_text("API_TOKEN=made-up-1234567\nPORT=3000\n")
    assert "run `fw import`" in command("run", "--", "true").err
    assert command("import").status == 0
    assert command("run", "--", "printenv", "API_TOKEN").out == b"made-up-1234567\n"
    assert command("import", "--undo").status == 0


def test_import_treats_a_symlinked_dotenv_as_the_project_s_file(command: CommandLine) -> None:
    shared = command.directory / "shared"
    shared.mkdir()
    (shared / ".env").write_text("API_TOKEN=made-up-1234567\n")
    (command.directory / ".env").symlink_to("shared/.env")
    done = command("import")
    assert b"fw run -- COMMAND" in done.out
    assert b"Import more files" not in done.out
    assert command("run", "--", "printenv", "API_TOKEN").out == b"made-up-1234567\n"
