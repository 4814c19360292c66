"""Refusals, references, values that Infisical would change, and answers that got lost."""

from collections.abc import Iterator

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
from factorywager.stores.infisical.store import InfisicalStore
from harness.mocks.infisical import PROJECT, InfisicalApi, refusal
from harness.samples import ODD_TEXTS
from harness.store_writes import check_racing_write, check_stale_writes, expect_failed_write

SERVICE = "com.example.infisical"


@pytest.fixture
def secrets(store: InfisicalStore, server: InfisicalApi) -> Iterator[Secrets]:
    server.secrets.clear()
    with Secrets(store, service=SERVICE, interactive=False, timeout=60) as secrets:
        yield secrets


def test_unusual_names_round_trip(secrets: Secrets) -> None:
    values = dict.fromkeys(ODD_TEXTS, "made-up")
    secrets.set_many(values)
    assert secrets.get_many() == secrets.get_many(list(values)) == values
    assert {info.name for info in secrets.list()} == set(values)
    for name in ODD_TEXTS:
        assert secrets.get(name) == "made-up"
        assert secrets.delete(name)
        assert not secrets.delete(name)
    assert secrets.list() == []


@pytest.mark.parametrize("text", ODD_TEXTS)
def test_set_stores_a_value_exactly_or_rejects_it_if_infisical_would_strip_whitespace(
    secrets: Secrets, server: InfisicalApi, text: str
) -> None:
    if text.strip(" \r\n\N{BYTE ORDER MARK}") == text.removesuffix("\n"):
        secrets.set("odd", text)
        assert secrets.get("odd") == text
    else:
        with pytest.raises(ArgumentValueError, match="would strip the whitespace"):
            secrets.set("odd", text)
        assert server.secrets == {}


def test_references_are_expanded_on_read_and_rejected_on_write(secrets: Secrets, server: InfisicalApi) -> None:
    server.secrets |= {"HOST": "db.example.com", "DB_URL": "postgres://${HOST}/shop"}
    assert secrets.get("/", "DB_URL") == "postgres://db.example.com/shop"
    assert secrets.get_many("/") == {"HOST": "db.example.com", "DB_URL": "postgres://db.example.com/shop"}
    with pytest.raises(ArgumentValueError, match="another secret"):
        secrets.set("token", "${HOST}")


def test_hidden_value_fails_get_and_is_skipped_by_get_many(secrets: Secrets, server: InfisicalApi) -> None:
    server.secrets |= {"OPEN": "one", "CLOSED": "two"}
    server.hidden.add("CLOSED")
    try:
        with pytest.raises(AccessDeniedError, match="cannot read its value"):
            secrets.get("/", "CLOSED")
        with pytest.warns(match="CLOSED"):
            found = secrets.get_many("/")
        assert found == {"OPEN": "one"}
    finally:
        server.hidden.clear()


def test_set_and_delete_raise_access_denied_if_the_change_needs_approval(
    secrets: Secrets, server: InfisicalApi
) -> None:
    secrets.set("token", "one")
    server.approves = True
    try:
        for change in (lambda: secrets.set("token", "two"), lambda: secrets.delete("token")):
            with pytest.raises(AccessDeniedError, match="approval"):
                change()
    finally:
        server.approves = False
    assert secrets.get("token") == "one"


@pytest.mark.parametrize(("status", "error"), [(403, AccessDeniedError), (400, PlatformError)])
def test_error_responses_map_to_errors_with_a_hint(
    secrets: Secrets, server: InfisicalApi, status: int, error: type[StoreError]
) -> None:
    server.faults.append(refusal(status))
    with pytest.raises(error) as caught:
        secrets.get("token")
    assert caught.value.hint
    assert "made-up" not in f"{caught.value} {caught.value.hint}"


def test_requests_are_retried_after_transient_errors_or_a_lost_response(secrets: Secrets, server: InfisicalApi) -> None:
    secrets.set("token", "one")
    server.faults += [refusal(429), refusal(503), refusal(401)]  # the last one: a token that has ended
    assert secrets.get("token") == "one"
    server.faults.append(None)  # the write is done, and its answer is lost
    secrets.set("token", "two")
    assert secrets.get("token") == "two"
    server.faults += [refusal(429), None]  # the list, and the deletion that is done
    assert secrets.delete("token")


def test_get_requires_valid_credentials_and_an_existing_project(
    store: InfisicalStore, monkeypatch: pytest.MonkeyPatch
) -> None:
    with (
        Secrets(f"infisical://{PROJECT}/prod", interactive=False, timeout=60) as secrets,
        pytest.raises(UnavailableError, match="project, environment or folder not found"),
    ):
        secrets.get(SERVICE, "token")
    with Secrets(store, interactive=False, timeout=60) as secrets:
        monkeypatch.setenv("INFISICAL_UNIVERSAL_AUTH_CLIENT_SECRET", "made-up-and-wrong")
        with pytest.raises(AuthenticationError, match="rejected the credentials"):
            secrets.get(SERVICE, "token")
        monkeypatch.delenv("INFISICAL_UNIVERSAL_AUTH_CLIENT_SECRET")
        with pytest.raises(AuthenticationError, match="no Infisical credentials"):
            secrets.get(SERVICE, "token")
        monkeypatch.delenv("INFISICAL_PROJECT_ID")
        with pytest.raises(UnavailableError, match="no Infisical project"):
            secrets.get(SERVICE, "token")


def test_every_reference_syntax_is_detected_and_similar_text_is_stored(secrets: Secrets, server: InfisicalApi) -> None:
    server.secrets |= {
        "db_host": "db.example.com",
        "my key": "made-up",
        "URL": "postgres://${db_host}/a",
        "A": "${my key}",
    }
    assert secrets.get("/", "URL") == secrets.get_many("/")["URL"] == "postgres://db.example.com/a"
    assert secrets.get("/", "A") == "made-up"
    for text in ("${db_host}", "${my key}", "${@shop.prod.KEY}", "a ${prod.folder.the key}", "${NOT_THERE}"):
        with pytest.raises(ArgumentValueError, match="another secret"):
            secrets.set("token", text)
    plain = "${ HOST } ${} $HOST ${nothing-of-this-name}"
    secrets.set("token", plain)
    assert secrets.get("token") == plain


def test_set_raises_conflict_error_for_a_secret_that_infisical_rotates(secrets: Secrets, server: InfisicalApi) -> None:
    server.secrets |= {"ROTATED": "theirs"}
    server.rotated.add("ROTATED")
    try:
        with pytest.raises(ConflictError, match="its own value"):
            secrets.set("/", "ROTATED", "mine")
        with pytest.raises(ConflictError) as caught:
            secrets.set_many("/", {"OTHER": "mine", "ROTATED": "mine"})
        assert caught.value.stored == ("OTHER",)
    finally:
        server.rotated.clear()
    assert server.secrets == {"ROTATED": "theirs", "OTHER": "mine"}


def test_get_returns_the_shared_value_and_ignores_a_personal_override(secrets: Secrets, server: InfisicalApi) -> None:
    server.secrets |= {"SHARED": "ours"}
    server.personal["SHARED"] = "mine"
    try:
        assert secrets.get("/", "SHARED") == secrets.get_many("/")["SHARED"] == "ours"
    finally:
        server.personal.clear()


def test_store_falls_back_to_api_v3_if_the_server_lacks_api_v4(secrets: Secrets, server: InfisicalApi) -> None:
    server.versions.remove(4)
    before = len(server.requests)
    try:
        secrets.set("token", "made-up")
        assert (secrets.get("token"), secrets.get_many()) == ("made-up", {"token": "made-up"})
        assert secrets.delete("token")
        assert secrets.get("token") is None
    finally:
        server.versions.add(4)
    paths = [request.split(b" ")[1] for request in server.requests[before:]]
    assert sum(path.startswith(b"/api/v4/") for path in paths) == 1
    assert all(path.startswith((b"/api/v3/", b"/api/v1/")) for path in paths[2:])


def test_conditional_write_raises_conflict_if_the_secret_changed_since_it_was_read(store):
    check_stale_writes(store)
    check_racing_write(store, after="set")


def test_set_raises_an_error_if_infisical_rejects_the_write(store):
    with expect_failed_write(store._api, "PATCH"):
        Secrets(store).set("com.example.rejected", "key", "made-up")


@pytest.mark.external
def test_get_raises_access_denied_if_the_server_returns_a_masked_value(secrets: Secrets, server: InfisicalApi) -> None:
    """The mock answers 200 with a masked value, instead of 403."""
    server.secrets["CLOSED"] = "made-up"
    server.faults.append((200, {"secret": server._described("CLOSED", {"viewSecretValue": "false"})}))
    with pytest.raises(AccessDeniedError, match="cannot read its value"):
        secrets.get("/", "CLOSED")
    assert secrets.get("/", "CLOSED") == "made-up"
