"""A migration and the project's file: one service, no line that a program takes for a value, and the way back."""

import tempfile
from pathlib import Path

import pytest
from dotenv import dotenv_values

from factorywager.blocking import HybridConfig, SecretsManager
from factorywager.errors import NotFoundError
from harness.command_line import CommandLine
from harness.in_process import fw

_ENV = """\
# of the shop
export DATABASE_URL=postgres://app:made-up@db/shop  # main
PORT=3000
SESSION_SECRET='made-up
in two lines'
"""
_TOKEN = "ghp_MadeUpMadeUpMadeUpMadeUpMadeUp12AbCd"


@pytest.fixture
def shop(command: CommandLine) -> CommandLine:
    (command.directory / ".env").write_text(_ENV)
    return command


def _occupy(name: str, value: str = "of another folder") -> None:
    """Migrate another folder's value into the shared service, so that `migrate` gives the folder its own."""
    other = Path(tempfile.mkdtemp(dir=Path.home()))
    (other / ".env").write_text(f"OTHER={value}\n")
    CommandLine(other).fw("migrate --map", f"OTHER={name}")


def _file(command: CommandLine) -> str:
    return (command.directory / "factorywager.toml").read_text()


def test_init_and_migrate_produce_the_same_manifest_in_either_order(shop: CommandLine) -> None:
    env = shop.directory / ".env"
    made = []
    _occupy("database-url")
    for lines in (["init", "migrate --replace"], ["migrate --replace", "init"], ["migrate --declare"]):
        for line in lines:
            shop.fw(line)
        made.append(_file(shop))
        assert shop.fw("run -- printenv SESSION_SECRET").out == b"made-up\nin two lines\n"
        shop.fw("migrate --undo")
        assert env.read_text() == _ENV
        (shop.directory / "factorywager.toml").unlink(missing_ok=True)
    assert made[0] == made[1] == made[2]
    assert '[secrets.DATABASE_URL]\ntype = "url"' in made[0]


@pytest.mark.parametrize("form", ["plain", "crlf", "bom"])
def test_replace_turns_each_declared_secrets_dotenv_line_into_a_comment(form: str, shop: CommandLine) -> None:
    env = shop.directory / ".env"
    text = _ENV.removeprefix("# of the shop\n").encode()
    raw = {"plain": text, "crlf": text.replace(b"\n", b"\r\n"), "bom": b"\xef\xbb\xbf" + text}[form]
    env.write_bytes(raw)
    shop.fw("init")
    shop.fw("migrate --replace")
    service = f"local.{shop.directory.name}"
    assert env.read_text("utf-8-sig").splitlines() == [
        f"# export DATABASE_URL=fw://{service}/database-url  # main",
        "PORT=3000",
        f"# SESSION_SECRET=fw://{service}/session-secret",
    ]
    assert dotenv_values(env, encoding="utf-8-sig") == {"PORT": "3000"}
    shop.fw("migrate --undo")
    assert env.read_bytes() == raw


@pytest.mark.parametrize("end", ["\n", "\r\n"])
def test_import_does_not_activate_earlier_duplicate_lines(end: str, shop: CommandLine) -> None:
    env = shop.directory / ".env"
    raw = end.join(
        ["\ufeffA_TOKEN='made", "up", "one'", "PORT=3000", "export A_TOKEN=made-up-2", "A_TOKEN=made-up-3", ""]
    ).encode()
    env.write_bytes(raw)
    done = shop.fw("import", status=20)  # the earlier values stay
    assert "an earlier line for A_TOKEN stays in .env" in done.err
    assert dotenv_values(env, encoding="utf-8-sig") == {"PORT": "3000"}
    assert shop.fw("run -- printenv A_TOKEN").out == b"made-up-3\n"
    with env.open("ab") as file:
        file.write(b"LATER=1\n")
    shop.fw("import --undo")
    assert dotenv_values(env, encoding="utf-8-sig") == {"A_TOKEN": "made-up-3", "PORT": "3000", "LATER": "1"}


def test_undo_restores_the_manifest_unless_it_was_edited(shop: CommandLine) -> None:
    file = shop.directory / "factorywager.toml"
    shop.fw("migrate --declare")
    with (shop.directory / ".env").open("a") as env:
        env.write(f"GITHUB_TOKEN={_TOKEN}\n")
    before = _file(shop)
    shop.fw("migrate --declare")
    assert "[secrets.GITHUB_TOKEN]" in _file(shop)
    assert b"factorywager.toml  restored" in shop.fw("migrate --undo").out
    assert _file(shop) == before
    (shop.directory / ".env").write_text(
        shop.directory.joinpath(".env").read_text().replace(f"GITHUB_TOKEN={_TOKEN}\n", "")
    )
    file.write_text(f"{before}# mine\n")
    done = shop.fw("migrate --undo")
    assert b"factorywager.toml  kept" in done.out
    assert "Kept factorywager.toml: it was edited after the migration" in done.err
    assert (shop.directory / ".env").read_text() == _ENV


@pytest.mark.external
def test_migrate_gives_a_folder_without_a_manifest_its_own_service_on_a_name_conflict(shop: CommandLine) -> None:
    _occupy("database-url")
    shop.fw("migrate --secrets")
    assert shop.fw("get database-url").out == b"postgres://app:made-up@db/shop\n"
    assert "Stored local." in shop.fw("set other", stdin="x").err
    shop.fw("migrate --forget")
    shop.fw("get database-url")
    shop.fw("migrate --secrets")
    inner = shop.directory / "src"
    inner.mkdir()
    assert shop.shell("cd src && factorywager get database-url").out == b"postgres://app:made-up@db/shop\n"


def test_undo_returns_the_folder_to_the_shared_service(shop: CommandLine) -> None:
    _occupy("database-url")
    shop.fw("migrate --secrets")
    shop.fw("migrate --undo")
    assert "Stored com.factorywager.cli/other" in shop.fw("set other", stdin="x").err


@pytest.mark.parametrize("shared", ["made-up", "of another folder"])
def test_library_finds_migrated_secrets_without_an_explicit_service(
    shared: str, monkeypatch: pytest.MonkeyPatch, own_environment: None, tmp_path: Path
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    (tmp_path / ".env").write_text(
        "TIER_API_TOKEN=made-up\nDATABASE_HOST=db\nDATABASE_USER=me\nDATABASE_PASSWORD=x\nDATABASE_NAME=shop\n"
        "DATABASE_PORT=5432\nOTHER_TOKEN=made-up\n"
    )
    _occupy("other-token", shared)
    fw("migrate --secrets --quiet")
    config = HybridConfig()
    assert (config.get_api_token(), config.get_database_url()) == ("made-up", "postgresql://me:x@db:5432/shop")
    assert SecretsManager().retrieve_securely("tier-api-token") == "made-up"
    assert SecretsManager().retrieve_securely("no-such") is None
    fw("set leads-nowhere fw://com.example.other/gone --quiet")
    with pytest.raises(NotFoundError, match="other/gone"):
        config.resolve("leads-nowhere")


@pytest.mark.external
@pytest.mark.parametrize("service", [None, "local.shop"])
def test_a_database_url_includes_the_settings_that_import_left(
    service: str | None, monkeypatch: pytest.MonkeyPatch, own_environment: None, tmp_path: Path
) -> None:
    (tmp_path / "shop").mkdir()
    monkeypatch.chdir(tmp_path / "shop")
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    Path(".env").write_text(
        "DATABASE_HOST=db\nDATABASE_PORT=5432\nDATABASE_USER=me\nDATABASE_PASSWORD=pw8Rc3bY04kLm\nDATABASE_NAME=shop\n"
    )
    fw("import --yes --quiet")
    assert HybridConfig(service=service).get_database_url() == "postgresql://me:pw8Rc3bY04kLm@db:5432/shop"
    assert HybridConfig().resolve("db-host") == "db"
    with pytest.raises(NotFoundError, match="5 values are missing"):
        HybridConfig(service="com.example.other").get_database_url()
    monkeypatch.setenv("DATABASE_HOST", "ci")
    assert HybridConfig(service=service).get_database_url() == "postgresql://me:pw8Rc3bY04kLm@ci:5432/shop"


@pytest.fixture
def migrated_then_imported(monkeypatch: pytest.MonkeyPatch, own_environment: None, tmp_path: Path) -> None:
    """The shared service has an old login, and the project has the current one."""
    (tmp_path / "shop").mkdir()
    monkeypatch.chdir(tmp_path / "shop")
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    Path(".env").write_text("DATABASE_HOST=old\nDATABASE_USER=me\nDATABASE_PASSWORD=old8Rc3bY04kLm\n")
    fw("migrate --quiet")
    Path(".env").write_text("DATABASE_HOST=new\nDATABASE_PASSWORD=new8Rc3bY04kLm\nSTRIPE_KEY=sk_test_8Hq2Zx9LmadeUp\n")
    fw("import --yes --quiet")


@pytest.mark.external
def test_every_form_of_resolve_prefers_the_project(migrated_then_imported: None) -> None:
    expected = {
        "db-host": "new",
        "db-password": "new8Rc3bY04kLm",
        "db-user": "me",  # the project has none
        "stripe-key": "sk_test_8Hq2Zx9LmadeUp",
    }
    with HybridConfig() as config:
        assert {name: config.resolve(name) for name in expected} == expected
        assert {name: config.resolve(name, default="fallback") for name in expected} == expected
        assert config.resolve_many(list(expected)) == expected
        assert config.resolve("no-such", default="fallback") == "fallback"


@pytest.mark.external
def test_store_db_says_that_run_keeps_the_imported_password(migrated_then_imported: None) -> None:
    line = "store-db localhost 5432 me made-up shop"
    assert "run `fw set DATABASE_PASSWORD`" in fw(line).err
    assert "fw run" not in fw(f"{line} --service com.factorywager.cli").err


def test_projects_with_non_latin_names_get_different_services(command: CommandLine) -> None:
    found = {}
    for name in ("日本語", "中文", "Проект 2", "Bücher"):
        folder = command.directory / name
        folder.mkdir()
        (folder / ".env").write_text(f"API_TOKEN={_TOKEN}\n")
        here = CommandLine(folder)
        here.fw("import")
        (listed,) = here.fw("list --json").json()
        found[name] = listed["service"]
    assert found["Bücher"] == "local.b-cher"
    assert len(set(found.values())) == 4
    assert all(service.startswith("local.") for service in found.values())


def test_two_projects_with_one_name_have_entries_of_their_own(command: CommandLine) -> None:
    """As the starters of frameworks name them: ``app``."""
    homes = [command.directory / name for name in ("shop", "blog", "inner/blog")]
    for number, folder in enumerate(homes):
        folder.mkdir(parents=True)
        (folder / "package.json").write_text('{"name": "app"}')
        (folder / ".env").write_text(f"API_TOKEN=made-up-token-{number}\n")
        CommandLine(folder).fw("import")
    for number, folder in enumerate(homes):
        here = CommandLine(folder)
        assert here.fw("run -- printenv API_TOKEN").text == f"made-up-token-{number}\n"
        here.fw("import --undo")
        here.fw("import")
    listed = command.fw("list --all --json").json()
    assert {each["service"] for each in listed} == {"local.app", "local.blog", "local.blog-2"}


@pytest.mark.external
def test_the_work_trees_of_a_repository_share_its_entries(command: CommandLine) -> None:
    for line in ("init -q app", "-C app commit -q --allow-empty -m a", "-C app worktree add -q ../other"):
        command.git(line)
    _occupy("api-token")
    for name in ("app", "other"):
        folder = command.directory / name
        (folder / "package.json").write_text('{"name": "app"}')
        (folder / ".env").write_text("API_TOKEN=made-up-token\n")
        CommandLine(folder).fw("migrate --secrets")
    listed = command.fw("list --all --json").json()
    assert sorted(each["service"] for each in listed) == ["com.factorywager.cli", "local.app"]


def test_fw_run_passes_a_newly_imported_secret_and_older_shared_service_references(command: CommandLine) -> None:
    """An earlier version has moved the first ones into the service that all projects shared then."""
    command.fw("set a-token --service com.factorywager.cli", stdin="made-up-a")
    (command.directory / ".env").write_text(f"A_TOKEN=fw://com.factorywager.cli/a-token\nNEW_TOKEN={_TOKEN}\n")
    command.fw("import")
    assert command.fw("run -- sh -c", "echo $A_TOKEN $NEW_TOKEN").text == f"made-up-a {_TOKEN}\n"


def test_undoing_one_of_two_migrations_keeps_the_folders_service_selected(command: CommandLine) -> None:
    """Also below another project, whose file does not count in a repository of its own."""
    (command.directory / "factorywager.toml").write_text('[project]\nname = "outer"\n')
    (command.directory / "inner/.git").mkdir(parents=True)
    inner = CommandLine(command.directory / "inner")
    _occupy("one-token")
    for file, name in ((".env", "ONE_TOKEN"), (".env.local", "TWO_TOKEN")):
        (inner.directory / file).write_text(f"{name}={_TOKEN}\n")
        inner.fw("migrate --secrets", file)
    _, first, _ = inner.fw("migrate --list --json").json()["migrations"]
    inner.fw("migrate --undo --run", first["run"])
    assert inner.fw("get two-token").text == f"{_TOKEN}\n"
    assert "Stored local.inner/" in inner.fw("set THREE_TOKEN", stdin="x").err


def test_get_works_in_a_subfolder_with_a_255_character_name(shop: CommandLine) -> None:
    _occupy("database-url")
    shop.fw("migrate --secrets")
    inner = shop.directory / ("x" * 255)
    inner.mkdir()
    CommandLine(inner).fw("get database-url")
