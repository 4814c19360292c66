"""After a change, a warning names each variable for which the app does not get what the user expects."""

from contextlib import closing
from types import SimpleNamespace
from unittest.mock import patch

import pytest

from factorywager.addons.ui.commands.ui import Options as UiOptions
from factorywager.addons.ui.rows import build_service_rows
from factorywager.addons.ui.source import OverviewSource
from factorywager.cli import registry
from factorywager.cli.changes import written_values
from factorywager.cli.terminal.pasted_values import warn_of_pasted_extras
from factorywager.errors import SecretReleasedError
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.project.dotenv.checks.hiding import describe_broken_uses, find_hidden_values
from factorywager.project.dotenv.delivery import dry_run
from factorywager.project.folder_services import plan_service_record
from factorywager.system.terminal.prompts import Prompts
from project.dotenv.checkout import COMMENT, NEXT, PRODUCTION, PYTHON
from rules.changed_values import NEW, OLD, list_warnings

from .change_warnings import PROFILES, assert_warns, read_manifest
from .linked_lines import DECLARED, LINK, OTHER, OTHER_LINK, open_layout, read

pytestmark = pytest.mark.external

ONLY_PROFILES = 'required = ["production"]'
PROFILE_LINK = "# KEY=fw://shop/production/key"


@pytest.mark.parametrize(
    ("files", "loaders", "keys", "words"),
    [
        ({}, "", 'chain = ["env"]', ["does not read"]),
        ({}, "", 'from = "fw://shop/other"', ["does not read"]),
        (COMMENT | {".env.development": "KEY=typed"}, NEXT, "", [".env.development"]),
        (COMMENT | {".env.test": "KEY=typed"}, NEXT, "", []),
        (COMMENT | {"docs/.env.development": "KEY=typed"}, NEXT, "", []),
        ({".env": "KEY=dev # comment\nURL=db/${KEY}"}, "godotenv", "", ["builds URL"]),
        ({".env": "KEY=dev # comment\nURL=db/${HOST}"}, "godotenv", "", []),
    ],
)
def test_set_warns_if_the_app_does_not_get_the_value(ada, shop, files, loaders, keys, words):
    shop.add(files, loaders, declare={"KEY": keys})
    if not files:
        shop.write({"factorywager.toml": f'[project]\nname = "shop"\nservice = "shop"\n[secrets]\nKEY = {{ {keys} }}'})
    assert_warns(list_warnings(ada.fw("set KEY", stdin=NEW)), *words)


@pytest.mark.parametrize(
    ("base", "production", "loaders", "keys", "words"),
    [
        (".env.local", "live # reference", NEXT, ONLY_PROFILES, ["overrides that of .env.production"]),
        (".env.local", "live # reference", NEXT, "", []),
        (".env.local", "typed", NEXT, ONLY_PROFILES, []),
        (".env.local", "live # reference", "vite", ONLY_PROFILES, ["load .env.development"]),
        (".env", "live # reference", NEXT, ONLY_PROFILES, ["load .env.development"]),
    ],
)
def test_set_warning_names_the_dotenv_file_that_overrides_the_stored_value(
    ada, shop, base, production, loaders, keys, words
):
    files = {base: "KEY=dev # reference", ".env.development": "KEY=typed", ".env.production": f"KEY={production}"}
    shop.add(files, loaders, declare={"KEY": keys}, toml="" if "#" in production else PRODUCTION)
    assert_warns(list_warnings(ada.fw("set KEY --yes", stdin=NEW)), *words)


@pytest.mark.parametrize("keys", ['type = "int"', 'field = "/user"'])
def test_copy_warns_if_the_value_violates_its_declaration(ada, shop, keys):
    shop.write({"factorywager.toml": f'[project]\nname = "shop"\nservice = "shop"\n[secrets.KEY]\n{keys}'})
    for entry in ("blog/key", "shop/undeclared"):
        assert list_warnings(ada.fw(f"set fw://{entry}", stdin=NEW)) == []
    assert_warns(list_warnings(ada.fw("secret copy fw://blog/key fw://shop/key")), "will fail")


def test_only_six_known_commands_skip_the_delivery_check_after_a_change():
    exempt = [name for name in registry.NAMES if registry.load(name).Options().get_intent().checks_itself]
    assert exempt == ["import", "migrate", "setup", "run", "agent run", "vault init"]


def test_delivery_check_after_set_wipes_the_secret_values_that_it_read(ada, shop):
    shop.add(COMMENT)
    with patch.object(written_values, "try_delivery", wraps=dry_run.try_delivery) as spy:
        ada.fw("set KEY", stdin=NEW)
    with pytest.raises(SecretReleasedError):
        spy.call_args.args[1]["KEY"].value.reveal()


def test_set_warns_if_the_shell_or_a_profile_overrides_the_new_value(ada, shop):
    shop.add(COMMENT, toml=PRODUCTION)
    assert_warns(list_warnings(ada.fw("set KEY", stdin=NEW, env={"KEY": OLD})), "from env")
    ada.fw("set KEY --profile production", stdin=NEW)
    done = ada.fw("set fw://shop/key", stdin=NEW, env={"FACTORYWAGER_PROFILE": "production"})
    assert_warns(list_warnings(done), "vault (production)")


def test_set_does_not_warn_of_a_shell_variable_that_the_loader_overrides(ada, shop):
    shop.add(COMMENT, "env-cmd")
    assert list_warnings(ada.fw("set KEY", stdin=NEW, env={"KEY": OLD})) == []


def test_delivery_check_after_set_does_not_run_a_command_source(ada, shop):
    source = '[sources.tool]\nkind = "command"\ncommand = ["touch", "started"]'
    shop.add(COMMENT, declare={"KEY": 'chain = ["tool", "store"]'}, toml=source)
    ada.fw("allow")
    ada.fw("set KEY", stdin=NEW)
    assert not (shop.root / "started").exists()
    ada.fw("get KEY")
    assert (shop.root / "started").exists()


def test_a_value_that_the_loader_alters_fails_set_and_check(ada, shop):
    shop.add({".env": "KEY=dev # reference"}, NEXT)
    assert_warns(list_warnings(ada.fw("set KEY", stdin="pa$&word")), "will fail")
    ada.fw("check", status=12)


@pytest.mark.parametrize(
    ("line", "keys"), [("KEY=pa$&word", ""), ("KEY=pa$&word # reference", 'deliver = "get"'), ("KEY= # reference", "")]
)
def test_check_accepts_a_value_that_no_loader_expands(ada, shop, line, keys):
    shop.add({".env": line}, NEXT, declare={"KEY": f"required = false, {keys}".rstrip(", ")})
    ada.fw("check")


@pytest.mark.parametrize(
    ("files", "loaders", "options", "kind"),
    [
        ({".env": "PORT=1"}, "dotenv-values", {}, "unlinked"),
        ({".env": "PORT=1"}, f"{PYTHON} turbo", {}, "unlinked"),
        ({".env": LINK}, "dotenv-parse", {}, "unlinked"),
        ({".env": "KEY=changeme"}, "python-dotenv-override", {"is_set_up": False}, "unlinked"),
        ({".env": "PORT=1", ".env.production": "KEY= # reference"}, "dotenv-values", {}, "unlinked"),
        ({".env": "KEY=changeme"}, PYTHON, {"is_set_up": False}, None),
        ({".env": "KEY= # reference"}, "dotenv-values", {}, None),
        ({".env": "PORT=1"}, "python-dotenv-override", {}, None),
        ({".env": "PORT=1"}, "docker-env-file", {}, None),
        ({}, "dotenv-values", {}, "unlinked"),
        ({".env": "KEY="}, PYTHON, {}, "sample"),
        ({".env": "KEY=typed"}, PYTHON, {}, "typed"),
        ({".env": f"# {LINK}"}, PYTHON, {}, "disabled"),
        ({".env": LINK, ".env.local": "KEY="}, PYTHON, {}, "typed"),
        ({".env": LINK, ".env.local": "KEY=fw://shop/key"}, PYTHON, {}, None),
        ({".env": LINK, ".env.local": "KEY=typed"}, PYTHON, {"toml": "hides = ['.env.local']"}, None),
    ],
)
def test_find_hidden_values_reports_why_a_stored_value_misses_the_app(shop, files, loaders, options, kind):
    def find(*kinds):
        return [line.kind for line in run(find_hidden_values(shop.open(), ["KEY"], kinds or None))]

    shop.add(files, loaders, declare=DECLARED, **options)
    assert find() == []
    shop.store("shop/key", NEW)
    assert (find(), find("sample")) == ([kind] * bool(kind), [kind] * (kind == "sample"))


def test_a_url_is_reported_if_its_input_is_assigned_only_on_a_later_line(shop):
    reference, url = "KEY=dev # reference", "URL=db/${KEY}"
    for lines, is_broken in (
        ((reference, url, "KEY=typed"), True),
        ((reference, "KEY=typed", url), False),
        ((reference, "URL=db/${HOST}", "KEY=typed"), False),
        ((reference, "KEY=first", url, "KEY=typed"), False),
        ((reference, url), False),
    ):
        shop.add({".env": "\n".join(lines)}, PYTHON)
        assert bool(describe_broken_uses(open_layout(shop), "KEY")) is is_broken, lines


def test_secret_copy_fills_a_blank_dotenv_line_only_if_the_target_is_the_users_store(ada, shop):
    shop.add({".env": "KEY="}, declare=DECLARED)
    shop.store("shop/key", OLD)
    shop.store("blog/key", NEW)
    ada.fw("team init ada")
    ada.fw("secret copy fw://blog/key fw://shop/key --to-store team")
    assert read(shop) == "KEY="
    ada.fw("secret copy fw://shop/key --store team --to-store vault --yes")
    assert read(shop) == LINK


@pytest.mark.parametrize("line", ["team pull --yes", "store sync shared --yes", "store restore ../backup --key ../key"])
def test_a_full_pull_sync_or_restore_keeps_a_blank_line_and_warns(ada, shop, line):
    shop.add({".env": "KEY="}, declare=DECLARED, toml='[sync.shared]\nstore = "team"', is_set_up=False)
    plan_service_record(str(shop.root), "shop").write()
    shop.store("shop/key", NEW)
    if "restore" in line:
        (ada.home / "key").write_text(ada.fw("store backup ../backup --sheet").text)
    run(shop.operations.delete(Ref("shop", "key")))
    if "restore" not in line:
        for each in ("team init ada", "allow", "set fw://shop/key --store team"):
            ada.fw(each, stdin=NEW)
        shop.write({".env": "KEY="})
    assert_warns(list_warnings(ada.fw(line, stdin=NEW)), "KEY is empty")
    assert read(shop) == "KEY="


def test_team_pull_of_a_named_secret_replaces_its_blank_dotenv_line_with_a_placeholder(ada, shop):
    shop.add({".env": "KEY="}, declare=DECLARED)
    for line in ("team init ada", "allow", "set fw://shop/key --store team"):
        ada.fw(line, stdin=NEW)
    shop.write({".env": f"KEY=\n{OTHER_LINK}"})
    assert list_warnings(ada.fw("team pull KEY")) == []
    assert read(shop) == f"{LINK}\n{OTHER_LINK}"


def test_import_from_stdin_warns_if_a_dotenv_line_overrides_the_imported_value(ada, shop):
    shop.add({".env": "API_KEY=typed"}, declare={"API_KEY": ""})
    assert ".env:3" in list_warnings(ada.fw("import -", stdin=f"API_KEY={NEW}"))[-1]


def test_set_warns_if_it_cannot_check_the_dotenv_files(ada, shop, monkeypatch):
    shop.add(COMMENT)
    monkeypatch.setattr("factorywager.project.dotenv.layout.MAX_DOTENV_BYTES", 1)
    assert "could not check" in list_warnings(ada.fw("set fw://shop/key", stdin=NEW))[0]


def test_set_reports_the_stored_value_after_a_late_ctrl_c(ada, shop):
    shop.add({".env": "KEY=typed"}, PYTHON, declare={"KEY": ""})
    ada.sit_at_terminal()
    with patch.object(Prompts, "choose_answer", side_effect=KeyboardInterrupt):
        done = ada.fw("set KEY", stdin=NEW, status=130)
    assert done.err.splitlines()[-1] == "Stored KEY in the vault."
    assert (ada.fw("get fw://shop/key").text.strip(), read(shop)) == (NEW, "KEY=typed")


@pytest.fixture
def monorepo(shop):
    shop.add({".env": "KEY=dev # reference"}, PYTHON, members=["web"])
    return shop


@pytest.mark.parametrize(
    ("line", "words"),
    [("KEY=typed", ["web/.env"]), ("KEY=", []), ("PORT=1", []), ("KEY=web # comment", ["declared separately in web"])],
)
def test_set_at_the_root_warns_if_an_app_keeps_another_value(ada, monorepo, line, words):
    monorepo.add({".env": line}, PYTHON, folder="web")
    assert_warns(list_warnings(ada.fw("set KEY", stdin=NEW)), *words)


def test_status_and_the_ui_show_an_apps_folder(ada, monorepo):
    monorepo.add({".env": OTHER}, PYTHON, folder="web")
    ada.fw("set fw://shop.web/a --expires 1h", stdin=NEW)
    assert "A (web)" in ada.fw("status").text
    shown = []
    with closing(OverviewSource(UiOptions())) as source:
        source.gather(shown.append, anew=True)
    assert [row.pieces[1][0] for row in build_service_rows(shown[-1], 40)] == ["All secrets", "shop", "web"]


@pytest.mark.parametrize("line", ["set A", "set a", "secret edit A --allow-disk"])
def test_set_at_the_root_asks_before_it_stores_an_app_s_variable(ada, monorepo, line):
    monorepo.add({".env": OTHER}, PYTHON, folder="web")
    ada.sit_at_terminal("no")
    done = ada.fw(line, stdin=NEW, env={"EDITOR": "false"}, status=6)
    assert "declared separately in web" in done.err
    assert ["at the root" in question for question in ada.questions] == [True]


def test_set_at_the_root_does_not_ask_about_the_root_s_own_secrets(ada, monorepo):
    monorepo.add({".env": f"{OTHER}\nKEY=web # comment"}, PYTHON, folder="web")
    monorepo.store("shop/a", NEW)
    ada.sit_at_terminal("yes")
    for name in ("KEY", "A", "B"):
        ada.fw(f"set {name}", stdin=NEW)
    assert not any("at the root" in question for question in ada.questions)


def test_moving_or_deleting_a_root_secret_leaves_a_monorepo_apps_dotenv_unchanged(ada, monorepo):
    monorepo.add({".env": "KEY=web # comment\nB=b # comment"}, PYTHON, folder="web", declare={"B": None})
    monorepo.store("shop/b", NEW)
    before = read(monorepo, "web/.env")
    ada.fw("secret move KEY NEW_KEY")
    assert not monorepo.open().manifest.declarations["KEY"].required
    ada.directory = monorepo.root / "web"
    ada.fw("delete fw://shop/b")
    assert (read(monorepo), read(monorepo, "web/.env")) == ("NEW_KEY=${FW_NEW_KEY}", before)


def test_hint_to_rerun_a_command_in_an_apps_folder_keeps_options_but_omits_secret_values(ada, monorepo):
    monorepo.add({".env": "KEY=dev # reference"}, PYTHON, members=["web"], toml=PRODUCTION)
    monorepo.add({".env": OTHER}, PYTHON, folder="web")
    done = ada.fw("delete A", env={"FACTORYWAGER_PROFILE": "production"}, status=3)
    assert "delete A --profile production" in done.err
    assert "cd web && fw delete A --dry-run" in ada.fw("delete A --dry-run", status=3).err
    done = ada.fw(f"secret move A fw://blog/{NEW}", status=3)
    assert "belongs to web" in done.err
    assert NEW not in done.err


@pytest.mark.parametrize(
    ("files", "keys", "line", "words", "after"),
    [
        (COMMENT, "", "delete KEY", ["still requires"], [LINK]),
        (COMMENT, "required = false", "delete KEY", [], [""]),
        (COMMENT, "required = false", "delete KEY --dry-run", [], [LINK]),
        (COMMENT, "", "delete KEY --undeclare --dry-run", [], [LINK]),
        (COMMENT, "", "delete KEY --undeclare", [], [""]),
        (COMMENT | {".env.local": "KEY=typed"}, "", "delete KEY --undeclare", [".env.local"], ["", "KEY=typed"]),
        (PROFILES, "required = false", "delete KEY", [], ["", PROFILE_LINK]),
        (PROFILES, "", "delete KEY --profile production", ["now lacks KEY"], [LINK, ""]),
        (PROFILES, "", "delete KEY --undeclare", ["vault (production)"], ["", ""]),
        (COMMENT, None, "delete fw://shop/key", [], [""]),
        ({".env": "KEY=dev # comment\nURL=db/${KEY}"}, "", "delete KEY --undeclare", ["URL"], ["URL=db/${KEY}"]),
    ],
)
def test_delete_removes_the_dotenv_placeholder_only_if_no_value_is_still_expected(
    ada, shop, files, keys, line, words, after
):
    shop.add(files, declare={"KEY": keys})
    assert_warns(list_warnings(ada.fw(line, stdin=NEW)), *words)
    assert [read(shop, name) for name in files] == after


def test_delete_removes_only_the_undeclared_placeholder_that_refers_to_the_deleted_entry(ada, shop):
    shop.add(PROFILES | {".env": f"KEY=dev # comment\n{OTHER}"}, declare={"KEY": None, "A": None})
    ada.fw("delete fw://shop/a")
    assert read(shop) == LINK
    ada.fw("delete fw://shop/key", env={"FACTORYWAGER_PROFILE": "production"})
    assert read(shop, ".env.production") == PROFILE_LINK


def test_delete_warns_if_a_file_source_still_has_the_value(ada, shop):
    source = '[sources.extra]\nkind = "file"\npath = "values"'
    shop.add(COMMENT | {"values": f"KEY={OLD}"}, declare={"KEY": 'chain = ["store", "extra"]'}, toml=source)
    assert_warns(list_warnings(ada.fw("delete KEY")), "still has a value")


def test_delete_removes_the_line_and_warns_if_the_shell_sets_the_variable(ada, shop):
    shop.add(COMMENT, declare=DECLARED)
    assert_warns(list_warnings(ada.fw("delete KEY", env={"KEY": OLD})), "still has a value")
    assert read(shop) == ""


@pytest.mark.parametrize("is_readable", [True, False])
def test_delete_keeps_the_dotenv_placeholder_if_the_team_file_may_still_have_the_secret(ada, shop, is_readable):
    shop.add(COMMENT, declare=DECLARED)
    (shop.root / ".git/HEAD").unlink()  # git cannot read this mock of a repository, which has a warning of its own
    ada.fw("team init ada")
    ada.fw("set KEY --store team", stdin=NEW)
    if not is_readable:
        shop.write({"factorywager.team": "damaged"})
    assert ("still has a value" if is_readable else "could not check") in list_warnings(ada.fw("delete KEY"))[0]
    assert read(shop) == LINK


def test_move_renames_the_uses_in_every_profile(ada, shop):
    uses = "\nURL=db://${KEY}@$KEY/${KEY:-x}/${KEYS}/\\$KEY"
    shop.add({name: text + uses for name, text in PROFILES.items()})
    ada.sit_at_terminal("yes")
    assert list_warnings(ada.fw("secret move KEY NEW_KEY")) == []
    for name in PROFILES:
        assert "URL=db://${NEW_KEY}@$NEW_KEY/${NEW_KEY:-x}/${KEYS}/\\$KEY" in (shop.root / name).read_text()


def test_secret_move_in_a_monorepo_app_exits_with_12_for_a_variable_of_the_root(ada, monorepo):
    monorepo.add({".env": OTHER}, PYTHON, folder="web")
    ada.directory /= "web"
    ada.sit_at_terminal("yes")
    ada.fw("secret move KEY NEW_KEY", status=12)
    assert ada.fw("get KEY").text == "dev\n"


def test_undeclare_warns_of_each_profile_that_still_has_a_value(ada, shop):
    shop.add(PROFILES | {".env.staging": "KEY=test # comment"})
    assert_warns(sorted(list_warnings(ada.fw("delete KEY --undeclare"))), "(production)", "(staging)")


def test_check_advises_importing_a_profile_s_only_value_not_removing_it(ada, shop):
    shop.add(PROFILES)
    ada.fw("delete KEY --profile production")
    shop.write({".env.production": "KEY=typed\n"})
    said = ada.fw("check --profile production").err
    assert "remove that line" not in said
    assert "`fw import .env.production`" in said


def test_secret_move_renames_the_dotenv_placeholder_and_keeps_the_declarations_options(ada, shop):
    shop.add(COMMENT, declare={"KEY": 'deliver = "run", name = "key"'})
    ada.fw("secret move KEY NEW_KEY --dry-run")
    assert read(shop) == LINK
    assert list_warnings(ada.fw("secret move KEY NEW_KEY", env={"KEY": OLD}))[1:] == []
    declarations = shop.open().manifest.declarations
    assert read(shop) == "# NEW_KEY=fw://shop/new-key"
    assert (declarations["NEW_KEY"].entry, declarations["NEW_KEY"].delivery) == ("new-key", "run")
    assert not declarations["KEY"].required


def test_secret_move_to_a_declared_variable_keeps_its_dotenv_line_commented_out(ada, shop):
    shop.add({".env": "KEY=dev # disabled\nURL=db/${HOST}"}, declare={"NEW_KEY": ""})
    assert_warns(list_warnings(ada.fw("secret move KEY NEW_KEY")), "commented out")
    assert read(shop) == "# # NEW_KEY=fw://shop/new-key\nURL=db/${HOST}"


def test_secret_move_renames_the_values_of_both_dotenv_and_the_overriding_env_local(ada, shop):
    shop.add({".env": "KEY=base # shadowed reference", ".env.local": "KEY=mine # reference"}, NEXT)
    assert list_warnings(ada.fw("secret move KEY NEW_KEY")) == []
    assert [read(shop, name).partition("=")[0] for name in (".env", ".env.local")] == ["NEW_KEY", "NEW_KEY"]
    assert (ada.fw("get new-key.base").text, ada.fw("get NEW_KEY").text) == ("base\n", "mine\n")


def test_move_at_a_terminal_removes_the_old_declaration(ada, shop):
    shop.add(COMMENT)
    ada.sit_at_terminal("yes")
    ada.fw("secret move KEY NEW_KEY")
    assert list(shop.open().manifest.declarations) == ["NEW_KEY"]


@pytest.mark.parametrize("profile", ["default", "production"])
def test_move_renames_the_variable_in_every_profile(ada, shop, profile):
    shop.add(PROFILES)
    values = [ada.fw(f"get KEY --profile {each}").text for each in ("default", "production")]
    ada.sit_at_terminal()
    assert ada.fw(f"secret move KEY NEW_KEY --profile {profile}").err.count("\n") == 1
    assert [read(shop, name).partition("=")[0] for name in PROFILES] == ["# NEW_KEY", "# NEW_KEY"]
    assert [ada.fw(f"get NEW_KEY --profile {each}").text for each in ("default", "production")] == values
    declarations = shop.open().manifest.declarations
    assert list(declarations) == ["NEW_KEY"]
    assert declarations["NEW_KEY"].required is True


@pytest.mark.parametrize("order", ["default production staging", "staging default production"])
def test_non_interactive_secret_move_renames_a_variable_one_profile_at_a_time(ada, shop, order):
    shop.add(PROFILES | {".env.staging": "KEY=stage # comment"})
    values = {each: ada.fw(f"get KEY --profile {each}").text for each in order.split()}
    for profile in values:
        ada.fw(f"secret move KEY NEW_KEY --profile {profile}")
        assert {each: ada.fw(f"get NEW_KEY --profile {each}").text for each in values} == values
    for profile in values:
        ada.fw(f"get KEY --profile {profile}", status=3)
    assert not shop.open(profiles="production").manifest.declarations["KEY"].required
    assert "# KEY=" not in "".join(read(shop, name) for name in (*PROFILES, ".env.staging"))


@pytest.mark.parametrize(("profile", "other"), [("default", "production"), ("production", "default")])
def test_move_of_one_profile_in_a_script_keeps_the_other_profile_s_value(ada, shop, profile, other):
    shop.add(PROFILES)
    before = ada.fw(f"get KEY --profile {other}").text
    warnings = list_warnings(ada.fw(f"secret move KEY KEY_OLD --profile {profile}"))
    assert_warns(warnings, *["now lacks KEY"] * (other == "default"))
    ada.fw(f"set KEY --profile {profile}", stdin=NEW)
    assert ada.fw(f"get KEY --profile {other}").text == before
    assert all("# KEY=" in read(shop, name) for name in PROFILES)
    manifest = shop.open(profiles=other).manifest
    assert manifest.requires(manifest.declarations["KEY"])


@pytest.mark.parametrize("is_script", [False, True])
def test_move_onto_an_existing_variable_keeps_other_profiles_values(ada, shop, is_script):
    shop.add(PROFILES, declare={"NEW_KEY": ""})
    shop.store("shop/new-key", "replaced")
    shop.store("shop/production/new-key", "kept")
    if not is_script:
        ada.sit_at_terminal()
    assert ("stays declared" if is_script else "still reads KEY") in ada.fw("secret move KEY NEW_KEY --yes").err
    assert ada.fw("get KEY --profile production").text == "live\n"
    assert [ada.fw(f"get NEW_KEY --profile {each}").text for each in ("default", "production")] == ["dev\n", "kept\n"]


def test_move_changes_nothing_if_a_profile_has_its_value_in_a_line(ada, shop):
    shop.add(PROFILES)
    ada.fw("delete KEY --profile production --yes")
    (ada.directory / ".env.production").write_text(f"KEY={NEW}\n")
    done = ada.fw("secret move KEY NEW_KEY", status=12)
    assert ".env.production" in done.err
    assert ada.fw("get KEY").text == "dev\n"


def test_secret_move_exits_with_12_and_keeps_the_dotenv_line_if_the_team_has_the_secret(ada, shop):
    shop.add(COMMENT)
    ada.fw("team init ada")
    ada.fw("set KEY --store team", stdin=NEW)
    ada.fw("secret move KEY NEW_KEY", status=12)
    assert LINK in read(shop).splitlines()


@pytest.mark.parametrize(
    ("line", "keys", "words"), [("", "", ["KEY"]), ("", "required = false", []), (f"# {LINK}", "", [])]
)
def test_export_warns_if_the_file_lacks_a_required_secret(ada, shop, line, keys, words):
    shop.add({".env": f"{OTHER}\n{line}"}, declare={"KEY": keys})
    assert_warns(list_warnings(ada.fw("export --secrets --format dotenv")), *words)


def test_a_pasted_name_quote_or_space_gets_a_warning_without_the_value():
    def count_warnings(text):
        warnings = []
        warn_of_pasted_extras(SimpleNamespace(warning=warnings.append), "API_KEY", Secret(text.format(NEW)))
        assert NEW not in "".join(warnings)
        return len(warnings)

    mistakes = ("API_KEY={}", "export api-key ={}", '"{}"', "'{}'", "`{}`", '"{}\n"\n', " {}", "{} ", "{}\nb\t")
    assert [text for text in mistakes if count_warnings(text) != 1] == []
    assert list(filter(count_warnings, ("{}", "{}\n", "{}=", "API_KEY_2={}", "'{}\"", "a {}"))) == []


@pytest.mark.parametrize(
    ("line", "answer"),
    [
        ("set KEY --profile qa", "no"),
        *((f"set KEY --profile qa {option}", "yes") for option in ("--yes", "--dry-run", "--json", "--service shop")),
        *((f"set KEY --profile {name}", "yes") for name in ("Production", "a/b", "qa,qb", "preview")),
        ("delete KEY --profile qa", "yes"),
        ("import --undo --profile qa", "yes"),
        ("import - --profile qa", "yes"),
    ],
)
def test_an_unknown_profile_is_created_only_for_a_plain_yes(ada, shop, line, answer):
    shop.add(COMMENT, toml=PRODUCTION, members=["web"])
    shop.add({}, folder="web", toml="[profiles.preview]")
    before = read_manifest(shop)
    ada.sit_at_terminal(answer)
    ada.fw(line, stdin=NEW, status=2)
    assert len(ada.questions) == (answer == "no")
    assert (read_manifest(shop), ada.fw("get KEY").text.strip()) == (before, "dev")


@pytest.mark.parametrize("line", ["set KEY", "secret edit KEY --allow-disk", "import new.env"])
def test_set_edit_and_import_offer_to_create_an_unknown_profile(ada, shop, line):
    shop.add(COMMENT)
    shop.write({"new.env": f"KEY={NEW}"})
    ada.sit_at_terminal("yes")
    ada.fw(f"{line} --profile qa", stdin=NEW, env={"EDITOR": "false"}, status=17 if "edit" in line else 0)
    assert "qa" in shop.open().project.profiles
    assert ada.fw("get KEY").text.strip() == "dev"


def test_move_in_a_profile_keeps_the_default_s_variable_required(ada, shop):
    shop.add(COMMENT, toml=f"{PRODUCTION}[profiles.staging]\ninherits = []", declare={"NEW_KEY": ""})
    shop.store("shop/staging/key", NEW)
    shop.store("shop/staging/new-key", OLD)
    ada.fw("secret move KEY NEW_KEY --profile staging --yes")
    assert shop.open(profiles="production").manifest.declarations["KEY"].required
    assert "required" not in read_manifest(shop).partition("NEW_KEY")[0]


@pytest.mark.parametrize("kind", ['"prompt"', '"lease"\ncommand = ["touch", "started"]'], ids=["prompt", "lease"])
def test_set_links_no_line_if_a_prompt_or_lease_comes_first_in_the_chain(ada, shop, kind):
    shop.add({".env": "KEY="}, declare={"KEY": 'chain = ["first", "store"]'}, toml=f"[sources.first]\nkind = {kind}")
    ada.fw("allow")
    assert len(list_warnings(ada.fw("set KEY", stdin=NEW))) == 1
    assert read(shop) == "KEY="
    assert (shop.root / "started").exists() is False


def test_set_warns_of_an_overriding_profile_even_if_a_source_fails(ada, shop):
    chain = 'chain = [{ source = "team", on_failure = "next" }, "store"]'
    shop.add(COMMENT, declare={"KEY": chain}, toml=f'{PRODUCTION}[sources.team]\nkind = "team"')
    shop.write({"factorywager.team": "damaged"})
    shop.store("shop/production/key", OLD)
    ada.fw("allow --profile production")
    done = ada.fw("set fw://shop/key", stdin=NEW, env={"FACTORYWAGER_PROFILE": "production"})
    assert "from the vault (production)" in str(list_warnings(done))
