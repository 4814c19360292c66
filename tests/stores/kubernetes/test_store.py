"""Values of kubectl are read here, and the other way round; refusals, lists in pages, and answers that got lost."""

import base64
from collections.abc import Iterator

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import (
    AccessDeniedError,
    ConflictError,
    FactoryWagerError,
    StoreError,
    TooLongError,
    UnavailableError,
)
from factorywager.flow import Deadline, blocking
from factorywager.stores.kubernetes.store import KubernetesStore
from factorywager.stores.store import Terms
from harness.servers.kube_apiserver import MARKS, Namespace
from harness.servers.kube_gateway import Gateway, refusal
from harness.store_writes import check_racing_write, check_stale_writes

from .names import NAMES

pytestmark = [*MARKS, pytest.mark.smoke]

SERVICE = "com.example.kubernetes"


@pytest.fixture
def secrets(store: KubernetesStore) -> Iterator[Secrets]:
    with Secrets(store, service=SERVICE, interactive=False, timeout=60) as secrets:
        yield secrets


@pytest.mark.smoke
def test_store_and_kubectl_read_each_others_secrets(secrets: Secrets, cluster: Namespace) -> None:
    secrets.set("token", "made-up ü")
    answer = cluster.server.kubectl("get", "secret", SERVICE, "-n", cluster.name, "-o=jsonpath={.data.token}")
    assert base64.b64decode(answer).decode() == "made-up ü"
    cluster.server.kubectl("create", "secret", "generic", "app", "--from-literal=DB_URL=made-up", "-n", cluster.name)
    assert secrets.get("app", "DB_URL") == "made-up"
    assert [(info.service, info.name) for info in secrets.list("app")] == [("app", "DB_URL")]
    secrets.set("app", "odd name/ü", "two")
    assert secrets.get_many("app") == {"DB_URL": "made-up", "odd name/ü": "two"}


def test_store_url_selects_the_context_and_namespace(secrets: Secrets) -> None:
    secrets.set("token", "of the team")
    with Secrets("k8s:///other", service=SERVICE, interactive=False, timeout=60) as other:
        assert other.get("token") is None
    with Secrets("k8s://here", service=SERVICE, interactive=False, timeout=60) as here:
        assert here.get("token") == "of the team"
    with (
        Secrets("k8s://absent", interactive=False, timeout=60) as absent,
        pytest.raises(FactoryWagerError, match="no cluster is configured"),
    ):
        absent.get(SERVICE, "token")


def test_set_fails_if_the_namespace_does_not_exist(cluster: Namespace) -> None:
    with (
        Secrets("k8s:///absent", interactive=False, timeout=60) as absent,
        pytest.raises(FactoryWagerError, match="namespace not found: absent"),
    ):
        absent.set(SERVICE, "token", "made-up")


def test_set_raises_conflict_error_for_an_immutable_secret(secrets: Secrets, cluster: Namespace) -> None:
    cluster.create("secrets", SERVICE, stringData={"token": "old"}, immutable=True)
    with pytest.raises(ConflictError) as caught:
        secrets.set("token", "new")
    assert "immutable" in str(caught.value.hint)
    assert secrets.get("token") == "old"


@pytest.mark.parametrize(
    ("answer", "error"),
    [
        (refusal(403, "Forbidden", "made-up-value"), AccessDeniedError),
        (refusal(503, "ServiceUnavailable"), UnavailableError),
        (refusal(422, "Invalid"), ConflictError),
        (refusal(400, "", 'admission webhook "kyverno" denied the request: no owner'), AccessDeniedError),
    ],
)
def test_error_responses_map_to_errors_with_a_hint(
    secrets: Secrets, gateway: Gateway, answer: tuple[int, dict[str, object]], error: type[StoreError]
) -> None:
    gateway.faults.append(answer)
    with pytest.raises(error) as caught:
        secrets.get("token")
    assert caught.value.hint
    assert "made-up" not in f"{caught.value} {caught.value.hint}"


def test_server_warning_does_not_hide_the_error_reason(secrets: Secrets, gateway: Gateway) -> None:
    """kubectl prints those of the server, such as a policy's, above it."""
    gateway.warning = "a policy wants labels"
    assert secrets.get("com.example.warned", "absent") is None
    gateway.faults.append(refusal(422, "Invalid"))
    with pytest.raises(ConflictError):
        secrets.get("com.example.warned", "absent")


def test_set_raises_too_long_error_and_keeps_existing_keys_if_the_secret_exceeds_1_mib(secrets: Secrets) -> None:
    secrets.set("com.example.full", "one", "x")
    with pytest.raises(TooLongError):
        secrets.set("com.example.full", "two", "x" * (1 << 20))
    assert secrets.get_many("com.example.full") == {"one": "x"}


def test_delete_returns_true_if_the_change_was_applied_but_the_response_was_lost(
    secrets: Secrets, cluster: Namespace, gateway: Gateway
) -> None:
    secrets.set("com.example.lost", "one", "x")
    read_first = cluster.server.call("GET", f"{cluster.path}/secrets/com.example.lost")
    gateway.faults += [(200, read_first), None]
    assert secrets.delete("com.example.lost", "one") is True
    assert secrets.get("com.example.lost", "one") is None


def test_set_keeps_a_key_that_was_concurrently_added_to_the_same_secret_object(
    secrets: Secrets, cluster: Namespace, gateway: Gateway
) -> None:
    secrets.set("com.example.both", "one", "x")
    before = cluster.server.call("GET", f"{cluster.path}/secrets/com.example.both")
    secrets.set("com.example.both", "two", "y")
    gateway.faults.append((200, before))  # a read that is older than the other's write
    secrets.set("com.example.both", "three", "z")
    assert secrets.get_many("com.example.both") == {"one": "x", "two": "y", "three": "z"}


def test_list_follows_pagination(secrets: Secrets, cluster: Namespace, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("factorywager.stores.kubernetes.store.PAGE_SIZE", 2)
    for number in range(5):
        cluster.create("secrets", f"page{number}", stringData={"one": "x"})
    cluster.create("secrets", "of-a-program", stringData={"one": "x"}, type="helm.sh/release.v1")
    with Secrets("k8s", interactive=False, timeout=60) as everything:
        assert [info.service for info in everything.list()] == [f"page{number}" for number in range(5)]


@pytest.mark.filterwarnings("ignore:the service name")
def test_names_that_need_encoding_round_trip_through_the_api_server(secrets: Secrets) -> None:
    for name in NAMES:
        secrets.set(name, name, "x")
        assert secrets.get_many(name) == {name: "x"}


def test_permission_check_reports_the_secrets_that_cannot_be_written(
    store: KubernetesStore, cluster: Namespace
) -> None:
    terms = Terms(Deadline(60), False)
    cluster.log_in({"secrets": "get", "secrets:ours": "update"})
    assert blocking.run(store.refused("theirs", ["a", "b"], terms, deletes=False)) == {"a", "b"}
    assert blocking.run(store.refused("ours", ["a"], terms, deletes=True)) == set()


def test_conditional_write_raises_conflict_if_the_secret_changed_since_it_was_read(store):
    check_stale_writes(store)
    check_racing_write(store, after="_read")
