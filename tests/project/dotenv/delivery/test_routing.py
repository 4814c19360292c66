"""A variable is set directly only if that hides no value that the program would have got from a file."""

from pathlib import Path

import pytest

from factorywager.errors import ConflictError
from factorywager.project.dotenv.checks.hiding import find_hiding_line

from ..checkout import COMMENT, DJANGO, NEXT, NODE, PRODUCTION, PYTHON, REFERENCE, TEST_DEFAULT, TEST_FILE, Checkout

_LOCAL_REFERENCE = {".env.local": "KEY=dev # reference"}
_PRODUCTION_FILE = {".env.production": "KEY=live"}
_LARAVEL = {"artisan": "", ".env.testing": "DEBUG=1"}
_APP_DEFAULT = {"setup.py": "os.environ.setdefault('KEY', 'other')"}

Files = dict[str, str]


@pytest.mark.parametrize(
    ("files", "loader", "command", "is_set"),
    [
        (REFERENCE, PYTHON, "pytest", True),
        (REFERENCE | TEST_FILE, PYTHON, "python", False),
        (REFERENCE | TEST_DEFAULT, PYTHON, "python", False),
        (REFERENCE | TEST_DEFAULT, "env-cmd", "env-cmd node", True),  # the file won over the default too
        (REFERENCE | {"tests/test_db.py": TEST_DEFAULT["conftest.py"]}, PYTHON, "pytest", False),
        (REFERENCE | _PRODUCTION_FILE, NEXT, "next dev", False),
        (REFERENCE | _PRODUCTION_FILE, PYTHON, "NODE_ENV=production python", True),
        (REFERENCE | _PRODUCTION_FILE, PYTHON, "uvicorn --env-file=.env.production", False),
        (REFERENCE | _PRODUCTION_FILE, PYTHON, "ENV_FILE=/app/.env.production python", False),
        (_LOCAL_REFERENCE, NEXT, "next dev", True),
        (_LOCAL_REFERENCE, NEXT, "jest", False),
        (_LOCAL_REFERENCE, PYTHON, "pytest", True),
        (REFERENCE, NEXT, "jest", True),
        ({".env": "KEY=dev # shadowed reference"}, PYTHON, "python", False),
        ({".env": "KEY=team # shadowed comment"}, PYTHON, "python", True),
        (COMMENT | _LARAVEL, "phpdotenv", "php artisan test", False),
        (COMMENT | _LARAVEL, "phpdotenv", "php artisan migrate", True),
        (COMMENT | _LARAVEL, "symfony", "php artisan test", True),
    ],
)
def test_run_sets_a_secret_unless_the_loader_may_take_its_value_from_another_dotenv_file(
    shop: Checkout, files: Files, loader: str, command: str, is_set: bool
) -> None:
    shop.add(files, loader)
    shop.store("shop/key", "dev")
    delivered = shop.deliver(command)
    assert delivered.variables.get("KEY") == ("dev" if is_set else None)
    delivered.assert_messages()


@pytest.mark.parametrize(
    ("files", "loader", "command", "winner"),
    [
        (COMMENT | TEST_FILE, DJANGO, "pytest", ".env.test"),
        (COMMENT | TEST_FILE, "", "APP_ENV=test ./app", ".env.test"),
        (COMMENT | TEST_DEFAULT, DJANGO, "make test", "conftest.py"),
        (COMMENT | {".env.local": "KEY=mine"}, "", "python", ".env.local"),
        (REFERENCE | TEST_FILE, DJANGO, "pytest", ".env.test"),
        ({".env": "KEY=dev # deleted"} | TEST_FILE, DJANGO, "pytest", ".env.test"),
    ],
)
def test_run_withholds_a_stored_secret_and_warns_if_a_test_file_sets_the_variable(
    shop: Checkout, files: Files, loader: str, command: str, winner: str
) -> None:
    shop.add(files, loader)
    delivered = shop.deliver(command)
    assert delivered.variables.get("KEY") == ("test" if winner == ".env.test" and not loader else None)
    delivered.assert_messages(f"warning: KEY is set in {winner}, so the stored value is not passed")
    assert shop.deliver(command, only=["KEY"]).variables["KEY"] == "dev"


@pytest.mark.parametrize(
    ("files", "loader", "command", "message"),
    [
        (COMMENT | TEST_FILE, DJANGO, "make all", "note: KEY is also set in .env.test"),
        (COMMENT | TEST_FILE, DJANGO, "python", None),
        (COMMENT | TEST_FILE, PYTHON, "python", "advice: KEY is also set in .env.test*`fw import`"),
        (COMMENT | TEST_FILE, "", "./app", None),
        (COMMENT | TEST_DEFAULT, "", "./app", "note: KEY is also set in conftest.py"),
        (COMMENT | _APP_DEFAULT, PYTHON, "pytest", "advice: KEY is also set in setup.py"),
        ({".env": "KEY=dev # deleted"} | TEST_FILE, PYTHON, "python", "advice: KEY is also set in*`fw setup`"),
        ({".env": "KEY=team", ".env.local": "KEY=dev # comment"}, DJANGO, "python", None),
        ({".env": "KEY=dev # deleted", ".env.test": "KEY=test\nA= # disabled"}, "", "./app", None),
        ({".env": "KEY=dev # uncommented"}, PYTHON, "python", "advice: KEY is set to the text fw://*put the # back"),
    ],
)
def test_a_command_gets_the_secret_with_a_note_if_another_file_also_sets_it(
    shop: Checkout, files: Files, loader: str, command: str, message: str | None
) -> None:
    shop.add(files, loader)
    delivered = shop.deliver(command)
    assert delivered.variables == {"KEY": "dev"}
    delivered.assert_messages(message)


def test_run_suggests_the_profile_option_if_a_default_entry_overrides_an_imported_mode_file(shop: Checkout) -> None:
    shop.add({".env.development.local": "KEY=dev # reference"}, NEXT)
    shop.store("shop/key", "second")
    shop.deliver("next dev").assert_messages("advice: *`fw delete NAME` and `fw set NAME --profile development`")


@pytest.mark.parametrize(
    ("files", "hidden"), [(COMMENT, ".env.test"), (REFERENCE, ".env.test"), (COMMENT, ".env.local")]
)
def test_dotenv_file_in_the_hides_list_overrides_a_stored_secret_only_in_its_own_mode(
    shop: Checkout, files: Files, hidden: str
) -> None:
    shop.add(files | {hidden: "KEY=other"}, PYTHON, toml=f"hides = ['{hidden}']")
    delivered = shop.deliver("python")
    assert delivered.variables["KEY"] == "dev"
    delivered.assert_messages()
    assert ("KEY" in shop.deliver("pytest").variables) == (hidden == ".env.local")


@pytest.mark.parametrize(
    ("other", "text", "is_set_up", "is_set"),
    [
        (".env", "KEY=team", True, False),
        (".env", "KEY=team", False, True),
        (".env", "KEY=", True, True),
        ("docs/.env", "KEY=team", True, True),
    ],
)
def test_run_omits_a_secret_deleted_from_env_local_if_env_has_a_value_for_it(
    shop: Checkout, other: str, text: str, is_set_up: bool, is_set: bool
) -> None:
    shop.add({".env.local": "KEY=dev # deleted"}, is_set_up=is_set_up)
    shop.write({other: text})
    assert shop.deliver().variables == ({"KEY": "dev"} if is_set else {})


def test_run_in_a_fresh_checkout_prefers_the_stored_secret_to_a_conftest_default(shop: Checkout) -> None:
    shop.add({".env": "KEY=", **TEST_DEFAULT}, PYTHON, declare={"KEY": ""}, is_set_up=False)
    shop.store("shop/key", "of-ci")
    delivered = shop.deliver("pytest")
    assert delivered.variables == {"KEY": "of-ci"}
    delivered.assert_messages("note: KEY is also set in conftest.py")


@pytest.mark.parametrize(("loader", "value"), [(NEXT, "pass"), (PYTHON, "pa$s"), (NEXT, "pa$s")])
def test_stored_secret_overrides_a_dotenv_placeholder_unless_the_loader_would_alter_it(
    shop: Checkout, loader: str, value: str
) -> None:
    shop.add({".env": "KEY=changeme"}, loader, declare={"KEY": ""}, is_set_up=False)
    shop.store("shop/key", value)
    if loader == NEXT and "$" in value:
        with pytest.raises(ConflictError, match="placeholder value for KEY"):
            shop.deliver()
    else:
        delivered = shop.deliver()
        assert delivered.variables == {"KEY": value}
        delivered.assert_messages()


def test_secret_linked_by_a_dotenv_comment_is_delivered_with_its_dollar_sign_unescaped(shop: Checkout) -> None:
    shop.add({".env": "KEY=pa$s # comment"}, NEXT)
    assert shop.deliver().variables == {"KEY": "pa$s"}


# --- declared variables whose line has a value ---------------------------------------------------

_BUILT = "HOST=db\nKEY=${HOST}/shop"


@pytest.mark.parametrize(
    ("files", "loader", "command", "is_set"),
    [
        ({".env": _BUILT}, "", "./app", True),
        ({".env": _BUILT}, PYTHON, "python", True),
        ({".env": _BUILT}, PYTHON, "KEY=fw://shop/other python", True),
        ({".env": _BUILT}, PYTHON, "HOST=mine python", False),
        ({".env": _BUILT}, DJANGO, "python", False),
        ({".env": _BUILT}, "unknown", "./app", True),
        ({".env": "KEY=changeme"}, "unknown", "./app", False),
        ({".env": "KEY=changeme"}, PYTHON, "python", False),
        ({".env": "KEY='${HOST}/shop'"}, PYTHON, "python", False),
        ({".env": _BUILT, ".env.test": "HOST=test"}, PYTHON, "python", False),
        ({".env": _BUILT, ".env.test": "HOST=test"}, "", "./app", True),
        ({".env": _BUILT, ".env.test": "HOST=test"}, "", "pytest", False),
        ({".env": _BUILT, **TEST_DEFAULT}, PYTHON, "python", False),
        ({".env": _BUILT, **TEST_DEFAULT}, "", "pytest", False),
        ({".env": "KEY=${HOST}/shop", ".env.local": "HOST=db # reference"}, NEXT, "next build", True),
        ({".env": "KEY=${HOST}/shop", ".env.local": "HOST=db # reference"}, NEXT, "next dev", False),
        ({".env": "KEY=${HOST}/shop", ".env.local": "HOST=db # reference"}, NEXT, "jest", False),
        ({".env": "KEY=${HOST:-db}/shop"}, NEXT, "jest", True),
    ],
)
def test_run_sets_an_interpolated_dotenv_value_only_if_all_loaders_would_expand_it_alike(
    shop: Checkout, files: Files, loader: str, command: str, is_set: bool
) -> None:
    shop.add(files, loader, declare={"KEY": "chain = ['store']"})
    assert shop.deliver(command).variables.get("KEY") == ("db/shop" if is_set else None)


@pytest.mark.parametrize("declare", [{"KEY": ""}, {}], ids=["declared", "setting"])
@pytest.mark.parametrize(("default", "expected"), [({}, "live/shop"), (TEST_DEFAULT, None)])
def test_run_expands_a_dotenv_line_with_the_selected_profile_s_values(
    shop: Checkout, declare: Files, default: Files, expected: str | None
) -> None:
    files = {".env": _BUILT, ".env.production": "HOST=live", **default}
    shop.add(files, f"{NEXT} {NODE}", declare=declare, toml=PRODUCTION)
    assert shop.deliver(profiles="production").variables.get("KEY") == expected


@pytest.mark.parametrize(
    ("files", "loader", "keys", "is_noted"),
    [
        ({".env": "KEY=k3Jd8sLq0Z"}, PYTHON, "", True),
        ({".env": "KEY=k3Jd8sLq0Z"}, PYTHON, "required = false", True),
        ({".env": "KEY=k3Jd8sLq0Z", ".env.production": "KEY=live # comment"}, PYTHON, "", True),
        ({".env": "KEY=k3Jd8sLq0Z", ".env.production": "KEY=live # comment"}, PYTHON, "required = false", False),
        ({".env": "KEY=k3Jd8sLq0Z", ".env.production": "KEY=a\nB=b # comment"}, PYTHON, "required = false", True),
        ({".env": "KEY=k3Jd8sLq0Z", ".env.production": "B=b # comment"}, PYTHON, "required = false", True),
        ({".env": "KEY=changeme"}, PYTHON, "", False),
        ({".env": _BUILT}, PYTHON, "", False),
        ({".env": "KEY=k3Jd8sLq0Z"}, "docker-env-file", "", False),  # an import would not move it
    ],
)
def test_run_suggests_import_if_a_secret_is_in_plaintext_in_a_dotenv_file_again(
    shop: Checkout, files: Files, loader: str, keys: str, is_noted: bool
) -> None:
    shop.add(files, loader, declare={"KEY": keys})
    delivered = shop.deliver()
    delivered.assert_messages("note: *plaintext value of KEY in .env*`fw import .env`" if is_noted else None)
    assert "k3Jd8sLq0Z" not in str(delivered.messages)


@pytest.mark.parametrize(("other", "expected"), [({}, {"KEY": "local"}), (TEST_FILE, {})])
def test_run_sets_a_plaintext_optional_variable_unless_env_test_also_defines_it(
    shop: Checkout, other: Files, expected: Files
) -> None:
    shop.add({".env": "KEY=local", **other}, PYTHON, declare={"KEY": "required = false"})
    assert shop.deliver().variables == expected


@pytest.mark.parametrize(
    ("line", "message"),
    [("KEY=live # comment", None), ("KEY=live", "note: *plaintext value of KEY in .env.production")],
)
def test_selected_profile_s_secret_overrides_env_test_under_pytest(
    shop: Checkout, line: str, message: str | None
) -> None:
    files = {**REFERENCE, **TEST_FILE, ".env.production": line}
    shop.add(files, PYTHON, toml="" if "#" in line else PRODUCTION)
    delivered = shop.deliver("pytest", profiles="production")
    assert delivered.variables == {"KEY": "live", ".env:KEY": "live"}
    delivered.assert_messages(message)


# --- settings ------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("files", "loader", "command", "expected"),
    [
        ({".env": "KEY=1"}, PYTHON, "python", {"KEY": "1"}),
        ({".env": "KEY=1"}, PYTHON, "pytest", {}),
        ({".env": "KEY = 1"}, PYTHON, "python", {}),
        ({".env": "KEY=a#b"}, PYTHON, "python", {}),
        ({".env": "KEY=${PORT:-1}"}, PYTHON, "python", {}),
        ({".env": "NODE_ENV=development"}, NEXT, "next build", {}),
        ({".env": "KEY=1", **TEST_FILE}, PYTHON, "python", {}),
        ({".env": "KEY=1", **TEST_DEFAULT}, PYTHON, "python", {}),
        ({".env": "KEY=1", "artisan": "", ".env.ci": ""}, "phpdotenv", "APP_ENV=ci php artisan", {}),
        ({".env": "KEY = 1"}, "", "pytest", {"KEY": "1"}),
        ({".env": "KEY=1", **TEST_FILE}, "", "./app", {"KEY": "1"}),
        ({".env": "KEY=1", **TEST_FILE}, "", "pytest", {"KEY": "test"}),
        ({".env": "KEY=1", **TEST_DEFAULT}, "", "pytest", {}),
        ({".env": "KEY=1", ".env.local": "KEY=2"}, "", "./app", {}),
        ({".env": "KEY=1", "web/.env.production": "KEY=2"}, "", "./app", {}),
        ({".env": _BUILT, ".env.local": "HOST=mine"}, "", "./app", {}),
    ],
)
def test_run_sets_a_dotenv_setting_only_if_no_loader_could_give_it_a_different_value(
    shop: Checkout, files: Files, loader: str, command: str, expected: Files
) -> None:
    shop.add(files, loader)
    assert shop.deliver(command).variables == expected


def test_selected_profile_s_setting_overrides_a_conftest_default_under_pytest(shop: Checkout) -> None:
    shop.add({".env.production": "KEY=live", **TEST_DEFAULT}, PYTHON, toml=PRODUCTION)
    assert shop.deliver("pytest", profiles="production").variables == {"KEY": "live"}


def test_run_does_not_export_the_settings_in_wrangler_s_dev_vars_file(shop: Checkout) -> None:
    shop.add({".dev.vars": "PORT=80"}, "wrangler")
    manifest = shop.root / "factorywager.toml"
    manifest.write_text(manifest.read_text().replace("'.env'", "'.dev.vars'"))
    assert shop.deliver().variables == {}


# --- warnings ------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("files", "command", "named"),
    [
        ({".env": "KEY=op://dev/shop/key"}, "python", ".env"),
        ({".env": "KEY=op://dev/shop/key"}, "op run -- python", None),
        ({".env": "KEY=op://dev/shop/key"}, "KEY=mine python", None),
        ({".env": "KEY=op://dev/shop/key\nKEY=dev # deleted"}, "python", None),
        ({".env": "KEY=op://dev/shop/key", ".env.local": "KEY=mine\nB=b # comment"}, "python", None),
        ({".env.test": "KEY=op://dev/shop/key\nB=b # comment"}, "python", None),
        ({".env.test": "KEY=op://dev/shop/key\nB=b # comment"}, "pytest", ".env.test"),
    ],
)
def test_run_warns_if_the_app_would_get_an_unresolved_1password_reference(
    shop: Checkout, files: Files, command: str, named: str | None
) -> None:
    shop.add(files, PYTHON)
    shop.deliver(command, mention=None).assert_messages(named and f"warning: *KEY*`fw import {named}`")


def test_a_1password_reference_in_the_selected_profile_gets_an_import_hint(shop: Checkout) -> None:
    shop.add({".env.production": "KEY=op://live/shop/key\nB=b # comment"})
    assert "`fw import .env.production`" in shop.deliver(profiles="production").messages[0]


@pytest.mark.parametrize(
    ("loader", "command", "profiles", "is_warned"),
    [(NEXT, "next dev", "", True), ("", "pytest", "", False), (NEXT, "next dev", "default production", False)],
)
def test_run_warns_if_another_file_sets_an_input_of_a_stored_template(
    shop: Checkout, loader: str, command: str, profiles: str, is_warned: bool
) -> None:
    files = {".env": "HOST=db\nKEY=pw@${HOST} # comment", ".env.production": "HOST=live", ".env.test": "HOST=test"}
    shop.add(files, loader, declare={"KEY": "expand = true"}, toml=PRODUCTION)
    delivered = shop.deliver(command, profiles=profiles)
    assert delivered.variables["KEY"] == ("pw@live" if profiles else "pw@db")
    delivered.assert_messages("warning: .env.production sets HOST*to build KEY" if is_warned else None)


def _make_worktree(shop: Checkout, main: Path, *names: str) -> None:
    """Turn the checkout into one that `git worktree add` has made. The main one has these files."""
    own_directory = main / ".git/worktrees/shop"
    own_directory.mkdir(parents=True)
    (own_directory / "commondir").write_text("../..\n")
    (main / ".git/objects").mkdir()
    (main / ".git/refs").mkdir()
    (shop.root / ".git/HEAD").rename(main / ".git/HEAD")
    (shop.root / ".git").rmdir()
    shop.write({".git": f"gitdir: {own_directory}"})
    for name in names:
        (main / name).write_text("# KEY=fw://shop/key")
    (main / ".git/index").touch()


@pytest.mark.parametrize(
    ("example", "in_main", "command", "message"),
    [
        (".env.example", [], "./app", "warning: .env not found*`fw setup`*.env.example"),
        (".env.example", [".env"], "./app", "warning: .env not found*`fw setup`*main worktree"),
        (".env.example", [], "KEY=mine ./app", None),
        (".env.example", [], "PORT=1 ./app", "advice: .env not found"),
        ("README", [], "./app", None),
    ],
)
def test_a_missing_dotenv_file_gets_a_warning_with_how_to_restore_it(
    shop: Checkout,
    tmp_path_factory: pytest.TempPathFactory,
    example: str,
    in_main: list[str],
    command: str,
    message: str | None,
) -> None:
    shop.add({**COMMENT, example: "PORT=80"})
    shop.deliver(command).assert_messages()
    (shop.root / ".env").unlink()
    _make_worktree(shop, tmp_path_factory.mktemp("main"), *in_main)
    shop.deliver(command).assert_messages(message)


@pytest.mark.parametrize(
    ("checkout", "message"),
    [
        ("own", "warning: .env.production not found*settings of .env;*create it"),
        ("worktree", "warning: .env.production not found*to copy it"),
        ("ci", "warning: .env.production not found"),
    ],
)
def test_a_missing_profile_file_gets_a_warning_in_every_kind_of_checkout(
    shop: Checkout, tmp_path_factory: pytest.TempPathFactory, checkout: str, message: str | None
) -> None:
    shop.add({".env": "PORT=80", ".env.production": "KEY=live # comment"}, is_set_up=checkout == "own")
    (shop.root / ".env.production").unlink()
    if checkout == "worktree":
        _make_worktree(shop, tmp_path_factory.mktemp("main"), ".env.production")
    delivered = shop.deliver(profiles="production")
    assert delivered.variables == {"KEY": "live", "PORT": "80"}
    delivered.assert_messages(message)


@pytest.mark.parametrize("line", ["KEY=changeme", "KEY=''"])
def test_run_in_a_new_worktree_overrides_a_dotenv_placeholder_without_a_warning(
    shop: Checkout, tmp_path_factory: pytest.TempPathFactory, line: str
) -> None:
    shop.add({".env": line}, declare={"KEY": ""}, is_set_up=False)
    shop.store("shop/key", "dev")
    _make_worktree(shop, tmp_path_factory.mktemp("main"))
    delivered = shop.deliver()
    assert delivered.variables == {"KEY": "dev"}
    delivered.assert_messages()


@pytest.mark.parametrize(
    ("files", "command", "is_passed"),
    [
        ({}, "python app.py", True),
        ({"settings.py": "env.read_env('.env.local')"}, "python app.py", False),
        ({"settings.py": 'env.read_env(f".env.{stage}")'}, "python app.py", False),
        ({}, "ENV_FILE=.env.local python app.py", False),
    ],
)
def test_a_later_env_local_wins_only_if_something_may_load_it(
    shop: Checkout, files: dict[str, str], command: str, is_passed: bool
) -> None:
    shop.add({**COMMENT, ".env.local": "KEY=mine", **files}, DJANGO)
    delivered = shop.deliver(command)
    assert ("KEY" in delivered.variables) == is_passed
    assert ".env.local" in str(delivered.messages)
    assert (find_hiding_line(shop.open(), "KEY") is None) == (not files)
