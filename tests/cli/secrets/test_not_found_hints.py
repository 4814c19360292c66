"""A name taken from a file or a project resolves to its entry, or the hint suggests that entry."""

import pytest

from harness.command_line import CommandLine

_DATABASE = "DATABASE_HOST=db\nDATABASE_PORT=5432\nDATABASE_USER=me\nDATABASE_PASSWORD=made-up\nDATABASE_NAME=shop\n"


@pytest.fixture
def migrated(command: CommandLine) -> CommandLine:
    """What a terminal's proposal does: the values of ``.env`` are in the project's own service."""
    (command.directory / ".env").write_text(f"{_DATABASE}API_TOKEN=made-up-token-1\n")
    command.fw("migrate --all --service local.shop")
    return command


@pytest.mark.parametrize("line", ["get {}", "delete {}", "history {}", "get {} --version 1"])
def test_not_found_error_for_an_env_style_or_mistyped_name_suggests_the_stored_name(
    line: str, migrated: CommandLine
) -> None:
    for typed in ("DATABASE_PASSWORD", "database_password", "database-pasword"):
        done = migrated.fw(line.format(typed), "--service", "local.shop", status=3)
        assert "hint: did you mean database-password?" in done.err
    assert "did you mean" not in migrated.fw("restore api-token 9 --service local.shop", status=3).err
    assert "did you mean" not in migrated.fw(line.format("else"), "--service", "local.shop", status=3).err


def test_legacy_variable_name_maps_to_its_default_service_entry(command: CommandLine) -> None:
    command.fw("store-token", stdin="made-up")
    assert command.fw("get TIER_API_TOKEN").out == b"made-up\n"
    assert "did you mean tier-api-token?" in command.fw("delete TIER_API_TOKEN", status=3).err


@pytest.mark.long
def test_hint_suggests_the_service_of_the_folders_last_migration(migrated: CommandLine) -> None:
    for line in ("get api-token", "get-token", "get-db", "list", "delete api-token"):
        assert (
            "secrets are in another service; add `--service local.shop`"
            in migrated.fw(line, status=0 if line == "list" else 3).err
        )
    (migrated.directory / "other").mkdir()
    migrated.directory /= "other"
    assert "local.shop" not in migrated.fw("list").err


def test_get_db_reads_migrated_database_entries(migrated: CommandLine) -> None:
    url = b"postgresql://me:made-up@db:5432/shop\n"
    assert migrated.fw("get-db --url --service local.shop").out == url
    migrated.fw("store-db db.example 5432 me - shop --service local.shop", stdin="made-up")
    assert migrated.fw("get-db --url --service local.shop").out == url.replace(b"db:", b"db.example:")


@pytest.fixture
def project(migrated: CommandLine) -> CommandLine:
    (migrated.directory / "factorywager.toml").write_text(
        '[project]\nname = "shop"\nservice = "local.shop"\n[secrets.API_TOKEN]\n[secrets.PORT]\ndefault = "80"\n'
        '[secrets.HIDDEN]\ndeliver = "never"\n[secrets.ABSENT]\n[secrets.MAYBE]\nrequired = false\n'
    )
    return migrated


@pytest.mark.long
def test_get_resolves_variables_declared_in_the_manifest(project: CommandLine) -> None:
    for name in ("API_TOKEN", "api-token"):
        assert project.fw("get", name).out == b"made-up-token-1\n"
    assert project.fw("get PORT").out == b"80\n"
    assert project.fw("get ABSENT", env={"ABSENT": "of the environment"}).out == b"of the environment\n"
    assert '"source": "env ($ABSENT)"' in project.fw("get ABSENT --json", env={"ABSENT": "x"}).text
    assert "`fw setup ABSENT`" in project.fw("get ABSENT", status=3).err
    assert "`fw set MAYBE`" in project.fw("get MAYBE", status=3).err
    project.fw("get HIDDEN", status=3)
    project.fw("get UNKNOWN", status=3)


@pytest.mark.long
def test_set_history_restore_rotate_and_delete_accept_a_manifest_variable_name(project: CommandLine) -> None:
    assert "Stored API_TOKEN" in project.fw("set API_TOKEN", stdin="made-up-token-2").err
    shown = project.fw("run --only API_TOKEN -- printenv API_TOKEN", env={"ABSENT": "x"})
    assert shown.out == b"made-up-token-2\n"
    assert len(project.fw("history API_TOKEN").out.splitlines()) == 3
    assert b"changed" in project.fw("diff api-token").out
    project.fw("restore API_TOKEN 1")
    project.fw("rotate API_TOKEN --driver generated")
    assert "Deleted API_TOKEN" in project.fw("delete API_TOKEN").err


@pytest.mark.long
def test_commands_accept_fw_references_and_suggest_the_service_of_a_name_stored_elsewhere(
    migrated: CommandLine,
) -> None:
    """Files contain references, and messages contain qualified names."""
    for name in ("api-token", "API_TOKEN", "local.shop/api-token"):
        assert (
            "did you mean --service local.shop api-token?"
            in migrated.fw("get", name, "--service", "com.example.x", status=3).err
        )
    migrated.fw("set fw://com.example.y/api-token", stdin="made-up")
    assert "did you mean" not in migrated.fw("get api-token --service com.example.x", status=3).err  # there are two
    reference = "fw://local.shop/api-token"
    assert "Stored local.shop/api-token" in migrated.fw("set", reference, stdin="made-up-token-2").err
    assert len(migrated.fw("history", reference).out.splitlines()) == 3
    for other in (f"{reference}?version=1", reference.replace("//", "//memory@")):
        assert "a plain reference to a secret in this store" in migrated.fw("delete", other, status=2).err
    assert "Deleted local.shop/api-token" in migrated.fw("delete", reference.replace("//", "//vault@")).err
    migrated.fw("delete fw://com.factorywager.vault/key", status=2)
