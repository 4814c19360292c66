"""What a command at the root of a monorepo gets of its apps' secrets."""

import json
from contextlib import closing

import pytest

from factorywager.flow.blocking import run
from factorywager.project.dotenv.delivery.dry_run import try_workspace
from factorywager.project.trust import Trust

from ..checkout import COMMENT, DJANGO, NODE, PRODUCTION, PYTHON, REFERENCE, TEST_FILE, Checkout

Files = dict[str, str]

_DIFFERENT = "warning: the apps have different values for KEY; run `fw run` in {} to"
_SHARED = "warning: an app*may get the shared KEY; run `fw run` in {} to"


def _add_monorepo(shop: Checkout, root: str, loader: str, toml: str = "", **apps: str) -> None:
    """Add the root and its apps, each with the text of its `.env`. Only the apps have a loader."""
    shop.add({".env": root}, members=list(apps), toml=toml)
    for folder, text in apps.items():
        shop.add({".env": text, "package.json": "{}"}, loader, folder=folder)


@pytest.mark.parametrize("loader", [PYTHON, NODE])
def test_run_at_a_monorepo_root_sets_a_separate_reference_variable_for_each_app_s_secret(
    shop: Checkout, loader: str
) -> None:
    _add_monorepo(shop, "", loader, api="KEY=a # reference", web="KEY=w # reference")
    delivered = shop.deliver()
    assert bool(delivered.variables.pop("NODE_OPTIONS", None)) == (loader == NODE)
    assert delivered.variables == {"api/.env:KEY": "a", "web/.env:KEY": "w"}
    assert delivered.delivery.list_secrets_to_mask(()) == {"KEY": "a", "KEY_2": "w"}
    delivered.assert_messages()


@pytest.mark.parametrize(
    ("api", "web", "expected", "named"),
    [
        ("KEY=a # comment", "", "a", None),
        ("KEY=a # deleted", "", "a", None),
        ("KEY=a # comment", "KEY=a # comment", "a", None),
        ("KEY=a # comment", "KEY=w # comment", None, "api or web"),
        ("KEY=a # comment", "KEY=w # reference", None, "api"),
        ("KEY=a # comment", "KEY=setting", None, "api"),
    ],
)
def test_run_at_a_monorepo_root_sets_a_variable_only_if_all_apps_have_the_same_value(
    shop: Checkout, api: str, web: str, expected: str | None, named: str | None
) -> None:
    _add_monorepo(shop, "", PYTHON, api=api, web=web)
    delivered = shop.deliver()
    assert delivered.variables.get("KEY") == expected
    delivered.assert_messages(named and _DIFFERENT.format(named))


@pytest.mark.parametrize(
    ("command", "expected"),
    [("make", None), ("npm run dev --workspaces", None), ("npm start -w api -w web", None), ("npm start -w api", "a")],
)
def test_an_app_that_declares_a_variable_without_a_line_or_a_value_does_not_get_another_app_s(
    shop: Checkout, command: str, expected: str | None
) -> None:
    shop.add({}, members=["api", "web"])
    shop.add({".env": "KEY=a # comment", "package.json": "{}"}, PYTHON, folder="api")
    shop.add({".env": "", "package.json": "{}"}, PYTHON, folder="web", declare={"KEY": ""})
    assert shop.deliver(command).variables.get("KEY") == expected


def test_run_omits_a_variable_that_differs_between_apps_but_sets_their_remaining_secrets(shop: Checkout) -> None:
    _add_monorepo(shop, "ROOT=r # comment", "", api="A=a # comment\nKEY=a # comment\nB=b # comment", web="KEY=w")
    delivered = shop.deliver()
    assert delivered.variables == {"ROOT": "r", "A": "a", "B": "b"}
    assert delivered.delivery.services["A"] == "shop.api"


@pytest.mark.parametrize(
    ("web", "loader", "message"),
    [
        ("", PYTHON, None),
        ("KEY=root # comment", PYTHON, None),
        ("KEY=root # reference", PYTHON, None),
        ("KEY='root'", PYTHON, None),
        ("KEY=w # reference", "python-dotenv-override", None),
        ("KEY=w # reference", "dotenv-values", None),
        ("KEY=w # reference", PYTHON, _SHARED),
        ("KEY=w # reference", f"{PYTHON} dotenv-values", _SHARED),
        ("KEY=typed", PYTHON, _SHARED),
        ("KEY=typed", "", _SHARED),
        ("KEY=w # comment", PYTHON, _DIFFERENT),
    ],
)
def test_run_delivers_the_monorepo_root_s_value_and_warns_of_apps_with_a_different_value(
    shop: Checkout, web: str, loader: str, message: str | None
) -> None:
    _add_monorepo(shop, "KEY=root # comment", loader, web=web)
    delivered = shop.deliver("make dev")
    assert delivered.variables["KEY"] == "root"
    assert delivered.delivery.services == {}
    delivered.assert_messages(message and message.format("web"))


def test_conflict_warning_lists_every_app_whose_value_differs_from_the_monorepo_root_s(shop: Checkout) -> None:
    _add_monorepo(shop, "KEY=root # comment", PYTHON, api="KEY=a # reference", docs="", web="KEY=w # comment")
    shop.deliver("make dev").assert_messages(_DIFFERENT.format("web or api"))


def test_run_gives_no_conflict_warning_for_an_app_s_dotenv_file_in_the_manifest_s_hides_list(shop: Checkout) -> None:
    _add_monorepo(shop, "KEY=root # comment", PYTHON, "hides = ['web/.env']", web="KEY=w # reference")
    delivered = shop.deliver("make dev")
    assert delivered.variables["KEY"] == "root"
    delivered.assert_messages()


@pytest.mark.parametrize(
    ("api", "web", "loader", "expected", "message"),
    [
        ("KEY=a # reference", "KEY=w # reference", PYTHON, None, None),
        ("KEY=root # reference", "KEY=root # reference", PYTHON, "root", None),
        ("", "KEY=w # reference", PYTHON, "root", _SHARED.format("web")),
        ("KEY=w # comment", "KEY=w # comment", "python-dotenv-override", "w", None),
        ("KEY=w # deleted", "KEY=w # deleted", PYTHON, "w", None),
        ("KEY=a # comment", "KEY=w # reference", PYTHON, None, _DIFFERENT.format("api")),
    ],
)
def test_run_of_turbo_does_not_override_an_app_s_own_secret_with_the_monorepo_root_s(
    shop: Checkout, api: str, web: str, loader: str, expected: str | None, message: str | None
) -> None:
    _add_monorepo(shop, "ALL=all # comment\nKEY=root # comment", loader, api=f"ALL=all\n{api}", web=web)
    delivered = shop.deliver("turbo run dev")
    assert delivered.variables["ALL"] == "all"
    assert delivered.variables.get("KEY") == expected
    delivered.assert_messages(message)


@pytest.mark.parametrize(
    ("command", "code", "expected"),
    [
        ("python web/app.py", "load_dotenv()", None),
        ("uv run python web/app.py", "load_dotenv(Path(__file__).parent / '.env')", None),
        ("python tool.py web/app.py", "load_dotenv()", "root"),
        ("python web/app.py", "load_dotenv('.env'); print(__file__)", "root"),
        ("python web/app.py", "app.run()", "root"),
    ],
)
def test_a_python_app_s_script_goes_without_the_root_s_value_for_its_own_variable(
    shop: Checkout, command: str, code: str, expected: str | None
) -> None:
    _add_monorepo(shop, "KEY=root # comment", PYTHON, api="", web="KEY=w # reference")
    shop.write({"web/app.py": code, "tool.py": ""})
    delivered = shop.deliver(command)
    assert delivered.variables.get("KEY") == expected
    delivered.assert_messages(expected and _SHARED.format("web"))


@pytest.mark.parametrize(
    ("other_file", "script", "expected"),
    [
        ("README", "tsc && node app.js", None),
        ("requirements.txt", "node app.js", "root"),
        ("README", "node app.js --key $KEY", "root"),
        ("README", "docker compose up", "root"),
    ],
)
def test_node_packages_get_the_root_s_value_from_the_preload_if_a_python_app_has_its_own(
    shop: Checkout, other_file: str, script: str, expected: str | None
) -> None:
    _add_monorepo(shop, "KEY=root # comment", PYTHON, web="KEY=w # reference")
    shop.write({"ui/package.json": json.dumps({"scripts": {"dev": script, "db": "psql"}}), f"ui/{other_file}": ""})
    delivered = shop.deliver("npm run dev --workspaces")
    assert delivered.variables.get("KEY") == expected
    assert delivered.variables.get("TURBO_FW_APP_1") == (None if expected else '["ui", {"KEY": "root"}]')
    delivered.assert_messages(expected and _SHARED.format("web"))


@pytest.mark.parametrize(
    ("line", "hides", "expected"),
    [("KEY=w", [], None), ("KEY=", [], "root"), ("KEY=root", [], "root"), ("KEY=w", ["web/.env"], "root")],
)
def test_in_an_unimported_app_s_folder_the_root_s_value_yields_to_the_app_s_own(
    shop: Checkout, monkeypatch: pytest.MonkeyPatch, line: str, hides: list[str], expected: str | None
) -> None:
    shop.add({".env": "KEY=root # comment", "web/requirements.txt": "python-dotenv"}, toml=f"hides = {hides}")
    shop.write({"web/.env": line})
    monkeypatch.chdir("web")
    assert shop.deliver("python app.py").variables.get("KEY") == expected


@pytest.mark.parametrize(("requirements", "command"), [("flask", "python app.py"), ("python-dotenv", "printenv KEY")])
def test_the_root_s_value_stays_if_no_loader_would_set_an_unimported_app_s_own(
    shop: Checkout, monkeypatch: pytest.MonkeyPatch, requirements: str, command: str
) -> None:
    shop.add({".env": "KEY=root # comment", "web/requirements.txt": requirements})
    shop.write({"web/.env": "KEY=w"})
    monkeypatch.chdir("web")
    assert shop.deliver(command).variables["KEY"] == "root"


def test_a_profile_s_value_and_an_export_do_not_yield_to_an_unimported_app(
    shop: Checkout, monkeypatch: pytest.MonkeyPatch
) -> None:
    shop.add({".env": "KEY=root # comment", ".env.staging": "KEY=live # comment"}, members=["api"])
    shop.add({".env": "OTHER=a # reference"}, PYTHON, folder="api")
    shop.write({"web/.env": "KEY=w", "web/requirements.txt": "python-dotenv"})
    monkeypatch.chdir("web")
    assert shop.deliver("python app.py", profiles="staging").variables["KEY"] == "live"
    assert shop.deliver("python app.py", is_for_run=False).variables["KEY"] == "root"


def test_only_run_leaves_the_root_s_value_to_the_preload(shop: Checkout) -> None:
    _add_monorepo(shop, "KEY=root # comment", PYTHON, web="KEY=w # reference")
    shop.write({"ui/package.json": "{}"})
    assert shop.deliver("npm run dev --workspaces", is_for_run=False).variables["KEY"] == "root"


@pytest.mark.parametrize(
    ("root_line", "root_loader", "app_line", "app_loader", "remedies"),
    [
        ("KEY=root # comment", "", "KEY=w # reference", PYTHON, ["loader"]),
        ("KEY=root # comment", "", "KEY=w", "python-decouple", []),
        ("KEY=root # comment", PYTHON, "KEY=w # reference", PYTHON, []),
        ("KEY=root # deleted", PYTHON, "KEY=w # reference", PYTHON, ["setup"]),
    ],
)
def test_check_finds_the_remedy_for_an_app_s_value_that_the_root_s_replaces(
    shop: Checkout, root_line: str, root_loader: str, app_line: str, app_loader: str, remedies: list[str]
) -> None:
    shop.add({".env": root_line}, root_loader, members=["web"])
    shop.add({".env": app_line}, app_loader, folder="web", declare={"KEY": ""})
    with closing(shop.open({}, "")) as root:
        assert [value.remedy for value in run(try_workspace(root, []))] == remedies


def test_from_the_root_the_preload_lets_an_unimported_node_app_load_its_own_value(shop: Checkout) -> None:
    shop.add({".env": "KEY=root # comment"})
    shop.write({"web/.env": "KEY=w", "web/package.json": '{"dependencies": {"dotenv": "16"}}'})
    variables = shop.deliver("make dev").variables
    assert (variables["KEY"], variables["TURBO_FW_APP_1"]) == ("root", '["web", {"KEY": null}]')


@pytest.mark.parametrize(("file", "keeps_own"), [(".env.development", True), (".env.production", False)])
def test_an_unimported_app_keeps_the_value_of_the_file_that_its_mode_loads(shop: Checkout, file, keeps_own) -> None:
    shop.add({".env": "KEY=root # comment"})
    shop.write({f"web/{file}": "KEY=w", "web/package.json": '{"dependencies": {"gatsby": "5"}}'})
    assert ("TURBO_FW_APP_1" in shop.deliver("make dev").variables) is keeps_own


def test_run_sets_a_variable_that_an_app_overrides_if_the_shell_or_only_option_gives_it(shop: Checkout) -> None:
    _add_monorepo(shop, "KEY=root # comment", PYTHON, web="KEY=w # reference")
    from_shell = shop.deliver("KEY=mine turbo run dev")
    assert from_shell.variables == {"KEY": "mine", "web/.env:KEY": "w"}
    from_shell.assert_messages()
    assert shop.deliver("turbo run dev", only=["KEY"]).variables["KEY"] == "root"


def test_shell_variable_overrides_an_app_s_secret_at_the_monorepo_root(shop: Checkout) -> None:
    _add_monorepo(shop, "", PYTHON, web="KEY=w # comment\nB=b # comment")
    assert shop.deliver("KEY=mine make").environment == {"KEY": "mine", "B": "b"}


def test_run_with_only_option_sets_an_app_s_secrets_under_their_own_names(shop: Checkout) -> None:
    _add_monorepo(shop, "", PYTHON, web="A=a # comment\nKEY=w # reference\nB=b # comment")
    assert shop.deliver(only=["KEY", "B"]).variables == {"KEY": "w", "web/.env:KEY": "w", "B": "b"}


def test_run_does_not_fill_a_secret_disabled_at_the_monorepo_root_with_an_app_s_value(shop: Checkout) -> None:
    _add_monorepo(shop, "KEY=root # disabled", PYTHON, web="KEY=w # comment")
    delivered = shop.deliver()
    assert delivered.variables == {}
    delivered.assert_messages(_DIFFERENT.format("web"))


def test_run_sets_an_app_s_secret_directly_if_its_loader_cannot_expand_references(shop: Checkout) -> None:
    shop.add({}, members=["web"])
    shop.add(REFERENCE | TEST_FILE, f"{PYTHON} {DJANGO}", folder="web")
    assert shop.deliver("make").variables["KEY"] == "dev"
    assert "KEY" not in shop.deliver("pytest").variables


@pytest.mark.parametrize(("level", "expected"), [("run", {"KEY": "w", "B": "b"}), ("shell", {"B": "b"})])
def test_deliver_key_in_an_app_s_manifest_applies_at_the_monorepo_root(
    shop: Checkout, level: str, expected: Files
) -> None:
    shop.add({}, members=["web"])
    shop.add({".env": "KEY=w # comment\nB=b # comment"}, folder="web", declare={"B": "deliver = 'shell'"})
    delivered = shop.deliver(level=level)
    assert delivered.variables == expected
    assert delivered.delivery.declared_elsewhere == {"KEY", "B"}


def test_the_secrets_of_apps_are_not_delivered_if_members_are_excluded(shop: Checkout) -> None:
    _add_monorepo(shop, "ROOT=r # comment", PYTHON, web="KEY=w # reference")
    assert shop.deliver(includes_members=False).variables == {"ROOT": "r"}


def test_the_hook_loads_only_the_apps_that_are_allowed(shop: Checkout) -> None:
    _add_monorepo(shop, "", "", api="A=a # comment\nKEY=a # comment", web="B=b # comment\nKEY=w # comment")
    Trust().allow(shop.open().open_directory(str(shop.root / "web"), None).project)
    assert shop.deliver(is_hook=True).variables == {"B": "b"}  # web's KEY would reach api too


@pytest.mark.parametrize(
    ("line", "message"),
    [("KEY=typed", None), ("KEY=${UNSET}", None), ("KEY= # comment", "warning: no value for KEY*setup KEY")],
)
def test_an_app_without_a_stored_value_does_not_stop_the_command(
    shop: Checkout, line: str, message: str | None
) -> None:
    shop.add({}, members=["web"])
    shop.add({".env": line}, PYTHON, folder="web", declare={"KEY": ""})
    delivered = shop.deliver()
    assert delivered.variables == {}
    delivered.assert_messages(message)


def test_run_with_a_profile_at_the_root_delivers_an_app_s_secret_but_warns_of_its_settings(shop: Checkout) -> None:
    shop.add({}, members=["web"], toml=PRODUCTION)
    files = {".env": "KEY=typed\nPORT=3000", ".env.production": "PORT=80"}
    shop.add(files, PYTHON, folder="web", declare={"KEY": ""})
    shop.store("shop.web/production/key", "live")
    delivered = shop.deliver(profiles="production")
    assert delivered.variables == {"KEY": "live"}
    delivered.assert_messages("warning: *the profile's PORT: run the command in web")


@pytest.mark.parametrize(("form", "expected"), [("reference", {"web/.env:KEY": "w"}), ("comment", {"KEY": "w"})])
def test_run_delivers_a_secret_that_an_app_s_dotenv_file_refers_to_but_no_manifest_declares(
    shop: Checkout, form: str, expected: Files
) -> None:
    shop.add({}, members=["web"])
    shop.add({".env": f"KEY=w # {form}\nB=b # comment"}, PYTHON, folder="web", declare={"KEY": None, "B": None})
    assert shop.deliver().variables == {**expected, "B": "b"}


@pytest.mark.parametrize(
    ("line", "toml", "expected"),
    [
        ("", "", "dev"),
        ("KEY=typed", "", "typed"),
        ("KEY=typed", "hides = ['web/.env']", "dev"),
        ("KEY=", "", "dev"),
        ("KEY=changeme", "", "dev"),
        ("KEY=${KEY}", "", "dev"),
    ],
)
def test_app_s_dotenv_line_overrides_the_root_s_secret_unless_empty_or_a_placeholder(
    shop: Checkout, monkeypatch: pytest.MonkeyPatch, line: str, toml: str, expected: str
) -> None:
    shop.add(COMMENT, members=["web"], toml=toml)
    shop.add({".env": line}, folder="web")
    monkeypatch.chdir("web")
    assert shop.deliver(only=["KEY"]).variables == {"KEY": expected}


def test_app_s_dotenv_override_does_not_change_the_root_s_reference_variable(
    shop: Checkout, monkeypatch: pytest.MonkeyPatch
) -> None:
    shop.add(REFERENCE, PYTHON, members=["web"])
    shop.add({".env": "KEY=typed"}, folder="web")
    monkeypatch.chdir("web")
    assert shop.deliver(only=["KEY"]).variables == {"KEY": "typed", ".env:KEY": "dev"}


@pytest.mark.parametrize("folder", [".", "api"])
@pytest.mark.parametrize(
    ("command", "options", "is_passed"),
    [
        ("npm test", {}, False),
        ("npm start", {}, True),
        ("npm test", {"profiles": "ci"}, True),
        ("npm test", {"only": ["KEY"]}, True),
        ("KEY=shared npm test", {}, True),
    ],
)
def test_an_app_s_tests_keep_their_value_if_a_root_without_a_dotenv_file_has_the_secret(
    shop: Checkout, monkeypatch: pytest.MonkeyPatch, folder: str, command: str, options: dict, is_passed: bool
) -> None:
    manifest = '[project]\nname = "shop"\nservice = "shop"\nmembers = ["api"]\n[secrets]\nKEY = {}'
    shop.write({"factorywager.toml": f'{manifest}\n[profiles.ci]\ninherits = ["default"]'})
    shop.store("shop/key", "shared")
    shop.add({".env": "OWN=a # comment", **TEST_FILE}, PYTHON, folder="api")
    monkeypatch.chdir(folder)
    delivered = shop.deliver(command, **options)
    assert ("KEY" in delivered.environment) == is_passed
    delivered.assert_messages(None if is_passed else "warning: KEY is set in *.env.test, so the stored value is not")


@pytest.mark.parametrize(
    ("command", "is_passed"),
    [
        ("npm test -w web", True),
        ("npm test --workspace=./web/", True),
        ("pnpm --filter @shop/web test", True),
        ("yarn workspace @shop/web test", True),
        ("npm run test:web", True),
        ("npm --prefix web test", True),
        ("npx turbo run @shop/web#test", True),
        ("npx turbo run @shop/web#build test", False),
        ("npm --prefix api test", False),
        ("npm --prefix . test", False),
        ("npm run test:web -- --filter=@shop/api", False),
        ("npm test -w api", False),
        ("npm test -w web -w @shop/api", False),
        ("pnpm --filter @shop/web... test", False),
        ("npm test -w web --include-workspace-root", False),
        ("npm test --workspaces -- -w web", False),
    ],
)
def test_an_app_s_test_file_does_not_keep_the_root_s_secret_from_the_tests_of_another_app(
    shop: Checkout, command: str, is_passed: bool
) -> None:
    shop.write(
        {
            "factorywager.toml": '[project]\nname = "shop"\nservice = "shop"\nmembers = ["api"]\n[secrets]\nKEY = {}',
            "package.json": '{"scripts": {"test:web": "turbo run test --filter=@shop/web"}}',
            "web/package.json": '{"name": "@shop/web"}',
        }
    )
    shop.store("shop/key", "shared")
    shop.add({".env": "OWN=a # comment", "package.json": '{"name": "@shop/api"}', **TEST_FILE}, NODE, folder="api")
    delivered = shop.deliver(command)
    assert ("KEY" in delivered.variables) == is_passed
    is_right = is_passed or command in ("npm --prefix api test", "npm test -w api")
    delivered.assert_messages(None if is_right else "warning: KEY is set in api/.env.test, so the stored value is not")


@pytest.mark.parametrize(("web", "expected"), [({}, "a"), (TEST_FILE, None)])
def test_an_app_without_its_file_gets_a_value_that_another_app_s_reference_has_too(
    shop: Checkout, web: Files, expected: str | None
) -> None:
    _add_monorepo(shop, "", PYTHON, api="KEY=a # reference", web="KEY=a # reference")
    shop.write({f"web/{name}": text for name, text in web.items()})
    (shop.root / "api/.env").unlink()
    delivered = shop.deliver("make dev")
    assert delivered.variables.get("KEY") == expected
    delivered.assert_messages(None if expected else "warning: from the root, api cannot get KEY without a reference")


def test_an_app_s_reference_gets_a_value_that_is_typed_into_the_root_s_file(shop: Checkout) -> None:
    shop.add({".env": "KEY=typed"}, PYTHON, members=["web"], declare={"KEY": ""})
    shop.add({".env": "KEY= # reference"}, PYTHON, folder="web", declare={"KEY": None})
    assert shop.deliver("make dev").variables["web/.env:KEY"] == "typed"
