"""Which entry an app of a workspace gets, if both it and the root have one."""

import pytest

from factorywager.flow.blocking import run

from .repository import PROFILES, Repository, reveal

_OWN = "[secrets.KEY]\nown = true"
_FILE = {".env": "PORT=3000"}


def _add_workspace(
    repo: Repository, app: str, entries: str, files: dict[str, str] | None = _FILE, root: str = ""
) -> None:
    """Each entry's value is the name of its service."""
    repo.add(f'members = ["web"]\n[secrets.KEY]\n{PROFILES}{root}')
    repo.add(app, files, "web", "shop.web")
    for service in entries.split():
        repo.set(f"{service}/key", service)


@pytest.mark.parametrize(
    ("app", "entries", "profile", "expected"),
    [
        (_OWN, "shop shop/production shop.web", "", "shop.web"),
        (_OWN, "shop shop/production shop.web", "production", "shop/production"),
        (_OWN, "shop shop/production shop.web/production", "production", "shop.web/production"),
        (_OWN, "shop shop/production shop.web/production", "", "shop"),
        (_OWN, "shop shop.web", "default,production", "shop.web"),
        # The import declares the app's variable without `own`, and in plaintext it never had the root's value.
        ("[secrets.KEY]", "shop shop/production shop.web", "default,production", "shop.web"),
        # `fw migrate` in the app stores an entry there, and does not declare it.
        ("", "shop shop.web", "", "shop.web"),
        ("", "shop/production shop.web", "production", "shop/production"),
        ("", "shop shop.web/production", "production", "shop.web/production"),
        ("", "shop.web", "", "shop.web"),
    ],
)
def test_an_app_gets_the_entry_of_the_strongest_profile_from_the_variable_s_home_first(
    repo: Repository, app: str, entries: str, profile: str, expected: str
) -> None:
    _add_workspace(repo, app, entries)
    assert reveal(repo.open("web", profile).resolve_all(["KEY"])) == {"KEY": expected}


@pytest.mark.external  # git looks for the missing team file on other branches
def test_in_a_team_an_app_s_entry_that_was_never_shared_comes_before_the_root_s(repo: Repository) -> None:
    _add_workspace(repo, "", "shop shop.web", root='[sources.team]\nkind = "team"')
    assert reveal(repo.open("web").resolve_all(["KEY"])) == {"KEY": "shop.web"}


@pytest.mark.parametrize("key", ['default = "mine"', 'generate = { kind = "password" }'])
def test_an_app_s_own_default_or_generated_value_is_not_replaced_by_the_root_s(repo: Repository, key: str) -> None:
    _add_workspace(repo, f"{_OWN}\n{key}", "shop")
    assert reveal(repo.open("web").resolve_all(["KEY"])) != {"KEY": "shop"}


def test_an_app_from_project_init_does_not_get_the_root_s_development_value_in_place_of_its_own(
    repo: Repository,
) -> None:
    _add_workspace(repo, _OWN, "shop", files=None)
    assert reveal(repo.open("web").resolve_all(["KEY"])) == {"KEY": "<missing_required>"}


@pytest.mark.parametrize(("profile", "expected"), [("", "shop.web"), ("production", "shop.web/production")])
def test_a_new_value_of_an_app_s_own_variable_does_not_replace_the_root_s(
    repo: Repository, profile: str, expected: str
) -> None:
    _add_workspace(repo, _OWN, "shop shop/production")
    resolver = repo.open("web", profile)
    declaration = resolver.manifest.declarations["KEY"]
    assert run(resolver.find_writable_store(declaration).choose_replacement_ref(declaration)).service == expected
