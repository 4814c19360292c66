"""After a change, a warning names each variable for which the app does not get what the user expects."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from factorywager.cli.terminal.pasted_values import warn_of_pasted_extras
from factorywager.flow.blocking import run
from factorywager.model import Secret
from factorywager.project.dotenv.hiding import find_hidden_values
from project.dotenv.checkout import COMMENT, NEXT, PRODUCTION, PYTHON
from rules.test_changes import NEW, OLD, change

from .test_linking import DECLARED, LINK, OTHER, OTHER_LINK, read

pytestmark = pytest.mark.external

PROFILES = {".env": "KEY=dev # comment", ".env.production": "KEY=live # comment"}
PROFILE_LINK = "# KEY=fw://shop/production/key"


def assert_warns(warnings, *words):
    """There is one warning for each word."""
    assert len(warnings) == len(words), warnings
    assert all(word in warning for word, warning in zip(words, warnings, strict=True)), warnings


def read_manifest(shop):
    return (shop.root / "factorywager.toml").read_text()


@pytest.mark.parametrize(
    ("files", "loaders", "keys", "words"),
    [
        ({}, "", 'chain = ["env"]', ["does not read"]),
        ({}, "", 'from = "fw://shop/other"', ["does not read"]),
        ({}, "", 'type = "int"', ["will fail"]),
        ({}, "", 'field = "/user"', ["will fail"]),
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
    assert_warns(change(ada, "set KEY"), *words)


def test_set_names_the_place_that_wins_over_the_store(ada, shop):
    shop.add(COMMENT, toml=PRODUCTION)
    assert_warns(change(ada, "set KEY", KEY=OLD), "from env")
    change(ada, "set KEY --profile production")
    assert_warns(change(ada, "set fw://shop/key", FACTORYWAGER_PROFILE="production"), "shop/production/key")


def test_the_check_starts_no_program_of_a_source(ada, shop):
    source = '[sources.tool]\nkind = "command"\nargv = ["touch", "started"]'
    shop.add(COMMENT, declare={"KEY": 'chain = ["tool", "store"]'}, toml=source)
    ada.do("allow")
    change(ada, "set KEY")
    assert not (shop.root / "started").exists()


def test_a_value_that_the_loader_alters_fails_set_and_check(ada, shop):
    shop.add({".env": "KEY=dev # reference"}, NEXT)
    assert_warns(change(ada, "set KEY", "pa$&word"), "will fail")
    assert ada.fw("check").status != 0


@pytest.mark.parametrize(
    ("line", "loaders", "is_hidden"),
    [
        ("PORT=1", "dotenv-values", True),
        ("PORT=1", f"{PYTHON} turbo", True),
        ("KEY= # comment", "dotenv-parse", True),
        ("KEY= # reference", "dotenv-values", False),
        ("PORT=1", "python-dotenv-override", False),
        ("PORT=1", "docker-env-file", False),
        ("KEY=", PYTHON, True),
    ],
)
def test_a_line_or_its_lack_may_hide_a_stored_value(shop, line, loaders, is_hidden):
    shop.add({".env": line}, loaders, declare=DECLARED)
    for is_stored in (False, True):
        assert len(run(find_hidden_values(shop.open(), ["KEY"]))) == (is_stored and is_hidden)
        shop.store("shop/key", NEW)


def test_a_change_in_another_store_links_no_line(ada, shop):
    shop.add({".env": "KEY="}, declare=DECLARED)
    shop.store("shop/key", OLD)
    shop.store("blog/key", NEW)
    ada.do("team init ada")
    ada.do("secret copy fw://blog/key fw://shop/key --to-store team")
    assert read(shop) == "KEY="
    ada.do("secret copy fw://shop/key --store team --to-store vault --yes")
    assert read(shop) == LINK


@pytest.mark.parametrize("line", ["team pull --yes", "store sync --yes"])
def test_a_pull_of_everything_leaves_a_blank_line_blank(ada, shop, line):
    shop.add({".env": "KEY="}, declare=DECLARED)
    ada.do("team init ada")
    ada.do("allow")
    ada.do("set fw://shop/key --store team", NEW)
    shop.write({".env": f"KEY=\n{OTHER_LINK}"})
    assert_warns(change(ada, line), "KEY is empty")
    assert read(shop) == f"KEY=\n{OTHER_LINK}"


def test_a_piped_import_is_checked_too(ada, shop):
    shop.add({".env": "API_KEY=typed"}, declare={"API_KEY": ""})
    assert ".env:3" in change(ada, "import -", f"API_KEY={NEW}")[-1]


def test_a_check_that_fails_says_so(ada, shop, monkeypatch):
    shop.add(COMMENT)
    monkeypatch.setattr("factorywager.project.dotenv.layout.MAX_DOTENV_BYTES", 1)
    assert "could not check" in change(ada, "set fw://shop/key")[0]


@pytest.fixture
def monorepo(shop):
    shop.add({".env": "KEY=dev # reference"}, PYTHON, members=["web"])
    return shop


@pytest.mark.parametrize(
    ("line", "words"),
    [("KEY=typed", ["web/.env"]), ("KEY=", ["web/.env"]), ("PORT=1", []), ("KEY=web # comment", ["own value in web"])],
)
def test_the_root_names_an_app_that_keeps_another_value(ada, monorepo, line, words):
    monorepo.add({".env": line}, PYTHON, folder="web")
    assert_warns(change(ada, "set KEY"), *words)


@pytest.mark.parametrize("line", ["set A", "set a", "secret edit A --allow-disk"])
def test_the_root_asks_before_it_gets_an_apps_variable(ada, monorepo, line):
    monorepo.add({".env": OTHER}, PYTHON, folder="web")
    ada.sit_at_terminal("no")
    done = ada.fw(line, NEW, EDITOR="false")
    assert (done.status != 0, "own value in web" in done.err) == (True, True)
    assert ["at the root" in question for question in ada.questions] == [True]


def test_the_advice_for_an_app_repeats_no_value(ada, monorepo):
    monorepo.add({".env": OTHER}, PYTHON, folder="web")
    assert "cd web && fw delete A --dry-run" in ada.fw("delete A --dry-run").err
    done = ada.fw(f"secret move A fw://blog/{NEW}")
    assert ("belongs to web" in done.err, NEW in done.err) == (True, False)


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
        (PROFILES, "", "delete KEY --profile production", ["inherits"], [LINK, ""]),
        (PROFILES, "", "delete KEY --undeclare", ["shop/production/key"], ["", ""]),
        (COMMENT, None, "delete fw://shop/key", [], [""]),
        ({".env": "KEY=dev # comment\nURL=db/${KEY}"}, "", "delete KEY --undeclare", ["URL"], ["URL=db/${KEY}"]),
    ],
)
def test_delete_removes_a_link_only_if_no_value_is_expected(ada, shop, files, keys, line, words, after):
    shop.add(files, declare={"KEY": keys})
    assert_warns(change(ada, line), *words)
    assert [read(shop, name) for name in files] == after


def test_delete_keeps_the_undeclared_lines_of_other_entries(ada, shop):
    shop.add({".env": f"KEY=dev # comment\n{OTHER}"}, declare={"KEY": None, "A": None}, toml=PRODUCTION)
    for variables in ({}, {"FACTORYWAGER_PROFILE": "production"}):
        shop.store("shop/production/key", NEW)
        change(ada, "delete fw://shop%2Fproduction/key", **variables)
    change(ada, "delete fw://shop/a")
    assert read(shop) == LINK


def test_delete_names_a_variable_of_the_shell_and_unlinks(ada, shop):
    shop.add(COMMENT, declare=DECLARED)
    assert_warns(change(ada, "delete KEY", KEY=OLD), "still has a value")
    assert read(shop) == ""


@pytest.mark.parametrize("is_readable", [True, False])
def test_delete_keeps_the_line_of_a_value_that_the_team_may_have(ada, shop, is_readable):
    shop.add(COMMENT, declare=DECLARED)
    ada.do("team init ada")
    ada.do("set KEY --store team", NEW)
    if not is_readable:
        shop.write({"factorywager.team": "damaged"})
    assert ("still has a value" if is_readable else "could not check") in change(ada, "delete KEY")[0]
    assert read(shop) == LINK


@pytest.mark.parametrize(
    ("files", "line", "answers", "is_kept"),
    [
        (COMMENT, "delete KEY", "yes", False),
        (COMMENT, "delete KEY", "yes no", True),
        (COMMENT, "delete KEY --yes", "yes", True),
        (COMMENT, "delete KEY --dry-run", "yes", True),
        (COMMENT, "secret purge KEY", "yes", True),
        (PROFILES, "delete KEY", "yes", True),
    ],
)
def test_delete_undeclares_only_an_unused_variable_if_asked(ada, shop, files, line, answers, is_kept):
    shop.add(files)
    ada.sit_at_terminal(*answers.split())
    assert_warns(change(ada, line), *["still requires"] * is_kept)
    assert ("KEY" in read_manifest(shop)) == is_kept


def test_move_renames_the_line_and_keeps_the_rules(ada, shop):
    shop.add(COMMENT, declare={"KEY": 'deliver = "run", name = "key"'})
    ada.do("secret move KEY NEW_KEY --dry-run")
    assert read(shop) == LINK
    assert change(ada, "secret move KEY NEW_KEY", KEY=OLD)[1:] == []
    declarations = shop.open().manifest.declarations
    assert read(shop) == "# NEW_KEY=fw://shop/new-key"
    assert (declarations["NEW_KEY"].entry, declarations["NEW_KEY"].delivery) == ("new-key", "run")
    assert not declarations["KEY"].required


def test_move_at_a_terminal_removes_the_old_declaration(ada, shop):
    shop.add(COMMENT)
    ada.sit_at_terminal("yes")
    ada.do("secret move KEY NEW_KEY")
    assert list(shop.open().manifest.declarations) == ["NEW_KEY"]


@pytest.mark.parametrize(
    ("profile", "after", "required"),
    [
        ("default", ["# NEW_KEY=fw://shop/new-key", PROFILE_LINK], [False, True]),
        ("production", [LINK, "# NEW_KEY=fw://shop%2Fproduction/new-key"], [True, True]),
    ],
)
def test_move_leaves_the_variable_to_another_profile(ada, shop, profile, after, required):
    shop.add(PROFILES)
    ada.sit_at_terminal("yes")
    ada.do(f"secret move KEY NEW_KEY --profile {profile}")
    assert [read(shop, name) for name in PROFILES] == after
    assert [shop.open(profiles=each).manifest.declarations["KEY"].required for each in ("", "production")] == required


def test_move_keeps_the_line_of_the_teams_value(ada, shop):
    shop.add(COMMENT)
    ada.do("team init ada")
    ada.do("set KEY --store team", NEW)
    ada.do("secret move KEY NEW_KEY")
    assert LINK in read(shop).splitlines()


def test_a_pasted_line_is_named_without_its_value():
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
    assert (ada.fw(line, NEW).status, len(ada.questions)) == (2, answer == "no")
    assert (read_manifest(shop), ada.do("get KEY").strip()) == (before, "dev")


@pytest.mark.parametrize("line", ["set KEY", "secret edit KEY --allow-disk", "import new.env"])
def test_a_command_that_stores_offers_the_unknown_profile(ada, shop, line):
    shop.add(COMMENT)
    shop.write({"new.env": f"KEY={NEW}"})
    ada.sit_at_terminal("yes")
    ada.fw(f"{line} --profile qa", NEW, EDITOR="false")
    assert ("qa" in shop.open().project.profiles, ada.do("get KEY").strip()) == (True, "dev")
