"""Refusals, lists in pages, what others have made, and answers that got lost."""

import json
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import (
    AccessDeniedError,
    AuthenticationError,
    PlatformError,
    StoreError,
    TooLongError,
    UnavailableError,
)
from factorywager.flow import Deadline, blocking
from factorywager.stores.google.store import GoogleStore
from factorywager.stores.store import Terms
from harness.mocks.google import SecretManager, refusal
from harness.store_writes import check_racing_write, expect_failed_write

pytestmark = pytest.mark.external

SERVICE = "com.example.google"
PARENT = "projects/made-up/secrets"


@pytest.fixture
def secrets(store: GoogleStore) -> Iterator[Secrets]:
    with Secrets(store, service=SERVICE, interactive=False, timeout=60) as secrets:
        yield secrets


def test_externally_created_secrets_can_be_read_and_written(secrets: Secrets, server: SecretManager) -> None:
    server.versions[f"{PARENT}/prod-db"] = [b"old", b"made-up"]
    server.versions[f"{PARENT}/disabled"] = [b"old", None]
    server.versions[f"{PARENT}/empty"] = []
    assert secrets.get("/", "prod-db") == "made-up"
    assert secrets.get("/", "disabled") is None
    assert secrets.get_or_create("/", "empty", lambda: "new") == "new"
    secrets.set("/", "disabled", "new")
    assert server.versions[f"{PARENT}/disabled"] == [b"old", None, b"new"]


def test_versions_omits_disabled_versions_and_delete_reads_no_value(
    secrets: Secrets, server: SecretManager, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("factorywager.stores.google.store._PAGE", 2)
    for value in ("one", "two", "three"):
        secrets.set("kept", value)
    server.versions[f"{PARENT}/com-_2E_example-_2E_google--kept"][1] = None  # disabled
    assert [(each.number, each.current) for each in secrets.versions("kept")] == [(1, False), (3, True)]
    server.requests.clear()
    assert secrets.delete("kept")
    assert not [request for request in server.requests if b":access" in request]


def test_get_many_follows_pagination(secrets: Secrets, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("factorywager.stores.google.store._PAGE", 3)
    values = {f"name{number}": str(number) for number in range(8)}
    secrets.set_many("pages", values)
    secrets.set("more-pages", "other", "x")  # the service's filter finds it too
    assert secrets.get_many("pages") == values


@pytest.mark.parametrize(
    ("answer", "error"),
    [
        (refusal(403, "PERMISSION_DENIED"), AccessDeniedError),
        (refusal(400, "INVALID_ARGUMENT"), PlatformError),
        ((200, {"payload": {}}), StoreError),
    ],
)
def test_error_responses_map_to_errors_that_omit_the_response_text(
    secrets: Secrets, server: SecretManager, answer: tuple[int, dict[str, object]], error: type[StoreError]
) -> None:
    server.faults.append(answer)
    with pytest.raises(error) as caught:
        secrets.get("token")
    assert "made-up" not in f"{caught.value} {caught.value.hint}"
    if advice := {AccessDeniedError: "secretmanager.secretAccessor", PlatformError: "audit logs"}.get(error):
        assert advice in str(caught.value.hint)


def test_location_policy_error_explains_how_to_create_the_secret(secrets: Secrets, server: SecretManager) -> None:
    """`constraints/gcp.resourceLocations` refuses automatic replication with 400; a secret that is there is written."""
    for write in (secrets.set, lambda name, value: secrets.get_or_create(name, lambda: value)):
        server.denies_automatic = True
        with pytest.raises(AccessDeniedError, match="organization policy") as caught:
            write("placed", "made-up")
        name = str(caught.value.hint).partition("secrets create ")[2].partition(" ")[0]
        server.denies_automatic = False
        server.versions[f"{PARENT}/{name}"] = []
        write("placed", "made-up")
        assert secrets.get("placed") == "made-up"
        secrets.delete("placed")


def test_requests_are_retried_after_transient_errors_or_a_lost_response(
    secrets: Secrets, server: SecretManager
) -> None:
    secrets.set("token", "one")
    server.faults += [refusal(429, "RESOURCE_EXHAUSTED"), refusal(503, "UNAVAILABLE")]
    assert secrets.get("token") == "one"
    server.faults.append(None)  # the write is done, and its answer is lost
    secrets.set("token", "two")
    assert secrets.get("token") == "two"


def test_a_value_that_google_does_not_take_is_refused_before_it_is_sent(secrets: Secrets) -> None:
    with pytest.raises(TooLongError, match="65,536"):
        secrets.set("long", "x" * 65_537)


def test_invalid_access_token_raises_authentication_error(store: GoogleStore, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("CLOUDSDK_AUTH_ACCESS_TOKEN", "made-up-and-wrong")
    with (
        Secrets(store, interactive=False, timeout=60) as secrets,
        pytest.raises(AuthenticationError, match="rejected your credentials"),
    ):
        secrets.get(SERVICE, "token")


def test_missing_credentials_error_suggests_gcloud_auth(monkeypatch: pytest.MonkeyPatch, tmp_path) -> None:
    monkeypatch.delenv("CLOUDSDK_AUTH_ACCESS_TOKEN", raising=False)
    monkeypatch.setenv("GOOGLE_APPLICATION_CREDENTIALS", str(tmp_path / "none.json"))
    with (
        Secrets("gcp://made-up", interactive=False, timeout=60) as secrets,
        pytest.raises(AuthenticationError) as caught,
    ):
        secrets.get(SERVICE, "token")
    assert "gcloud auth" in caught.value.hint


def test_permission_check_reports_the_secrets_that_cannot_be_written(
    secrets: Secrets, store: GoogleStore, server: SecretManager
) -> None:
    secrets.set("there", "made-up")
    server.withheld.add("secretmanager.versions.add")
    terms = Terms(Deadline(60), False)
    try:
        assert blocking.run(store.refused(SERVICE, ["there", "new"], terms, deletes=False)) == {"there"}
        assert blocking.run(store.refused(SERVICE, ["there"], terms, deletes=True)) == set()
    finally:
        server.withheld.clear()


def test_service_account_login_works_and_sends_the_quota_project(
    server: SecretManager, store: GoogleStore, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    """Logs in with nothing but google-auth itself, and names the project that pays, as Google's clients do."""
    monkeypatch.delenv("CLOUDSDK_AUTH_ACCESS_TOKEN")
    monkeypatch.delenv("GOOGLE_CLOUD_PROJECT")
    monkeypatch.setenv("GOOGLE_APPLICATION_CREDENTIALS", str(server.account_file(tmp_path)))
    monkeypatch.setenv("GOOGLE_CLOUD_QUOTA_PROJECT", "payer")
    for needless in ("urllib3", "requests", "packaging"):
        monkeypatch.setitem(sys.modules, needless, None)
    with Secrets(store, interactive=False, timeout=60) as secrets:
        assert secrets.get(SERVICE, "absent") is None
    assert b"\r\nx-goog-user-project: payer\r\n" in server.requests[-1]


def test_conditional_write_raises_conflict_if_another_client_writes_concurrently(store):
    check_racing_write(store, after="_read_revision")


def test_set_raises_an_error_if_secret_manager_rejects_the_write(store):
    with expect_failed_write(store._api, "POST", "NOT_FOUND"):
        Secrets(store).set("com.example.rejected", "key", "made-up")


def test_get_and_set_raise_access_denied_if_the_secrets_kms_key_is_unusable(
    secrets: Secrets, server: SecretManager
) -> None:
    server.versions[f"{PARENT}/sealed"] = [b"made-up"]
    server.undecryptable.add(f"{PARENT}/sealed")
    with pytest.raises(AccessDeniedError, match="KMS key"):
        secrets.get("/", "sealed")
    with pytest.raises(AccessDeniedError, match="KMS key"):
        secrets.set("/", "sealed", "new")


def test_get_raises_platform_error_for_an_unrecognized_failed_precondition_response(
    secrets: Secrets, server: SecretManager
) -> None:
    server.faults.append(refusal(400, "FAILED_PRECONDITION"))
    with pytest.raises(PlatformError):
        secrets.get("anything")


def test_disabled_api_raises_access_denied_with_the_gcloud_command_that_enables_it(
    secrets: Secrets, server: SecretManager
) -> None:
    server.faults.append(refusal(403, "PERMISSION_DENIED", "SERVICE_DISABLED", consumer="projects/123"))
    with pytest.raises(AccessDeniedError, match="API is not enabled") as caught:
        secrets.get("anything")
    assert caught.value.hint == "run `gcloud services enable secretmanager.googleapis.com --project=123`"


@pytest.fixture
def without_requests(server: SecretManager, store: GoogleStore, monkeypatch: pytest.MonkeyPatch) -> None:
    """No token, no `requests`, and no look-up of a metadata server."""
    monkeypatch.delenv("CLOUDSDK_AUTH_ACCESS_TOKEN")
    monkeypatch.setenv("NO_GCE_CHECK", "true")
    for variable in ("GCE_METADATA_HOST", "GCE_METADATA_IP"):
        monkeypatch.setenv(variable, server.url.removeprefix("http://"))
    for module in ("requests", "google.auth.transport.requests"):
        monkeypatch.setitem(sys.modules, module, None)


@pytest.mark.usefixtures("without_requests")
def test_federated_credentials_raise_unavailable_if_the_requests_package_is_missing(
    secrets: Secrets, server: SecretManager, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    account = {
        "type": "external_account",
        "audience": "made-up",
        "subject_token_type": "urn:ietf:params:oauth:token-type:jwt",
        "token_url": f"{server.url}/token",
        "credential_source": {"file": str(tmp_path / "token")},
    }
    (tmp_path / "account.json").write_text(json.dumps(account))
    monkeypatch.setenv("GOOGLE_APPLICATION_CREDENTIALS", str(tmp_path / "account.json"))
    with pytest.raises(UnavailableError, match="require the requests package"):
        secrets.get("anything")


@pytest.mark.usefixtures("without_requests")
def test_missing_credentials_hint_suggests_installing_the_requests_package(secrets: Secrets) -> None:
    with pytest.raises(AuthenticationError) as caught:
        secrets.get("anything")
    assert str(caught.value.hint).endswith(" requests")
