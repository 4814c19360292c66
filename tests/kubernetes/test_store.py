"""Values of kubectl are read here, and the other way round; refusals, lists in pages, and answers that got lost."""

from __future__ import annotations

import base64
import os
import subprocess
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
from factorywager.stores.kubernetes.names import key_of, object_of, read
from factorywager.stores.kubernetes.store import KubernetesStore
from factorywager.stores.store import Terms
from harness.kubernetes import Cluster, refusal

pytestmark = pytest.mark.external

SERVICE = "com.example.kubernetes"


@pytest.fixture
def secrets(store: KubernetesStore) -> Iterator[Secrets]:
    with Secrets(store, service=SERVICE, interactive=False, timeout=60) as secrets:
        yield secrets


def kubectl(*arguments: str) -> str:
    done = subprocess.run(["kubectl", *arguments], env=dict(os.environ), capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.mark.long
def test_kubectl_reads_what_is_written_here(secrets: Secrets, cluster: Cluster) -> None:
    secrets.set("token", "made-up ü")
    answer = kubectl("get", f"--raw=/api/v1/namespaces/team/secrets/{SERVICE}")
    assert base64.b64encode("made-up ü".encode()).decode() in answer
    cluster.objects["team", "app"] = {
        "metadata": {"name": "app", "resourceVersion": "7", "creationTimestamp": "2026-12-20T09:00:00Z"},
        "type": "Opaque",
        "data": {"DB_URL": "bWFkZS11cA=="},
    }
    assert secrets.get("app", "DB_URL") == "made-up"
    assert [(info.service, info.name) for info in secrets.list("app")] == [("app", "DB_URL")]
    secrets.set("app", "odd name/ü", "two")
    assert secrets.get_many("app") == {"DB_URL": "made-up", "odd name/ü": "two"}


@pytest.mark.long
def test_places(secrets: Secrets, cluster: Cluster) -> None:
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


def test_a_namespace_that_is_not_there(secrets: Secrets, cluster: Cluster) -> None:
    """The cluster has no secret there, and refuses a new one (``NamespaceLifecycle`` of its API server)."""
    none = refusal(404, "NotFound", 'secrets "com.example.kubernetes" not found')
    cluster.faults += [none, refusal(404, "NotFound", 'namespaces "team" not found')]
    with pytest.raises(FactoryWagerError, match="namespace not found: team"):
        secrets.set("elsewhere", "token", "made-up")


@pytest.mark.parametrize(
    ("answer", "error"),
    [
        (refusal(403, "Forbidden", "made-up-value"), AccessDeniedError),
        (refusal(503, "ServiceUnavailable"), UnavailableError),
        (refusal(422, "Invalid"), ConflictError),
    ],
)
def test_a_refusal_says_what_to_do(
    secrets: Secrets, cluster: Cluster, answer: tuple[int, dict[str, object]], error: type[StoreError]
) -> None:
    cluster.faults.append(answer)
    with pytest.raises(error) as caught:
        secrets.get("token")
    assert caught.value.hint
    assert "made-up" not in f"{caught.value} {caught.value.hint}"


def test_a_warning_hides_no_reason(secrets: Secrets, cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    """kubectl prints those of the server, such as a policy's, above it."""
    monkeypatch.setattr(cluster, "warning", "a policy wants labels")
    assert secrets.get("com.example.warned", "absent") is None
    cluster.faults.append(refusal(422, "Invalid"))
    with pytest.raises(ConflictError):
        secrets.get("com.example.warned", "absent")


@pytest.mark.long
def test_more_than_an_object_holds_is_refused_and_the_old_value_stays(secrets: Secrets) -> None:
    secrets.set("com.example.full", "one", "x")
    with pytest.raises(TooLongError):
        secrets.set("com.example.full", "two", "x" * (1 << 20))
    assert secrets.get_many("com.example.full") == {"one": "x"}


@pytest.mark.long
def test_a_write_whose_answer_got_lost_is_found_by_reading(secrets: Secrets, cluster: Cluster) -> None:
    secrets.set("com.example.lost", "one", "x")
    read_first = cluster.objects["team", "com.example.lost"]
    cluster.faults += [(200, read_first), None]
    assert secrets.delete("com.example.lost", "one") is True
    assert secrets.get("com.example.lost", "one") is None


@pytest.mark.long
def test_another_writer_is_not_overwritten(secrets: Secrets, cluster: Cluster) -> None:
    secrets.set("com.example.both", "one", "x")
    before = cluster.objects["team", "com.example.both"]
    secrets.set("com.example.both", "two", "y")
    cluster.faults.append((200, before))  # a read that is older than the other's write
    secrets.set("com.example.both", "three", "z")
    assert secrets.get_many("com.example.both") == {"one": "x", "two": "y", "three": "z"}


@pytest.mark.long
def test_lists_come_in_pages(secrets: Secrets, cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("factorywager.stores.kubernetes.store.PAGE", 2)
    with Secrets("k8s:///pages", interactive=False, timeout=60) as pages:
        for number in range(5):
            pages.set(f"com.example.page{number}", "one", "x")
        assert [info.service for info in pages.list()] == [f"com.example.page{number}" for number in range(5)]


NAMES = ["shop", "com.example.shop", "Shop", "fw-shop", "a/b", "ü", "-", "a..b", ".", "..", "x" * 140]


@pytest.mark.parametrize("text", NAMES)
def test_names_come_back(text: str) -> None:
    assert read(object_of(text)) == text
    assert read(key_of(text)) == text


def test_what_one_may_not_do_is_known(store: KubernetesStore, cluster: Cluster) -> None:
    terms = Terms(Deadline(60), False)
    cluster.read_only.add("theirs")
    assert blocking.run(store.refused("theirs", ["a", "b"], terms, deletes=False)) == {"a", "b"}
    assert blocking.run(store.refused("ours", ["a"], terms, deletes=True)) == set()
