"""Refusals, references, what others have made, and answers that got lost."""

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
from factorywager.flow import Deadline, blocking
from factorywager.model import Ref, Secret
from factorywager.stores.doppler.names import encode_secret_name
from factorywager.stores.doppler.store import DopplerStore
from factorywager.stores.store import Terms
from harness.mocks.doppler import MANAGED, DopplerApi, refusal
from harness.samples import ODD_TEXTS
from harness.store_writes import TERMS, check_stale_writes, expect_failed_write

SERVICE = "com.example.doppler"


@pytest.fixture
def secrets(store: DopplerStore, server: DopplerApi) -> Iterator[Secrets]:
    server.secrets.clear()
    with Secrets(store, service=SERVICE, interactive=False, timeout=60) as secrets:
        yield secrets


def test_unusual_names_and_values_round_trip(secrets: Secrets) -> None:
    values = {text: text for text in ODD_TEXTS}
    secrets.set_many(values)
    assert secrets.get_many() == secrets.get_many(list(values)) == values
    assert {info.name for info in secrets.list()} == set(values)
    for text in ODD_TEXTS:
        assert secrets.get(text) == text
        assert secrets.delete(text)
        assert not secrets.delete(text)
    assert secrets.list() == []


def test_externally_created_secrets_are_read_with_references_expanded(secrets: Secrets, server: DopplerApi) -> None:
    server.secrets |= {"HOST": "db.example.com", "DB_URL": "postgres://${HOST}/shop"}
    assert secrets.get("/", "DB_URL") == "postgres://db.example.com/shop"
    assert [info.name for info in secrets.list("/")] == ["DB_URL", "HOST"]
    assert secrets.get_many("/") == {"HOST": "db.example.com", "DB_URL": "postgres://db.example.com/shop"}
    assert not any(secrets.exists("/", name) for name in MANAGED)


def test_set_rejects_a_value_that_doppler_would_expand_as_a_secret_reference(
    secrets: Secrets, server: DopplerApi
) -> None:
    for text in ("${HOST}", "a ${other.dev.HOST} b"):
        with pytest.raises(ArgumentValueError, match="another secret"):
            secrets.set("token", text)
        with pytest.raises(ArgumentValueError, match="another secret"):
            secrets.set_many({"good": "one", "token": text})
    assert server.secrets == {}


def test_restricted_secret_fails_get_and_is_skipped_by_get_many(secrets: Secrets, server: DopplerApi) -> None:
    secrets.set_many({"OPEN": "one", "CLOSED": "two"})
    server.restricted.add(encode_secret_name(Ref(SERVICE, "CLOSED")))
    try:
        with pytest.raises(AccessDeniedError, match="restricted"):
            secrets.get("CLOSED")
        with pytest.warns(match="CLOSED"):
            found = secrets.get_many()
        assert found == {"OPEN": "one"}
    finally:
        server.restricted.clear()


def test_set_many_and_get_many_each_send_one_request(secrets: Secrets, server: DopplerApi) -> None:
    values = {f"NAME{number}": str(number) for number in range(20)}
    server.requests.clear()
    secrets.set_many(values)
    assert secrets.get_many() == values
    assert len(server.requests) == 2


@pytest.mark.parametrize(
    ("status", "error"),
    [(401, AuthenticationError), (403, AccessDeniedError), (404, UnavailableError), (400, PlatformError)],
)
def test_error_responses_map_to_errors_with_a_hint(
    secrets: Secrets, server: DopplerApi, status: int, error: type[StoreError]
) -> None:
    server.faults += [refusal(status)] * (2 if status == 401 else 1)
    with pytest.raises(error) as caught:
        secrets.get("token")
    assert caught.value.hint
    assert "made-up" not in f"{caught.value} {caught.value.hint}"


def test_requests_are_retried_after_rate_limiting_or_a_lost_response(secrets: Secrets, server: DopplerApi) -> None:
    secrets.set("token", "one")
    server.faults.append(refusal(429))
    assert secrets.get("token") == "one"
    server.faults.append(None)  # the write is done, and its answer is lost
    secrets.set("token", "two")
    assert secrets.get("token") == "two"


def test_get_requires_a_token_and_an_existing_project_and_config(
    server: DopplerApi, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("DOPPLER_TOKEN", raising=False)
    monkeypatch.setenv("DOPPLER_API_HOST", server.url)
    with Secrets("doppler", interactive=False, timeout=60) as secrets:
        with pytest.raises(AuthenticationError, match="no Doppler token"):
            secrets.get(SERVICE, "token")
        monkeypatch.setenv("DOPPLER_TOKEN", "dp.pt.made-up")
        with pytest.raises(UnavailableError, match="no Doppler project and config"):
            secrets.get(SERVICE, "token")
    monkeypatch.setenv("DOPPLER_TOKEN", "dp.st.made-up")
    with (
        Secrets("doppler://made-up/prd", interactive=False, timeout=60) as secrets,
        pytest.raises(UnavailableError, match="project or config not found"),
    ):
        secrets.get(SERVICE, "token")
    with Secrets("doppler://made-up/dev", interactive=False, timeout=60) as secrets:
        assert secrets.get(SERVICE, "absent") is None


def test_error_response_with_a_doppler_message_is_not_retried(secrets: Secrets, server: DopplerApi) -> None:
    server.requests.clear()
    server.faults.append(refusal(503))
    with pytest.raises(UnavailableError, match="temporarily unavailable"):
        secrets.get("token")
    assert len(server.requests) == 1


def test_conditional_write_raises_conflict_if_another_client_writes_concurrently(
    store: DopplerStore, server: DopplerApi
) -> None:
    terms = Terms(Deadline(60), False)
    ref = Ref("/", "TOKEN")

    def change(value: str | None, revision: str | None) -> str | None:
        return blocking.run(store.revise(ref, None if value is None else Secret(value), revision, terms))

    first = change("one", None)
    for value in ("two", None):
        server.before_write = lambda: server.secrets.update(TOKEN="theirs")
        with pytest.raises(ConflictError):
            change(value, first)
        assert server.secrets["TOKEN"] == "theirs"
        server.secrets["TOKEN"] = "one"
    server.faults += [
        (200, {"secrets": {"TOKEN": {"raw": "one", "computed": "one"}}}),
        None,
    ]  # the second answer is lost
    assert change("two", first) not in (None, first)


def test_conditional_write_raises_conflict_if_the_secret_changed_since_it_was_read(store):
    check_stale_writes(store)


def test_conditional_write_raises_an_error_if_doppler_rejects_the_request(store):
    with expect_failed_write(store._api, "POST"):
        blocking.run(store.revise(Ref("com.example.rejected", "key"), Secret("made-up"), None, TERMS))
