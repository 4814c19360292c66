"""Items that people have made, two of one title, refusals, vaults, and answers that got lost."""

from collections.abc import Iterator
from typing import Any

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import (
    AccessDeniedError,
    ArgumentValueError,
    AuthenticationError,
    ConflictError,
    PlatformError,
    StoreError,
    UnavailableError,
)
from factorywager.stores.onepassword.store import OnePasswordStore
from harness.mocks.onepassword import Connect, refusal
from harness.store_writes import expect_failed_write

SERVICE = "com.example.onepassword"


@pytest.fixture
def secrets(store: OnePasswordStore) -> Iterator[Secrets]:
    with Secrets(store, service=SERVICE, interactive=False, timeout=60) as secrets:
        yield secrets


def _made(server: Connect, title: str, category: str = "LOGIN", **more: Any) -> str:
    """Make an item as a user of 1Password does; returns its identifier."""
    vault = next(iter(server.vaults))
    fields = [
        {"id": "username", "purpose": "USERNAME", "value": "wendy"},
        {"id": "credential", "type": "CONCEALED", "value": "made-up"}
        if category == "API_CREDENTIAL"
        else {"purpose": "PASSWORD", "type": "CONCEALED", "value": "made-up"},
    ]
    body = {"title": title, "category": category, "fields": fields, "tags": ["theirs"], **more}
    return server._answer("POST", f"/v1/vaults/{vault}/items", body)[1]["id"]


@pytest.mark.parametrize("category", ["LOGIN", "API_CREDENTIAL"])
def test_manually_created_item_is_updated_without_losing_other_fields(
    secrets: Secrets, server: Connect, category: str
) -> None:
    title = f'The "{category}" of {SERVICE}'
    item = _made(server, title, category)
    assert secrets.get("/", title) == "made-up"
    secrets.set("/", title, "new")
    assert secrets.get("/", title) == "new"
    now = server.items[item]
    assert (now["tags"], now["fields"][0]["value"], len(now["fields"])) == (["theirs"], "wendy", 2)


def test_credit_cards_and_archived_items_are_ignored(secrets: Secrets, server: Connect) -> None:
    _made(server, "a card", "CREDIT_CARD")
    _made(server, "an old login", state="ARCHIVED")
    assert secrets.get_many("/", ["a card", "an old login"]) == {}
    assert not {"a card", "an old login"} & {info.name for info in secrets.list("/")}


def test_duplicate_item_titles_raise_conflict_error(secrets: Secrets, server: Connect) -> None:
    _made(server, "GitHub")
    _made(server, "GitHub")
    for verb in (secrets.get, secrets.delete):
        with pytest.raises(ConflictError, match="2 items"):
            verb("/", "GitHub")


def test_duplicate_items_from_a_retried_create_act_as_one_entry(secrets: Secrets, server: Connect) -> None:
    secrets.get("twice")  # the vault is known from here on
    server.faults += [(200, []), None]  # there is none, and the answer that it was made is lost
    secrets.set("twice", "one")
    own = [item for item, each in server.items.items() if each["title"] == f"{SERVICE}/twice"]
    assert len(own) == 2
    assert secrets.get_many(SERVICE) == {"twice": "one"}
    secrets.set("twice", "two")
    assert len(set(own) & set(server.items)) == 1
    assert secrets.delete("twice")
    assert secrets.get("twice") is None


@pytest.mark.parametrize(
    ("answer", "error"),
    [
        (refusal(403), AccessDeniedError),
        (refusal(400), PlatformError),
        (refusal(404), UnavailableError),
    ],
)
def test_error_responses_map_to_errors_with_a_hint(
    secrets: Secrets, server: Connect, answer: tuple[int, Any], error: type[StoreError]
) -> None:
    secrets.get("token")  # the vault is known from here on
    server.faults.append(answer)
    with pytest.raises(error) as caught:
        secrets.get("token")
    assert caught.value.hint
    assert "made-up" not in f"{caught.value} {caught.value.hint}"


def test_get_retries_after_transient_errors(secrets: Secrets, server: Connect) -> None:
    secrets.set("token", "one")
    server.faults += [refusal(429), refusal(503)]
    assert secrets.get("token") == "one"


def test_one_of_several_vaults_must_be_selected_by_url_or_op_vault(
    store: OnePasswordStore, server: Connect, monkeypatch: pytest.MonkeyPatch
) -> None:
    other = "o" * 26
    server.vaults[other] = "The other one"
    try:
        with (
            Secrets(store, interactive=False) as secrets,
            pytest.raises(UnavailableError, match="2 1Password vaults") as caught,
        ):
            secrets.get(SERVICE, "token")
        assert "onepassword://VAULT" in caught.value.hint
        with Secrets("onepassword://The other one", interactive=False) as secrets:
            secrets.set(SERVICE, "elsewhere", "made-up")
        assert [item["vault"]["id"] for item in server.items.values() if "elsewhere" in item["title"]] == [other]
        monkeypatch.setenv("OP_VAULT", other)
        with Secrets("onepassword", interactive=False) as secrets:
            assert secrets.get(SERVICE, "elsewhere") == "made-up"
    finally:
        del server.vaults[other]


@pytest.mark.parametrize(
    ("variable", "text", "error"),
    [
        ("OP_CONNECT_TOKEN", "made-up-and-wrong", AuthenticationError),
        ("OP_CONNECT_TOKEN", "", UnavailableError),
        ("OP_CONNECT_HOST", "", UnavailableError),
        ("OP_CONNECT_HOST", "http://connect.example", ArgumentValueError),
    ],
)
def test_get_fails_if_an_environment_setting_is_missing_or_wrong(
    secrets: Secrets, monkeypatch: pytest.MonkeyPatch, variable: str, text: str, error: type[Exception]
) -> None:
    monkeypatch.setenv(variable, text)
    with pytest.raises(error) as caught:
        secrets.get("token")
    assert "made-up" not in str(caught.value)


def test_set_patches_only_the_secret_field_of_an_existing_item(secrets: Secrets, server: Connect) -> None:
    """Other fields that change between the look and the write stay changed."""
    item = _made(server, "shared login")
    server.requests.clear()
    secrets.set("/", "shared login", "new")
    (written,) = [request for request in server.requests if not request.startswith(b"GET")]
    assert written.startswith(b"PATCH")
    assert b"wendy" not in written
    assert server.items[item]["fields"][0]["value"] == "wendy"


def test_set_raises_an_error_if_the_connect_server_rejects_the_write(store):
    with expect_failed_write(store._api, "POST"):
        Secrets(store).set("com.example.rejected", "key", "made-up")
