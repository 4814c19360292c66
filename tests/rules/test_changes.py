"""A command that changes a value ends with the app having it, or with a warning that names the variable.

The app is the real python-dotenv. `dotenv_values` stands for the loaders that read only the file.
"""

import re
import shutil

import pytest

from .changed_values import (
    NEW,
    OLD,
    OTHER,
    LeakCheckedUser,
    answer_at_terminal,
    assert_no_leak,
    each_loader,
    import_shop,
    list_warnings,
    share_with_bob,
    start_app,
)
from .situations import write_project
from .user import User, parse_environment

pytestmark = pytest.mark.external


@pytest.fixture
def ann(tmp_path):
    return LeakCheckedUser(tmp_path / "ann")


def share_value(ann, bob, name):
    ann.fw(f"set {name}", stdin=NEW)
    ann.fw(f"team push {name}")
    ann.shell("git commit -qam Change")
    bob.shell("git pull -q")


def follow_advice(user, warning):
    (command,) = re.findall(r"run `fw ([^`]+)`", warning)
    user.fw(command)


def replace_line(file, name, new):
    text, count = re.subn(rf"(?m)^(# )?{name}=.*$", new, file.read_text())
    assert count == 1
    file.write_text(text)


@pytest.mark.long
@pytest.mark.smoke
def test_set_fills_a_blank_line_on_each_default_store(user):
    file = import_shop(user)
    done = user.fw("set MAIL_PASSWORD", stdin=NEW)
    assert list_warnings(done) == []
    assert_no_leak(done)
    values, warnings = start_app(user)
    assert (values["MAIL_PASSWORD"], warnings) == (NEW, "")
    assert NEW not in file.read_text()


@each_loader
@pytest.mark.parametrize("name", ["MAIL_PASSWORD", "OPENAI_API_KEY", "NEW_TOKEN"])
def test_set_delivers_the_value_if_the_dotenv_line_was_blank_a_sample_or_missing(ann, loader, name):
    import_shop(ann, loader)
    assert list_warnings(ann.fw(f"set {name}", stdin=NEW)) == []
    values, warnings = start_app(ann)
    assert (values[name], values["PORT"], values["API_TOKEN"], warnings) == (NEW, "3000", OLD, "")


@pytest.mark.parametrize(
    "line",
    [
        "set mail-password",
        "set MAIL_PASSWORD --service local.shop",
        "set fw://local.shop/mail-password",
        "set MAIL_PASSWORD --generate",
        "secret copy API_TOKEN MAIL_PASSWORD",
        "secret move API_TOKEN MAIL_PASSWORD",
        "secret edit MAIL_PASSWORD --allow-disk",
    ],
)
def test_app_gets_the_new_value_after_each_command_that_stores_a_secret(ann, line):
    import_shop(ann, "dotenv_values")
    editor = ann.home / "editor"
    editor.write_text(f'#!/bin/sh\nprintf {NEW} > "$1"\n')
    editor.chmod(0o755)
    assert list_warnings(ann.fw(line, stdin=NEW, env={"EDITOR": str(editor)})) == []
    stored = ann.fw("get -n fw://local.shop/mail-password").text
    assert stored
    assert start_app(ann)[0]["MAIL_PASSWORD"] == stored


@pytest.mark.long
@pytest.mark.parametrize("line", ["rotate API_TOKEN --driver generated", "secret restore API_TOKEN"])
def test_app_gets_the_value_after_rotate_or_secret_restore_even_if_its_dotenv_line_was_blank(ann, line):
    file = import_shop(ann)
    ann.fw("set API_TOKEN", stdin=OTHER)
    replace_line(file, "API_TOKEN", "API_TOKEN=")
    assert list_warnings(ann.fw(line, stdin=NEW)) == []
    assert start_app(ann)[0]["API_TOKEN"] == ann.fw("get -n API_TOKEN").text != OTHER


@pytest.mark.long
@pytest.mark.smoke
def test_set_of_a_protected_secret_updates_its_blank_dotenv_line_without_prompting(ann):
    file = import_shop(ann, "dotenv_values")
    ann.prepare_protection()
    ann.fw("protect API_TOKEN")
    replace_line(file, "API_TOKEN", "API_TOKEN=")
    assert list_warnings(ann.fw("set API_TOKEN", stdin=NEW, env={"FACTORYWAGER_INTERACTIVE": "0"})) == []
    assert start_app(ann)[0]["API_TOKEN"] == NEW


@pytest.mark.parametrize("options", ["", "--yes"])
@pytest.mark.parametrize("line", [f"API_TOKEN={OTHER}", "# # API_TOKEN=fw://local.shop/api-token"])
def test_non_interactive_set_warns_of_and_keeps_a_hand_written_or_commented_out_line(ann, line, options):
    file = import_shop(ann)
    replace_line(file, "API_TOKEN", line)
    before = file.read_bytes()
    (warning,) = list_warnings(ann.fw(f"set API_TOKEN {options}", stdin=NEW))
    assert re.search(r"API_TOKEN is (set|commented out) in \.env:3", warning)
    assert file.read_bytes() == before


@pytest.mark.long
@pytest.mark.parametrize("answer", ["y", ""])
@pytest.mark.parametrize("line", [f"API_TOKEN={OTHER}", "# # API_TOKEN=fw://local.shop/api-token"])
def test_interactive_secret_restore_replaces_a_hand_edited_dotenv_line_only_if_confirmed(ann, line, answer):
    file = import_shop(ann)
    ann.fw("set API_TOKEN", stdin=NEW)
    replace_line(file, "API_TOKEN", line)
    answer_at_terminal(ann, "secret restore API_TOKEN", "[y/N]", answer)
    assert (line in file.read_text()) == (answer == "")
    assert (start_app(ann)[0].get("API_TOKEN") == OLD) == (answer == "y")


@pytest.mark.long
def test_set_with_yes_flag_keeps_a_hand_written_dotenv_value_without_prompting(ann):
    file = import_shop(ann)
    replace_line(file, "API_TOKEN", f"API_TOKEN={OTHER}")
    answer_at_terminal(ann, "set API_TOKEN --generate --yes", "remove that line", "y")
    assert start_app(ann)[0]["API_TOKEN"] == OTHER


@pytest.mark.long
def test_setup_offers_to_replace_a_teammates_old_value(ann):
    import_shop(ann)
    bob = share_with_bob(ann)
    (bob.directory / ".env").write_text(f"API_TOKEN={OTHER}\n")
    answer_at_terminal(bob, "setup", "has a different value for API_TOKEN", "y")
    assert start_app(bob)[0]["API_TOKEN"] == OLD


def test_set_on_a_setting_warns_and_does_not_declare_it(ann):
    import_shop(ann)
    (warning,) = list_warnings(ann.fw("set PORT", stdin="4000"))
    assert "PORT is a setting in .env:6" in warning
    assert ann.shell("git status --porcelain") == ""
    values, warnings = start_app(ann)
    assert (values["PORT"], warnings) == ("3000", "")


def test_set_of_a_secret_url_over_a_dotenv_setting_takes_effect_once_that_line_is_removed(ann):
    file = import_shop(ann)
    file.write_text(f"{file.read_text()}DATABASE_URL=sqlite:///dev.db\n")
    url = f"postgres://app:{NEW}@db/shop"
    (warning,) = list_warnings(ann.fw("set DATABASE_URL", stdin=url))
    assert "remove that line" in warning
    replace_line(file, "DATABASE_URL", "")
    assert start_app(ann)[0]["DATABASE_URL"] == url


@pytest.mark.long
@pytest.mark.smoke
def test_run_warns_of_a_url_whose_input_is_overridden_on_a_later_line(ann):
    file = import_shop(ann)
    file.write_text(f"{file.read_text()}SMTP_URL=smtp://app:${{MAIL_PASSWORD}}@mail\n")
    assert list_warnings(ann.fw("set MAIL_PASSWORD", stdin=NEW)) == []
    assert start_app(ann)[0]["SMTP_URL"] == f"smtp://app:{NEW}@mail"
    file.write_text(f"{file.read_text()}MAIL_PASSWORD={OTHER}\n")
    assert "SMTP_URL may get an empty MAIL_PASSWORD" in start_app(ann)[1]


def test_set_warns_of_a_url_that_godotenv_cannot_build(ann):
    texts = {
        "go.mod": "module shop\nrequire github.com/joho/godotenv v1.5.1\n",
        ".env": f"API_TOKEN={OLD}\nDB_PASSWORD=\nDB_URL=postgres://app:${{DB_PASSWORD}}@db/shop\n",
    }
    write_project(ann, ann.home / "shop", texts)
    ann.fw("import")
    (warning,) = list_warnings(ann.fw("set DB_PASSWORD", stdin=NEW))
    assert "godotenv builds DB_URL without" in warning


@pytest.mark.long
@pytest.mark.smoke
def test_run_warns_of_a_profile_s_commented_out_line(ann):
    import_shop(ann, production=f"API_TOKEN={OTHER}\n")
    file = ann.directory / ".env.production"
    file.write_text(re.sub(r"(?m)^(?=(# )?API_TOKEN=)", "# ", file.read_text()))
    for _ in range(2):
        assert "API_TOKEN is commented out in .env.production" in start_app(ann, "--profile", "production")[1]


def test_a_job_at_a_monorepos_root_gets_the_stored_value_for_a_sample(ann):
    texts = {
        ".gitignore": ".env\n",
        "package.json": '{"workspaces": ["apps/*"]}',
        "apps/api/package.json": '{"dependencies": {"dotenv": "16"}}',
        "apps/api/.env.example": "API_TOKEN=changeme\n",
        "apps/api/.env": f"API_TOKEN={OLD}\n",
    }
    write_project(ann, ann.home / "shop", texts)
    ann.fw("import")
    ann.shell("git add -A; git commit -qm Import; git clone -q . ../job; cp apps/api/.env.example ../job/apps/api/.env")
    ann.directory = ann.home / "job"
    assert ann.fw("run -- printenv API_TOKEN").text == f"{OLD}\n"
    colleague = User(ann.home.parent / "bob")
    colleague.directory = ann.directory
    assert "pipe one value at a time" in colleague.fw("setup", status=8).err
    ann.fw("setup")
    assert ann.fw("run --only API_TOKEN -- printenv API_TOKEN").text == f"{OLD}\n"


def test_set_links_an_app_s_blank_line_to_a_shared_value(ann):
    texts = {
        "package.json": '{"workspaces": ["apps/*"], "dependencies": {"dotenv": "16"}}',
        ".env": f"ROOT_TOKEN={OTHER}\n",
        "apps/api/package.json": '{"dependencies": {"dotenv": "16"}}',
        "apps/api/.env": f"API_TOKEN={OLD}\nMAIL_PASSWORD=\n",
    }
    write_project(ann, ann.home / "shop", texts)
    ann.fw("import")
    assert not list_warnings(ann.fw("set MAIL_PASSWORD", stdin=NEW))
    ann.directory /= "apps/api"
    variable = (ann.directory / ".env").read_text().partition("MAIL_PASSWORD=${")[2].partition("}")[0]
    assert ann.fw("run -- printenv", variable).text == f"{NEW}\n"


def test_set_move_and_delete_change_no_file_in_a_dry_run(ann):
    file = import_shop(ann)
    before = file.read_bytes()
    for line in ("set MAIL_PASSWORD", "secret move API_TOKEN NEW_TOKEN", "delete API_TOKEN --undeclare"):
        ann.fw(f"{line} --dry-run", stdin=NEW)
    assert (file.read_bytes(), ann.shell("git status --porcelain")) == (before, "")


def test_app_still_gets_a_new_secret_after_switching_to_a_branch_that_does_not_declare_it(ann):
    import_shop(ann)
    ann.shell("git checkout -qb topic")
    ann.fw("set MAIL_TOKEN", stdin=NEW)
    ann.shell("git commit -qam Mail; git checkout -q -")
    assert start_app(ann)[0]["MAIL_TOKEN"] == NEW


@each_loader
def test_delete_with_undeclare_flag_removes_the_variable_from_the_app_without_warnings(ann, loader):
    import_shop(ann, loader)
    assert list_warnings(ann.fw("delete API_TOKEN --undeclare")) == []
    values, warnings = start_app(ann)
    assert "API_TOKEN" not in values
    assert values["PORT"] == "3000"
    assert "API_TOKEN" not in warnings


def test_delete_with_undeclare_flag_warns_of_and_keeps_a_hand_written_dotenv_value(ann):
    file = import_shop(ann)
    replace_line(file, "API_TOKEN", f"API_TOKEN={OTHER}")
    (warning,) = list_warnings(ann.fw("delete API_TOKEN --undeclare"))
    assert "API_TOKEN still has a value in .env" in warning
    assert start_app(ann)[0]["API_TOKEN"] == OTHER


def test_undeclare_warns_if_another_profile_still_has_a_value(ann):
    import_shop(ann, production=f"API_TOKEN={OTHER}\n")
    (warning,) = list_warnings(ann.fw("delete API_TOKEN --undeclare"))
    assert "API_TOKEN still has a value in the vault (production)" in warning


def test_deleting_an_optional_secret_unsets_it(ann):
    import_shop(ann, "dotenv_values")
    ann.fw("project add MAIL_TOKEN --optional")
    ann.fw("set MAIL_TOKEN", stdin=NEW)
    ann.fw("delete MAIL_TOKEN")
    assert "MAIL_TOKEN" not in start_app(ann)[0]


@pytest.mark.long
@each_loader
def test_secret_move_renames_the_variable_and_keeps_its_description(ann, loader):
    import_shop(ann, loader)
    ann.fw("project add MAIL_TOKEN --about Mailgun")
    ann.fw("set MAIL_TOKEN", stdin=NEW)
    assert list_warnings(ann.fw("secret move MAIL_TOKEN SMTP_TOKEN")) == []
    values, warnings = start_app(ann)
    assert "MAIL_TOKEN" not in values
    assert values["SMTP_TOKEN"] == NEW
    assert warnings == ""
    assert "Mailgun" in ann.fw("project explain SMTP_TOKEN").text


@pytest.mark.long
@pytest.mark.parametrize("name", ["MAIL_PASSWORD", "NEW_TOKEN", "API_TOKEN"])
@pytest.mark.parametrize("has_file", [True, False])
def test_set_in_the_production_profile_does_not_change_dotenv_or_development_values(ann, name, has_file):
    file = import_shop(ann, **({"production": f"OTHER_TOKEN={OTHER}\n"} if has_file else {}))
    if not has_file:
        with open(ann.directory / "factorywager.toml", "a") as manifest:
            manifest.write('\n[profiles.production]\ninherits = ["default"]\n')
    before = file.read_bytes(), start_app(ann)
    assert list_warnings(ann.fw(f"set {name} --profile production", stdin=NEW)) == []
    assert start_app(ann, "--profile", "default,production")[0][name] == NEW
    assert (file.read_bytes(), start_app(ann)[0].get(name)) == (before[0], before[1][0].get(name))
    ann.fw("check")


def test_undeclare_warns_of_a_line_built_from_the_removed_variable(ann):
    file = import_shop(ann)
    file.write_text(f"{file.read_text()}API_URL=https://${{API_TOKEN}}@api\n")
    warning = "warning: API_URL is still built from API_TOKEN; update .env:6"
    assert list_warnings(ann.fw("delete API_TOKEN --undeclare")) == [warning]


def test_set_inserts_a_new_dotenv_line_above_the_line_that_expands_it(ann):
    file = import_shop(ann, "dotenv_values")
    file.write_text(f"{file.read_text()}API_URL=https://${{NEW_TOKEN}}@api\n")
    assert list_warnings(ann.fw("set NEW_TOKEN", stdin=NEW)) == []
    assert start_app(ann)[0]["API_URL"] == f"https://{NEW}@api"


@pytest.mark.long
@each_loader
def test_project_add_and_project_remove_still_succeed_after_secret_move(ann, loader):
    import_shop(ann, loader)
    for line in (
        "secret move API_TOKEN NEW_TOKEN",
        "project add NEW_TOKEN --about Mailgun",
        "project remove API_TOKEN",
    ):
        ann.fw(line)
    assert start_app(ann)[0]["NEW_TOKEN"] == OLD
    assert "Mailgun" in ann.fw("project explain NEW_TOKEN").text
    ann.fw("project add NEW_TOKEN", status=12)


@pytest.mark.long
def test_moving_at_a_terminal_removes_the_old_declaration(ann):
    import_shop(ann)
    answer_at_terminal(ann, "secret move API_TOKEN NEW_TOKEN", "Renamed API_TOKEN to NEW_TOKEN", "")
    assert "API_TOKEN" not in (ann.directory / "factorywager.toml").read_text()
    assert start_app(ann)[0]["NEW_TOKEN"] == OLD


@each_loader
def test_secret_move_keeps_a_commented_out_dotenv_line_commented_out_and_warns(ann, loader):
    file = import_shop(ann, loader)
    file.write_text(re.sub(r"(?m)^(?=(# )?API_TOKEN=)", "# ", file.read_text()))
    (warning,) = list_warnings(ann.fw("secret move API_TOKEN NEW_TOKEN"))
    assert "NEW_TOKEN is commented out in .env:3" in warning
    assert not {"API_TOKEN", "NEW_TOKEN"} & start_app(ann)[0].keys()


@pytest.mark.long
def test_moving_keeps_each_profile_s_value_and_can_be_reversed(ann):
    import_shop(ann, production=f"API_TOKEN={OTHER}\n")
    for old, new in (("API_TOKEN", "NEW_TOKEN"), ("NEW_TOKEN", "API_TOKEN")):
        assert list_warnings(ann.fw(f"secret move {old} {new}")) == []
        values, warnings = start_app(ann)
        assert values[new] == OLD
        assert old not in values
        assert warnings == ""
        assert start_app(ann, "--profile", "production")[0][new] == OTHER
        assert list_warnings(ann.fw(f"secret move {old} {new} --profile production")) == []
        assert old not in start_app(ann, "--profile", "production")[0]


def test_delete_in_a_profile_removes_the_variable_from_that_profiles_dotenv_file(ann):
    import_shop(ann, production=f"API_TOKEN={OTHER}\n")
    (warning,) = list_warnings(ann.fw("delete API_TOKEN --profile production"))
    assert "production now lacks API_TOKEN" in warning
    ann.fw("import --undo --all")
    assert "API_TOKEN" not in (ann.directory / ".env.production").read_text()


def test_set_is_silent_if_the_line_will_yield_to_the_profile_s_value(ann):
    import_shop(ann, "dotenv_values", production=f"API_TOKEN={OTHER}\n")
    assert list_warnings(ann.fw("set MAIL_PASSWORD --profile production", stdin=NEW)) == []
    code = "import dotenv; print(dotenv.dotenv_values('.env')['MAIL_PASSWORD'])"
    assert ann.fw("run --profile production -- python -c", code).text == f"{NEW}\n"


def test_set_warns_if_the_loader_cannot_read_the_profile_s_value(ann):
    name = "NEW_TOKEN"
    import_shop(ann, "dotenv_values", production=f"API_TOKEN={OTHER}\n")
    (warning,) = list_warnings(ann.fw(f"set {name} --profile production", stdin=NEW))
    assert f"takes {name} from .env, not from production" in warning
    assert name in ann.fw("check --profile production").err
    ann.fw(re.findall(r"`fw ([^`]+)`", warning)[0])
    assert f"{name}={NEW}" in (ann.directory / "FILE").read_text()


def test_restore_warns_of_a_secret_that_is_not_declared(ann):
    import_shop(ann)
    backup, sheet = ann.home / "backup.age", ann.home / "sheet.txt"
    sheet.write_text(ann.fw(f"store backup {backup} --sheet").text)
    ann.fw("delete API_TOKEN --undeclare")
    (warning,) = list_warnings(ann.fw(f"store restore {backup} --key {sheet}"))
    assert "does not declare API_TOKEN" in warning


def test_set_warns_if_a_shell_variable_overrides_the_value(ann):
    import_shop(ann)
    (warning,) = list_warnings(ann.fw("set API_TOKEN", stdin=NEW, env={"API_TOKEN": OTHER}))
    assert "`fw run` still takes API_TOKEN from env" in warning


def test_set_warns_if_env_development_overrides_the_value(ann):
    import_shop(ann)
    (ann.directory / ".env.development").write_text(f"API_TOKEN={OTHER}\n")
    (ann.directory / "dev.py").write_text("import dotenv\ndotenv.load_dotenv('.env.development')\n")
    warnings = list_warnings(ann.fw("set API_TOKEN", stdin=NEW))
    assert any(".env.development" in warning and "API_TOKEN" in warning for warning in warnings)


def test_set_warns_of_a_value_that_the_loader_would_alter(ann):
    texts = {"package.json": '{"dependencies":{"next":"15"}}', ".env.local": f"API_TOKEN={OLD}\n"}
    write_project(ann, ann.home / "shop", texts)
    ann.fw("import")
    (warning,) = list_warnings(ann.fw("set API_TOKEN", stdin="pa$&word"))
    assert "`fw run` will fail" in warning
    ann.fw("run -- true", status=12)


def test_a_profiles_new_line_turns_a_tracked_comment_into_a_reference(ann):
    texts = {
        "package.json": '{"dependencies":{"next":"15"}}',
        ".env": f"API_TOKEN={OLD}\n",
        ".env.production": f"OTHER_TOKEN={OTHER}\n",
    }
    write_project(ann, ann.home / "shop", texts)
    ann.fw("import .env .env.production")
    ann.shell("git add -A; git commit -qm Import")
    assert list_warnings(ann.fw("set API_TOKEN --profile production", stdin=NEW)) == []
    done = ann.fw("run -- env -0")
    variables = parse_environment(done.text)
    assert "API_TOKEN" not in variables
    assert "API_TOKEN, OTHER_TOKEN are also passed with production's value" in done.err
    assert ann.fw("run -- true").err == ""
    for file, value in ((".env", OLD), (".env.production", NEW)):
        (reference,) = re.findall(r"API_TOKEN=\$\{(\w+)\}", (ann.directory / file).read_text())
        assert variables[reference] == value


def test_set_warns_if_it_cannot_update_the_dotenv_file(ann):
    file = import_shop(ann)
    file.write_text(file.read_text(), "utf-16")
    warnings = list_warnings(ann.fw("set MAIL_PASSWORD", stdin=NEW))
    assert any("MAIL_PASSWORD is empty in .env" in warning for warning in warnings)


def test_set_delivers_a_new_secret_even_if_the_manifest_has_a_dotenv_variables_list(ann):
    import_shop(ann, "dotenv_values")
    manifest = ann.directory / "factorywager.toml"
    manifest.write_text(manifest.read_text().replace("[dotenv]\n", '[dotenv]\nvariables = ["API_TOKEN"]\n'))
    assert list_warnings(ann.fw("set MAIL_PASSWORD", stdin=NEW)) == []
    assert start_app(ann)[0]["MAIL_PASSWORD"] == NEW


@pytest.mark.long
@pytest.mark.parametrize(("loader", "name"), [("load_dotenv", "MAIL_PASSWORD"), ("dotenv_values", "NEW_TOKEN")])
def test_every_run_warns_if_a_team_value_has_no_dotenv_line(ann, loader, name):
    import_shop(ann, loader)
    bob = share_with_bob(ann)
    bob.fw("setup")
    share_value(ann, bob, name)
    assert name in bob.fw("check").err
    (warning,) = start_app(bob)[1].splitlines()
    assert name in warning
    assert start_app(bob)[1] == f"{warning}\n"
    follow_advice(bob, warning)
    assert start_app(bob)[0][name] == NEW


@pytest.mark.long
def test_app_gets_a_secret_pulled_by_name_even_if_its_dotenv_line_was_blank(ann):
    import_shop(ann)
    bob = share_with_bob(ann)
    bob.fw("setup")
    share_value(ann, bob, "MAIL_PASSWORD")
    assert list_warnings(bob.fw("team pull MAIL_PASSWORD")) == []
    assert start_app(bob)[0]["MAIL_PASSWORD"] == NEW


@pytest.mark.long
@pytest.mark.parametrize("line", ["team pull --yes", "store sync --yes"])
def test_a_full_pull_adds_missing_lines_and_warns_of_blank_ones(ann, line):
    import_shop(ann, "dotenv_values")
    bob = share_with_bob(ann)
    bob.fw("setup")
    share_value(ann, bob, "MAIL_PASSWORD")
    share_value(ann, bob, "NEW_TOKEN")
    bob.fw("allow")
    (warning,) = list_warnings(bob.fw(line, stdin=NEW))
    assert "MAIL_PASSWORD is empty in .env" in warning
    values, _ = start_app(bob)
    assert (values["NEW_TOKEN"], values["MAIL_PASSWORD"]) == (NEW, "")


@pytest.mark.long
def test_pruning_a_secret_that_a_teammate_has_removed_removes_its_line(ann):
    import_shop(ann, "dotenv_values")
    bob = share_with_bob(ann)
    bob.fw("setup")
    bob.fw("team pull API_TOKEN")
    ann.fw("delete API_TOKEN --undeclare")
    ann.fw("team push API_TOKEN --prune")
    ann.shell("git commit -qam Remove")
    bob.shell("git pull -q")
    assert list_warnings(bob.fw("team pull API_TOKEN --prune")) == []
    assert "API_TOKEN" not in start_app(bob)[0]


@pytest.mark.long
def test_restoring_a_backup_adds_the_missing_line(ann):
    file = import_shop(ann, "dotenv_values")
    backup, sheet = ann.home / "backup.age", ann.home / "sheet.txt"
    sheet.write_text(ann.fw(f"store backup {backup} --sheet").text)
    ann.fw("delete API_TOKEN")
    replace_line(file, "API_TOKEN", "")
    ann.fw(f"store restore {backup} --key {sheet}")
    assert start_app(ann)[0]["API_TOKEN"] == OLD


@pytest.mark.long
def test_a_job_that_copies_the_example_gets_a_warning_with_a_working_fix(ann):
    import_shop(ann, "dotenv_values")
    job = share_with_bob(ann)
    shutil.copy(job.directory / ".env.example", job.directory / ".env")
    assert "API_TOKEN" in job.fw("check").err
    (warning,) = start_app(job)[1].splitlines()
    follow_advice(job, warning)
    assert start_app(job)[0]["API_TOKEN"] == OLD


@pytest.mark.long
@pytest.mark.smoke
def test_set_in_a_fresh_copy_of_the_example_keeps_the_other_stored_values(ann):
    import_shop(ann)
    job = share_with_bob(ann)
    shutil.copy(job.directory / ".env.example", job.directory / ".env")
    job.fw("set MAIL_PASSWORD", stdin=NEW)
    job.fw("set NEW_TOKEN", stdin=NEW)
    values, _ = start_app(job)
    assert (values["API_TOKEN"], values["MAIL_PASSWORD"]) == (OLD, NEW)


@pytest.mark.long
def test_run_warns_a_teammate_who_lacks_the_profile_s_file(ann):
    import_shop(ann, production=f"API_TOKEN={OTHER}\nPORT=80\n")
    bob = share_with_bob(ann)
    ann.fw("allow --profile production")
    ann.fw("team push --yes --profile production")
    ann.shell("git add -A; git commit -qm Production")
    bob.shell("git pull -q; cp .env.example .env")
    bob.fw("allow --profile production")
    assert ".env.production not found" in bob.fw("run --profile production -- true").err  # as in a CI job
    bob.fw("allow")
    bob.fw("setup")
    assert ".env.production not found" in bob.fw("run --profile production -- true").err


@pytest.mark.long
def test_a_shell_variable_loses_before_and_after_a_pull_if_the_app_reads_only_the_file(ann):
    import_shop(ann, "dotenv_values")
    bob = share_with_bob(ann)
    bob.fw("setup")
    bob.env["API_TOKEN"] = NEW
    assert start_app(bob)[0]["API_TOKEN"] == OLD
    bob.fw("team pull API_TOKEN")
    assert start_app(bob)[0]["API_TOKEN"] == OLD
