"""A member's dotenv files follow the team, and `rename` and `delete` change the team's secrets."""

import os
import shutil
from contextlib import chdir, closing
from functools import partial
from itertools import count
from unittest.mock import patch

import pytest

from factorywager.errors import BestPracticeWarning, StorageFullError
from factorywager.flow.blocking import run
from factorywager.migration.checkout import load_project, open_resolver
from factorywager.operations import Operations
from factorywager.project.dotenv.delivery.deliver import deliver
from factorywager.project.dotenv.request import DeliveryRequest
from factorywager.project.manifest_file import ManifestChange
from factorywager.project.process_environment import set_variables
from factorywager.project.start_hooks.omissions import HookOmissions
from factorywager.stores.registry import open_store
from harness.colleagues import DEVELOPMENT, LIVE
from rules.local_team import NEW, OTHER, PRODUCTION, load_team

pytestmark = pytest.mark.external

PASSWORD = "dev3Hd8Wn5Zc1Ty"
URL = "postgres://app:{}@db/x"
ENV = f"PORT=3000\nAPI_KEY={DEVELOPMENT}\nDB_PASSWORD={PASSWORD}\nDB_URL={URL.format('${DB_PASSWORD}')}\n"
EXPORT = "export --secrets"
INHERITING = "--profile default,production"
RETIRED = "which the team has renamed or deleted"


def import_dotenv_files(team):
    (team.directory / "requirements.txt").write_text("python-dotenv\n")
    (team.directory / "app.py").write_text(
        "import dotenv\ndotenv.load_dotenv()\ndotenv.load_dotenv('.env.production')\n"
    )
    (team.directory / ".env").write_text(ENV)
    (team.directory / ".env.production").write_text(f"PORT=80\nAPI_KEY={LIVE}\n")
    team.manifest.write_text(team.manifest.read_text().replace("[secrets.API_KEY]\n", ""))
    team.alice.fw("import --yes .env .env.production")
    team.alice.fw("team push DB_PASSWORD")
    shutil.rmtree(next(team.alice.home.rglob("pushes")))


@pytest.fixture
def team(tmp_path_factory):
    team = load_team(tmp_path_factory, import_dotenv_files)
    for member in (team.alice, team.carol):
        member.env["COLUMNS"] = "1000"
    return team


def read_values(member, options=""):
    return member.fw(f"export --secrets --format json {options}").json()


def list_warnings(done):
    """Return a command's warnings, without the one that every export gives because the app names .env.production."""
    rows = done.err.splitlines()
    return [row for row in rows if row.startswith("warning") and "also passed with production's value" not in row]


def read_files(team):
    return {path: path.read_text() for path in team.directory.glob(".env*")}


def change_elsewhere(team, line):
    """Carol runs a command in a clone of her own, so the dotenv files here stay as they are."""
    files = read_files(team)
    assert team.carol.answer(line, "y").status == 0
    for path, text in files.items():
        path.write_text(text)


def test_setup_by_default_removes_plaintext_team_values_in_every_profile(team):
    (team.directory / ".env").write_text(ENV)
    (team.directory / ".env.production").write_text(f"API_KEY={LIVE}\n")
    assert list_warnings(team.carol.fw(EXPORT)) == []
    team.carol.fw("setup")
    assert (team.directory / ".env").read_text() == ENV
    team.carol.answer("setup", "", "")
    files = read_files(team)
    assert not any(value in str(files) for value in (DEVELOPMENT, LIVE, PASSWORD))
    team.carol.answer("setup")
    assert read_files(team) == files


@pytest.mark.parametrize(("answer", "value", "warnings"), [("y", DEVELOPMENT, 0), ("mine", OTHER, 0), ("n", OTHER, 1)])
def test_commands_warn_of_a_dotenv_value_differing_from_the_teams_until_setup_resolves_it(
    team, answer, value, warnings
):
    (team.directory / ".env").write_text(ENV.replace(DEVELOPMENT, OTHER))
    for line in ("export --secrets", "export --secrets --format dotenv", "check"):
        (warning,) = list_warnings(team.carol.fw(line))
        assert "`fw setup`" in warning
    team.carol.answer("setup", "", "", answer)  # Enter discards nothing, and asks again
    assert read_values(team.carol)["API_KEY"] == value
    assert sum("`fw setup`" in warning for warning in list_warnings(team.carol.fw(EXPORT))) == warnings
    assert "differs" not in team.carol.fw("setup").err
    assert team.carol.read("--store team") == DEVELOPMENT


@pytest.mark.parametrize(("has_left", "warning_count"), [(False, 1), (True, 0)])
def test_start_hook_warns_of_a_plaintext_dotenv_value_only_until_the_import_is_undone(team, has_left, warning_count):
    if has_left:
        team.manifest.write_text(f"{team.manifest.read_text()}# edited, so it stays\n")
        team.alice.fw("import --undo --all")
    (team.directory / ".env").write_text(ENV.replace(DEVELOPMENT, OTHER))
    warnings = []
    with (
        patch.dict(os.environ, team.alice.env, clear=True),
        chdir(team.directory),
        closing(Operations(open_store())) as operations,
        closing(open_resolver(operations, load_project(str(team.directory)))) as resolver,
    ):
        run(deliver(resolver, DeliveryRequest({}, warnings.append), {}, omissions=HookOmissions()))
    assert len(warnings) == warning_count


def test_setup_export_and_check_warn_if_env_production_is_missing(team):
    team.alice.fw(f"set DB_PASSWORD --store team {PRODUCTION}", stdin=OTHER)
    (team.directory / ".env.production").unlink()
    assert "lacks any settings of .env.production" in team.carol.fw(f"setup {PRODUCTION}", env={"CI": "true"}).err
    for line in ("export --secrets", "export --secrets --format dotenv", "check"):
        assert ".env.production not found" in team.carol.fw(f"{line} {PRODUCTION}", env={"CI": "true"}).err


def test_setup_with_a_profile_creates_the_base_dotenv_and_keeps_committed_files_unchanged(team):
    (team.directory / ".env").unlink()
    (team.directory / ".env.example").write_text(ENV.replace(DEVELOPMENT, "").replace(PASSWORD, "changeme"))
    committed = read_files(team)
    team.carol.fw(f"setup {PRODUCTION}")
    assert committed.items() < read_files(team).items()
    assert read_values(team.carol, PRODUCTION) == {"API_KEY": LIVE, "PORT": "80"}


def test_import_redeclares_a_renamed_variable_only_if_it_is_selected(team):
    change_elsewhere(team, "rename API_KEY SHOP_KEY")
    with (team.directory / ".env").open("a") as file:
        file.write(f"NEW_TOKEN={NEW}\n")
    team.alice.fw("import --yes --only NEW_TOKEN")
    assert "API_KEY" not in team.manifest.read_text()
    team.alice.fw("import --yes --only API_KEY")
    assert "API_KEY" in team.manifest.read_text()


def test_setup_follows_a_rename_and_import_does_not_undo_it(team):
    change_elsewhere(team, "rename API_KEY SHOP_KEY")
    for member in (team.alice, team.carol):
        (warning,) = list_warnings(member.fw(EXPORT))
        assert f"API_KEY, {RETIRED}; run `fw setup`" in warning
    with (team.directory / ".env").open("a") as file:
        file.write(f"NEW_TOKEN={NEW}\n")
    team.alice.fw("import --yes")
    assert "API_KEY" not in team.manifest.read_text()
    team.alice.fw("setup")
    assert all("SHOP_KEY" in text and "API_KEY" not in text for text in read_files(team).values())
    assert list_warnings(team.alice.fw(EXPORT)) == []


def test_setup_asks_for_the_new_name_of_a_renamed_input_instead_of_guessing(team):
    team.carol.fw("set DB_PASSWORD --store team", stdin=NEW)
    change_elsewhere(team, "rename DB_PASSWORD PG_PASSWORD")
    assert "DB_URL is built from DB_PASSWORD" in team.alice.fw("setup").err
    assert RETIRED in list_warnings(team.alice.fw(EXPORT))[0]
    team.alice.answer("setup", "TYPO", "PG_PASSWORD")
    assert read_values(team.alice)["DB_URL"] == URL.format(NEW)


def test_setup_warns_if_a_teammate_renames_a_secret_with_a_personal_value(team):
    team.alice.answer("set DB_PASSWORD", OTHER, "mine")
    change_elsewhere(team, "rename DB_PASSWORD PG_PASSWORD")
    assert "`fw rename DB_PASSWORD NEW_NAME`" in list_warnings(team.alice.fw("setup"))[0]
    assert "DB_URL in .env:6 now uses PG_PASSWORD" in team.alice.answer("rename DB_PASSWORD PG_PASSWORD").err
    assert list_warnings(team.alice.fw("setup --dry-run")) == []
    assert read_values(team.alice)["DB_URL"] == URL.format(OTHER)
    assert "is newer" not in team.alice.fw("status --json").text


def test_setup_in_a_fresh_clone_names_a_personal_value_that_a_rename_has_left_behind(team):
    team.alice.answer("set DB_PASSWORD", OTHER, "mine")
    change_elsewhere(team, "rename DB_PASSWORD PG_PASSWORD")
    (team.directory / ".env").write_text(f"DB_URL={URL.format('${PG_PASSWORD}')}\n")
    assert "`fw rename DB_PASSWORD NEW_NAME`" in list_warnings(team.alice.fw("setup"))[0]
    team.alice.answer("rename DB_PASSWORD PG_PASSWORD")
    assert list_warnings(team.alice.fw("setup")) == []
    assert read_values(team.alice)["PG_PASSWORD"] == OTHER


@pytest.mark.parametrize("options", ["", PRODUCTION])
def test_a_personal_value_stays_personal_when_its_owner_renames_it(team, options):
    team.alice.answer(f"set API_KEY {options}", OTHER, "mine")
    team.alice.answer("rename API_KEY SHOP_KEY", "y")
    team.carol.fw(f"set SHOP_KEY --store team {options}", stdin=NEW)
    assert read_values(team.alice, options)["SHOP_KEY"] == OTHER
    change_elsewhere(team, "rename SHOP_KEY STORE_KEY")
    assert "your own value of SHOP_KEY" in list_warnings(team.alice.fw("setup"))[0]


def test_rename_lists_the_team_files_and_tracked_dotenv_file_to_commit(team):
    for line in ("init -q", "add .env", "commit -qm a"):
        team.alice.git(line)
    output = team.alice.answer("rename DB_PASSWORD PG_PASSWORD", "y").err
    assert "PG_PASSWORD for the team.\nCommit the team files, the manifest and .env." in output


@pytest.mark.parametrize("is_part", [True, False])
def test_a_plaintext_line_of_a_renamed_secret_is_kept_with_a_warning(team, is_part):
    change_elsewhere(team, "rename DB_PASSWORD PG_PASSWORD")
    (team.directory / ".env.example").write_text(f"DB_URL={URL.format('${PG_PASSWORD}')}\n")
    path = team.directory / ".env"
    url = URL.format("${DB_PASSWORD}" if is_part else "${PG_PASSWORD}")
    path.write_text(f"DB_PASSWORD={OTHER}\nDB_URL={url}\n")
    for line in ("setup", "check"):
        (warning,) = list_warnings(team.carol.fw(line))
        assert "DB_PASSWORD is in plaintext in .env, but renamed or deleted" in warning
    assert url in path.read_text()
    assert len(list_warnings(team.carol.fw(EXPORT))) == is_part
    team.carol.answer("set PG_PASSWORD", OTHER, "mine")
    path.write_text(path.read_text().replace(f"DB_PASSWORD={OTHER}\n", ""))
    assert list_warnings(team.carol.fw("setup")) == []
    assert read_values(team.carol)["DB_URL"] == URL.format(OTHER)


def test_setup_after_a_team_rename_keeps_a_url_built_from_the_old_plaintext_variable(team):
    change_elsewhere(team, "rename API_KEY SHOP_KEY")
    (team.directory / ".env.example").write_text("DB_URL=${SHOP_KEY}\n")
    (team.directory / ".env").write_text(f"API_KEY={OTHER}\nDB_URL=${{API_KEY}}\n")
    team.carol.fw("setup")
    assert read_values(team.carol)["DB_URL"] == OTHER


def test_setup_and_export_warn_if_an_old_branch_builds_a_url_from_a_renamed_secret(team):
    with team.on_branch():
        team.alice.answer("rename DB_PASSWORD PG_PASSWORD", "y")
    for line in ("setup", "export --secrets"):
        (warning,) = list_warnings(team.carol.fw(line))
        assert "DB_URL lacks its part PG_PASSWORD" in warning
    path = team.directory / ".env"
    path.write_text(path.read_text().replace("PG_PASSWORD", "DB_PASSWORD"))
    assert read_values(team.carol)["DB_URL"] == URL.format(PASSWORD)


def test_setup_explains_how_to_keep_a_personal_value_of_a_secret_that_the_team_deleted(team):
    team.alice.answer("set DB_PASSWORD", OTHER, "mine")
    change_elsewhere(team, "delete DB_PASSWORD")
    assert "`fw project add DB_PASSWORD --optional`" in list_warnings(team.alice.fw("setup"))[0]
    team.alice.fw("project add DB_PASSWORD --optional")
    assert list_warnings(team.alice.fw(EXPORT)) == []
    assert read_values(team.alice)["DB_URL"] == URL.format(OTHER)


def test_setup_does_not_warn_of_a_personal_value_while_checking_for_a_start_hook(team):
    team.carol.answer("set API_KEY", OTHER, "mine")
    with patch("factorywager.migration.commands.hook_offer.find_environment", return_value=str(team.root)):
        assert list_warnings(team.carol.fw("setup")) == []


def test_load_lists_all_variables_that_dotenv_overrides_in_one_warning(team):
    (team.directory / ".env").write_text(ENV.replace(DEVELOPMENT, OTHER).replace(PASSWORD, NEW))
    with (
        patch.dict(os.environ, team.alice.env, clear=True),
        chdir(team.directory),
        closing(Operations(open_store())) as operations,
        closing(open_resolver(operations, load_project(str(team.directory)))) as resolver,
        pytest.warns(BestPracticeWarning, match="API_KEY, DB_PASSWORD are set in .env"),
    ):
        run(set_variables(resolver, {}, override=False, mint=False))


def test_non_interactive_setup_does_not_edit_the_dotenv_files_of_other_profiles(team):
    (team.directory / ".env.production").write_text("PORT=80\n")
    files = read_files(team)
    team.carol.fw("setup")
    assert read_files(team) == files


def test_setup_without_a_team_keeps_example_values_from_hiding_a_profiles_inherited_secret(team):
    team.manifest.write_text(
        team.manifest.read_text().replace('[sources.team]\nkind = "team"', "").replace(', "team"', "")
    )
    team.file.unlink()
    (team.directory / ".env").unlink()
    (team.directory / ".env.example").write_text(ENV.replace(DEVELOPMENT, "").replace(PASSWORD, "changeme"))
    team.alice.fw(f"setup {PRODUCTION}")
    assert read_values(team.alice, INHERITING)["DB_PASSWORD"] == PASSWORD


def test_a_new_file_of_a_profile_has_no_line_for_an_inherited_value(team):
    team.manifest.write_text(team.manifest.read_text().replace("DB_URL = {}", ""))
    (team.directory / ".env.production").unlink()
    (team.directory / ".env").write_text("")
    team.manifest.write_text(team.manifest.read_text().replace('"python-dotenv"', '"compose-env-file"'))
    team.carol.fw(f"setup {PRODUCTION}")
    assert "DB_PASSWORD" not in (team.directory / ".env.production").read_text()


def test_setup_keeps_the_dotenv_line_of_a_secret_that_was_added_on_another_branch(team):
    with team.on_branch():
        team.alice.share(NEW, "", "NEW_TOKEN")
    files = read_files(team)
    assert RETIRED not in team.carol.fw("setup").err
    assert read_files(team) == files


@pytest.mark.parametrize(("copy", "value"), [("outdated", NEW), ("personal", OTHER)])
def test_rename_keeps_a_personal_value_but_not_an_outdated_copy_of_the_teams_value(team, copy, value):
    team.carol.fw("set DB_PASSWORD --store team", stdin=NEW)
    if copy == "personal":
        team.alice.answer("set DB_PASSWORD", OTHER, "mine")
    assert "DB_URL in .env:6 now uses PG_PASSWORD" in team.alice.answer("rename DB_PASSWORD PG_PASSWORD", "y").err
    assert [read_values(member)["PG_PASSWORD"] for member in (team.alice, team.carol)] == [value, NEW]
    assert list_warnings(team.alice.fw("setup")) == []


@pytest.mark.parametrize(
    ("line", "answers"),
    [
        ("rename DB_PASSWORD PG_PASSWORD", ["n"]),
        ("delete DB_PASSWORD", ["n"]),
        ("delete DB_PASSWORD", ["mine"]),
        ("delete DB_PASSWORD --yes", []),
    ],
)
def test_rename_and_delete_change_the_team_file_only_if_the_prompt_is_answered_yes(team, line, answers):
    before = (team.file.read_text(), team.manifest.read_text())
    team.alice.answer(line, *answers)
    assert (team.file.read_text(), team.manifest.read_text()) == before


@pytest.mark.parametrize("name", ["alice", "carol"])
def test_delete_removes_one_profiles_team_value_and_undeclares_the_variable_after_the_last(team, name):
    member = getattr(team, name)
    assert member.answer("delete API_KEY", "n").status
    assert member.answer(f"delete API_KEY {PRODUCTION}", "y").status == 0
    assert read_values(member, INHERITING)["API_KEY"] == DEVELOPMENT
    assert member.answer("delete API_KEY", "y").status == 0
    assert "API_KEY" not in team.manifest.read_text() + str(read_files(team))
    member.fw("get API_KEY --store team", status=3)


def test_a_non_member_cannot_rename_or_delete_a_restricted_profile_s_variable(team):
    team.alice.fw("team restrict production")
    assert "warning" not in team.carol.answer("setup").err
    assert "only by its members" in " ".join(team.carol.answer("rename API_KEY SHOP_KEY").err.split())
    team.carol.answer("delete API_KEY", "y")
    assert read_values(team.alice, PRODUCTION)["API_KEY"] == LIVE


def test_a_setting_with_a_deleted_secret_s_name_gets_no_warning(team):
    team.alice.answer("delete DB_PASSWORD", "y")
    path = team.directory / ".env"
    path.write_text(f"DB_PASSWORD=postgres\n{path.read_text()}")
    assert list_warnings(team.alice.fw("setup")) == []


def test_check_suggests_setup_once_for_a_copied_example_file_with_several_loaders(team):
    manifest = team.manifest.read_text()
    team.manifest.write_text(manifest.replace('"python-dotenv"', '"make", "compose-env-file"'))
    (team.directory / ".env.production").unlink()
    for name in (".env", ".env.example"):
        (team.directory / name).write_text("API_KEY=\nDB_URL=unused\n")
    assert sum("`fw setup`" in warning for warning in list_warnings(team.carol.fw("check"))) == 1


def fail_at_step(step, steps, original, *arguments, **options):
    if not options.get("dry_run") and next(steps) == step:
        raise StorageFullError("the disk is full")
    return original(*arguments, **options)


@pytest.mark.parametrize("step", range(8))  # two edits of the manifest, two of dotenv files, and four deletions
def test_an_interrupted_rename_can_be_repeated(team, step):
    fail = partial(fail_at_step, step, count())
    write, delete = ManifestChange.write, Operations.delete
    with (
        patch.object(ManifestChange, "write", lambda change, **options: fail(write, change, **options)),
        patch.object(Operations, "delete", lambda operations, ref: fail(delete, operations, ref)),
    ):
        assert team.alice.answer("rename API_KEY SHOP_KEY --yes").status
    assert team.alice.answer("rename API_KEY SHOP_KEY --yes").status == 0
    assert "API_KEY" not in team.manifest.read_text() + str(read_files(team))
    for options in ("", "--store team"):
        assert "api-key" not in team.alice.fw(f"list --all --json {options}").text
    assert [read_values(team.carol, options)["SHOP_KEY"] for options in ("", PRODUCTION)] == [DEVELOPMENT, LIVE]
