"""`import --undo --all` removes an entry only once a file has its value, and leaves no value readable by others."""

from __future__ import annotations

import json
import os
import stat
import sys
from contextlib import closing
from unittest.mock import patch

import pytest

from factorywager.errors import AccessDeniedError, CanceledError, ConflictError, NotFoundError
from factorywager.migration import drafts
from factorywager.migration.leaving import cleanup
from factorywager.migration.leaving.originals import ImportedFile
from factorywager.migration.write_back import WriteBack
from factorywager.model.settings import Settings
from factorywager.operations import Operations
from factorywager.project.start_hooks.python_hooks import PythonHook, list_python_hooks, write_record
from factorywager.stores.vault.store import VaultStore
from harness import protection

from .in_process import SERVICE
from .workshop import NEXT, OTHER, SECRET, commit, read, read_manifest, write

pytestmark = pytest.mark.external

LEAVE = "import --undo --all"
MIGRATE = f"migrate --secrets --service {SERVICE}"
ENV = f"API_TOKEN='{SECRET}'\nPORT=80\n"
PROFILES = {".env": ENV, ".env.production": f"API_TOKEN={OTHER}\n"}
CONFIG = f'{{"password": "{SECRET}"}}\n'
MANIFEST = f'[project]\nname = "shop"\nservice = "{SERVICE}"\n'


def list_remaining(document):
    return [(each["file"], each["name"]) for each in document["remaining"]]


def test_a_dry_run_changes_nothing_and_predicts_the_outcome(shop):
    shop.import_files(PROFILES, "import .env .env.production")
    before = shop.read_files(), shop.read_store()
    planned = shop.read_json(f"{LEAVE} --dry-run")
    assert (shop.read_files(), shop.read_store()) == before
    assert shop.read_json(LEAVE)["undone"] == planned["undone"]
    assert "kept" not in [each["outcome"] for each in planned["undone"]]
    assert (shop.read_files(), shop.read_store()) == (PROFILES, {})
    shop.fw("import --undo", NotFoundError.exit_status)  # the records are gone, with their copies of the files


@pytest.mark.parametrize("failing", PROFILES)
def test_undo_all_removes_no_entry_until_every_file_is_written(shop, failing):
    shop.import_files(PROFILES, "import .env .env.production")
    stored = shop.read_store()
    output = shop.interrupt(LEAVE, at=failing)
    assert shop.read_store() == stored
    assert SECRET not in read(shop, ".env")  # it comes last, since its line would hide a profile's value
    assert ("Stopped" in output) == (failing == ".env")
    shop.fw(LEAVE)
    assert shop.read_files() == PROFILES


def test_no_file_is_written_if_one_cannot_be(shop):
    shop.import_files(PROFILES, "import .env .env.production")
    (shop.directory / "second name").hardlink_to(shop.directory / ".env")
    before = shop.read_files()
    shop.fw(LEAVE, ConflictError.exit_status)
    assert shop.read_files() == before


@pytest.mark.posix("file modes")
@pytest.mark.parametrize(("tracked", "mode"), [(".env", 0o600), ("factorywager.toml", 0o644)])
def test_only_a_tracked_file_is_made_private_for_its_plaintext(shop, tracked, mode):
    file = shop.directory / ".env"
    file.write_text(f"API_KEY={SECRET}\n")
    file.chmod(0o644)
    shop.fw("import")
    commit(shop, tracked)
    shop.fw("import --undo --all")
    assert (file.read_text(), file.stat().st_mode & 0o777) == (f"API_KEY={SECRET}\n", mode)


def test_the_plaintext_draft_of_a_killed_attempt_is_removed(shop, monkeypatch):
    shop.import_files({".env": ENV})
    with monkeypatch.context() as patch:
        patch.setattr(drafts.FileDraft, "swap", lambda *_: 1 / 0)
        shop.fw(LEAVE, 70)
    write(shop, {".env": ENV})
    before = shop.read_files()
    shop.fw(f"{LEAVE} --dry-run")
    assert (shop.read_files(), sum(SECRET in text for text in before.values())) == (before, 2)
    shop.fw(LEAVE)
    assert shop.read_files() == {".env": ENV}


def test_a_value_that_is_set_while_the_files_are_written_stays(shop, monkeypatch):
    shop.import_files({".env": ENV})
    write_file = WriteBack.write
    monkeypatch.setattr(WriteBack, "write", lambda plan: (write_file(plan), shop.store("api-token", OTHER)))
    shop.fw(LEAVE)
    assert shop.read_store() == {"api-token": OTHER}


def test_an_entry_that_the_import_overwrote_keeps_its_current_value(shop):
    shop.store("api-token", OTHER)
    shop.import_files({".env": ENV}, "import --force")
    assert [each["outcome"] for each in shop.read_json(LEAVE)["undone"] if each["what"] == "entry"] == ["kept"]
    assert (read(shop, ".env"), shop.read_store()) == (ENV, {"api-token": SECRET})


@pytest.mark.parametrize(
    ("name", "treatment", "text", "is_only_copy"),
    [
        (".env", "--keep", ENV, False),
        (".env", "--keep", f"{ENV}HOST=db\n", False),
        (".env", "--keep", "PORT=80\n", True),
        (".env", "--keep", None, True),
        (".env", "--blank", f"API_TOKEN={OTHER}\n", True),
        (".env", "--replace", "API_TOKEN=\n", True),
        (".env", "--replace", f"RENAMED={SECRET}\n", False),
        ("config.json", "--keep", CONFIG, False),
        ("config.json", "--replace", "{}", True),
        ("config.json", "--replace", "{ damaged", True),
    ],
)
def test_an_entry_stays_if_no_file_has_its_value(shop, name, treatment, text, is_only_copy):
    shop.import_files({name: ENV if name == ".env" else CONFIG}, f"{MIGRATE} {treatment} {name}")
    (shop.directory / name).unlink()
    files = {} if text is None else {name: text}
    write(shop, files)
    document = shop.read_json(LEAVE)
    assert (shop.read_files(), list(shop.read_store().values())) == (files, [SECRET] * is_only_copy)
    assert len(document["remaining"]) == is_only_copy
    assert [each["outcome"] for each in document["undone"]][-1] == ("kept" if is_only_copy else "removed")


def test_a_changed_entry_is_reported_if_its_file_was_never_rewritten(shop):
    shop.import_files({".env": ENV}, MIGRATE)
    shop.store("api-token", OTHER)
    assert list_remaining(shop.read_json(LEAVE)) == [(None, "api-token")]


def test_an_entry_stays_if_its_loader_cannot_read_the_value(shop):
    shop.import_files({".env": f'API_TOKEN="{SECRET}\\nsecond line"\n'}, f"{MIGRATE} --replace")
    shop.append(".env", "PORT=80\n")
    write(shop, {"factorywager.toml": f'{MANIFEST}[dotenv]\nfiles = [".env"]\nloaders = ["docker-env-file"]\n'})
    assert list_remaining(shop.read_json(LEAVE, 20)) == [(".env", "API_TOKEN")]
    assert shop.read_store() == {"api-token": f"{SECRET}\nsecond line"}


def test_the_entry_and_the_manifest_stay_if_a_line_cannot_be_added(shop):
    shop.import_files({".env": ENV})
    write(shop, {".env": "PORT=80\n# \0\n"})
    before = shop.read_files()
    document = shop.read_json(LEAVE, 20)
    assert (shop.read_files(), shop.read_store()) == (before, {"api-token": SECRET})
    assert list_remaining(document) == [(".env", "API_TOKEN")]
    assert {each["outcome"] for each in document["undone"]} == {"kept"}


def import_monorepo(shop):
    files = {f"{folder}.env": f"API_TOKEN={SECRET}{len(folder)}\n" for folder in ("", "apps/db/", "apps/web/")}
    write(shop, {"package.json": '{"workspaces": ["apps/*"]}', ".git/HEAD": ""})
    shop.import_files(files | {"apps/db/package.json": "{}", "apps/web/package.json": "{}"})
    return files


def test_the_files_of_the_apps_are_written_before_the_shared_one(shop):
    import_monorepo(shop)
    shop.interrupt(LEAVE, at="apps/db/.env")
    assert SECRET not in read(shop, ".env")


def test_an_app_s_entry_that_is_in_no_file_is_reported_as_remaining(shop):
    import_monorepo(shop)
    shop.store("extra", OTHER, read_manifest(shop, "apps/web")["project"]["service"])
    assert list_remaining(shop.read_json(LEAVE)) == [(None, "extra")]


def test_all_manifests_stay_if_one_was_edited(shop):
    files = import_monorepo(shop)
    shop.append("apps/web/factorywager.toml", "# edited\n")
    before = shop.read_files()
    shop.fw(LEAVE)
    assert shop.read_files() == before | files


@pytest.mark.parametrize("entry", ["extra", "production/extra"])
def test_deleting_is_not_advised_while_an_entry_is_in_no_file(shop, entry):
    shop.import_files(PROFILES, "import .env .env.production")
    shop.store(entry, f"{SECRET}2")
    output = shop.fw(LEAVE)
    assert "extra" in output
    assert "fw delete" not in output


@pytest.mark.parametrize("is_changed", [False, True])
def test_an_entry_that_stays_although_a_file_has_it_is_mentioned(shop, is_changed):
    shop.import_files({".env": ENV})
    if is_changed:
        shop.store("api-token", OTHER)
    assert ("fw delete" in shop.fw(LEAVE)) == is_changed


@pytest.mark.parametrize("line", ["import --undo", LEAVE])
def test_the_service_of_all_projects_is_not_listed_as_this_ones(shop, line):
    shared = Settings.current().service
    shop.store("extra", OTHER, shared)
    shop.import_files({".env": ENV, "factorywager.toml": MANIFEST.replace(SERVICE, shared)})
    assert shop.read_json(line)["remaining"] == []


@pytest.mark.parametrize("line", ["import --undo", LEAVE])
def test_a_store_that_cannot_list_its_entries_gets_a_warning(shop, monkeypatch, line):
    def deny(*_):
        raise AccessDeniedError("not allowed")

    shop.import_files({".env": ENV})
    monkeypatch.setattr(Operations, "list", deny)
    assert f"check {SERVICE}" in shop.fw(line)
    assert read(shop, ".env") == ENV


def test_a_file_that_is_gone_is_no_error_once_its_secrets_are_deleted(shop):
    shop.import_files({".env": ENV})
    (shop.directory / ".env").unlink()
    shop.store("api-token", None)
    assert (shop.read_json(LEAVE)["remaining"], shop.read_files()) == ([], {})


def test_force_keeps_the_entries_of_a_folder_that_is_gone(shop):
    shop.import_files({"factorywager.toml": MANIFEST, "old/config.json": CONFIG}, "import --yes old/config.json")
    (shop.directory / "old").rename(shop.directory.with_name("elsewhere"))
    shop.fw(f"{LEAVE} --force", ConflictError.exit_status)
    assert list(shop.read_store().values()) == [SECRET]


def test_force_starts_from_the_file_of_the_latest_import(shop):
    (shop.directory / ".env").touch(0o600)
    shop.import_files({".env": ENV})
    (shop.directory / ".env").chmod(0o644)
    shop.append(".env", added := f"HOST=db\nMAIL_TOKEN={OTHER}\n")
    shop.fw("import")
    shop.append(".env", "DISCARDED=1\n")
    shop.fw(f"{LEAVE} --force")
    assert read(shop, ".env") == ENV + added
    assert stat.S_IMODE((shop.directory / ".env").stat().st_mode) == 0o600  # as before the first import


def test_force_rebuilds_a_file_that_migrate_has_changed(shop):
    shop.import_files({"kept.env": f"MAIL_TOKEN={OTHER}\n"}, f"{MIGRATE} --keep kept.env")
    shop.import_files({".env": ENV}, f"{MIGRATE} --replace .env")
    (shop.directory / ".env").unlink()
    shop.fw(f"{LEAVE} --force")
    assert shop.read_files() == {".env": ENV, "kept.env": f"MAIL_TOKEN={OTHER}\n"}


@pytest.mark.parametrize(
    ("before", "now", "is_tracked", "expected"),
    [
        (0o600, 0o644, False, 0o600),
        (0o644, 0o644, False, 0o644),
        (0o644, 0o644, True, 0o600),
        (0o644, None, True, 0o600),
        (None, 0o644, True, 0o600),
    ],
    ids=["was private", "was public", "tracked", "tracked and deleted", "tracked, without a record"],
)
def test_a_restored_file_is_not_readable_by_more_users(shop, before, now, is_tracked, expected):
    file = shop.directory / ".env"
    file.write_text(ENV)
    file.chmod(before or 0o644)
    shop.fw("import")
    if before is None:
        shop.fw("migrate --forget")
    if is_tracked:
        commit(shop, ".env")
    if now is None:
        file.unlink()
    else:
        file.chmod(now)
    shop.fw(f"{LEAVE} --force")
    assert SECRET in file.read_text()
    assert stat.S_IMODE(file.stat().st_mode) == expected


@pytest.mark.parametrize("treatment", ["--replace", "--blank"])
@pytest.mark.parametrize("is_edited", [False, True])
def test_a_config_file_gets_its_value_back_and_keeps_its_edits(shop, treatment, is_edited):
    text, edit = f"db:\n  password: '{SECRET}'\n", "port: 80\n" * is_edited
    shop.import_files({"config.yaml": text}, f"{MIGRATE} {treatment} config.yaml")
    shop.append("config.yaml", edit)
    shop.fw(LEAVE)
    restored = read(shop, "config.yaml")
    assert SECRET in restored
    assert restored.endswith(edit or text) is True
    assert shop.read_store() == {}


@pytest.mark.parametrize("is_damaged", [False, True])
def test_undo_all_reports_a_blanked_config_file_that_it_cannot_restore(shop, is_damaged):
    shop.import_files({"config.json": CONFIG}, f"{MIGRATE} --blank config.json")
    if is_damaged:
        write(shop, {"config.json": "{ damaged"})
    else:
        shop.store("password", OTHER)
    before = shop.read_files(), shop.read_store()
    assert ("config.json", "password") in list_remaining(shop.read_json(LEAVE, 20))
    assert (shop.read_files(), shop.read_store()) == before


def test_no_entry_remains_once_a_config_file_has_the_current_values(shop):
    shop.import_files(
        {"config.json": json.dumps({"password": SECRET, "token": SECRET})}, f"{MIGRATE} --replace config.json"
    )
    shop.store("password", OTHER)
    assert shop.read_json(LEAVE)["remaining"] == []
    assert json.loads(read(shop, "config.json")) == {"password": OTHER, "token": SECRET}


def test_each_blanked_line_gets_the_current_value_of_its_own_entry(shop):
    for name in "ab":
        shop.import_files({f"{name}.env": ENV}, f"migrate --secrets --blank --service {name} {name}.env")
        shop.store("api-token", OTHER + name, name)
    shop.fw(LEAVE)
    assert shop.read_files() == {f"{name}.env": f"API_TOKEN={OTHER}{name}\nPORT=80\n" for name in "ab"}


@pytest.mark.parametrize("value", [SECRET, OTHER])
def test_a_line_that_a_later_import_only_relinked_gets_its_value(shop, value):
    shop.import_files({**NEXT, ".env": f"API_TOKEN='{SECRET}'\n"})
    shop.append(".env", added := f"MAIL_TOKEN='{SECRET}2'\n")
    shop.import_files({".env.test": "API_TOKEN=test\n"})
    shop.store("api-token", value)
    shop.fw(LEAVE)
    assert read(shop, ".env") == (f"API_TOKEN='{SECRET}'\n" if value == SECRET else f"API_TOKEN={OTHER}\n") + added


def test_a_reference_gets_its_value_although_the_manifest_is_gone(shop):
    shop.import_files({**NEXT, ".env": ENV, ".env.test": "API_TOKEN=test\n"})
    (shop.directory / "factorywager.toml").unlink()
    shop.fw(LEAVE)
    assert read(shop, ".env") == ENV


def test_a_recorded_line_gets_its_value_from_any_service(shop):
    shop.import_files({".env": ENV}, "migrate --secrets --replace --service other")
    write(shop, {"factorywager.toml": MANIFEST})
    shop.fw(LEAVE)
    assert read(shop, ".env") == ENV


def test_a_disabled_line_beside_a_typed_one_gets_no_value(shop):
    shop.import_files({".env": ENV})
    write(shop, {".env": f"# # API_TOKEN=fw://{SERVICE}/api-token\nAPI_TOKEN={OTHER}\nPORT=80\n"})
    shop.fw(LEAVE)
    assert SECRET not in read(shop, ".env")
    assert shop.read_store() == {"api-token": SECRET}


def test_an_edited_mcp_file_gets_its_servers_back(shop, monkeypatch):
    monkeypatch.setenv("PATH", os.path.dirname(sys.executable), prepend=os.pathsep)  # for `fw`
    config = {"mcpServers": {"github": {"command": "npx", "args": ["server"], "env": {"API_TOKEN": SECRET}}}}
    shop.import_files({".mcp.json": json.dumps(config)}, "import .mcp.json")
    write(shop, {".mcp.json": json.dumps(json.loads(read(shop, ".mcp.json")) | {"edited": 1})})
    shop.fw(LEAVE)
    assert (json.loads(read(shop, ".mcp.json")), shop.read_store()) == (config | {"edited": 1}, {})


def test_the_record_of_a_file_does_not_show_its_plaintext():
    assert SECRET not in repr(ImportedFile("run", ".env", None, None, ENV.encode(), ENV.encode(), frozenset()))


def test_a_line_that_was_blanked_twice_gets_the_later_value(shop):
    for service, value in (("a", OTHER), ("b", SECRET)):
        shop.import_files({".env": ENV.replace(SECRET, value)}, f"migrate --secrets --blank --service {service}")
    shop.fw(LEAVE)
    assert read(shop, ".env").replace("'", "") == ENV.replace("'", "")


def test_a_disabled_line_that_was_imported_twice_gets_the_later_value(shop):
    shop.import_files({".env": ENV.replace(SECRET, OTHER)})
    shop.import_files({".env": ENV, "factorywager.toml": f'{MANIFEST}[secrets]\nAPI_TOKEN = {{ name = "new" }}\n'})
    write(shop, {".env": read(shop, ".env").replace("# API_TOKEN", "# # API_TOKEN")})
    shop.fw(LEAVE)
    assert read(shop, ".env") == f"# {ENV}"


def test_a_moved_project_is_found_again_after_a_failed_cleanup(shop):
    shop.import_files({".env": ENV})
    shop.directory = shop.directory.rename(shop.directory.with_name("moved"))
    with patch.object(cleanup, "undo_entries", side_effect=AccessDeniedError("the store is locked")):
        shop.fw(LEAVE, AccessDeniedError.exit_status)
    shop.fw(LEAVE)
    assert (shop.read_files(), shop.read_store()) == ({".env": ENV}, {})


def test_a_python_hook_is_turned_off_although_nothing_else_is_left(shop):
    write(shop, {".env": ENV, "factorywager.toml": f'{MANIFEST}[dotenv]\nfiles = [".env"]\n'})
    root, environment = str(shop.directory), str(shop.directory / ".venv")
    write_record(PythonHook(environment, environment, "fw", (root,)))
    shop.fw(LEAVE)
    assert list_python_hooks(root) == []


def test_a_line_gets_another_service_s_value_only_after_allow(shop):
    line = "# KEY=fw://other/key\n"
    write(shop, {".env": line, "factorywager.toml": MANIFEST})
    shop.store("key", SECRET, "other")
    shop.fw(LEAVE, 20)
    assert read(shop, ".env") == line
    shop.fw("allow")
    shop.fw(LEAVE)
    assert read(shop, ".env") == f"KEY={SECRET}\n"


@pytest.fixture
def unlock(shop):
    """The mock of the prompt for a protected ``api-token``, which has `OTHER`."""
    shop.store("api-token", OTHER)
    with closing(VaultStore()) as store:
        protection.protect(store, SERVICE, "api-token", OTHER)
    with patch("factorywager.middleware.protection.key_prompt.prompt_for_key") as prompt:
        prompt.side_effect = lambda record, *_, **__: protection.make_unlocker().ask(record, ())
        yield prompt


def test_undo_all_changes_nothing_if_a_protected_value_stays_locked(shop, unlock):
    shop.import_files({".env": ENV}, "import --force")
    before = shop.read_files()
    unlock.side_effect = CanceledError("canceled")
    shop.fw(LEAVE, CanceledError.exit_status)
    assert shop.read_files() == before


def test_importing_again_restores_an_overwritten_protected_value(shop, unlock):
    write(shop, {".env": ENV, ".env.local": f"MAIL_TOKEN={SECRET}2\n"})
    shop.interrupt("import --force", at=".env.local")
    shop.fw("import .env .env.local --except API_TOKEN")
    with closing(VaultStore()) as store:
        assert protection.reveal(store, SERVICE, "api-token") == OTHER
