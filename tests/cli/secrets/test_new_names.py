"""The entry that a new secret gets in a project, and whether its name becomes a variable."""

import tomllib
from pathlib import Path

import pytest

from harness.in_process import fw

pytestmark = [pytest.mark.external, pytest.mark.usefixtures("shop")]

MANIFEST = """\
[project]
name = "shop"
service = "local.shop"

[profiles]
staging = { inherits = ["default"] }

[secrets.API_TOKEN]
"""


@pytest.fixture
def shop(own_environment: None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("factorywager.toml").write_text(MANIFEST)


def _list_entries() -> list[str]:
    return fw("list --all --names").text.replace("local.shop/", "").split()


def _read_declarations() -> dict[str, dict[str, object]]:
    return tomllib.loads(Path("factorywager.toml").read_text())["secrets"]


@pytest.mark.parametrize("name", ["HF_TOKEN", "oauth_token", "webhookSecret"])
@pytest.mark.parametrize(
    ("words", "env"),
    [("{} --service local.shop", {}), ("fw://local.shop/{}", {}), ("{}", {"FACTORYWAGER_SERVICE": "local.shop"})],
    ids=["option", "reference", "variable"],
)
def test_set_with_a_service_stores_the_name_as_typed(name: str, words: str, env: dict[str, str]) -> None:
    """The library and Bun look for the exact name."""
    fw("set", *words.format(name).split(), stdin="example", env=env)
    assert _list_entries() == [name]
    assert list(_read_declarations()) == ["API_TOKEN"]


@pytest.mark.parametrize(
    ("name", "entry", "is_declared"),
    [
        ("NEW_TOKEN", "new-token", True),
        ("TF_VAR_db_password", "TF_VAR_db_password", True),
        ("oauth_token", "oauth_token", False),
        ("oauthToken2", "oauthToken2", False),
        ("Stripe-Key", "Stripe-Key", False),
        ("2FA_SEED", "2FA_SEED", False),
    ],
)
def test_set_declares_only_a_name_that_is_spelled_like_a_variable(name: str, entry: str, is_declared: bool) -> None:
    fw("set", name, stdin="example")
    assert _list_entries() == [entry]
    assert (name in _read_declarations()) == is_declared


def test_variable_that_set_declares_for_a_profile_is_required_only_there() -> None:
    fw("set LIVE_KEY --profile staging", stdin="example")
    assert _read_declarations()["LIVE_KEY"] == {"required": ["staging"]}


def test_set_updates_a_variable_s_entry_that_was_stored_with_its_service() -> None:
    fw("set API_TOKEN --service local.shop", stdin="example-old")
    fw("set API_TOKEN", stdin="example-new")
    assert _list_entries() == ["API_TOKEN"]
    assert fw("get fw://local.shop/API_TOKEN").text == "example-new\n"


@pytest.mark.parametrize("verb", ["copy", "move"])
@pytest.mark.parametrize(
    ("target", "entry"),
    [
        ("thirdKey", "thirdKey"),
        ("NEW_KEY", "new-key"),
        ("NEW_KEY --service local.shop", "NEW_KEY"),
        ("NEW_KEY --to-service local.shop", "NEW_KEY"),
        ("fw://local.shop/NEW_KEY", "NEW_KEY"),
    ],
)
def test_target_of_a_copy_or_move_is_named_as_by_set(verb: str, target: str, entry: str) -> None:
    fw("set first_key", stdin="example")
    fw(f"secret {verb} first_key {target}")
    assert {*_list_entries()} - {"first_key"} == {entry}
    assert list(_read_declarations()) == ["API_TOKEN"]


def test_move_changes_the_spelling_of_an_entry() -> None:
    fw("set first_key", stdin="example")
    for old, new in (("first_key", "first-key"), ("first-key", "first_key")):
        fw("secret move", old, new)
        assert _list_entries() == [new]
        assert fw("get", new).text == "example\n"


@pytest.mark.parametrize("is_imported", [False, True])
@pytest.mark.parametrize("verb", ["secret copy", "rename"])
def test_spare_that_a_script_sets_aside_is_not_required(verb: str, is_imported: bool) -> None:
    if is_imported:
        Path("factorywager.toml").unlink()
        Path(".env").write_text("API_TOKEN=Vx8Rm2Kq9TzLw4aa\n")
        fw("import --yes")
    else:
        fw("set API_TOKEN", stdin="Vx8Rm2Kq9TzLw4aa")

    fw(f"{verb} API_TOKEN API_TOKEN_OLD")
    fw("set API_TOKEN", stdin="Zq81mmTTa0291xx")
    assert fw("get API_TOKEN_OLD").text == "Vx8Rm2Kq9TzLw4aa\n"
    assert ("API_TOKEN_OLD" in _read_declarations()) == (verb == "rename")

    fw("delete API_TOKEN_OLD")
    assert fw("export --secrets --format json").json() == {"API_TOKEN": "Zq81mmTTa0291xx"}


def test_generate_jwt_adds_no_second_key_beside_the_project_s_own() -> None:
    Path(".env").write_text("JWT_SECRET=Vx8Rm2Kq9TzLw4aaHs5Dw2Fg\n")
    fw("import --yes")
    fw("generate-jwt", status=12)
    assert _list_entries() == ["jwt-secret"]
    assert fw("get JWT_SECRET").text == "Vx8Rm2Kq9TzLw4aaHs5Dw2Fg\n"
