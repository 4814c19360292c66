"""What `import` moves, writes and says."""

import os

import pytest

from harness.command_line import CommandLine
from harness.homes import build_home_variables
from migration.importing.workshop import (
    DJANGO,
    NEXT,
    OTHER,
    SECRET,
    commit,
    find_reference,
    import_files,
    read,
    read_lines,
    read_manifest,
    run_env,
    write,
)

pytestmark = pytest.mark.everyday

_SETTINGS = 'PORT=3000\nGREETING="Hi {{name}}" # shown on top\nOAUTH_CLIENT_SECRET=\nDATABASE_HOST=localhost\n'


def test_import_moves_only_secrets_and_writes_one_placeholder_and_declaration_for_each(command: CommandLine) -> None:
    files = {**NEXT, ".env": f"{_SETTINGS}AUTH_SECRET={SECRET}\n", ".env.test": "OAUTH_CLIENT_SECRET=123\n"}
    said = import_files(command, files)
    service = read_manifest(command)["project"]["service"]
    assert read_lines(command, ".env") == f"{_SETTINGS}# AUTH_SECRET=fw://{service}/auth-secret\n"
    assert read(command, "factorywager.toml").endswith("[secrets]\nAUTH_SECRET = {}\n")
    assert run_env(command) == {"AUTH_SECRET": SECRET, "DATABASE_HOST": "localhost", "PORT": "3000"}
    assert "fw run -- npm run dev\n" in said
    assert len(said.splitlines()) <= 11  # with the new vault, the placeholder, and the offer of a start hook


def test_get_db_builds_the_url_from_a_stored_password_and_settings_left_in_dotenv(command: CommandLine) -> None:
    settings = "DATABASE_HOST=db\nDATABASE_PORT=5432\nDATABASE_USER=me\nDATABASE_NAME=shop\n"
    import_files(command, {".env": f"{settings}DATABASE_PASSWORD={SECRET}\n"})
    assert read_lines(command, ".env").startswith(settings)
    assert command.fw("get-db --url").text == f"postgresql://me:{SECRET}@db:5432/shop\n"


def test_import_moves_a_secret_that_another_dotenv_file_sets_only_if_named_by_only_option(command: CommandLine) -> None:
    files = {**DJANGO, ".env": f"API_KEY={SECRET}\n", "staging.env": "API_KEY=1\n"}
    assert "`--only NAME`" in import_files(command, files, status=20)
    assert "now overrides staging.env" in import_files(command, {}, "--only", "API_KEY")
    assert run_env(command) == {"API_KEY": SECRET}


def test_import_writes_no_file_if_there_are_no_secrets(command: CommandLine) -> None:
    settings = _SETTINGS.replace("OAUTH_CLIENT_SECRET", "OAUTH_SCOPE")
    assert "Nothing was changed" in import_files(command, {".env": settings, ".env.example": "API_KEY=\n"})
    assert sorted(path.name for path in command.directory.iterdir()) == [".env", ".env.example"]
    assert command.fw("migrate --list --json").json()["migrations"] == []


def test_a_dry_run_changes_nothing(command: CommandLine) -> None:
    assert "nothing was changed. A real run would report:\nMoved 1 secret." in import_files(
        command, {".env": f"API_KEY={SECRET}\n"}, "--dry-run"
    )
    assert [path.name for path in command.directory.iterdir()] == [".env"]
    assert command.fw("list --all").out == b""


@pytest.mark.parametrize(("start", "newline"), [("\ufeff", "\n"), ("", "\r\n"), ("\ufeff", "\r\n")])
def test_a_file_saved_on_windows_keeps_its_bytes(start: str, newline: str, command: CommandLine) -> None:
    text = f"{start}API_KEY={SECRET}{newline}export DB_PASSWORD='{OTHER}' # ours{newline}PORT=1"
    import_files(command, {**NEXT, ".env": text, ".env.test": "DB_PASSWORD=test\n"})
    first, second, third = read_lines(command, ".env").split(newline)
    assert first.startswith(f"{start}# API_KEY=fw://") is True
    assert third == "PORT=1"
    variable = second.removeprefix("export DB_PASSWORD=${").removesuffix("} # ours")
    assert run_env(command) == {"API_KEY": SECRET, variable: OTHER, "PORT": "1"}
    command.fw("import --undo")
    assert read(command, ".env") == text


def test_the_value_of_env_local_is_stored_under_the_variable_s_name(command: CommandLine) -> None:
    import_files(command, {**NEXT, ".env": f"API_KEY={SECRET}\n", ".env.local": f"API_KEY={OTHER}\n"})
    assert command.fw("get API_KEY").text == f"{OTHER}\n"
    base, local = (find_reference(command, file, "API_KEY") for file in (".env", ".env.local"))
    assert run_env(command) == {base: SECRET, local: OTHER}


def test_importing_env_local_later_keeps_both_values_and_undo_restores_the_base_entry(command: CommandLine) -> None:
    import_files(command, {**NEXT, ".env": f"API_KEY={SECRET}\n"})
    before = read(command, ".env")
    import_files(command, {".env.local": f"API_KEY={OTHER}\n"})
    base, local = (find_reference(command, file, "API_KEY") for file in (".env", ".env.local"))
    assert run_env(command) == {base: SECRET, local: OTHER}
    command.fw("import --undo")
    assert (read(command, ".env"), command.fw("get API_KEY").text) == (before, f"{SECRET}\n")


@pytest.mark.external
def test_import_leaves_a_committed_default_in_dotenv_if_env_local_overrides_it(command: CommandLine) -> None:
    default = "DATABASE_URL=postgresql://app:dev-only-77@localhost/app\n"
    write(command, {**NEXT, ".env": default})
    commit(command, ".env")
    said = import_files(command, {".env.local": f"DATABASE_URL=postgresql://app:{SECRET}@db/app\n"})
    assert read(command, ".env") == default
    assert "warning" not in said


@pytest.mark.external
def test_import_advises_rotation_if_the_file_is_tracked_by_git(command: CommandLine) -> None:
    write(command, {".env": f"API_KEY={SECRET}\n"})
    commit(command, ".env")
    said = import_files(command, {}, ".env")
    assert ".env is tracked by git" in said
    assert "rotate them" in said


def test_second_import_appends_one_manifest_line_for_the_new_secret(command: CommandLine) -> None:
    import_files(command, {".env": f"API_KEY={SECRET}\n"})
    before = read(command, "factorywager.toml")
    import_files(command, {".env": f"{read(command, '.env')}MAIL_TOKEN={OTHER}\n"})
    assert read(command, "factorywager.toml") == f"{before}MAIL_TOKEN = {{}}\n"
    assert run_env(command) == {"API_KEY": SECRET, "MAIL_TOKEN": OTHER}


def test_add_writes_a_one_line_declaration_after_an_import(command: CommandLine) -> None:
    import_files(command, {".env": f"API_KEY={SECRET}\n"})
    line = command.fw("add MAIL_TOKEN --optional --json").json()["line"]
    assert read(command, "factorywager.toml").splitlines()[line - 1] == "MAIL_TOKEN = { required = false }"


def test_import_warns_if_a_setting_declared_by_init_overrides_a_profile_s_file(command: CommandLine) -> None:
    write(
        command,
        {**NEXT, ".env": f"API_KEY={SECRET}\nAPI_URL=http://localhost\n", ".env.production": "API_URL=http://a\n"},
    )
    command.fw("init")
    assert "overrides API_URL in .env.production" in import_files(command, {})


def test_import_overwrites_a_different_stored_value_only_with_force_flag(command: CommandLine) -> None:
    import_files(command, {".env": f"API_KEY={SECRET}\n"})
    assert "--force" in import_files(command, {".env": f"API_KEY={OTHER}\n"}, status=12)
    import_files(command, {}, "--force")
    assert run_env(command) == {"API_KEY": OTHER}


def test_secrets_declared_by_migrate_still_override_shell_variables_after_an_import(command: CommandLine) -> None:
    write(command, {".env": f"API_KEY={SECRET}\nPORT=3000\n"})
    command.fw("init")
    command.fw("migrate --replace")
    import_files(command, {".env": f"{read(command, '.env')}MAIL_TOKEN={OTHER}\n"})
    got = run_env(command, env={"API_KEY": "mine", "MAIL_TOKEN": "mine"})
    assert got == {"API_KEY": SECRET, "PORT": "3000", "MAIL_TOKEN": "mine"}


def test_import_of_env_example_stores_its_secrets_in_the_default_profile(command: CommandLine) -> None:
    import_files(command, {".env.example": f"API_KEY={SECRET}\n"}, ".env.example")
    assert run_env(command) == {"API_KEY": SECRET}


def test_the_files_of_two_modes_are_imported_together(command: CommandLine) -> None:
    files = {**NEXT, ".env": f"API_KEY={SECRET}\n", ".env.production": f"API_KEY={OTHER}\n"}
    import_files(command, files, ".env", ".env.production")
    usual, production = (find_reference(command, file, "API_KEY") for file in (".env", ".env.production"))
    assert run_env(command) == {usual: SECRET, production: OTHER}
    assert run_env(command, "--profile", "production")["API_KEY"] == OTHER


def test_import_suggests_importing_other_files_that_have_secrets(command: CommandLine) -> None:
    said = import_files(command, {".env": f"API_KEY={SECRET}\n", ".env.staging": f"MAIL_TOKEN={OTHER}\n"})
    assert "fw import .env.staging" in said


@pytest.mark.parametrize(
    ("files", "why"),
    [
        ({**DJANGO, "ci/.env": "API_KEY=1\n"}, f"also set in ci{os.sep}.env, and django-environ does not expand"),
        ({**NEXT, ".env": f"API_KEY=pa$word{SECRET}\n"}, "Next.js may alter the special characters"),
        ({"factorywager.toml": '[project]\nname = "shop"\n[secrets.API_KEY]\ntype = "int"\n'}, "would reject it"),
    ],
)
def test_import_leaves_a_secret_in_dotenv_if_the_apps_loader_could_not_receive_it(
    files: dict[str, str], why: str, command: CommandLine
) -> None:
    files = {".env": f"API_KEY={SECRET}\n", **files}
    said = import_files(command, files, status=20)
    assert "API_KEY stays in .env: " in said
    assert why in said
    assert read(command, ".env") == files[".env"]


def test_import_leaves_https_proxy_in_dotenv_because_fw_run_would_reject_it(command: CommandLine) -> None:
    text = f"HTTPS_PROXY=http://me:{OTHER}@proxy.test:3128\nAPI_KEY={SECRET}\n"
    assert "HTTPS_PROXY stays in .env" in import_files(command, {".env": text}, status=20)
    assert run_env(command) == {"API_KEY": SECRET}


def test_import_rolls_back_and_exits_with_12_if_fw_run_would_not_pass_the_secret(command: CommandLine) -> None:
    manifest = '[project]\nname = "shop"\n[sources.own]\nkind = "store"\nservice = "shop.own"\n'
    manifest += '[secrets.API_KEY]\nchain = ["own"]\n'
    said = import_files(command, {"factorywager.toml": manifest, ".env": f"API_KEY={SECRET}\n"}, status=12)
    assert "the import was undone" in said
    assert (read(command, ".env"), read(command, "factorywager.toml")) == (f"API_KEY={SECRET}\n", manifest)
    assert command.fw("list --all").out == b""


def test_import_json_lists_moved_and_remaining_variables(command: CommandLine) -> None:
    write(command, {".env": f"API_KEY={SECRET}\nMAIL_TOKEN={OTHER}\nPORT=1\n"})
    document = command.fw("import --json --except MAIL_TOKEN").json()
    assert [(each["variable"], each["outcome"]) for each in document["entries"]] == [("API_KEY", "migrated")]
    assert [(each["variable"], each["why"]) for each in document["left"]] == [
        ("MAIL_TOKEN", "--except"),
        ("PORT", "configuration"),
    ]
    assert (document["source"], document["files"][0]["outcome"]) == (".env", "replaced")


@pytest.mark.external
@pytest.mark.parametrize("in_git", [True, False])
def test_import_at_a_monorepo_root_gives_each_app_its_own_secrets(in_git: bool, command: CommandLine) -> None:
    files = {"package.json": '{"workspaces": ["apps/*"]}', ".env": f"API_KEY=root{SECRET}\n", **NEXT}
    for app, value in (("web", SECRET), ("api", OTHER)):
        files |= {f"apps/{app}/.env": f"API_KEY={value}\n", f"apps/{app}/package.json": NEXT["package.json"]}
    write(command, {**files, "tests/fixtures/.env": f"FIXTURE_TOKEN={OTHER}\n"})
    if in_git:
        commit(command, "package.json")
    import_files(command, {})
    assert read_manifest(command)["project"]["members"] == ["apps/api", "apps/web"]
    assert OTHER in read(command, "tests/fixtures/.env")
    root, web, api = (find_reference(command, f"{at}/.env", "API_KEY") for at in (".", "apps/web", "apps/api"))
    assert run_env(command) == {root: f"root{SECRET}", web: SECRET, api: OTHER}
    inner = CommandLine(command.directory / "apps/web")
    assert run_env(inner) == {root: f"root{SECRET}", web: SECRET}
    inner.fw("delete API_KEY")
    inner.fw("run -- true", status=3)  # and never the value of the root
    checked = command.fw("check", status=3)
    assert "apps/web: API_KEY is missing" in checked.err


def test_a_folder_of_unrelated_projects_is_not_a_monorepo(command: CommandLine) -> None:
    said = import_files(command, {"shop/.env": f"API_KEY={SECRET}\n", "shop/package.json": "{}"}, status=3)
    assert (r"`fw import 'shop\.env'`" if os.name == "nt" else "`fw import shop/.env`") in said


def test_import_run_in_the_home_directory_writes_the_manifest_beside_the_imported_file(command: CommandLine) -> None:
    write(command, {"code/notes/.env": f"API_KEY={SECRET}\n"})
    command.fw("import code/notes/.env", env=build_home_variables(command.directory))
    assert not (command.directory / "factorywager.toml").exists()
    assert "API_KEY" in read_manifest(command, "code/notes")["secrets"]
