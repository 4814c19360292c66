"""The variables that a program gets for the comments, references and settings of one imported folder."""

import os
from collections.abc import Sequence
from contextlib import closing

import pytest

from factorywager.errors import NotFoundError
from factorywager.flow.blocking import run
from factorywager.model import Ref
from factorywager.operations import Operations
from factorywager.project.dotenv.delivery.deliver import open_router
from factorywager.project.dotenv.delivery.line_reader import LineReader
from factorywager.project.dotenv.request import DeliveryRequest, make_name_filter
from factorywager.project.nested_runs.inheritance import build_record_variables
from factorywager.stores.vault.store import VaultStore
from harness.protection import make_unlocker, protect

from ..checkout import COMMENT, NEXT, PRODUCTION, PYTHON, REFERENCE, TEST_FILE, Checkout

Files = dict[str, str]


@pytest.mark.parametrize(
    ("only", "excluded", "is_scoped", "expected"),
    [([], [], False, "KEY A B"), ([], ["A"], False, "KEY B"), (["A"], [], False, "KEY A"), ([], [], True, "KEY")],
)
def test_name_filter_applies_only_except_and_scope_options_to_undeclared_variables(
    shop: Checkout, only: list[str], excluded: list[str], is_scoped: bool, expected: str
) -> None:
    shop.add({}, declare={"KEY": "", "HIDDEN": ""})
    may_deliver = make_name_filter(shop.open().manifest, ["KEY"], only, excluded, is_scoped=is_scoped)
    assert list(filter(may_deliver, ["KEY", "HIDDEN", "A", "B"])) == expected.split()


# --- missing values ------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("files", "keys", "command", "expected", "message"),
    [
        ({".env": "KEY="}, "", "./app", {"KEY": ""}, None),
        ({".env": "KEY=", **TEST_FILE}, "", "pytest", {"KEY": "test"}, None),
        ({".env": "KEY= # disabled"}, "", "./app", {}, None),
        ({".env": ""}, "", "./app", {}, "warning: no value for KEY*`fw setup KEY`"),
        ({".env": ""}, "required = false", "./app", {}, None),
        ({".env": "KEY= # comment", **TEST_FILE}, "", "pytest", {"KEY": "test"}, None),
        ({".env": "KEY=${UNSET}"}, "", "./app", {}, None),
    ],
)
def test_run_starts_the_program_if_a_secret_is_empty_disabled_or_absent_in_the_dotenv_file(
    shop: Checkout, files: Files, keys: str, command: str, expected: Files, message: str | None
) -> None:
    shop.add(files, declare={"KEY": keys})
    delivered = shop.deliver(command)
    assert delivered.variables == expected
    delivered.assert_messages(message)


@pytest.mark.parametrize(
    ("files", "keys", "is_set_up"),
    [
        ({".env": "KEY= # comment", **TEST_FILE}, "", True),
        ({".env": "KEY= # reference"}, "", True),
        ({".env": ""}, "required = true", True),
        ({".env": "KEY=", ".env.example": "KEY="}, "", False),
        ({}, "", False),
    ],
)
def test_a_missing_secret_stops_a_program_that_needs_it(
    shop: Checkout, files: Files, keys: str, is_set_up: bool
) -> None:
    shop.add(files, declare={"KEY": keys}, is_set_up=is_set_up)
    with pytest.raises(NotFoundError, match="KEY is missing"):
        shop.deliver("./app")


def test_run_prints_no_note_for_an_unset_secret_whose_exactly_one_group_is_satisfied(shop: Checkout) -> None:
    shop.add(COMMENT, declare={"A": ""}, toml="[groups.keys]\nexactly_one = ['KEY', 'A']")
    shop.deliver().assert_messages()


def test_run_does_not_set_a_variable_that_is_empty_in_a_file_that_the_app_loads(shop: Checkout) -> None:
    shop.add({".env": "KEY="}, PYTHON, declare={"KEY": ""})
    assert shop.deliver().variables == {}


def test_run_ignores_dotenv_lines_of_a_secret_missing_from_the_manifest_s_variables_list(shop: Checkout) -> None:
    shop.add({".env": "KEY=typed\nA=a # comment", **TEST_FILE}, declare={"KEY": ""}, toml="variables = ['A']")
    with pytest.raises(NotFoundError, match="KEY is missing"):
        shop.deliver("pytest")
    shop.store("shop/key", "dev")
    assert shop.deliver("pytest").variables == {"KEY": "dev", "A": "a"}


# --- the caller's variables ----------------------------------------------------------------------


def test_shell_variables_override_stored_and_dotenv_values_only_with_callers_first(shop: Checkout) -> None:
    shop.add({".env": "KEY=dev # reference\nA=a # comment\nPORT=80", **TEST_FILE}, PYTHON)
    command = "KEY=mine A=mine PORT=1 python"
    assert shop.deliver(command).variables == {"KEY": "mine", ".env:KEY": "dev", "A": "mine"}
    assert shop.deliver(command, callers_first=False).variables == {".env:KEY": "dev", "A": "a", "PORT": "80"}
    assert "PORT" not in shop.deliver(command, callers_first=False, kept={"PORT": "1"}).variables


@pytest.mark.parametrize(("other", "expected"), [({}, "dev"), (TEST_FILE, None)])
def test_run_replaces_or_unsets_a_variable_whose_reference_the_shell_expanded_to_empty(
    shop: Checkout, other: Files, expected: str | None
) -> None:
    shop.add(REFERENCE | other, PYTHON)
    delivered = shop.deliver("KEY= python")
    assert delivered.environment.get("KEY") == expected
    assert delivered.delivery.unset == ([] if expected else ["KEY"])


def test_a_nested_run_keeps_the_profile_of_the_outer_one(shop: Checkout, monkeypatch: pytest.MonkeyPatch) -> None:
    shop.add({**REFERENCE, **TEST_FILE}, PYTHON, toml=PRODUCTION)
    variable = shop.find_variable(".env:KEY")
    outer = {variable: "live"}
    outer |= build_record_variables(outer, shop.open(profiles="production"))
    command = " ".join(f"{name}={value}" for name, value in outer.items())
    assert shop.deliver(command).environment[variable] == "live"
    assert shop.deliver(command, callers_first=False).environment[variable] == "dev"
    assert shop.deliver(command, excluded=["KEY"]).environment[variable] == ""
    assert shop.deliver(f"{variable}=live").environment[variable] == "dev"  # no `fw run` has set this one


def test_a_nested_run_replaces_an_outdated_value_from_the_outer_run(shop: Checkout) -> None:
    shop.add(REFERENCE, PYTHON)
    outer = {shop.find_variable(".env:KEY"): "outdated"}
    outer |= build_record_variables(outer, shop.open())
    command = " ".join(f"{name}={value}" for name, value in outer.items())
    assert shop.deliver(command).variables[".env:KEY"] == "dev"


# --- the files of modes --------------------------------------------------------------------------


@pytest.mark.parametrize("form", ["comment", "uncommented"])
def test_run_delivers_the_secrets_of_env_test_only_to_a_test_command(shop: Checkout, form: str) -> None:
    shop.add({**COMMENT, ".env.test": f"KEY=test # {form}\nA=a # shadowed comment\nPORT=81"})
    in_tests = shop.deliver("pytest")
    assert in_tests.variables == {"KEY": "test", "PORT": "81"}
    assert in_tests.delivery.modes == {"test"}
    assert in_tests.delivery.list_secrets_to_mask(["KEY"]) == {"KEY_2": "test"}
    for command, expected in (("./app", {"KEY": "dev"}), ("KEY=mine pytest", {"KEY": "mine", "PORT": "81"})):
        delivered = shop.deliver(command)
        assert delivered.variables == expected
        assert delivered.delivery.modes == set()


def test_the_selected_profile_wins_over_the_mode_of_the_command(shop: Checkout) -> None:
    shop.add({".env.test": "KEY=test # comment", ".env.production": "KEY=live # comment"})
    delivered = shop.deliver("pytest", profiles="production")
    assert delivered.variables == {"KEY": "live"}
    assert delivered.delivery.modes == set()


def test_run_delivers_the_secrets_of_env_production_only_in_production_mode(shop: Checkout) -> None:
    shop.add({".env.production": "KEY=live # reference\nA=a # comment\nPORT=80"}, PYTHON)
    delivered = shop.deliver("python")
    assert delivered.variables == {".env.production:KEY": ""}
    assert delivered.delivery.declared_elsewhere == {"KEY", "A"}
    assert shop.deliver(is_hook=True).variables == {}
    assert shop.deliver("NODE_ENV=production python").variables == {".env.production:KEY": "live", "A": "a"}


@pytest.mark.parametrize(("code", "expected"), [("", {}), ("load_dotenv('.env.production')", {"KEY": "live"})])
def test_app_env_selects_a_dotenv_file_only_if_the_app_s_code_loads_that_file(
    shop: Checkout, code: str, expected: Files
) -> None:
    shop.add({".env.production": "KEY=live # comment", "app.py": code}, PYTHON)
    assert shop.deliver("APP_ENV=production python").variables == expected
    assert shop.deliver("python").variables == {}


def test_read_file_returns_only_the_secrets_that_the_given_dotenv_file_refers_to(shop: Checkout) -> None:
    shop.add({**COMMENT, ".env.test": "KEY=test # reference\nA=a # comment\nPORT=81", ".env.ci": "KEY=ci"}, PYTHON)
    resolver = shop.open()
    request = DeliveryRequest({}, pytest.fail)
    reader = LineReader(request, open_router(resolver, request))
    assert run(reader.read_file(resolver, ".env.test")) == {"KEY": "test", "A": "a"}
    assert run(reader.read_file(resolver, ".env.ci")) == {}


@pytest.mark.parametrize(
    ("command", "excluded", "expected"),
    [("pytest", [], "key a b"), ("make", [], "key b"), ("pytest", ["A", "B"], "key")],
)
def test_one_prompt_names_all_protected_secrets_that_are_read(
    shop: Checkout, command: str, excluded: list[str], expected: str
) -> None:
    shop.add({".env": "KEY= # comment", ".env.test": "A= # comment"}, members=["web"])
    shop.add({".env": "B= # comment"}, folder="web")
    store = VaultStore(os.environ["FACTORYWAGER_HOME"])
    for service, name in (("shop", "key"), ("shop/test", "a"), ("shop.web", "b")):
        protect(store, service, name, "made-up")
    prompts: list[Sequence[Ref]] = []
    with closing(Operations(store, unlocker=make_unlocker(prompts))) as shop.operations:
        delivered = shop.deliver(command, excluded=excluded)
    assert set(delivered.variables) == set(expected.upper().split())
    assert [{ref.name for ref in refs} for refs in prompts] == [set(expected.split())]


# --- settings and profiles -----------------------------------------------------------------------


def test_run_ignores_ld_preload_and_factorywager_profile_in_a_dotenv_file(shop: Checkout) -> None:
    shop.add({".env": "LD_PRELOAD=./a.so\nFACTORYWAGER_PROFILE=production\nPORT=80"})
    delivered = shop.deliver(only=["LD_PRELOAD", "PORT"])
    assert delivered.variables == {"PORT": "80"}
    delivered.assert_messages("advice: `fw` ignores FACTORYWAGER_PROFILE in .env")


def test_run_with_only_option_sets_a_setting_that_two_dotenv_files_define(shop: Checkout) -> None:
    shop.add({".env": "KEY=1\nPORT=80\nA=a", ".env.test": "KEY=2\nPORT=81"}, PYTHON)
    assert shop.deliver(only=["KEY"]).variables == {"KEY": "1", "A": "a"}


def test_run_notes_and_skips_a_profile_s_dotenv_line_that_loaders_parse_differently(shop: Checkout) -> None:
    shop.add({".env": "PORT=3000", ".env.production": "PORT=80\nKEY='${PORT}'"}, NEXT, toml=PRODUCTION)
    delivered = shop.deliver("jest", profiles="production")
    assert delivered.variables == {"PORT": "80"}
    delivered.assert_messages("note: your app gets KEY from .env.production only if")


def test_run_warns_if_a_profile_s_dotenv_line_expands_an_unset_variable(shop: Checkout) -> None:
    shop.add({".env.production": "KEY=${UNSET}"}, declare={"KEY": ""}, toml=PRODUCTION)
    shop.deliver(profiles="production").assert_messages("warning: *the profile's KEY: dotenv loaders differ")


@pytest.mark.parametrize(
    ("command", "options", "is_warned"),
    [
        ("python", {}, True),
        ("PORT=1 python", {}, False),
        ("PORT=1 python", {"callers_first": False}, True),
        ("python", {"excluded": ["PORT"]}, False),
    ],
)
def test_run_warns_if_the_loader_overrides_a_value_of_the_profile(
    shop: Checkout, command: str, options: dict[str, object], is_warned: bool
) -> None:
    files = {".env": "PORT=3000", ".env.production": "PORT=80"}
    shop.add(files, "python-dotenv-override", toml=PRODUCTION)
    delivered = shop.deliver(command, profiles="production", **options)
    delivered.assert_messages("warning: *takes PORT from .env, not from production" if is_warned else None)


# --- lines that keep a stored value from the program ---------------------------------------------


@pytest.mark.parametrize(
    ("text", "loaders", "message"),
    [
        ("KEY=\nKEY=dev # deleted", PYTHON, "note: KEY is empty in .env:3*`fw setup KEY`"),
        ("KEY=dev # deleted", "dotenv-values", "warning: dotenv_values does not get KEY from .env*`fw setup KEY`"),
        ("KEY=dev # comment", f"{PYTHON} turbo", "warning: Turborepo does not get KEY from .env*`fw import`"),
    ],
)
def test_run_reports_a_stored_secret_that_the_dotenv_file_keeps_from_reaching_the_app(
    shop: Checkout, text: str, loaders: str, message: str
) -> None:
    shop.add({".env": text}, loaders)
    shop.deliver().assert_messages(message)
    shop.deliver(excluded=["KEY"]).assert_messages()
    shop.deliver("KEY=mine").assert_messages()


def test_run_warns_if_a_plaintext_dotenv_line_may_empty_a_secret_in_an_earlier_line(shop: Checkout) -> None:
    shop.add({".env": "KEY=dev # reference\nURL=${KEY}@db\nKEY=changeme"}, PYTHON)
    shop.deliver(excluded=["KEY"]).assert_messages("warning: URL may get an empty KEY, because .env:5")
    shop.deliver(mention=None).assert_messages()


def test_secret_commented_out_in_a_profile_s_dotenv_file_does_not_get_the_default_value(shop: Checkout) -> None:
    shop.add({**COMMENT, ".env.production": "KEY= # disabled\nA=a # disabled"})
    assert shop.deliver(profiles="production").variables == {}
    delivered = shop.deliver(profiles="default production")
    assert delivered.variables == {}
    delivered.assert_messages("warning: KEY is commented out in .env.production:3")


@pytest.mark.parametrize(
    ("address", "is_own"),
    [("fw://shop/key", True), ("'fw://vault@shop/key'", True), ("fw://shop/a", False), ("fw://bank/key", False)],
)
def test_fw_url_in_a_dotenv_line_resolves_only_if_it_names_that_variable_s_secret(
    shop: Checkout, address: str, is_own: bool
) -> None:
    shop.add({".env": f"KEY={address}\nKEY=dev # deleted\nA=a # comment"})
    delivered = shop.deliver()
    assert delivered.variables.get("KEY") == ("dev" if is_own else None)
    delivered.assert_messages("advice: *put the # back" if is_own else "warning: KEY refers to another secret")


@pytest.mark.parametrize(
    ("loaders", "command", "reader"),
    [
        (f"{PYTHON} make shell compose-env-file", "python app.py", None),
        (f"{PYTHON} make", "make test", "make"),
        (f"{PYTHON} make", "./unknown", "make"),
        (f"{PYTHON} make compose-env-file", "docker compose up", "Compose's env_file"),
        ("dotenv-values make", "python app.py", "dotenv_values"),
        ("python-dotenv-override make", "python app.py", "python-dotenv with override"),
    ],
)
def test_warning_about_a_placeholder_in_dotenv_names_only_loaders_that_the_command_uses(
    shop: Checkout, loaders: str, command: str, reader: str | None
) -> None:
    shop.add({".env": "KEY=changeme"}, loaders, declare={"KEY": ""}, is_set_up=False)
    shop.store("shop/key", "dev")
    shop.deliver(command).assert_messages(reader and f"warning: {reader} does not get KEY from .env; run `fw setup`")


@pytest.mark.parametrize(("line", "kind"), [("KEY=changeme", "warning"), ("KEY=dummy", "note")])
def test_dotenv_placeholder_gets_a_warning_if_copied_from_env_example_and_otherwise_a_note(
    shop: Checkout, line: str, kind: str
) -> None:
    shop.add({".env": f"{line}\nA=a # comment\nKEY=dev # deleted", ".env.example": "KEY=changeme"}, PYTHON)
    shop.deliver().assert_messages(f"{kind}: KEY is set in .env:3")


@pytest.mark.parametrize(("keys", "message"), [("", "note: using the plaintext"), ("secret = false", None)])
def test_run_notes_a_plaintext_dotenv_value_unless_it_is_declared_non_secret(
    shop: Checkout, keys: str, message: str | None
) -> None:
    shop.add({".env": "KEY=Vx8Rm2Kq9TzLw4aa"}, PYTHON, declare={"KEY": keys})
    shop.deliver().assert_messages(message)
