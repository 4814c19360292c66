"""Saying that a variable is not a secret: `import --except`, `import --undo --only`, and what honors them."""

import itertools
import shutil
from contextlib import closing

import pytest

from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.records.pushes import PushedSecret, PushRecord, PushRecords, PushTarget
from harness.colleagues import Colleague
from harness.command_line import CommandLine

from .workshop import NEXT, OTHER, SECRET, commit, import_files, read, read_manifest, run_env, write

MAP = "pub3Nw8Hs3Jc6VbQ1d"
FILES = {
    ".env": f"API_KEY={SECRET}\nMAP_TOKEN={MAP}\n",
    ".env.production": f"API_KEY={OTHER}\nMAP_TOKEN={MAP}2\n",
}
SETTING = {"secret": False, "required": False}
KEEP = ("--undo", "--only", "MAP_TOKEN")


def list_names(command: CommandLine, *options: str) -> list[str]:
    return [each["name"] for each in command.fw("list --json", *options).json() if each["store"] != "dotenv"]


def read_all(command: CommandLine) -> list[object]:
    return [*(read(command, name) for name in (*FILES, "factorywager.toml")), list_names(command)]


def check_is_left_alone(command: CommandLine) -> None:
    import_files(command, {}, *FILES)
    assert f"MAP_TOKEN={MAP}\n" in read(command, ".env")
    assert f"={MAP}2\n" in read(command, ".env.production")
    for words in ("check", "status", "setup", "run -- true", "run --profile production -- true"):
        done = command.fw(words)
        assert "MAP_TOKEN" not in done.err, words
        assert "plaintext" not in done.text, words


@pytest.mark.long
@pytest.mark.smoke
@pytest.mark.parametrize("project", [{}, NEXT], ids=["no loader", "Next.js"])
def test_undo_with_only_option_restores_the_value_to_all_files_and_marks_it_not_secret(command, project):
    import_files(command, FILES | project, *FILES)
    assert "back to .env, .env.production" in import_files(command, {}, *KEEP)
    assert list_names(command) == list_names(command, "--profile", "production") == ["api-key"]
    assert read_manifest(command)["secrets"]["MAP_TOKEN"] == SETTING
    check_is_left_alone(command)
    assert run_env(command, "--profile", "production")["MAP_TOKEN"] == f"{MAP}2"
    assert run_env(command).get("MAP_TOKEN", MAP if project else None) == MAP


@pytest.mark.long
@pytest.mark.smoke
@pytest.mark.parametrize("way", ["with the import", "later", "add --public"])
def test_a_variable_marked_not_secret_stays_in_its_file_and_is_delivered(command, way):
    if way != "with the import":
        import_files(command, {".env": f"API_KEY={SECRET}\n"})
        write(command, {".env": f"{read(command, '.env')}MAP_TOKEN={MAP}\n"})
    if way == "add --public":
        command.fw("project add MAP_TOKEN --public")
    else:
        import_files(command, FILES if way == "with the import" else {}, "--except", "MAP_TOKEN")
    write(command, {".env.production": FILES[".env.production"]})
    check_is_left_alone(command)
    assert run_env(command)["MAP_TOKEN"] == MAP


def test_repeating_import_with_except_option_is_a_no_op_and_one_undo_reverts_it(command):
    import_files(command, FILES, "--except", "MAP_TOKEN")
    done = command.fw("import --except MAP_TOKEN --json")
    document = done.json()
    assert (document["entries"], [each["why"] for each in document["left"]]) == ([], ["--except"])
    import_files(command, {}, "--undo")
    assert not (command.directory / "factorywager.toml").exists()


def test_import_with_except_option_does_not_mark_a_declared_secret_as_not_secret(command):
    import_files(command, FILES)
    import_files(command, {}, ".env.production", "--except", "API_KEY")
    assert read(command, "factorywager.toml").count("API_KEY") == 1


@pytest.mark.external
def test_value_skipped_by_except_option_in_a_script_is_still_masked_and_not_exported(command):
    import_files(command, FILES, "--except", "MAP_TOKEN")
    for words in (("export", "--format", "dotenv"), ("run", "--mask", "--", "cat", ".env")):
        done = command.fw(*words)
        assert MAP.encode() not in done.out


@pytest.mark.parametrize("options", [("--only", "MAP_TOKEN"), ("--all",)])
@pytest.mark.parametrize("way", [("--except", "MAP_TOKEN"), KEEP])
def test_import_with_only_or_all_option_moves_a_variable_marked_not_secret(command, way, options):
    import_files(command, FILES, "--only", "API_KEY")
    import_files(command, {}, *way)
    import_files(command, {}, *options)
    assert read_manifest(command)["secrets"]["MAP_TOKEN"] in ({}, {"secret": True, "required": True})
    assert MAP not in read(command, ".env")
    assert "--except" not in read(command, "factorywager.toml")


def test_an_app_s_secret_does_not_inherit_the_root_s_not_secret_mark(command):
    import_files(command, FILES | {".git/HEAD": ""})
    import_files(command, {}, *KEEP)
    import_files(command, {"web/package.json": "{}", "web/.env": f"MAP_TOKEN={OTHER}\n"})
    assert read_manifest(command, "web")["secrets"]["MAP_TOKEN"]["secret"] is True


@pytest.mark.long
@pytest.mark.parametrize("way", [KEEP, ("--except", "MAP_TOKEN")])
def test_a_clone_does_not_import_a_variable_marked_not_secret(tmp_path, way):
    alice, bob = Colleague(tmp_path, "alice"), Colleague(tmp_path, "bob")
    write(alice, FILES)
    alice.fw("import --only API_KEY")
    alice.fw(f"import {' '.join(way)}")
    write(bob, FILES | {"factorywager.toml": read(alice, "factorywager.toml")})
    assert "MAP_TOKEN" not in bob.fw("import .env .env.production").text + bob.fw("setup").err + bob.fw("check").err
    assert MAP in read(bob, ".env")


def test_undo_with_only_option_writes_the_current_stored_value_except_in_a_dry_run(command):
    import_files(command, FILES, *FILES)
    command.fw("set MAP_TOKEN", stdin="a new#value")
    before = read_all(command)
    document = command.fw("import", *KEEP, "--dry-run", "--json").json()
    assert (document["written"], len(document["undone"]), read_all(command)) == (["MAP_TOKEN"], 4, before)
    import_files(command, {}, *KEEP)
    assert "MAP_TOKEN='a new#value'\n" in read(command, ".env")


@pytest.mark.parametrize("options", [(), ("--all",)])
def test_full_undo_after_undoing_one_variable_restores_the_original_dotenv_files(command, options):
    import_files(command, FILES, *FILES)
    import_files(command, {}, *KEEP)
    import_files(command, {}, "--undo", *options)
    assert {name: read(command, name) for name in FILES} == FILES


def test_undo_with_only_option_restores_the_values_of_both_dotenv_and_env_local(command):
    files = {".env": FILES[".env"], ".env.local": f"MAP_TOKEN={MAP}3\n"}
    import_files(command, files | NEXT)
    import_files(command, {}, *KEEP)
    assert (read(command, ".env").endswith(f"MAP_TOKEN={MAP}\n"), read(command, ".env.local")) == (
        1,
        files[".env.local"],
    )
    assert list_names(command) == ["api-key"]


def _type_other_value(command: CommandLine) -> None:
    write(command, {".env": f"{read(command, '.env')}MAP_TOKEN=typed\n"})


def _drop_profile_line(command: CommandLine) -> None:
    write(command, {".env.production": ""})


def _swap_profile_values(command: CommandLine) -> None:
    command.fw("set MAP_TOKEN", stdin=f"{MAP}2")
    write(command, {".env.production": "MAP_TOKEN=typed\n"})


def _delete_value(command: CommandLine) -> None:
    command.fw("delete MAP_TOKEN --yes")


def _add_rule(command: CommandLine) -> None:
    text = read(command, "factorywager.toml").replace("MAP_TOKEN = {}", 'MAP_TOKEN = { deliver = "run" }')
    write(command, {"factorywager.toml": text})


def _add_app(command: CommandLine) -> None:
    import_files(command, {".git/HEAD": "", "web/package.json": "{}", "web/.env": f"WEB_TOKEN={OTHER}\n"})


def _share_with_team(command: CommandLine) -> None:
    for words in (["init", "alice"], ["push", "MAP_TOKEN", "--profile", "production"]):
        command.fw("team", *words)


def _push_to_host(command: CommandLine) -> None:
    target = PushTarget("vercel", ".", ("production",), "production", ())
    secrets = {"MAP_TOKEN": PushedSecret("", None, "")}
    record = PushRecord(target, "Vercel", str(command.directory), None, is_complete=True, secrets=secrets)
    records = PushRecords.locate("vault", read_manifest(command)["project"]["service"])
    with closing(run(records.lock(Deadline(60), lambda: None))):
        records.save(record)


@pytest.mark.parametrize(
    ("prepare", "reason"),
    [
        (_type_other_value, "stored value for the profile default"),
        (_drop_profile_line, "stored value for the profile production"),
        (_swap_profile_values, "stored value for the profile production"),
        (_delete_value, "not found in the store"),
        (_add_rule, "rules of its own"),
        (_add_app, "monorepo"),
        (_share_with_team, "team file"),
        (_push_to_host, "host"),
    ],
)
def test_undo_with_only_option_exits_with_12_if_a_stored_value_would_be_lost(command, prepare, reason):
    import_files(command, FILES, *FILES)
    prepare(command)
    before = read_all(command)
    assert reason in import_files(command, {}, *KEEP, status=12)
    assert read_all(command) == before


@pytest.mark.long
@pytest.mark.smoke
def test_undo_with_only_option_exits_with_12_for_a_protected_secret(tmp_path):
    user = Colleague(tmp_path, "alice")
    write(user, FILES)
    user.fw("import")
    user.prepare_protection()
    user.fw("protect MAP_TOKEN")
    done = user.fw("import --undo --only MAP_TOKEN", status=12)
    assert "it is protected" in done.err
    assert MAP not in read(user, ".env")


def test_undo_with_only_option_changes_nothing_for_an_unknown_name_or_a_file_argument(command):
    import_files(command, FILES, *KEEP, status=3)
    import_files(command, {}, *FILES)
    before = read_all(command)
    import_files(command, {}, *KEEP, "--only", "ABSENT", status=3)
    import_files(command, {}, *KEEP, ".env", status=2)
    assert read_all(command) == before


@pytest.mark.external
def test_undo_with_only_option_warns_of_a_tracked_file_and_keeps_a_secret_a_worktree_uses(command):
    import_files(command, FILES)
    commit(command, ".env")
    other = command.directory / "other"
    write(command, {".git/worktrees/other/gitdir": f"{other}/.git\n", "other/.git": ""})
    assert "git tracks .env" in import_files(command, {}, *KEEP)
    assert list_names(command) == ["api-key", "map-token"]


@pytest.mark.long
def test_undo_with_only_option_can_be_rerun_after_being_killed_at_any_write(tmp_path):
    for number in itertools.count(1):
        user = Colleague(tmp_path / "root", "alice")
        write(user, FILES)
        user.fw("import .env .env.production")
        if user.kill_at_write(number, "import --undo --only MAP_TOKEN") == 0:
            break
        user.fw("import --undo --only MAP_TOKEN")
        assert [read(user, name).splitlines()[-1] for name in FILES] == [f"MAP_TOKEN={MAP}", f"MAP_TOKEN={MAP}2"]
        assert "MAP_TOKEN" not in user.fw("list").text + user.fw("list --profile production").text
        shutil.rmtree(tmp_path / "root")
    assert number > 4


def test_import_does_not_suggest_importing_a_file_whose_only_secret_was_excepted(command: CommandLine) -> None:
    assert "fw import .env.production" in import_files(command, FILES, "--except", "MAP_TOKEN")
    import_files(command, {}, ".env.production")
    assert "Import more files" not in import_files(command, {}, ".env.production")
    added = {".env": f"{read(command, '.env')}NEW_TOKEN={OTHER}x\n"}
    assert "Import more files:   fw import .env\n" in import_files(command, added, ".env.production")
