"""Which variables count as the caller's own under an outer `fw run`, in a CI job, or with the shell hook."""

import os
from types import SimpleNamespace

import pytest

from factorywager.flow.blocking import run
from factorywager.model.settings import DELIVERED_VARIABLE, HOOK_STATE
from factorywager.project.nested_runs import inheritance
from factorywager.project.nested_runs.delivery_record import (
    KIND_EXPECTED,
    KIND_EXPLICIT,
    KIND_SETTING,
    describe_step,
    encode_delivery_record,
)
from factorywager.project.nested_runs.hook_state import HookState, encrypt_former_values, hash_value, load_hook_key
from factorywager.project.nested_runs.inheritance import InheritedEnvironment, build_record_variables
from factorywager.project.resolver import Resolver
from harness.homes import move_home

from .repository import PROFILES, STORED_LINE, Repository, enter_run, reveal

# What becomes of a variable: it stays, is read again with the old value as a fallback, or is only read again.
OWN, REUSABLE, REPLACED = "own", "reusable", "replaced"


@pytest.fixture
def projects(repo: Repository) -> Repository:
    """Two unrelated projects with the same variable."""
    for name in ("shop", "blog"):
        repo.add(PROFILES + "[secrets.KEY]", None, name, name)
    return repo


def _classify(inherited: InheritedEnvironment, name: str = "KEY") -> str:
    assert (name in inherited.replaceable) != (name in inherited.caller_variables)
    if name in inherited.reusable:
        return REUSABLE
    return REPLACED if name in inherited.replaceable else OWN


@pytest.mark.parametrize(
    ("outer", "folder", "inner", "expected"),
    [
        ({}, "shop", {}, REUSABLE),
        ({}, "blog", {}, REPLACED),
        ({}, "shop", {"profile": "production"}, REPLACED),
        ({"profile": "production"}, "shop", {}, OWN),
        ({"profile": "production"}, "blog", {}, REPLACED),
        ({"profile": "production"}, "shop", {"profile": "production"}, REUSABLE),
        ({"profile": "production"}, "shop", {"profile": "test"}, REPLACED),
        ({"profile": "production"}, "shop", {"profile": "default"}, REPLACED),
        ({"store": "vault"}, "shop", {}, OWN),
        ({"store": "vault"}, "shop", {"store": "memory"}, REPLACED),
    ],
)
def test_nested_run_replaces_outer_values_in_another_project_or_with_another_profile(
    projects, outer, folder, inner, expected
) -> None:
    enter_run(projects.open("shop", **outer), {"KEY": "outer", "OTHER": "outer"})
    inherited = projects.open(folder, **inner).inheritance
    assert [_classify(inherited, name) for name in ("KEY", "OTHER")] == [expected, expected]


def test_outer_profile_s_value_is_kept_through_two_nested_runs_that_select_no_profile(projects: Repository) -> None:
    enter_run(projects.open("shop", "production"), {"KEY": "outer"})
    enter_run(projects.open("shop"), {"KEY": "outer"})
    assert _classify(projects.open("shop").inheritance) == OWN


def test_nested_run_keeps_its_project_s_outer_value_but_replaces_another_project_s(projects: Repository) -> None:
    enter_run(projects.open("shop", "production"), {"KEY": "shop's"})
    enter_run(projects.open("blog"), {"OTHER": "blog's"})
    inherited = projects.open("shop").inheritance
    assert [_classify(inherited, name) for name in ("KEY", "OTHER")] == [OWN, REPLACED]


@pytest.mark.parametrize(
    ("folder", "inner", "expected"),
    [
        ("shop", {"profile": "production", "store": "vault"}, REUSABLE),
        ("shop", {"profile": "production"}, OWN),
        ("shop", {"profile": "test", "store": "vault"}, REPLACED),
        ("shop", {"profile": "default"}, REPLACED),
        ("shop", {}, OWN),
        ("blog", {"profile": "production"}, REPLACED),
        ("blog", {}, REPLACED),
    ],
)
def test_ci_step_keeps_an_earlier_step_s_export_unless_it_selects_a_profile(
    projects: Repository, folder, inner, expected
) -> None:
    earlier = projects.open("shop", "production", "vault")
    enter_run(earlier, {"KEY": "exported"}, step=describe_step(earlier.manifest, earlier.settings))
    assert _classify(projects.open(folder, **inner).inheritance) == expected
    assert _classify(InheritedEnvironment(os.environ)) == REPLACED


@pytest.mark.parametrize(("folder", "expected"), [("shop", OWN), ("blog", REPLACED)])
def test_nested_run_keeps_a_value_from_the_env_file_option_only_in_the_same_project(
    projects: Repository, folder, expected
) -> None:
    record = encode_delivery_record({b"KEY": b"given"}, {b"KEY": (KIND_EXPLICIT, "shop", "", 0)})
    os.environ.update({"KEY": "given", DELIVERED_VARIABLE: record[DELIVERED_VARIABLE.encode()].decode()})
    assert _classify(projects.open(folder, "test").inheritance) == expected


@pytest.mark.parametrize(("profile", "expected"), [("", OWN), ("production", OWN), ("test", REPLACED)])
def test_value_set_by_a_dotenv_loader_is_replaced_only_if_a_different_profile_is_selected(
    projects: Repository, profile, expected
) -> None:
    record = encode_delivery_record({b"KEY": b"loaded"}, {b"KEY": (KIND_EXPECTED, "", "production", 1)})
    os.environ.update({"KEY": "loaded", DELIVERED_VARIABLE: record[DELIVERED_VARIABLE.encode()].decode()})
    assert _classify(projects.open("shop", profile).inheritance) == expected


@pytest.mark.parametrize(
    ("outer_profile", "folder", "profile", "names_directory", "expected"),
    [
        ("", "shop", "", False, REUSABLE),
        ("test", "shop", "", False, OWN),
        ("test", "shop", "production", False, REPLACED),
        ("", "blog", "", True, OWN),
        ("", "imported", "", False, OWN),
        ("", "imported", "", True, REUSABLE),
    ],
)
def test_an_exported_value_is_kept_or_replaced_depending_on_project_and_profile(
    projects: Repository, monkeypatch, outer_profile, folder, profile, names_directory, expected
) -> None:
    monkeypatch.setattr(inheritance, "_returned", {})
    projects.add("[secrets.KEY]", {".env": STORED_LINE.replace("shop", "imported")}, "imported", "imported")
    projects.set("shop/key", "exported")
    outer = projects.open("shop", outer_profile)
    inheritance.remember_returned(outer, run(outer.resolve_all()), names_profile=bool(outer_profile))
    os.environ["KEY"] = "exported"

    inner = projects.open(folder, profile)
    inner.inheritance.exclude_copies(inner, names_profile=bool(profile), names_directory=names_directory)
    assert ("KEY" in inner.environment) == (expected == OWN)
    assert ("KEY" in inner.inheritance.reusable) == (expected == REUSABLE)


@pytest.mark.parametrize("exported", [["LOG_LEVEL"], ["LOG_LEVEL", "KEY"]])
def test_a_matching_setting_counts_as_exported_only_if_a_secret_was_exported_too(
    repo: Repository, monkeypatch, exported
) -> None:
    monkeypatch.setattr(inheritance, "_returned", {})
    repo.add('[secrets.KEY]\n[secrets.LOG_LEVEL]\nsecret = false\ndefault = "debug"')
    repo.set("shop/key", "exported")
    outer = repo.open()
    outcomes = run(outer.resolve_all())
    inheritance.remember_returned(outer, outcomes, names_profile=False)
    os.environ.update({name: outcomes[name].value.reveal() for name in exported})

    inner = repo.open()
    inner.inheritance.exclude_copies(inner, names_profile=False, names_directory=False)
    assert ("LOG_LEVEL" in inner.environment) == ("KEY" not in exported)


@pytest.mark.parametrize(
    ("value", "profile", "stays"), [("delivered", "", True), ("delivered", "test", False), ("the user's", "test", True)]
)
def test_a_value_expanded_by_a_loader_is_replaced_only_if_a_profile_is_selected(
    projects: Repository, monkeypatch, value, profile, stays
) -> None:
    monkeypatch.setattr(inheritance, "_returned", {})
    enter_run(projects.open("shop"), {"FW_KEY_0123ABCD": "delivered"})
    os.environ["KEY"] = value

    inner = projects.open("shop", profile)
    inner.inheritance.exclude_copies(inner, names_profile=bool(profile), names_directory=False)
    assert ("KEY" in inner.environment) == stays


@pytest.mark.parametrize(("profile", "stays"), [("", True), ("production", False)])
def test_ci_step_that_selects_a_profile_replaces_a_value_set_by_a_dotenv_loader(
    projects: Repository, profile, stays
) -> None:
    earlier = projects.open("shop", "production")
    step = describe_step(earlier.manifest, earlier.settings)
    record = encode_delivery_record({b"KEY": b"loaded"}, {b"KEY": (KIND_EXPECTED, "", step, 1)})
    os.environ.update({"KEY": "loaded", DELIVERED_VARIABLE: record[DELIVERED_VARIABLE.encode()].decode()})
    assert ("KEY" in projects.open("shop", profile).inheritance.caller_variables) == stays


def test_value_from_an_outer_run_without_a_project_is_only_a_fallback(projects: Repository) -> None:
    enter_run(None, {"KEY": "given"})
    assert _classify(projects.open("shop", "test").inheritance) == REUSABLE


def test_nested_run_in_an_app_can_reuse_only_the_root_s_secrets_that_the_app_inherits(repo: Repository) -> None:
    repo.add("[secrets.KEY]\n[secrets.OTHER]")
    repo.add("[secrets.OTHER]\nown = true", None, "web", "shop.web")
    enter_run(repo.open(), {"KEY": "root's", "OTHER": "root's", "PORT": "3000"})
    inherited = repo.open("web").inheritance
    assert [_classify(inherited, name) for name in ("KEY", "OTHER", "PORT")] == [REUSABLE, REPLACED, REPLACED]


def test_nested_run_does_not_resolve_a_secret_from_another_project_s_outer_run(projects: Repository) -> None:
    enter_run(projects.open("shop"), {"KEY": "shop's"})
    assert reveal(projects.open("blog").resolve_for_program(["KEY"])) == {"KEY": "<missing_required>"}
    os.environ["KEY"] = "changed by the user"
    assert reveal(projects.open("blog").resolve_for_program(["KEY"])) == {"KEY": "changed by the user"}


def test_list_replaced_returns_only_outer_variables_that_the_inner_project_also_defines(repo: Repository) -> None:
    repo.add("", None, "blog", "blog")
    repo.add(
        'members = ["web"]\n[secrets]\nKEY = {}\nCERT = { as = { file = "c", variable = "C_PATH" } }', None, "shop"
    )
    repo.add("[secrets.OTHER]", {".env": "web_port=1"}, "shop/web", "shop.web")
    mentioned = ["C_PATH", "KEY", "OTHER", "WEB_PORT" if os.name == "nt" else "web_port"]
    enter_run(repo.open("blog"), dict.fromkeys([*mentioned, "UNRELATED"], "blog's"))
    os.environ["CERT"] = "the user's"
    resolver = repo.open("shop")
    assert sorted(resolver.inheritance.list_replaced(resolver)) == mentioned


# --- the record -----------------------------------------------------------------------------


def test_the_delivery_record_omits_variables_that_the_caller_set_or_extended(projects: Repository, monkeypatch) -> None:
    monkeypatch.setenv("NODE_OPTIONS", "--a")
    os.environ.update(KEY="the user's", OTHER="the user's")
    values = {"KEY": "the user's", "OTHER": "stored", "NODE_OPTIONS": "--a --b", "PORT": "3000"}
    enter_run(projects.open("shop"), values, settings=["PORT"], modes=["test"], timestamp=5)
    origins = projects.open("blog").inheritance.origins
    assert origins.keys() == {"OTHER", "PORT"}
    assert origins["PORT"] == (KIND_SETTING, "shop", ",,test", 5)
    assert origins["OTHER"][0] != KIND_SETTING


def test_nested_run_drops_an_unset_variable_from_the_record_of_delivered_variables(projects: Repository) -> None:
    enter_run(projects.open("shop"), {"KEY": "shop's"})
    blog = projects.open("blog")
    del os.environ["KEY"]
    enter_run(blog, {"OTHER": "blog's"})
    assert projects.open("shop").inheritance.replaceable == {"OTHER"}


def test_delivered_variables_are_added_to_wslenv(projects: Repository, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("WSL_DISTRO_NAME", "Ubuntu")
    monkeypatch.setenv("WSLENV", "EDITOR")
    assert build_record_variables({"KEY": "stored"}, projects.open("shop"))["WSLENV"] == "EDITOR:KEY/w"


# --- the shell hook -------------------------------------------------------------------------


def _load_with_hook(resolver: Resolver, values: dict[str, str], former: dict[str, str]) -> None:
    key = load_hook_key()
    hashes = {name: hash_value(value, key) for name, value in values.items()}
    state = HookState(resolver.project.root, "", hashes, encrypt_former_values(former, key))
    os.environ.update({**values, HOOK_STATE: state.serialize()})


@pytest.mark.parametrize(
    ("former", "folder", "expected"),
    [
        ({}, "shop", None),
        ({}, "blog", None),
        ({"my_key": "the user's"}, "shop", None),
        ({"my_key": "the user's"}, "blog", "the user's"),
        ({"my_key": "the user's"}, None, "the user's"),
        ({"my_key": "loaded"}, "shop", "loaded"),
    ],
)
def test_user_s_value_that_the_shell_hook_replaced_applies_again_in_another_project(
    projects, former, folder, expected
) -> None:
    _load_with_hook(projects.open("shop"), {"my_key": "loaded"}, former)
    own = InheritedEnvironment(os.environ).caller_variables if folder is None else projects.open(folder).environment
    assert own.get("my_key") == expected


def test_a_variable_changed_after_the_hook_loaded_it_is_not_replaced(projects: Repository, monkeypatch) -> None:
    monkeypatch.setenv("NODE_OPTIONS", "--a")
    _load_with_hook(projects.open("shop"), {"KEY": "loaded", "OTHER": "loaded", "NODE_OPTIONS": "--a --b"}, {})
    os.environ["OTHER"] = "changed"
    inherited = projects.open("shop").inheritance
    assert [_classify(inherited, name) for name in ("KEY", "OTHER", "NODE_OPTIONS")] == [REPLACED, OWN, OWN]


def test_value_loaded_by_the_shell_hook_is_still_replaced_inside_a_nested_run(projects: Repository) -> None:
    _load_with_hook(projects.open("shop"), {"KEY": "loaded"}, {})
    enter_run(projects.open("blog"), {"OTHER": "blog's"})
    del os.environ[HOOK_STATE]
    assert _classify(projects.open("shop").inheritance) == REPLACED


def test_every_variable_counts_as_the_caller_s_if_the_record_key_is_missing(
    projects: Repository, monkeypatch, tmp_path
) -> None:
    _load_with_hook(projects.open("shop"), {"KEY": "loaded"}, {"KEY": "former"})
    enter_run(projects.open("shop"), {"OTHER": "outer"})
    move_home(monkeypatch, tmp_path)
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    assert InheritedEnvironment(os.environ).caller_variables == dict(os.environ)


def test_inherited_variable_names_are_compared_case_insensitively_on_windows(
    repo: Repository, monkeypatch: pytest.MonkeyPatch
) -> None:
    repo.add("[secrets.my_key]")
    _load_with_hook(repo.open(), {"MY_KEY": "loaded"}, {})
    os.environ["OTHER"] = "the user's"
    for name in [name for name in os.environ if name != name.upper()]:
        monkeypatch.delenv(name)
    monkeypatch.setattr(inheritance, "os", SimpleNamespace(**vars(os) | {"name": "nt"}))
    resolver = repo.open()
    assert "other" in resolver.environment
    assert resolver.environment["other"] == "the user's"
    assert "my_key" not in resolver.environment
    assert resolver.inheritance.list_replaced(resolver) == ["MY_KEY"]
    assert inheritance.read_inherited(resolver.manifest.declarations["my_key"], os.environ) is not None
