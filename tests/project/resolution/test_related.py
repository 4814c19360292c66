"""What a resolver says about variables without reading them, and the resolvers that it opens for apps and profiles."""

import os
from contextlib import closing

import pytest

from factorywager.errors import ArgumentValueError
from factorywager.flow import Flow
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.project.inventory import take_inventory
from factorywager.project.trust import Trust
from factorywager.stores.vault.store import VaultStore

from .repository import PROFILES, STORED_LINE, Repository, enter_run, reveal

_SOURCES = """
[sources]
second = { kind = "store", service = "shop/second" }
[secrets]
URL = { compose = "${LOGIN}@${HOST}" }
LOGIN = { compose = "app:${KEY}" }
HOST = { chain = ["env"] }
KEY = { chain = ["env", "second", "store"] }
GIT = { from = "git:https://git.example.com" }
OTHER = {}
"""


def test_list_inputs_replaces_a_composed_variable_with_its_inputs(repo: Repository) -> None:
    repo.add(_SOURCES)
    assert repo.open().list_inputs(["OTHER", "URL"]) == ["HOST", "KEY", "OTHER"]
    with pytest.raises(ArgumentValueError, match="UNKNOWN is not declared"):
        repo.open().list_inputs(["UNKNOWN"])


def test_list_entries_returns_only_a_variable_s_entries_in_the_selected_store(repo: Repository) -> None:
    repo.add(_SOURCES)
    resolver = repo.open()
    assert resolver.list_entries(["HOST", "GIT", "UNKNOWN"]) == []
    assert set(resolver.list_entries(["OTHER"])) == {Ref("shop", "other"), Ref("shop", "OTHER")}
    assert {Ref("shop/second", "key"), Ref("shop", "key")} <= set(resolver.list_entries(["URL"]))


def test_find_writable_store_returns_the_first_store_in_a_secret_s_source_chain(repo: Repository) -> None:
    repo.add(_SOURCES)
    resolver = repo.open()
    key = resolver.manifest.declarations["KEY"]
    assert [store.name for store in resolver.list_stores(key)] == ["second", "store"]
    assert resolver.find_writable_store(key).name == "second"
    assert resolver.describe_sources(key) == [
        "env ($KEY)",
        "second (memory: shop/second/key)",
        "store (memory: shop/key)",
    ]


def test_find_info_and_find_due_dates_use_the_resolved_secret_s_store_entry(repo: Repository) -> None:
    repo.add('[secrets.KEY]\nrotate_after = "90d"\n[secrets.OTHER]')
    repo.set("shop/key", "stored")
    resolver = repo.open()
    outcomes = run(resolver.resolve_all())
    assert run(resolver.find_info(outcomes["KEY"])).name == "key"
    assert list(run(resolver.find_due_dates(outcomes))) == ["KEY"]


def test_check_names_rejects_a_non_secret_setting_and_names_its_dotenv_file(repo: Repository) -> None:
    repo.add("[secrets.KEY]", {".env": f"{STORED_LINE}\nPORT=3000"})
    resolver = repo.open()
    resolver.check_names(["KEY"])
    with pytest.raises(ArgumentValueError, match=r"PORT is a setting in \.env") as caught:
        resolver.check_names(["KEY", "PORT"])
    assert "`fw get PORT`" in caught.value.hint
    with pytest.raises(ArgumentValueError, match="UNKNOWN is not declared"):
        resolver.check_names(["UNKNOWN"])


def test_limit_environment_hides_the_process_s_variables_from_the_resolver(repo: Repository) -> None:
    repo.add('[sources]\napp = { kind = "env", prefix = "APP_" }\n[secrets]\nKEY = {}\nOTHER = { chain = ["app"] }')
    os.environ["KEY"] = "shell"
    resolver = repo.open()
    resolver.limit_environment({"APP_OTHER": "given"})
    assert reveal(resolver.resolve_all()) == {"KEY": "<missing_required>", "OTHER": "given"}


def test_exclude_served_file_skips_the_file_as_a_source(repo: Repository) -> None:
    repo.add('[sources]\nlocal = { kind = "file", path = "local.env" }\n[secrets.KEY]\nchain = ["local", "store"]')
    repo.write("local.env", "KEY=file")
    repo.set("shop/key", "stored")
    assert reveal(repo.open().resolve_all()) == {"KEY": "file"}
    resolver = repo.open()
    resolver.exclude_served_file("local.env")
    assert reveal(resolver.resolve_all()) == {"KEY": "stored"}


def test_exclude_served_file_ignores_the_lines_of_a_dotenv_file(repo: Repository) -> None:
    repo.add("[secrets.KEY]", {".env": "KEY=typed"})
    repo.set("shop/key", "stored")
    resolver = repo.open()
    resolver.exclude_served_file(".env")
    assert reveal(resolver.resolve_for_program(["KEY"])) == {"KEY": "stored"}


def test_file_source_with_max_age_is_cached_only_when_resolving_with_mint(repo: Repository) -> None:
    repo.add('[sources]\nlocal = { kind = "file", path = "a.env", max_age = "1h" }\n[secrets.KEY]\nchain = ["local"]')
    repo.write("a.env", "KEY=0")
    run(take_inventory(repo.open())).close()
    for text, options, expected in [("1", {}, "1"), ("2", {"mint": True}, "2"), ("3", {}, "2")]:
        repo.write("a.env", f"KEY={text}")
        assert reveal(repo.open().resolve_all(**options)) == {"KEY": expected}


@pytest.mark.parametrize("is_nested", [False, True])
def test_closing_the_resolver_closes_the_stores_that_it_opened_for_sources(
    repo: Repository, monkeypatch, is_nested: bool
) -> None:
    repo.add('[sources]\nvault = { kind = "vault" }\n[secrets.KEY]\nchain = ["vault"]')
    if is_nested:
        enter_run(repo.open(), {"KEY": "outer"})
    opened: list[VaultStore] = []
    closed: list[VaultStore] = []

    def get_many(store: VaultStore, *_: object) -> Flow[dict[str, Secret]]:
        yield from ()
        opened.append(store)
        return {"key": Secret("stored")}

    monkeypatch.setattr(VaultStore, "get_many", get_many)
    monkeypatch.setattr(VaultStore, "close", lambda store: closed.append(store))
    with closing(repo.open()) as resolver:
        assert reveal(resolver.resolve_for_program(["KEY"])) == {"KEY": "stored"}
    assert set(opened) <= set(closed)


# --- apps and profiles ----------------------------------------------------------------------


def test_open_imported_members_skips_monorepo_apps_that_are_missing_or_not_imported(repo: Repository) -> None:
    repo.add(f'members = ["web", "plain", "absent"]\n{PROFILES}[secrets.KEY]', {".env": STORED_LINE})
    repo.add("[secrets.OTHER]", {".env": "OTHER=typed"}, "web", "shop.web")
    repo.add("[secrets.URL]", None, "plain", "shop.plain")
    (member,) = repo.open(profile="test").open_imported_members()
    assert member.manifest.service == "shop.web"
    assert "test" in member.manifest.profiles


def test_error_in_a_monorepo_app_s_manifest_names_the_app_s_folder(repo: Repository) -> None:
    repo.add('members = ["web"]')
    repo.add("[secrets.KEY]\nunknown = 1", None, "web", "shop.web")
    with pytest.raises(ArgumentValueError) as caught:
        list(repo.open().open_members())
    assert caught.value.message.startswith("web: invalid manifest")


@pytest.mark.parametrize(
    ("folder", "profile", "expected"),
    [("shop", None, "production"), ("shop", "test", "test"), ("shop", "", "default"), ("blog", None, "default")],
)
def test_open_directory_keeps_the_selected_profile_if_the_target_project_defines_it(
    repo: Repository, folder, profile, expected
) -> None:
    repo.add(PROFILES, None, "shop")
    repo.add("", None, "blog", "blog")
    other = repo.open("shop", "production").open_directory(folder, profile)
    assert other.manifest.profiles[-1] == expected


def test_open_directory_does_not_give_a_non_inheriting_profile_the_default_secrets(repo: Repository) -> None:
    repo.add(PROFILES, None, "shop")
    repo.add("[profiles.production]\n[secrets.KEY]", None, "blog", "blog")
    repo.set("blog/key", "development")
    blog = repo.open("shop", "production").open_directory("blog", None)
    assert reveal(blog.resolve_all()) == {"KEY": "<missing_required>"}


def test_open_directory_does_not_extend_the_current_project_s_trust_to_the_target(repo: Repository) -> None:
    repo.add("", None, "shop")
    repo.add('[secrets.LD_PRELOAD]\ndefault = "example.so"', None, "blog", "blog")
    blog = repo.open("shop", allowed=lambda: True).open_directory("blog", None)
    assert reveal(blog.resolve_all()) == {"LD_PRELOAD": "<failed>"}
    Trust().allow(blog.project)
    blog = repo.open("shop").open_directory("blog", None)
    assert reveal(blog.resolve_all()) == {"LD_PRELOAD": "example.so"}
