"""When the caller's variable or a line in a dotenv file replaces a stored value."""

import os
import shutil
from collections.abc import Iterator, Mapping
from contextlib import closing

import pytest

from factorywager.errors import LockedError, SecretReleasedError, UnavailableError
from factorywager.flow import Flow
from factorywager.flow.blocking import run
from factorywager.model import Secret
from factorywager.operations import Operations
from factorywager.project.outcome import ValueOutcome, ValueStatus
from factorywager.stores.memory import MemoryStore
from factorywager.stores.vault.store import VaultStore
from harness.protection import protect

from .checkout import COMMENT, NEXT, PRODUCTION, PYTHON, REFERENCE, TEST_FILE, Checkout

Files = dict[str, str]


def _resolve(
    shop: Checkout, environment: Mapping[str, str] | None = None, profiles: str = "", **options: bool
) -> ValueOutcome:
    """Return the outcome of KEY."""
    return run(shop.open(environment, profiles).resolve_all(["KEY"], **options))["KEY"]


def _reveal(outcome: ValueOutcome) -> str | None:
    return None if outcome.value is None else outcome.value.reveal()


@pytest.mark.parametrize(
    ("text", "for_program", "for_get"),
    [
        ("KEY=dev # comment", "dev", "dev"),
        ("KEY=dev # deleted\n# KEY is the key", "dev", "dev"),
        ("KEY=dev # disabled", None, "dev"),
        ("KEY=dev # deleted\nKEY=", None, "dev"),
        ("KEY=dev # deleted\nKEY=typed", "typed", "dev"),
        ("KEY=typed", "typed", "typed"),
        ('KEY="a\\nb"', "a\nb", "a\nb"),
        ("KEY='a$b'", "a$b", "a$b"),
        ("KEY=a${UNSET}", None, None),
        ("A=a # comment\nB=${A}b\nKEY=${B}c", "abc", "abc"),
    ],
)
def test_dotenv_edits_override_the_stored_secret_for_run_but_not_for_get(
    shop: Checkout, text: str, for_program: str | None, for_get: str | None
) -> None:
    shop.add({".env": text}, declare={"KEY": ""})
    assert _reveal(_resolve(shop, files_first=True)) == for_program
    assert _reveal(_resolve(shop)) == for_get


@pytest.mark.parametrize(
    ("files", "loader", "expected"),
    [
        (COMMENT, PYTHON, "mine"),
        (COMMENT, "dotenv-override", "dev"),
        (REFERENCE, "dotenv-override", "mine"),  # the loader itself prefers the reference
        ({".env": "KEY=dev # deleted"}, "dotenv-override", "mine"),
    ],
)
def test_shell_variable_overrides_the_stored_secret_unless_the_loader_is_in_override_mode(
    shop: Checkout, files: Files, loader: str, expected: str
) -> None:
    shop.add(files, loader)
    assert _reveal(_resolve(shop, {"KEY": "mine"}, callers_first=True)) == expected


def test_parent_folder_s_dotenv_files_are_considered_only_inside_a_git_repository(
    shop: Checkout, monkeypatch: pytest.MonkeyPatch
) -> None:
    shop.add(REFERENCE, PYTHON, folder="web")
    shop.write(TEST_FILE)
    monkeypatch.chdir("web")
    assert "KEY" not in shop.deliver().variables
    shutil.rmtree(shop.root / ".git")
    assert shop.deliver().variables["KEY"] == "dev"


def test_shell_variable_overrides_a_plaintext_dotenv_value(shop: Checkout) -> None:
    shop.add({".env": "KEY=typed"}, declare={"KEY": ""})
    assert _reveal(_resolve(shop, {"KEY": "mine"}, files_first=True)) == "mine"


@pytest.mark.parametrize(("value", "expected"), [("mine", "mine"), ("${%s}", "dev"), ("fw://shop/a", "a")])
def test_an_unexpanded_reference_in_the_shell_resolves_to_the_stored_value(
    shop: Checkout, value: str, expected: str
) -> None:
    shop.add({".env": "KEY=dev # reference\nA=a # comment"}, declare={"KEY": "chain = ['env', 'store']"})
    assert _reveal(_resolve(shop, {"KEY": value.replace("%s", shop.find_variable(".env:KEY"))})) == expected


def test_secret_delivered_as_a_file_ignores_its_dotenv_line_and_the_shell_variable(shop: Checkout) -> None:
    shop.add({".env": "KEY=dev # deleted\nKEY=typed"}, declare={"KEY": "as = { file = 'key.pem' }"})
    assert _reveal(_resolve(shop, {"KEY": "mine"}, callers_first=True, files_first=True)) == "dev"


@pytest.mark.parametrize(
    ("text", "environment", "callers_first", "is_stored"),
    [
        ("KEY=dev # comment", {}, True, True),
        ("KEY= # comment", {}, True, False),
        ("KEY= # comment", {"KEY": "mine"}, True, False),
        ("KEY= # comment", {"KEY": "mine"}, False, False),
        ("KEY=typed", {}, True, False),
    ],
)
def test_is_stored_is_false_for_a_value_from_the_shell_or_a_dotenv_file(
    shop: Checkout, text: str, environment: Files, callers_first: bool, is_stored: bool
) -> None:
    shop.add({".env": text}, declare={"KEY": ""})
    assert shop.open().dotenv.is_stored(_resolve(shop, environment, callers_first=callers_first)) is is_stored


@pytest.mark.parametrize(
    ("files", "is_set_up", "reason"),
    [
        ({".env": "KEY= # disabled"}, True, "it is commented out in .env:3"),
        ({".env": "KEY=''"}, True, "it is empty in .env:3"),
        ({".env": "KEY=team", ".env.local": "KEY=\nA=a # comment"}, True, "it is empty in .env.local:3"),
        ({".env": "KEY="}, False, "it is empty in .env:1"),
        ({".env": "A=a", ".env.test": "KEY=test # comment"}, True, "your dotenv file does not use it"),
        ({".env": "KEY=${UNSET}"}, True, None),
        ({".env": "KEY= # comment", ".env.local": "KEY= # disabled"}, True, None),
        ({".env": "KEY=a # shadowed comment", ".env.local": "KEY= # disabled"}, True, "out in .env.local:3"),
    ],
)
def test_missing_secret_is_optional_if_its_dotenv_line_is_empty_or_commented_out(
    shop: Checkout, files: Files, is_set_up: bool, reason: str | None
) -> None:
    shop.add(files, declare={"KEY": ""}, is_set_up=is_set_up)
    outcome = _resolve(shop, files_first=True)
    assert outcome.status is (ValueStatus.MISSING_OPTIONAL if reason else ValueStatus.MISSING_REQUIRED)
    assert (outcome.problem or "").endswith(reason or "")


def test_an_empty_line_switches_off_even_a_required_variable(shop: Checkout) -> None:
    shop.add({".env": "KEY="}, declare={"KEY": "required = true"})
    assert _resolve(shop, files_first=True).status is ValueStatus.MISSING_OPTIONAL


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        ({".env": "KEY=${UNSET}"}, ("${UNSET}", ".env")),
        ({".env": "KEY= # comment", **TEST_FILE}, (None, "")),
        ({".env": "KEY=${A}\nA=a"}, ("${A}", ".env")),
        ({".env": "A=a\nKEY=${A}"}, ("a", ".env")),
    ],
)
def test_predict_run_names_the_dotenv_file_as_the_source_of_a_value_that_the_loader_sets(
    shop: Checkout, files: Files, expected: tuple[str | None, str]
) -> None:
    shop.add(files, NEXT, declare={"KEY": ""})
    outcome = run(shop.open().predict_run(["KEY"]))["KEY"]
    assert (_reveal(outcome), os.path.basename(outcome.source or "")) == expected


# --- profiles ------------------------------------------------------------------------------------

_PROFILES = f'{PRODUCTION}[profiles.eu]\ninherits = ["production"]'


@pytest.mark.parametrize(
    ("files", "service", "expected"),
    [
        ({".env": "KEY=typed"}, "shop", None),
        ({".env": "KEY=typed"}, "shop/production", "stored"),
        ({".env": "KEY=dev # disabled"}, "shop", None),
        ({".env": "KEY=dev # disabled"}, "shop/production", "stored"),
        ({**COMMENT, ".env.production": "KEY=typed"}, "shop/production", "typed"),
        ({**COMMENT, ".env.production": "KEY=typed"}, "shop/eu", "stored"),
    ],
)
def test_profile_s_stored_secret_overrides_the_dotenv_lines_of_inherited_profiles(
    shop: Checkout, files: Files, service: str, expected: str | None
) -> None:
    shop.add(files, declare={"KEY": ""}, toml=_PROFILES)
    shop.store("shop/key", "inherited")
    shop.store(f"{service}/key", "stored")
    assert _reveal(_resolve(shop, profiles="eu", files_first=True)) == expected


@pytest.mark.parametrize(
    ("files", "entry", "expected"),
    [
        ({**COMMENT, ".env.production": "KEY=typed"}, "shop/a", "typed"),
        ({**COMMENT, ".env.production": "KEY=typed"}, "shop/production/key", "stored"),
        ({".env": "KEY=typed"}, "shop/key", "stored"),
    ],
)
def test_get_prefers_a_profile_s_dotenv_value_to_an_inherited_stored_secret(
    shop: Checkout, files: Files, entry: str, expected: str
) -> None:
    shop.add(files, declare={"KEY": ""}, toml=PRODUCTION)
    shop.store(entry, "stored")
    assert _reveal(_resolve(shop, {"KEY": "mine"}, profiles="default production")) == expected


class _UnreachableStore(MemoryStore):
    def get(self, *_: object) -> Iterator[None]:
        yield from ()
        raise UnavailableError("the store is down")

    get_many = list = info = get


@pytest.mark.parametrize(("profiles", "is_set_up"), [("", True), ("production", False), ("production", True)])
def test_a_failing_store_does_not_give_a_profile_development_values(
    shop: Checkout, profiles: str, is_set_up: bool
) -> None:
    shop.add({".env": "KEY=typed"}, declare={"KEY": ""}, toml=PRODUCTION, is_set_up=is_set_up)
    shop.operations = Operations(_UnreachableStore())
    if profiles and is_set_up:
        with pytest.raises(UnavailableError):
            shop.deliver(profiles=profiles)
    else:
        assert shop.deliver(profiles=profiles).variables == {"KEY": "typed"}


def test_run_starts_pytest_despite_an_unreachable_store_if_env_test_has_the_value(shop: Checkout) -> None:
    shop.add(COMMENT | TEST_FILE)
    shop.operations = Operations(_UnreachableStore())
    assert shop.deliver("pytest").variables == {"KEY": "test"}
    with pytest.raises(UnavailableError):
        shop.deliver("./app")


def test_run_of_pytest_fails_on_a_locked_secret_even_if_env_test_has_a_value(shop: Checkout) -> None:
    shop.add({".env": "KEY= # comment", **TEST_FILE})
    store = VaultStore(os.environ["FACTORYWAGER_HOME"])
    protect(store, "shop", "key", "made-up")
    with closing(Operations(store)) as shop.operations, pytest.raises(LockedError):
        shop.deliver("pytest")


# --- stored templates ----------------------------------------------------------------------------

_TEMPLATES = {"KEY": "expand = true", "URL": "expand = true"}
_NESTED = "HOST=db\nPASSWORD=p$w # comment\nURL=${PASSWORD}@${HOST} # comment\nKEY=${URL}/shop # comment"


@pytest.mark.parametrize(
    ("environment", "callers_first", "expected"),
    [
        ({}, True, "p$w@db/shop"),
        ({"PASSWORD": "mine", "HOST": "here"}, True, "mine@here/shop"),
        ({"PASSWORD": "mine", "HOST": "here"}, False, "p$w@here/shop"),
        ({"KEY": "${HOST}"}, True, "${HOST}"),
    ],
)
def test_a_stored_template_is_filled_in_from_its_parts(
    shop: Checkout, environment: Files, callers_first: bool, expected: str
) -> None:
    shop.add({".env": _NESTED}, declare=_TEMPLATES)
    assert _reveal(_resolve(shop, environment, callers_first=callers_first)) == expected


def test_stored_value_is_expanded_only_once_and_only_if_declared_with_expand(shop: Checkout) -> None:
    shop.add({".env": "HOST=db\nA=${HOST} # comment\nKEY=${A}/shop # comment"}, declare={"KEY": "expand = true"})
    assert shop.deliver().variables == {"HOST": "db", "A": "${HOST}", "KEY": "${HOST}/shop"}


def test_a_template_with_a_missing_part_is_invalid(shop: Checkout) -> None:
    shop.add({".env": "A= # comment\nKEY=${A}/shop # comment"}, declare={"KEY": "expand = true"})
    outcome = _resolve(shop)
    assert outcome.status == ValueStatus.INVALID
    assert outcome.value is None


def test_resolver_returns_no_value_for_a_dotenv_line_that_uses_a_composed_variable(shop: Checkout) -> None:
    shop.add({".env": "A=a # comment\nKEY=${B}/shop"}, declare={"KEY": "", "B": "compose = '${A}'"})
    assert _resolve(shop, files_first=True).value is None  # the loader builds it


def test_expanding_a_stored_template_wipes_the_template_and_its_inputs_from_memory(shop: Checkout) -> None:
    shop.add({".env": "A= # comment\nKEY= # comment"}, declare={"KEY": "expand = true"})
    resolver = shop.open()
    declarations = resolver.manifest.declarations
    template = Secret("${A}/shop")
    part = Secret("a")

    def search(_: list[str]) -> Flow[dict[str, ValueOutcome]]:
        yield from ()
        return {"A": ValueOutcome(declarations["A"], ValueStatus.RESOLVED, part)}

    outcomes = {"KEY": ValueOutcome(declarations["KEY"], ValueStatus.RESOLVED, template)}
    run(resolver.dotenv.complete(outcomes, search, callers_first=True))
    assert _reveal(outcomes["KEY"]) == "a/shop"
    for secret in (template, part):
        with pytest.raises(SecretReleasedError):
            secret.reveal()


def test_locked_secret_in_a_template_does_not_fall_back_to_the_template_s_default(shop: Checkout) -> None:
    store = VaultStore(os.environ["FACTORYWAGER_HOME"])
    protect(store, "shop", "password", "made-up")
    text = "PASSWORD= # comment\nURL=${PASSWORD:-none}@db # comment\nKEY=${URL}/shop\nHOST=db"
    with closing(Operations(store)) as shop.operations:
        shop.add({".env": text}, declare={"KEY": "", "URL": "expand = true", "HOST": ""})
        outcomes = run(shop.open().resolve_all(["KEY", "HOST"], files_first=True))
    assert outcomes["KEY"].value is None
    assert outcomes["KEY"].is_protected is True
    assert "PASSWORD, which is protected" in outcomes["KEY"].problem
    assert _reveal(outcomes["HOST"]) == "db"


def test_unreachable_secret_in_a_dotenv_line_fails_instead_of_using_the_line_s_default(shop: Checkout) -> None:
    shop.add({".env": "A=a # comment\nKEY=${A:-none}/shop"}, declare={"KEY": ""})
    shop.operations = Operations(_UnreachableStore())
    outcome = _resolve(shop, files_first=True)
    assert outcome.status == ValueStatus.FAILED
    assert outcome.value is None
    assert "A, which could not be read" in outcome.problem
