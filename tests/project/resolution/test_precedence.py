"""The order of precedence in the resolver's docstring, and the other ways to read a project's variables."""

import os
import warnings

import pyrage
import pytest

from factorywager.errors import ArgumentValueError, BestPracticeWarning, SecretReleasedError
from factorywager.flow import Flow
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.operations import Operations
from factorywager.project.inventory import take_inventory
from factorywager.stores.choice import FixedChoice
from factorywager.stores.forwarded.protocol import format_variables_service
from factorywager.stores.memory import MemoryStore
from factorywager.stores.store import Options
from factorywager.stores.team.store import TeamStore
from harness.protection import protect

from .repository import PROFILES, STORED_LINE, Repository, enter_run, reveal

_AS_FOR_GET: dict[str, bool] = {}
_CALLER = {"callers_first": True}
_FILES = {"files_first": True}
_AS_FOR_RUN = _CALLER | _FILES


@pytest.mark.parametrize(
    ("line", "shell", "options", "expected"),
    [
        (STORED_LINE, "shell", _AS_FOR_RUN, "shell"),
        (STORED_LINE, "shell", _CALLER, "shell"),
        (STORED_LINE, "shell", _FILES, "stored"),
        (STORED_LINE, "shell", _AS_FOR_GET, "stored"),
        ("KEY=typed", "shell", _AS_FOR_RUN, "shell"),
        ("KEY=typed", "shell", _FILES, "shell"),
        ("KEY=typed", None, _AS_FOR_RUN, "typed"),
        ("KEY=typed", None, _CALLER, "stored"),
        ("KEY=typed", None, _AS_FOR_GET, "stored"),
        (f"# {STORED_LINE}", None, _AS_FOR_RUN, "<missing_optional>"),
        (f"# {STORED_LINE}", None, _AS_FOR_GET, "stored"),
    ],
)
def test_shell_dotenv_line_and_store_follow_the_order_of_precedence(
    repo: Repository, line, shell, options, expected
) -> None:
    repo.add("[secrets.KEY]", {".env": line})
    repo.set("shop/key", "stored")
    if shell is not None:
        os.environ["KEY"] = shell
    assert reveal(repo.open().resolve_all(**options)) == {"KEY": expected}


def test_shell_variable_overrides_a_profile_s_dotenv_value_for_run_and_scan(repo: Repository) -> None:
    repo.add(PROFILES + "[secrets.KEY]", {".env": STORED_LINE, ".env.production": "KEY=typed"})
    repo.set("shop/key", "stored")
    os.environ["KEY"] = "shell"
    resolver = repo.open(profile="production")
    assert reveal(resolver.resolve_all()) == {"KEY": "typed"}
    assert reveal(resolver.resolve_all(**_AS_FOR_RUN)) == {"KEY": "shell"}

    # `fw scan` searches for the values that it reads this way.
    inventory = run(take_inventory(resolver, everywhere=False))
    (used,) = [place for place in inventory.places if place.is_used]
    assert run(inventory.read_value(used)) == Secret("shell")


def test_an_empty_line_makes_a_variable_optional_only_in_resolve_for_program(repo: Repository) -> None:
    repo.add("[secrets.KEY]", {".env": "KEY="})
    assert reveal(repo.open().resolve_all()) == {"KEY": "<missing_required>"}
    assert reveal(repo.open().resolve_for_program(["KEY"])) == {"KEY": "<missing_optional>"}


def test_resolve_for_program_prefers_the_shell_s_value_only_with_callers_first(repo: Repository) -> None:
    repo.add("[secrets.KEY]", {".env": STORED_LINE})
    repo.set("shop/key", "stored")
    os.environ["KEY"] = "shell"
    assert reveal(repo.open().resolve_for_program(["KEY"])) == {"KEY": "stored"}
    assert reveal(repo.open().resolve_for_program(["KEY"], callers_first=True)) == {"KEY": "shell"}


def test_resolve_for_program_prompts_or_generates_only_with_ask_or_mint(repo: Repository) -> None:
    repo.add('[secrets.KEY]\ngenerate = { kind = "hex" }\n[secrets.OTHER]\nchain = ["prompt"]')
    resolver = repo.open(ask=lambda _: Secret("typed"))
    names = ["KEY", "OTHER"]
    assert reveal(resolver.resolve_for_program(names)) == {"KEY": "<would_generate>", "OTHER": "<would_ask>"}
    values = reveal(resolver.resolve_for_program(names, mint=True, ask=True))
    assert values == {"KEY": run(repo.operations.require(Ref("shop", "key"))).reveal(), "OTHER": "typed"}


def test_ld_preload_resolves_only_if_the_project_is_trusted(repo: Repository) -> None:
    repo.add('[secrets.LD_PRELOAD]\ndefault = "example.so"')
    assert reveal(repo.open().resolve_all()) == {"LD_PRELOAD": "<failed>"}
    assert reveal(repo.open(allowed=lambda: True).resolve_all()) == {"LD_PRELOAD": "example.so"}


def test_a_dangerous_variable_is_not_generated_without_permission(repo: Repository) -> None:
    repo.add('[secrets.BASH_ENV]\ngenerate = { kind = "hex" }')
    assert reveal(repo.open().resolve_all(mint=True)) == {"BASH_ENV": "<failed>"}
    assert run(repo.operations.list("shop")) == []


def test_resolve_all_still_denies_ld_preload_if_another_secret_is_missing(repo: Repository) -> None:
    repo.add('[secrets.KEY]\n[secrets.LD_PRELOAD]\ndefault = "example.so"')
    assert reveal(repo.open().resolve_all()) == {"KEY": "<missing_required>", "LD_PRELOAD": "<failed>"}


@pytest.mark.parametrize(("value", "warns"), [("op://vault/item/field", True), ("op:/x", False), ("shop://x", False)])
def test_a_1password_reference_is_delivered_with_a_warning(repo: Repository, value: str, warns: bool) -> None:
    repo.add("[secrets.KEY]")
    repo.set("shop/key", value)
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        assert reveal(repo.open().resolve_all()) == {"KEY": value}
    assert any("`fw set KEY`" in str(warning.message) for warning in caught) is warns


@pytest.mark.parametrize(
    ("stored", "expected"), [("pässword".encode(), "pässword"), (b"a\0b", "<invalid>"), (b"a\xffb", "<invalid>")]
)
def test_a_variable_must_be_text_without_nul(repo: Repository, stored: bytes, expected: str) -> None:
    repo.add('[secrets.KEY]\nchain = ["store"]')
    run(repo.store.set(Ref("shop", "key"), Secret(stored), repo.operations.terms(), Options()))
    assert reveal(repo.open().resolve_all()) == {"KEY": expected}


def test_declared_encoding_is_not_applied_to_a_default_value(repo: Repository) -> None:
    repo.add('[secrets.KEY]\nencoding = "hex"\ndefault = "6869"')
    assert reveal(repo.open().resolve_all()) == {"KEY": "6869"}


def test_secret_s_default_value_is_ignored_if_the_production_profile_is_selected(repo: Repository) -> None:
    repo.add(PROFILES + '[secrets.KEY]\ndefault = "example"')
    assert reveal(repo.open(profile="test").resolve_all()) == {"KEY": "example"}
    assert reveal(repo.open(profile="production,test").resolve_all()) == {"KEY": "<missing_required>"}


def test_a_composed_variable_ignores_a_stored_value(repo: Repository) -> None:
    repo.add('[secrets.URL]\ncompose = "db://${KEY}"\n[secrets.KEY]\n[secrets.OTHER]')
    repo.set("shop/url", "stored")
    repo.set("shop/key", "key")
    assert reveal(repo.open().resolve_all(["OTHER", "URL"])) == {"URL": "db://key", "OTHER": "<missing_required>"}


def test_resolve_all_wipes_stored_values_that_it_reads_but_does_not_return(
    repo: Repository, monkeypatch: pytest.MonkeyPatch
) -> None:
    repo.add('[secrets]\nURL = { compose = "db://${KEY}" }\nKEY = {}\nPORT = { type = "int" }\nOTHER = { line = 1 }')
    stored = {"key": Secret("input"), "port": Secret("invalid"), "other": Secret("part\nrest")}

    def get_many(*_: object) -> Flow[dict[str, Secret]]:
        yield from ()
        return dict(stored)

    monkeypatch.setattr(repo.store, "get_many", get_many)
    values = reveal(repo.open().resolve_all(["URL", "PORT", "OTHER"]))
    assert values == {"URL": "db://input", "PORT": "<invalid>", "OTHER": "part"}
    for value in stored.values():
        with pytest.raises(SecretReleasedError):
            value.reveal()


# --- `fw check` and `fw project explain` ----------------------------------------------------


@pytest.mark.parametrize(
    ("line", "shell", "value", "source"),
    [
        (STORED_LINE, None, "stored", "store (memory: shop/key)"),
        (STORED_LINE, "shell", "shell", "env ($KEY)"),
        ("KEY=typed", None, "typed", ".env"),
    ],
)
def test_predict_run_returns_the_value_and_source_that_run_would_use(
    repo: Repository, line, shell, value, source
) -> None:
    repo.add('[secrets.KEY]\nencoding = "hex"', {".env": line})
    repo.set("shop/key", b"stored".hex())
    if shell is not None:
        os.environ["KEY"] = shell
    outcome = run(repo.open().predict_run(["KEY"]))["KEY"]
    assert outcome.value == Secret(value)
    assert outcome.source.removeprefix(f"{repo.root}{os.sep}") == source


def test_predict_run_reports_a_shell_value_of_the_wrong_type_as_invalid(repo: Repository) -> None:
    repo.add('[secrets.KEY]\ntype = "int"', {".env": STORED_LINE})
    os.environ["KEY"] = "ten"
    assert reveal(repo.open().predict_run(["KEY"])) == {"KEY": "<invalid>"}


# --- settings -------------------------------------------------------------------------------


def test_read_settings_prefers_the_dotenv_file_to_the_shell_unless_callers_first_is_set(repo: Repository) -> None:
    repo.add("[secrets.KEY]", {".env": "KEY=typed\nPORT=3000\nOTHER=1"})
    repo.set("shop/key", "stored")
    os.environ["PORT"] = "4000"
    resolver = repo.open()
    assert reveal(resolver.read_settings()) == {"PORT": "3000", "OTHER": "1"}
    assert reveal(resolver.read_settings(["PORT", "KEY", "UNKNOWN"], callers_first=True)) == {"PORT": "4000"}
    assert reveal(resolver.read_variables(["PORT", "KEY"])) == {"PORT": "3000", "KEY": "typed"}
    with pytest.raises(ArgumentValueError, match="UNKNOWN is not declared"):
        run(resolver.read_variables(["UNKNOWN"]))


def test_resolver_prompts_for_protected_secrets_unless_unlock_is_false(repo: Repository) -> None:
    repo.use_vault()
    repo.add("[secrets.KEY]", {".env": f"{STORED_LINE}\nURL=db://${{KEY}}"})
    protect(repo.store, "shop", "key", "stored")
    resolver = repo.open()
    assert reveal(resolver.read_settings(unlock=False)) == {"URL": "<protected>"}
    assert reveal(resolver.resolve_for_program(["KEY"], unlock=False)) == {"KEY": "<protected>"}
    assert repo.prompts == []
    assert reveal(resolver.read_settings()) == {"URL": "db://stored"}


# --- other machines and the team ------------------------------------------------------------


def test_value_from_the_forwarded_store_is_type_checked_but_not_decoded_again(repo: Repository) -> None:
    repo.add('[secrets.KEY]\nencoding = "hex"\n[secrets.PORT]\ntype = "int"\n[secrets.OTHER]\ndefault = "local"')
    service = format_variables_service(["shop"])
    for name, value in {"KEY": "6869", "PORT": "ten"}.items():
        run(repo.store.set(Ref(service, name), Secret(value), repo.operations.terms(), Options()))
    repo.store.name = "forwarded"
    repo.operations = Operations(repo.store)
    assert reveal(repo.open().resolve_all()) == {"KEY": "6869", "PORT": "<invalid>", "OTHER": "local"}


@pytest.mark.external
@pytest.mark.parametrize("is_nested", [False, True])
def test_team_file_overrides_a_secret_of_an_inherited_profile_but_not_of_the_selected_one(
    repo: Repository, is_nested: bool
) -> None:
    identity = repo.root / "identity"
    identity.touch(0o600)
    identity.write_text(str(pyrage.x25519.Identity.generate()))
    os.environ["FACTORYWAGER_TEAM_IDENTITY_FILE"] = str(identity)
    store = TeamStore(str(repo.root), key_store=lambda: FixedChoice(MemoryStore()))
    team = Operations(store)
    run(store.admin.init("ada", team.terms()))
    run(team.set_many("shop/production", {"key": Secret("team's"), "other": Secret("team's")}))
    team.close()
    sources = '[sources.team]\nkind = "team"\n[defaults]\nchain = ["store", "team", "env"]\n'
    repo.add(PROFILES + sources + "[secrets.KEY]\n[secrets.OTHER]")
    repo.set("shop/key", "inherited")
    repo.set("shop/production/other", "mine")
    if is_nested:
        enter_run(repo.open(profile="production"), {"OTHER": "outer"})

    resolver = repo.open(profile="production")
    with pytest.warns(BestPracticeWarning, match="OTHER"):
        assert reveal(resolver.resolve_for_program(["KEY", "OTHER"])) == {"KEY": "team's", "OTHER": "mine"}
    assert resolver.differing_from_team == {"OTHER": False}


@pytest.mark.external
def test_production_secret_fails_instead_of_using_the_default_profile_if_the_team_file_is_damaged(
    repo: Repository,
) -> None:
    sources = '[sources.team]\nkind = "team"\n[defaults]\nchain = ["store", "team", "env"]\n'
    repo.add(PROFILES + sources + "[secrets.KEY]\n[secrets.OTHER]")
    repo.write("factorywager.team", "damaged")
    repo.set("shop/key", "inherited")
    repo.set("shop/production/other", "mine")

    with pytest.warns(BestPracticeWarning, match="^OTHER in .* may differ"):
        values = reveal(repo.open(profile="production").resolve_all())
    assert values == {"KEY": "<failed>", "OTHER": "mine"}
